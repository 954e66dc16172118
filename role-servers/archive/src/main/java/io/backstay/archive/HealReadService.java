package io.backstay.archive;

import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.StoredDiff;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.points.DiffStoreRegistry;
import io.backstay.archive.points.PointResolver;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.model.Point;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.BlocksForHeal;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import io.backstay.wire.ReadBlocksForHeal;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Reads intact blocks so that another archive can repair its damaged copies. */
final class HealReadService {
  private static final Bytes NONE = Bytes.of(new byte[0]);

  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final DiffStoreRegistry diffStores;
  private final PointResolver points;

  HealReadService(
      VolumeMetadataStore<ArchiveVolumeMetadata> store,
      DiffStoreRegistry diffStores,
      PointResolver points) {
    this.store = store;
    this.diffStores = diffStores;
    this.points = points;
  }

  private interface BlockReader {
    /** Fills the buffer with checksum-verified data, or throws. */
    void read(long offset, ByteBuffer into) throws IOException;
  }

  BlocksForHeal read(ReadBlocksForHeal wanted) throws BackstayException, IOException {
    ArchiveVolumeMetadata volume = store.get(wanted.volume());
    if (volume.record().isEmpty())
      throw ErrorCode.UNKNOWN_VOLUME.exception(
          "volume %s is not stored on this archive".formatted(wanted.volume()));
    return wanted.diff().isPresent()
        ? readDiff(wanted, wanted.diff().get())
        : readPoint(volume, wanted);
  }

  private BlocksForHeal readDiff(ReadBlocksForHeal wanted, String sidecarName) throws IOException {
    DiffStore diffs = diffStores.diffStore(wanted.volume());
    Optional<StoredDiff> stored =
        diffs.all().touchingGidRange(wanted.gid(), wanted.gid()).stream()
            .filter(diff ->
                DiffSidecar.fileNameOf(diff.session().number(), diff.diff()).equals(sidecarName))
            .findFirst();
    Optional<DiffStore.Pin> pinned = stored.flatMap(diff -> diffs.pin(List.of(diff)));
    if (pinned.isEmpty()) return none(wanted);
    try (DiffStore.Pin pin = pinned.get();
        BlockDevice device = pin.openDiff(stored.get())) {
      return new BlocksForHeal(blocks(wanted, device.sizeBytes(), device::read), 0);
    }
  }

  /** If this archive no longer has the wanted point, a later point may contain the same block. */
  private BlocksForHeal readPoint(ArchiveVolumeMetadata volume, ReadBlocksForHeal wanted)
      throws BackstayException, IOException {
    List<Point> there = points.restorablePoints(volume).betweenGids(wanted.gid(), Long.MAX_VALUE);
    if (there.isEmpty()) return none(wanted);
    try (PointImage image = points.open(wanted.volume(), there.getFirst().gid())) {
      return new BlocksForHeal(
          blocks(wanted, image.sizeBytes(), image::readBlocks), zeroesUpTo(wanted, image));
    }
  }

  private static long zeroesUpTo(ReadBlocksForHeal wanted, PointImage image) {
    if (wanted.offsets().isEmpty()) return 0;
    long end = wanted.offsets().getLast() + Payload.CHECKSUM_BLOCK;
    if (end % ImageChunk.RANGE_BYTES != 0 || end >= image.sizeBytes()) return 0;
    try {
      return image.nextDataOffset(end);
    } catch (IOException e) {
      return 0;
    }
  }

  private static BlocksForHeal none(ReadBlocksForHeal wanted) {
    return new BlocksForHeal(wanted.offsets().stream().map(_ -> NONE).toList(), 0);
  }

  private static List<Bytes> blocks(ReadBlocksForHeal wanted, long sizeBytes, BlockReader from) {
    List<Bytes> all = new ArrayList<>();
    ByteBuffer buffer = BufferPool.allocateAligned(Payload.CHECKSUM_BLOCK);
    for (long offset : wanted.offsets()) {
      int length = Math.clamp(sizeBytes - offset, 0, Payload.CHECKSUM_BLOCK);
      byte[] bytes = new byte[length];
      try {
        if (length > 0) from.read(offset, buffer.clear().limit(length));
        buffer.clear().get(bytes);
        all.add(Bytes.of(bytes));
      } catch (IOException e) {
        // The block is damaged here, too.
        all.add(NONE);
      }
    }
    return all;
  }
}
