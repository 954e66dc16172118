package io.backstay.archive;

import io.backstay.archive.diffs.DiffLayer;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.StoredDiff;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.points.DiffStoreRegistry;
import io.backstay.archive.points.PointResolver;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.model.BackstayException;
import io.backstay.model.Point;
import io.backstay.platform.BufferPool;
import io.backstay.wire.LastArchivedWrites;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Finds the most recently written blocks as of a volume's newest point. */
final class LastWriteFinder {
  /** How many diffs to search; the newest ones may contain no writes. */
  private static final int DIFFS_MAX = 64;

  private static final int BLOCK_BYTES = LastArchivedWrites.BLOCK_BYTES;

  private final DiffStoreRegistry diffStores;
  private final PointResolver points;

  LastWriteFinder(DiffStoreRegistry diffStores, PointResolver points) {
    this.diffStores = diffStores;
    this.points = points;
  }

  LastArchivedWrites find(String volume) throws BackstayException, IOException {
    RestorablePoints all = points.restorablePoints(volume);
    Optional<Point> newest = all.newest();
    if (newest.isEmpty()) return new LastArchivedWrites(newest, List.of());
    List<StoredDiff> diffs = all.recipe(newest.get().gid()).orElseThrow().diffs();
    List<StoredDiff> last = diffs.subList(Math.max(0, diffs.size() - DIFFS_MAX), diffs.size());
    for (StoredDiff diff : last.reversed()) {
      long before = diff.diff().from().begin();
      if (!all.has(before)) break;
      List<LastArchivedWrites.Block> blocks =
          changedBlocks(volume, diff, before, newest.get().gid());
      if (!blocks.isEmpty()) return new LastArchivedWrites(newest, blocks);
    }
    return new LastArchivedWrites(newest, List.of());
  }

  private List<LastArchivedWrites.Block> changedBlocks(
      String volume, StoredDiff diff, long before, long now) throws BackstayException, IOException {
    List<LastArchivedWrites.Block> blocks = new ArrayList<>();
    Optional<DiffStore.Pin> pin = diffStores.diffStore(volume).pin(List.of(diff));
    if (pin.isEmpty()) return blocks;
    try (DiffLayer written = DiffLayer.open(pin.get(), List.of(diff), diffStores.chainCache());
        PointImage old = points.open(volume, before);
        PointImage image = points.open(volume, now)) {
      long end = Math.min(old.sizeBytes(), image.sizeBytes()) / BLOCK_BYTES * BLOCK_BYTES;
      Optional<Long> next = written.nextCoveredOffset(0);
      while (next.filter(at -> at < end).isPresent()
          && blocks.size() < LastArchivedWrites.BLOCKS_MAX) {
        long offset = next.get() / BLOCK_BYTES * BLOCK_BYTES;
        int value = checksum(image, offset);
        int former = checksum(old, offset);
        if (value != former) blocks.add(new LastArchivedWrites.Block(offset, value, former));
        next = written.nextCoveredOffset(offset + BLOCK_BYTES);
      }
    }
    return blocks;
  }

  private static int checksum(PointImage image, long offset) throws IOException {
    long from = offset / Payload.CHECKSUM_BLOCK * Payload.CHECKSUM_BLOCK;
    int length = (int) Math.min(Payload.CHECKSUM_BLOCK, image.sizeBytes() - from);
    ByteBuffer bytes = BufferPool.allocateAligned(Payload.CHECKSUM_BLOCK).limit(length);
    image.readBlocks(from, bytes);
    return Payload.checksumsOf(bytes.clear().slice((int) (offset - from), BLOCK_BYTES))[0];
  }
}
