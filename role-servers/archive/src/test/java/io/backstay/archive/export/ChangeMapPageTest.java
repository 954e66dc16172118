package io.backstay.archive.export;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

class ChangeMapPageTest {
  private static ChangeMapPage page() {
    long[] blocks = new long[ChangeMapPage.WORDS];
    blocks[0] = 0b1101;
    blocks[ChangeMapPage.WORDS - 1] = Long.MIN_VALUE;
    return new ChangeMapPage(3, 0x1122, blocks);
  }

  /** A buffer with old data, as in the servers. */
  private static ByteBuffer dirtyBuffer() {
    ByteBuffer space = ByteBuffer.allocate(4096);
    while (space.hasRemaining()) space.put((byte) 0x55);
    return space;
  }

  private static byte[] bytes(ByteBuffer page) {
    byte[] bytes = new byte[page.remaining()];
    page.get(bytes);
    return bytes;
  }

  @Test
  void theBytesMatchTheExpectedLayout() {
    byte[] bytes = bytes(page().encode(dirtyBuffer()));
    assertThat(bytes).hasSize(4096);
    String head = HexFormat.of().formatHex(bytes, 0, 72);
    assertThat(head)
        .isEqualTo(
            "42534348414e4745" // the letters BSCHANGE
                + "01000000"
                + "264d5545"
                + "0300000000000000"
                + "2211000000000000"
                + "00".repeat(32)
                + "0d00000000000000");
    assertThat(HexFormat.of().formatHex(bytes, 4088, 4096)).isEqualTo("0000000000000080");
  }

  @Test
  void writtenDataIsReadBack() {
    ChangeMapPage read = ChangeMapPage.decode(page().encode(dirtyBuffer()), 3).orElseThrow();
    assertThat(read.sequence()).isEqualTo(0x1122);
    assertThat(read.blocks()).isEqualTo(page().blocks());
  }

  @Test
  void aPageWithAWrongNumberOrAWrongByteIsInvalid() {
    assertThat(ChangeMapPage.decode(page().encode(dirtyBuffer()), 2)).isEmpty();
    for (int at = 0; at < 4096; at += 5) {
      byte[] bytes = bytes(page().encode(dirtyBuffer()));
      bytes[at] ^= 4;
      assertThat(ChangeMapPage.decode(ByteBuffer.wrap(bytes), 3)).as("byte %d", at).isEmpty();
    }
    assertThat(ChangeMapPage.decode(ByteBuffer.allocate(4096), 0)).isEmpty();
  }
}
