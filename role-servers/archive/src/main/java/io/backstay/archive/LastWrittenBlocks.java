package io.backstay.archive;

import io.backstay.archive.diffs.DiffLayer;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.KeptDiff;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.points.PointImages;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.archive.points.VolumeHistories;
import io.backstay.model.Point;
import io.backstay.model.RefusedException;
import io.backstay.seam.BufferPool;
import io.backstay.wire.LastWritten;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Finds the most recently written blocks as of a volume's newest point (rule P3). */
record LastWrittenBlocks(VolumeHistories histories, PointImages points) {
  /** How many diffs to search; the newest ones may contain no writes. */
  private static final int DIFFS_MAX = 64;

  private static final int BLOCK_BYTES = LastWritten.BLOCK_BYTES;

  LastWritten of(String volume) throws RefusedException, IOException {
    RestorablePoints all = points.of(volume);
    Optional<Point> newest = all.newest();
    if (newest.isEmpty()) return new LastWritten(newest, List.of());
    List<KeptDiff> diffs = all.recipe(newest.get().gid()).orElseThrow().diffs();
    List<KeptDiff> last = diffs.subList(Math.max(0, diffs.size() - DIFFS_MAX), diffs.size());
    for (KeptDiff diff : last.reversed()) {
      long before = diff.diff().from().begin();
      if (!all.has(before)) break;
      List<LastWritten.Block> blocks = changed(volume, diff, before, newest.get().gid());
      if (!blocks.isEmpty()) return new LastWritten(newest, blocks);
    }
    return new LastWritten(newest, List.of());
  }

  private List<LastWritten.Block> changed(String volume, KeptDiff diff, long before, long now)
      throws RefusedException, IOException {
    List<LastWritten.Block> blocks = new ArrayList<>();
    Optional<DiffStore.Pin> pin = histories.of(volume).pin(List.of(diff));
    if (pin.isEmpty()) return blocks;
    try (DiffLayer written = DiffLayer.open(pin.get(), List.of(diff), histories.memory());
        PointImage old = points.open(volume, before);
        PointImage image = points.open(volume, now)) {
      long end = Math.min(old.sizeBytes(), image.sizeBytes()) / BLOCK_BYTES * BLOCK_BYTES;
      Optional<Long> next = written.nextHeld(0);
      while (next.filter(at -> at < end).isPresent() && blocks.size() < LastWritten.BLOCKS_MAX) {
        long offset = next.get() / BLOCK_BYTES * BLOCK_BYTES;
        int value = checksum(image, offset);
        int former = checksum(old, offset);
        if (value != former) blocks.add(new LastWritten.Block(offset, value, former));
        next = written.nextHeld(offset + BLOCK_BYTES);
      }
    }
    return blocks;
  }

  private static int checksum(PointImage image, long offset) throws IOException {
    long from = offset / Payload.CHECKSUM_BLOCK * Payload.CHECKSUM_BLOCK;
    int length = (int) Math.min(Payload.CHECKSUM_BLOCK, image.sizeBytes() - from);
    ByteBuffer bytes = BufferPool.aligned(Payload.CHECKSUM_BLOCK).limit(length);
    image.readBlock(from, bytes);
    return Payload.checksumsOf(bytes.clear().slice((int) (offset - from), BLOCK_BYTES))[0];
  }
}
