package io.backstay.archive.images;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.model.Bytes;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.wire.Message.ImageChunk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ImageSidecarTest {
  private static final String FILE = "image-000000.sums";
  private static final long IMAGE_BYTES = (2 << 20) + 4096;
  private static final Bytes HASH = Bytes.of(hex("000102030405060708090a0b0c0d0e0f"));

  private static final byte[] GOLDEN_HEADER =
      hex("424b5353554d5332 0010200000000000 00001000 00000100 872159a1".replace(" ", ""));

  /** Ranges 1 and 2 are holes. */
  private static final byte[] GOLDEN_MAP = hex("00000000458bb00b06" + "00".repeat(119));

  /** Range 0: blocks 0 and 2 have data. */
  private static final byte[] GOLDEN_ENTRY =
      hex(
          "05000000 39c27d19 44332211 00000000 88776655".replace(" ", "")
              + "00".repeat(13 * 4)
              + "000102030405060708090a0b0c0d0e0f"
              + "00".repeat(40));

  private final Directory directory = new MemoryDisk().directory("/volume");

  private static byte[] hex(String text) {
    return HexFormat.of().parseHex(text);
  }

  private static byte[] bytes(BlockDevice device, long offset, int length) throws IOException {
    ByteBuffer page = BufferPool.allocateAligned(ImageSidecar.HEADER_BYTES);
    device.read(offset / page.capacity() * page.capacity(), page);
    byte[] bytes = new byte[length];
    page.get((int) (offset % page.capacity()), bytes);
    return bytes;
  }

  private ImageSidecar.FilePair files(boolean isNew) throws IOException {
    BlockDevice[] both = new BlockDevice[2];
    for (int i = 0; i < both.length; i++) {
      String name = i == 0 ? FILE : FILE + "-copy";
      both[i] =
          isNew
              ? directory.createDevice(name, ImageSidecar.sizeBytes(IMAGE_BYTES))
              : directory.openDevice(name);
    }
    return new ImageSidecar.FilePair(both[0], both[1]);
  }

  private void write() throws IOException {
    try (ImageSidecar sidecar = ImageSidecar.format(files(true), IMAGE_BYTES)) {
      try (SidecarWriter entries = new SidecarWriter(sidecar)) {
        entries.putRange(
            0,
            new ImageChunk(0, ImageChunk.RANGE_BYTES, 0b101, HASH),
            new int[] {0x11223344, 0x55667788});
        entries.putHoles(1, 3);
      }
      sidecar.flush();
    }
  }

  private ImageSidecar.RangeChecksums entry(long range) throws IOException {
    try (ImageSidecar sidecar = ImageSidecar.open(files(false), IMAGE_BYTES, IMAGE_BYTES)) {
      return new SidecarReader(sidecar, 3).get(range);
    }
  }

  private void assertWhole() throws IOException {
    assertThat(entry(0).dataBlocks()).isEqualTo(0b101);
    assertThat(entry(0).checksums()).containsExactly(0x11223344, 0x55667788);
    assertThat(entry(0).sourceHash()).isEqualTo(HASH);
    assertThat(entry(2).dataBlocks()).isZero();
  }

  private void zeroPage(String name, long position) throws IOException {
    try (BlockDevice device = directory.openDevice(name)) {
      device.zero(position, 4096);
    }
  }

  private void zeroPageOfBoth(long position) throws IOException {
    zeroPage(FILE, position);
    zeroPage(FILE + "-copy", position);
  }

  @Test
  void theFileMatchesTheDocumentedLayout() throws IOException {
    write();

    try (BlockDevice device = directory.openDevice(FILE)) {
      assertThat(device.sizeBytes()).isEqualTo(12288);
      assertThat(bytes(device, 0, 28)).isEqualTo(GOLDEN_HEADER);
      assertThat(bytes(device, 28, 4068)).containsOnly(0);
      assertThat(bytes(device, 4096, 128)).isEqualTo(GOLDEN_MAP);
      assertThat(bytes(device, 4096 + 128, 3968)).containsOnly(0);
      assertThat(bytes(device, 8192, 128)).isEqualTo(GOLDEN_ENTRY);
      assertThat(bytes(device, 8192 + 128, 3968)).containsOnly(0);
    }
    assertWhole();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void anInterruptedHealKeepsTheRemainingEntries(boolean isHeaderLost) throws IOException {
    write();
    if (isHeaderLost) zeroPageOfBoth(0);

    ImageSidecar.beginHealing(files(false), IMAGE_BYTES).close();
    assertThatThrownBy(() -> entry(0)).isInstanceOf(CorruptImageException.class);
    try (ImageSidecar sidecar = ImageSidecar.beginHealing(files(false), IMAGE_BYTES)) {
      sidecar.endHealing();
    }

    assertWhole();
  }

  @Test
  void damagedPagesAreReplacedByThoseOfTheCopy() throws IOException {
    write();

    zeroPage(FILE, 4096);
    zeroPage(FILE, 8192);

    assertWhole();
  }

  @Test
  void anEntryThatWasNeverWrittenIsDamageAndNotZeroesRuleX9() throws IOException {
    ImageSidecar.format(files(true), IMAGE_BYTES).close();

    assertThatThrownBy(() -> entry(1)).isInstanceOf(SidecarDamagedException.class);
  }

  @Test
  void aZeroedPageOfEntriesIsDamageAndNotAHoleRuleG8() throws IOException {
    write();

    zeroPageOfBoth(8192);

    assertThatThrownBy(() -> entry(0)).isInstanceOf(SidecarDamagedException.class);
    assertThat(entry(1).dataBlocks()).isZero();
  }

  @Test
  void aZeroedMapDamagesItsHolesButNotItsData() throws IOException {
    write();

    zeroPageOfBoth(4096);

    assertThatThrownBy(() -> entry(1)).isInstanceOf(SidecarDamagedException.class);
    assertThat(entry(0).sourceHash()).isEqualTo(HASH);
  }

  @Test
  void aFlippedBitInTheMapCreatesNoHole() throws IOException {
    write();

    for (String name : List.of(FILE, FILE + "-copy")) {
      byte[] wrong = directory.read(name);
      wrong[4096 + 8] |= 1;
      directory.writeAtomically(name, wrong);
    }

    assertThat(entry(0).sourceHash()).isEqualTo(HASH);
  }

  @Test
  void oldChecksumsDoNotReturnWhenTheMapIsLost() throws IOException {
    write();
    try (ImageSidecar sidecar = ImageSidecar.open(files(false), IMAGE_BYTES, IMAGE_BYTES);
        SidecarWriter entries = new SidecarWriter(sidecar)) {
      entries.putHoles(0, 3);
    }

    zeroPageOfBoth(4096);

    assertThat(entry(0).dataBlocks()).isZero();
  }

  @Test
  void aSidecarForADifferentSizeIsRefused() throws IOException {
    write();

    assertThatThrownBy(
            () -> ImageSidecar.open(files(false), IMAGE_BYTES + 4096, IMAGE_BYTES + 4096))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("header");
  }
}
