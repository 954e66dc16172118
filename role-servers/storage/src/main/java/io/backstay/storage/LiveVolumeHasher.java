package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.storage.log.WrittenRangeTracker;
import io.backstay.transfer.RangeHash;
import io.backstay.wire.ComputeRangeHashes;
import io.backstay.wire.ComputeSourceHashes;
import io.backstay.wire.Message;
import io.backstay.wire.RangeHashes;
import io.backstay.wire.SourceHashes;
import io.backstay.wire.SourceHashes.HashedRange;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Hashes a served volume while clients write to it, for comparison with another storage server or
 * with a point in an archive. If two hashes differ although no write was recorded, the copies
 * really differ.
 */
final class LiveVolumeHasher {
  private static final int RANGE_BYTES = Message.ImageChunk.RANGE_BYTES;
  private static final HashedRange ZEROES = hashRange(ByteBuffer.allocate(RANGE_BYTES), false);

  private final LoggedVolume volume;
  private final WrittenRangeTracker sinceBegin;
  private final WrittenRangeTracker sinceCut;

  /** The cut at which {@link #sinceCut} started tracking writes; empty if there is none. */
  private volatile String moment = "";

  LiveVolumeHasher(LoggedVolume volume) {
    this.volume = volume;
    this.sinceBegin = volume.trackWrites();
    this.sinceCut = volume.trackWrites();
  }

  /** Hashes ranges for comparison with another storage server. */
  RangeHashes hash(ComputeRangeHashes wanted, BufferPool pool)
      throws IOException, InterruptedException {
    long sizeBytes = volume.sizeBytes();
    if (wanted.begin()) sinceBegin.reset(sizeBytes);
    BlockDevice image = volume.liveImage();
    List<Bytes> hashes = new ArrayList<>();
    long first = wanted.offset() / RANGE_BYTES;
    long end = Math.min(sizeBytes, wanted.offset() + (long) wanted.ranges() * RANGE_BYTES);
    try (BufferPool.Lease lease = pool.acquire()) {
      for (long range = first; range * RANGE_BYTES < end; range++)
        hashes.add(hashLive(image, range, sizeBytes, lease.buffer()).hash());
    }
    // Check after the reads, so that every write visible to them has been recorded.
    long seen = 0;
    for (int i = 0; i < hashes.size(); i++) if (sinceBegin.isWritten(first + i)) seen |= 1L << i;
    return new RangeHashes(hashes, seen, end < sizeBytes ? image.nextDataOffset(end) : end);
  }

  /** Hashes ranges for comparison with an archive. */
  SourceHashes hash(ComputeSourceHashes wanted, BufferPool pool)
      throws BackstayException, IOException, InterruptedException {
    try (BufferPool.Lease lease = pool.acquire()) {
      if (wanted.moment().isEmpty()) return hashAtNewCut(wanted.ranges(), lease.buffer());
      long sizeBytes = volume.sizeBytes();
      BlockDevice image = volume.liveImage();
      List<HashedRange> hashes = new ArrayList<>();
      for (long range : wanted.ranges()) {
        HashedRange hashedRange = hashLive(image, range, sizeBytes, lease.buffer());
        // Order matters: a concurrent comparison changes the moment before it clears sinceCut.
        boolean written = sinceCut.isWritten(range) || !moment.equals(wanted.moment().get());
        hashes.add(new HashedRange(hashedRange.hash(), hashedRange.checksums(), written));
      }
      long zeroes = unwrittenUpTo(wanted.ranges(), nextHoleEnd(image, wanted.ranges(), sizeBytes));
      String now = moment;
      boolean lasts = now.equals(wanted.moment().get());
      return new SourceHashes(now, Optional.empty(), sizeBytes, hashes, lasts ? zeroes : 0);
    }
  }

  /** Where the hole after the last listed range ends; 0 if that range ends the volume. */
  static long nextHoleEnd(BlockDevice image, List<Long> ranges, long sizeBytes) throws IOException {
    if (ranges.isEmpty() || ranges.getLast() >= (sizeBytes - 1) / RANGE_BYTES) return 0;
    return Math.min(sizeBytes, image.nextDataOffset((ranges.getLast() + 1) * RANGE_BYTES));
  }

  /** Shortens the hole to end at the first range written or discarded since the cut. */
  private long unwrittenUpTo(List<Long> ranges, long zeroesUpTo) {
    if (zeroesUpTo == 0) return 0;
    return sinceCut.nextWritten(ranges.getLast() + 1, zeroesUpTo / RANGE_BYTES) * RANGE_BYTES;
  }

  private SourceHashes hashAtNewCut(List<Long> ranges, ByteBuffer buffer)
      throws BackstayException, IOException, InterruptedException {
    moment = "";
    sinceCut.reset(volume.sizeBytes());
    return volume.readAtNewCut((cut, image) -> {
      long sizeBytes = cut.volumeBytes().orElseGet(volume::sizeBytes);
      List<HashedRange> hashes = new ArrayList<>();
      for (long range : ranges) {
        ByteBuffer bytes = buffer.clear().limit(length(range, sizeBytes));
        image.read(range * RANGE_BYTES, bytes);
        hashes.add(hashRange(bytes.flip(), false));
      }
      moment = "cut " + cut.gid();
      return new SourceHashes(moment, Optional.of(cut.gid()), sizeBytes, hashes, 0);
    });
  }

  static HashedRange hashLive(BlockDevice image, long range, long sizeBytes, ByteBuffer buffer)
      throws IOException {
    long offset = range * RANGE_BYTES;
    int length = length(range, sizeBytes);
    if (length == RANGE_BYTES && image.nextDataOffset(offset) >= offset + RANGE_BYTES)
      return ZEROES;
    ByteBuffer bytes = buffer.clear().limit(length);
    image.read(offset, bytes);
    return hashRange(bytes.flip(), false);
  }

  /** Length of a range. The last range may be shorter; a range past the end has length 0. */
  private static int length(long range, long sizeBytes) {
    return Math.clamp(sizeBytes - range * RANGE_BYTES, 0, RANGE_BYTES);
  }

  private static HashedRange hashRange(ByteBuffer bytes, boolean written) {
    return new HashedRange(RangeHash.of(bytes), RangeHash.pieceChecksums(bytes), written);
  }
}
