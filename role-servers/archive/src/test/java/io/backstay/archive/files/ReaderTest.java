package io.backstay.archive.files;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.twin.ManualTime;
import io.backstay.wire.Message;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ReaderTest {
  @Test
  void aReaderWithoutProgressIsReportedAfterThreeMinutes() throws Exception {
    ManualTime time = new ManualTime(Instant.EPOCH, 1);
    var open =
        new Message.OpenFiles(
            "vol0", 7, Optional.empty(), Message.OpenFiles.Wanted.COPY, Optional.empty(), "etc", 0);
    Reader reader = new Reader(null, open, time);
    time.advance(Duration.ofMinutes(3));
    reader.requireProgress();

    time.advance(Duration.ofSeconds(1));

    assertThatThrownBy(reader::requireProgress).hasMessageContaining("gid 7 of vol0");
  }
}
