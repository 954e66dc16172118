package io.backstay.archive.images;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.MemoryDisk;
import io.backstay.fake.ProcessDiedError;
import io.backstay.model.Bytes;
import io.backstay.wire.Message.ImageChunk;
import java.io.IOException;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongUnaryOperator;
import org.junit.jupiter.api.Test;

/** Holes are filled and data turns into holes while the power fails (rules G8 and X9). */
class SidecarCrashTest {
  private static final long RANGES = 2L * HoleMap.RANGES + 7;
  private static final long BYTES = RANGES * ImageChunk.RANGE_BYTES;

  /** At the boundaries of pages, slots and sections. */
  private static final List<Long> PLACES =
      List.of(0L, 31L, 32L, 511L, 512L, 16383L, 16384L, 20000L, RANGES - 1);

  /** The checksum of the first block at each position; 0 for a hole. */
  private static final LongUnaryOperator OLD = range -> PLACES.indexOf(range) % 2 == 0 ? 1 : 0;

  private static final LongUnaryOperator NEW = range -> PLACES.indexOf(range) % 4 == 0 ? 0 : 2;

  @Test
  void eachRangeHasItsOldOrNewRecordAfterAPowerLoss() throws IOException {
    boolean isDone = false;
    for (int steps = 0; !isDone; steps++) {
      for (int seed = 0; seed < 6; seed++) {
        MemoryDisk disk = new MemoryDisk();
        ImageFiles.create(disk.directory("/volume"), 0, BYTES).close();
        write(disk, OLD);
        isDone = isWrittenWithin(disk, steps);
        disk.powerLoss(new Random(steps * 100L + seed));

        for (long range : PLACES)
          assertThat(checksum(disk, range))
              .as("range %d after %d steps, seed %d", range, steps, seed)
              .isIn(NEW.applyAsLong(range), (isDone ? NEW : OLD).applyAsLong(range));

        write(disk, NEW);
        disk.directory("/volume").delete("image-000000.sums" + (seed % 2 == 0 ? "" : "-copy"));
        for (long range : PLACES)
          assertThat(checksum(disk, range)).as("either file").isEqualTo(NEW.applyAsLong(range));
      }
    }
  }

  private static boolean isWrittenWithin(MemoryDisk disk, int steps) throws IOException {
    AtomicInteger left = new AtomicInteger(steps);
    disk.beforeEachOperation(operation -> {
      boolean counts = operation.startsWith("write") || operation.startsWith("flush");
      if (counts && left.getAndDecrement() == 0) disk.killProcess();
    });
    try {
      write(disk, NEW);
      return true;
    } catch (ProcessDiedError e) {
      return false;
    } finally {
      disk.beforeEachOperation(_ -> {});
    }
  }

  private static void write(MemoryDisk disk, LongUnaryOperator content) throws IOException {
    try (ImageFiles files = ImageFiles.open(disk.directory("/volume"), 0, BYTES)) {
      try (SidecarWriter entries = new SidecarWriter(files.sidecar())) {
        long next = 0;
        for (long range : PLACES) {
          int checksum = (int) content.applyAsLong(range);
          if (checksum == 0) continue;
          entries.putHoles(next, range);
          ImageChunk chunk = new ImageChunk(0, ImageChunk.RANGE_BYTES, 1, Bytes.of(new byte[16]));
          entries.putRange(range, chunk, new int[] {checksum});
          next = range + 1;
        }
        entries.putHoles(next, RANGES);
      }
      files.sidecar().flush();
    }
  }

  private static long checksum(MemoryDisk disk, long range) throws IOException {
    try (StoredImageReader image =
        new StoredImageReader(ImageFiles.open(disk.directory("/volume"), 0, BYTES))) {
      return image
          .storedChecksums(range * ImageChunk.RANGE_BYTES)
          .map(rangeChecksums -> rangeChecksums.checksums()[0])
          .orElse(0);
    }
  }
}
