package io.backstay.wlog;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.wlog.SuperSectorPair.Slot;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

class SuperSectorTest {
  private static final SessionUuid UUID = SessionUuid.parse("000102030405060708090a0b0c0d0e0f");

  @Test
  void theBytesMatchTheExpectedLayout() {
    SuperSector sector = new SuperSector(512, 0, 0x12345678, UUID, "smpl", 110, 70, 90, 128);
    ByteBuffer block = written(sector);
    String expected =
        "01000200"
            + "6e1a395d" // checksum, according to its definition
            + "00020000"
            + "00020000"
            + "00000000"
            + "78563412"
            + "000102030405060708090a0b0c0d0e0f"
            + "736d706c"
            + "00".repeat(28)
            + "6e00000000000000"
            + "4600000000000000"
            + "5a00000000000000"
            + "8000000000000000";
    byte[] bytes = bytesOf(block);
    assertThat(HexFormat.of().formatHex(bytes, 0, SuperSector.SIZE_BYTES)).isEqualTo(expected);
    assertThat(Arrays.copyOfRange(bytes, SuperSector.SIZE_BYTES, 512)).containsOnly(0);
  }

  @Test
  void writtenDataIsReadBack() throws Exception {
    LogLayout layout = LogLayout.forDevice(4096, 8 << 20);
    SuperSector sector = SuperSector.forEmptyLog(layout, -5, UUID, "données", 12345, 1 << 20);
    assertThat(SuperSector.read(written(sector))).isEqualTo(sector);
    assertThat(sector.layout()).isEqualTo(layout);
  }

  @Test
  void aFlippedBitAnywhereInTheBlockIsDetected() {
    ByteBuffer block = written(new SuperSector(512, 0, 1, UUID, "a", 110, 0, 0, 128));
    for (int bit = 0; bit < 8 * 512; bit++) {
      byte[] bytes = bytesOf(block);
      bytes[bit / 8] ^= (byte) (1 << bit % 8);
      assertThatThrownBy(() -> SuperSector.read(ByteBuffer.wrap(bytes)))
          .isInstanceOf(MalformedLogException.class);
    }
  }

  @Test
  void aWrongChecksumIsShownNextToTheExpectedOne() {
    ByteBuffer block = written(new SuperSector(512, 0, 1, UUID, "a", 110, 0, 0, 128));
    block.put(300, (byte) 1);
    assertThatThrownBy(() -> SuperSector.read(block))
        .hasMessageMatching(
            "super sector checksum mismatch: stored \\p{XDigit}{8}, computed \\p{XDigit}{8}");
  }

  @Test
  void anOldestLsidAboveTheWrittenLsidIsRefusedEvenWithAGoodChecksum() {
    ByteBuffer block = written(new SuperSector(512, 0, 1, UUID, "a", 110, 5, 5, 128));
    block.put(88, (byte) 4);
    block.putInt(4, 0);
    block.putInt(4, Integer.reverseBytes(WalbChecksum.of(block, 0)));
    assertThatThrownBy(() -> SuperSector.read(block))
        .hasMessageContaining("oldest lsid 5 and written lsid 4");
  }

  @Test
  void theLayoutMatchesWalb() {
    LogLayout small = LogLayout.forDevice(512, 8 << 20);
    LogLayout large = LogLayout.forDevice(4096, 8 << 20);
    assertThat(small.ringStartBlock()).isEqualTo(10);
    assertThat(small.ringBlocks()).isEqualTo(16374);
    assertThat(small.secondSuperOffsetBytes()).isEqualTo(4608);
    assertThat(large.ringStartBlock()).isEqualTo(3);
    assertThat(large.ringBlocks()).isEqualTo(2045);
    assertThat(large.secondSuperOffsetBytes()).isEqualTo(8192);
    assertThat(large.physicalBlockOfLsid(2045 + 7)).isEqualTo(10);
    assertThat(large.blocksToRingEnd(2044)).isEqualTo(1);
    assertThat(large.paddingBlocks(2040, 5)).isZero();
    assertThat(large.paddingBlocks(2040, 6)).isEqualTo(5);
  }

  @Test
  void aDeviceWithoutSpaceForARingIsRefused() {
    assertThatThrownBy(() -> LogLayout.forDevice(4096, 4 * 4096 - 1))
        .hasMessageContaining("needs more than 12288 bytes, found 16383");
    assertThat(LogLayout.forDevice(4096, 4 * 4096).ringBlocks()).isOne();
  }

  @Test
  void theFirstCopyIsUsedWhileItIsValid() throws Exception {
    for (int blockBytes : new int[] {512, 4096}) {
      ByteBuffer head = head(blockBytes, 10, 20);
      SuperSectorPair both = SuperSectorPair.read(head);
      assertThat(both.validSlot()).isEqualTo(Slot.FIRST);
      assertThat(both.validSector().writtenLsid()).isEqualTo(10);
      assertThat(both.second()).isInstanceOf(SuperSectorPair.Valid.class);
    }
  }

  @Test
  void theSecondCopyIsUsedIfTheFirstIsTorn() throws Exception {
    // rule L4
    for (int blockBytes : new int[] {512, 4096}) {
      ByteBuffer head = head(blockBytes, 10, 20);
      head.put(90, (byte) 1);
      SuperSectorPair torn = SuperSectorPair.read(head);
      assertThat(torn.validSlot()).isEqualTo(Slot.SECOND);
      assertThat(torn.validSector().writtenLsid()).isEqualTo(20);
    }
  }

  @Test
  void aDeviceWithoutASuperSectorIsNotALogDevice() {
    SuperSectorPair none = SuperSectorPair.read(ByteBuffer.allocate(SuperSectorPair.HEAD_BYTES));
    assertThatThrownBy(none::validSector)
        .isInstanceOf(MalformedLogException.class)
        .hasMessageStartingWith("not a log device: first super sector position: sector type 0");
  }

  private static ByteBuffer head(int blockBytes, long firstLsid, long secondLsid) {
    ByteBuffer head = ByteBuffer.allocate(SuperSectorPair.HEAD_BYTES);
    SuperSector first =
        SuperSector.forEmptyLog(
            LogLayout.forDevice(blockBytes, 1 << 20), 1, UUID, "a", firstLsid, 128);
    first.write(head);
    head.position(
        (int) first.layout().secondSuperOffsetBytes() - SuperSectorPair.HEAD_OFFSET_BYTES);
    first.withLsids(secondLsid, secondLsid).write(head);
    return head.rewind();
  }

  private static ByteBuffer written(SuperSector sector) {
    ByteBuffer block = ByteBuffer.allocate(sector.blockBytes());
    sector.write(block);
    assertThat(block.hasRemaining()).isFalse();
    return block.flip();
  }

  private static byte[] bytesOf(ByteBuffer block) {
    byte[] bytes = new byte[block.remaining()];
    block.get(block.position(), bytes);
    return bytes;
  }
}
