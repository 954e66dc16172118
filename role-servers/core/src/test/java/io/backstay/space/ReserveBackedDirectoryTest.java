package io.backstay.space;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.platform.AppendFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.platform.DirectoryContract;
import io.backstay.platform.NoSpaceException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.junit.jupiter.api.Test;

/** Rule X11. */
class ReserveBackedDirectoryTest extends DirectoryContract {
  private static final int MIB = 1 << 20;
  private static final int RESERVED = MIB;

  private final MemoryDisk disk = new MemoryDisk();
  private final Directory others = disk.directory("/others");

  @Override
  protected Directory create() throws IOException {
    disk.capacity(100 * MIB);
    return reserved().child("below");
  }

  @Override
  protected Directory afterProcessDeath() throws IOException {
    disk.killProcess();
    return reserved().child("below");
  }

  private Directory reserved() throws IOException {
    return ReserveBackedDirectory.wrap(disk.directory("/server"), RESERVED);
  }

  /** Fills the disk completely, as other programs may do. */
  private void fillUp() throws IOException {
    try (AppendFile file = others.openForAppend("file")) {
      file.allocate(others.usableBytes());
    }
  }

  private static byte[] some(int bytes) {
    byte[] content = new byte[bytes];
    Arrays.fill(content, (byte) 1);
    return content;
  }

  private static void write(BlockDevice device, int bytes) throws IOException {
    device.write(0, BufferPool.allocateAligned(bytes).put(some(bytes)).flip());
  }

  @Test
  void metadataIsWrittenOnAFullDiskUntilTheReserveIsExhausted() throws IOException {
    Directory directory = create();
    fillUp();
    for (int i = 0; i < 10; i++) directory.writeAtomically("state" + i, some(RESERVED / 16));
    assertThat(directory.read("state9")).hasSize(RESERVED / 16);
    assertThatThrownBy(
            () -> {
              for (int i = 10; i < 20; i++)
                directory.writeAtomically("state" + i, some(RESERVED / 16));
            })
        .isInstanceOf(NoSpaceException.class);
  }

  /** Rules X11 and G3. */
  @Test
  void metadataButNoDiffIsWrittenWithoutFreeInodes() throws IOException {
    disk.inodes(500);
    Directory directory = create();
    for (int i = 0; others.inodes().orElseThrow().free() > 0; i++)
      others.openForAppend("f" + i).close();
    assertThatThrownBy(() -> directory.requireSpace(0))
        .isInstanceOf(NoSpaceException.class)
        .hasMessageContaining("inodes");
    for (int i = 0; i < 200; i++) directory.writeAtomically("state" + i % 10, some(10));
    for (int i = 0; i < 30; i++) others.delete("f" + i);
    directory.requireSpace(0);
    assertThat(disk.directory("/server/reserved-inodes").list()).hasSize(64);
  }

  @Test
  void dataAppendedOnAFullDiskIsStoredOnce() throws IOException {
    Directory directory = create();
    try (AppendFile log = directory.openForAppend("log")) {
      log.append(ByteBuffer.wrap(new byte[100]));
      fillUp();
      log.append(ByteBuffer.wrap(some(RESERVED / 2)));
      assertThat(log.sizeBytes()).isEqualTo(100 + RESERVED / 2);
    }
  }

  @Test
  void imagesAndDiffsDoNotUseTheReserve() throws IOException {
    Directory directory = create();
    try (BlockDevice image = directory.createDevice("image", 4 * MIB)) {
      fillUp();
      assertThatThrownBy(() -> write(image, RESERVED / 16)).isInstanceOf(NoSpaceException.class);
    }
    assertThat(directory.usableMetadataBytes()).isEqualTo(RESERVED);
  }

  @Test
  void workThatFreesSpaceLeavesHalfTheReserveForMetadata() throws IOException {
    Directory directory = create();
    try (BlockDevice image = directory.withReserveAccess().createDevice("image", 4 * MIB)) {
      fillUp();
      write(image, RESERVED / 4);
      assertThatThrownBy(() -> write(image, 2 * RESERVED)).isInstanceOf(NoSpaceException.class);
    }
    directory.writeAtomically("state", some(RESERVED / 4));
  }

  @Test
  void bulkWritesStopWhileThereIsStillSpaceForOtherData() throws IOException {
    Directory directory = create();
    directory.requireSpace(10 * MIB);
    try (AppendFile file = others.openForAppend("file")) {
      file.allocate(others.usableBytes() - 3 * MIB);
    }
    directory.requireSpace(MIB);
    assertThatThrownBy(() -> directory.requireSpace(2 * MIB))
        .isInstanceOf(NoSpaceException.class)
        .hasMessageContaining("3 MiB free");
  }

  @Test
  void theReserveIsRefilledWhenSpaceIsFreed() throws IOException {
    Directory directory = create();
    long reserved = directory.usableMetadataBytes() - directory.usableBytes();
    assertThat(reserved).isEqualTo(RESERVED);
    fillUp();
    directory.writeAtomically("state", some(RESERVED / 2));
    assertThat(directory.usableMetadataBytes()).isLessThan(RESERVED);
    others.delete("file");
    directory.delete("state");
    assertThat(directory.usableMetadataBytes() - directory.usableBytes()).isEqualTo(RESERVED);
  }

  @Test
  void aServerStartsOnAFullDiskWithTheRemainingReserve() throws IOException {
    create();
    fillUp();
    Directory directory = afterProcessDeath();
    directory.writeAtomically("state", some(RESERVED / 4));
    assertThat(directory.read("state")).hasSize(RESERVED / 4);
  }

  /** This happens only if no space could ever be reserved. */
  @Test
  void aServerStartsOnADiskThatWasFullBefore() throws IOException {
    disk.directory("/server").child("below");
    disk.capacity(100 * MIB);
    fillUp();
    assertThat(reserved().child("below").list()).isEmpty();
  }
}
