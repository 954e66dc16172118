package io.backstay.archive.images;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.platform.BufferPool;
import io.backstay.transfer.RangeHash;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class StoredImageReaderTest {
  private static final long MIB = 1 << 20;
  private static final int BLOCK = Payload.CHECKSUM_BLOCK;
  private static final int HOLE = 9;

  @Test
  void interleavedReadsLoadEachEntryOnce() throws Exception {
    MemoryDisk disk = new MemoryDisk();
    List<Long> ranges = List.of(0L, 1500L, 3000L);
    AtomicInteger reads = new AtomicInteger();
    try (ImageFiles files = ImageFiles.create(disk.directory("/volume"), 1, 4096 * MIB)) {
      try (SidecarWriter entries = new SidecarWriter(files.sidecar())) {
        ImageChunk chunk =
            new ImageChunk(0, (int) MIB, 1, ImageSidecar.RangeChecksums.EMPTY.sourceHash());
        for (long range : ranges) entries.putRange(range, chunk, new int[1]);
      }
      disk.beforeEachOperation(operation -> {
        if (operation.startsWith("read") && operation.endsWith(".sums")) reads.incrementAndGet();
      });
      StoredImageReader image = new StoredImageReader(files);
      for (int i = 0; i < 10; i++) {
        for (long range : ranges) assertThat(image.storedChecksums(range * MIB)).isPresent();
      }
      assertThat(reads).as("their map and their entries").hasValue(1 + ranges.size());
    }
  }

  @Test
  void theCostOfFindingDataDependsOnTheRangeNotTheImageSize() throws Exception {
    MemoryDisk disk = new MemoryDisk();
    long ranges = 1 << 20;
    AtomicInteger reads = new AtomicInteger();
    try (ImageFiles files = ImageFiles.create(disk.directory("/volume"), 1, ranges * MIB)) {
      try (SidecarWriter entries = new SidecarWriter(files.sidecar())) {
        entries.putHoles(0, ranges);
      }
      disk.beforeEachOperation(operation -> {
        if (operation.startsWith("read") && operation.endsWith(".sums")) reads.incrementAndGet();
      });
      StoredImageReader image = new StoredImageReader(files);
      assertThat(image.nextDataOffset(0, MIB)).isEqualTo(MIB);
      assertThat(reads.getAndSet(0)).isEqualTo(1);
      assertThat(image.nextDataOffset(4096 * MIB)).isBetween(4097 * MIB, (ranges - 1) * MIB);
      assertThat(reads.get()).isLessThan(20);
      int steps = 0;
      for (long at = 0; at < image.sizeBytes(); at = image.nextDataOffset(at)) steps++;
      assertThat(steps).isLessThan(100);
    }
  }

  /**
   * An image of one range of 1 MiB. Each block contains its number, except block 9, which is a
   * hole.
   */
  private static ImageFiles image(MemoryDisk disk) throws IOException {
    ImageFiles files = ImageFiles.create(disk.directory("/volume"), 1, MIB);
    ByteBuffer range = BufferPool.allocateAligned((int) MIB);
    for (int at = 0; at < MIB; at++) range.put(at, (byte) (at / BLOCK + 1));
    files.image().write(0, range);
    int[] all = Payload.checksumsOf(range.clear());
    int[] checksums = IntStream.range(0, 16).filter(i -> i != HOLE).map(i -> all[i]).toArray();
    ImageChunk chunk = new ImageChunk(0, (int) MIB, 0xffff & ~(1 << HOLE), RangeHash.of(range));
    try (SidecarWriter entries = new SidecarWriter(files.sidecar())) {
      entries.putRange(0, chunk, checksums);
    }
    return files;
  }

  @Test
  void requestedNeighboursAreReadTogetherAndOthersAreSkipped() throws Exception {
    MemoryDisk disk = new MemoryDisk();
    try (ImageFiles files = image(disk)) {
      AtomicInteger reads = new AtomicInteger();
      disk.beforeEachOperation(operation -> {
        if (operation.startsWith("read") && operation.endsWith(".raw")) reads.incrementAndGet();
      });
      ByteBuffer into = BufferPool.allocateAligned((int) MIB);
      for (int at = 0; at < MIB; at++) into.put(at, (byte) -1);
      int left = 3;
      new StoredImageReader(files).readInto(0, into, ~(1 << left), 0);

      assertThat(reads).as("0 to 2, 4 to 8, 10 to 15").hasValue(3);
      for (int block = 0; block < 16; block++) {
        int expected = block == left ? -1 : block == HOLE ? 0 : block + 1;
        byte[] content = new byte[BLOCK];
        into.get(block * BLOCK, content);
        assertThat(content).as("block %d", block).containsOnly(expected);
      }
    }
  }

  @Test
  void aChangedBlockInTheMiddleIsDetectedUnlessAnApplyRewritesIt() throws Exception {
    MemoryDisk disk = new MemoryDisk();
    int damaged = 12;
    try (ImageFiles files = image(disk)) {
      files.image().write((long) damaged * BLOCK, BufferPool.allocateAligned(4096));
      StoredImageReader image = new StoredImageReader(files);
      ByteBuffer into = BufferPool.allocateAligned((int) MIB);
      assertThatThrownBy(() -> image.readInto(0, into, ~0, 1 << damaged - 1))
          .isInstanceOfSatisfying(
              CorruptImageException.class,
              e -> assertThat(e.offset()).isEqualTo((long) damaged * BLOCK));
      image.readInto(0, into, ~0, 1 << damaged);
      image.readInto(0, into, ~(1 << damaged), 0);
      ByteBuffer half = BufferPool.allocateAligned((int) MIB / 2);
      assertThatThrownBy(() -> image.readInto(MIB / 2, half, ~0, 0))
          .isInstanceOf(CorruptImageException.class);
    }
  }
}
