package io.backstay.archive.files;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.ManualEnv;
import io.backstay.wire.Message;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class DownloadSessionTest {
  @Test
  void aReaderWithoutProgressIsReportedAfterThreeMinutes() throws Exception {
    ManualEnv time = new ManualEnv(Instant.EPOCH, 1);
    var open =
        new Message.OpenFiles(
            "vol0", 7, Optional.empty(), Message.OpenFiles.Mode.COPY, Optional.empty(), "etc", 0);
    DownloadSession downloadSession = new DownloadSession(null, open, time);
    time.advance(Duration.ofMinutes(3));
    downloadSession.requireProgress();

    time.advance(Duration.ofSeconds(1));

    assertThatThrownBy(downloadSession::requireProgress).hasMessageContaining("gid 7 of vol0");
  }
}
