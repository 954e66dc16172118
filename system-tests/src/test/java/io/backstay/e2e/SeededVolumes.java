package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.cli.LiveGroup;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Random;

/** Sources whose content can be regenerated from a seed. */
final class SeededVolumes {
  static final int MIB = 1 << 20;

  private SeededVolumes() {}

  /** A sparse file: one of every five MiB is a hole, the others are random. */
  static Path create(Path file, int mebibytes, long seed) throws IOException {
    Random random = new Random(seed);
    byte[] content = new byte[MIB];
    try (FileChannel channel =
        FileChannel.open(
            file,
            StandardOpenOption.CREATE,
            StandardOpenOption.WRITE,
            StandardOpenOption.TRUNCATE_EXISTING)) {
      for (int i = 0; i < mebibytes; i++) {
        random.nextBytes(content);
        if (!isHole(i)) channel.write(ByteBuffer.wrap(content), (long) i * MIB);
      }
      if (channel.size() < (long) mebibytes * MIB) {
        channel.write(ByteBuffer.allocate(1), (long) mebibytes * MIB - 1);
      }
      channel.force(true);
    }
    return file;
  }

  private static boolean isHole(long mebibyte) {
    return mebibyte % 5 == 3;
  }

  /** Number of data bytes in such a file between two positions, rounded up to whole MiB. */
  static long dataBytes(long from, long to) {
    long data = 0;
    for (long i = from / MIB; i * MIB < to; i++) if (!isHole(i)) data += MIB;
    return data;
  }

  /** Restores the newest point of a volume, and compares every byte with its source. */
  static void assertRestores(LiveGroup group, String volume, Path source) throws IOException {
    Path target = group.directory().resolveSibling(volume + ".restored");
    group.runChecked("restore", volume, "--to", target.toString());
    assertSameBytes(source, target);
    Files.delete(target);
  }

  /** Compares two files completely, including their length. */
  static void assertSameBytes(Path expected, Path actual) throws IOException {
    assertThat(Files.mismatch(expected, actual))
        .as("offset of the first byte of %s that is not as in %s", actual, expected)
        .isEqualTo(-1);
  }
}
