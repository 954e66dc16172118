package io.backstay.archive.files;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.Bytes;
import io.backstay.model.Signed;
import io.backstay.seam.Time;
import io.backstay.wire.Message.OpenFiles;
import io.backstay.wire.Message.OpenFiles.Wanted;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ReaderTest {
  private static Reader reader(int pass, Wanted wanted) {
    Bytes bytes = Bytes.of(new byte[pass]);
    Optional<Signed> signed = Optional.of(new Signed(bytes, bytes, bytes));
    return new Reader(
        null, new OpenFiles("v", 0, signed, wanted, Optional.empty(), "", 0), Time.system());
  }

  @Test
  void onePassLeavesRoomForOthers() throws Exception {
    List<Reader> images = Collections.nCopies(3, reader(1, Wanted.IMAGE));
    List<Reader> copies = Collections.nCopies(6, reader(1, Wanted.COPY));

    assertThatThrownBy(() -> reader(1, Wanted.IMAGE).requireRoom(images))
        .hasMessageContaining("too many");
    assertThatThrownBy(() -> reader(1, Wanted.LIST).requireRoom(copies))
        .hasMessageContaining("too many");
    reader(1, Wanted.LIST).requireRoom(images);
    reader(2, Wanted.IMAGE).requireRoom(images);
    reader(2, Wanted.LIST).requireRoom(copies);
  }
}
