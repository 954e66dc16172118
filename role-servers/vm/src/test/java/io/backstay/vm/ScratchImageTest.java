package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.storage.continuous.ChangeCapture;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A compromised QEMU can write anything into a scratch file (rule V18). */
class ScratchImageTest {
  private static final int CLUSTER = ScratchImage.CLUSTER_BYTES;
  private static final long DISK_BYTES = 4L * CLUSTER;

  /** The 64-bit values, by offset, that give an empty image two clusters and a bitmap. */
  private static final Map<Integer, Long> CONTENT =
      Map.of(
          104,
          0x23852875_00000018L, // the header extension
          128,
          6L * CLUSTER, // its bitmap directory
          3 * CLUSTER,
          4L * CLUSTER, // the L1 table
          4 * CLUSTER,
          5L * CLUSTER, // a cluster of data
          4 * CLUSTER + 8,
          1L, // a cluster of zeroes
          6 * CLUSTER,
          7L * CLUSTER, // the bitmap's table
          6 * CLUSTER + 8,
          1L << 32, // its length
          6 * CLUSTER + 16,
          12L << 48, // its granularity
          7 * CLUSTER,
          8L * CLUSTER, // its bits
          8 * CLUSTER,
          0x01c001L << 40); // blocks 0 and 14 to 16

  @TempDir private Path directory;

  @Test
  void dirtyRangesAreSplitAtClusters() throws IOException {
    assertThat(read(Map.of())).containsExactly("data 0+4096", "data 57344+8192", "zero 65536+4096");
  }

  @Test
  void aMissingOrCompressedClusterIsRefused() {
    assertThatThrownBy(() -> read(Map.of(4 * CLUSTER, 0L)))
        .hasMessageContaining("it has 1 clusters");
    assertThatThrownBy(() -> read(Map.of(4 * CLUSTER, 1L << 62 | 5L * CLUSTER)))
        .hasMessageContaining("unexpected table entry");
  }

  @Test
  void anyFlippedBitIsRefusedOrStaysWithinTheDisk() {
    int refused = 0;
    for (Map.Entry<Integer, Long> field : CONTENT.entrySet())
      for (int bit = 0; bit < Long.SIZE; bit++)
        try {
          read(Map.of(field.getKey(), field.getValue() ^ 1L << bit));
        } catch (IOException e) {
          refused++;
        }
    assertThat(refused).isPositive();
  }

  private List<String> read(Map<Integer, Long> damage) throws IOException {
    List<String> ranges = new ArrayList<>();
    var sink =
        new ChangeCapture.BlockSink() {
          @Override
          public void write(long offset, ByteBuffer data) {
            ranges.add("data " + offset + "+" + data.remaining());
          }

          @Override
          public void zero(long offset, long lengthBytes) {
            ranges.add("zero " + offset + "+" + lengthBytes);
          }
        };
    FileChannel file =
        FileChannel.open(
            directory.resolve("image"),
            StandardOpenOption.CREATE,
            StandardOpenOption.READ,
            StandardOpenOption.WRITE);
    try (ScratchImage image = new ScratchImage(file, DISK_BYTES)) {
      image.format();
      file.write(ByteBuffer.allocate(1), 9L * CLUSTER);
      for (int offset : CONTENT.keySet())
        file.write(
            ByteBuffer.allocate(8).putLong(0, damage.getOrDefault(offset, CONTENT.get(offset))),
            offset);
      image.requireDataBytes(2L * CLUSTER);
      assertThat(
              image.forEachDirtyRange(
                  4096,
                  (offset, length) -> image.copyTo(sink, offset, ByteBuffer.allocate(length))))
          .isLessThanOrEqualTo(DISK_BYTES);
    }
    return ranges;
  }
}
