package io.backstay.storage;

import io.backstay.model.Bytes;
import io.backstay.model.RefusedException;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.BufferPool;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.storage.log.WrittenRanges;
import io.backstay.transfer.RangeHash;
import io.backstay.wire.HashRanges;
import io.backstay.wire.HashSource;
import io.backstay.wire.Message;
import io.backstay.wire.RangeHashes;
import io.backstay.wire.SourceHashes;
import io.backstay.wire.SourceHashes.Hashed;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Hashes a served volume while clients write to it, for comparison with another storage server
 * (rule R8) or with a point in an archive (rule P13). If two hashes differ although no write was
 * recorded, the copies really differ.
 */
final class ComparedVolume {
  private static final int RANGE_BYTES = Message.ImageChunk.RANGE_BYTES;
  private static final Hashed ZEROES = hashed(ByteBuffer.allocate(RANGE_BYTES), false);

  private final LoggedVolume volume;
  private final WrittenRanges sinceBegin;
  private final WrittenRanges sinceCut;

  /** The cut at which {@link #sinceCut} started tracking writes; empty if there is none. */
  private volatile String moment = "";

  ComparedVolume(LoggedVolume volume) {
    this.volume = volume;
    this.sinceBegin = volume.watch();
    this.sinceCut = volume.watch();
  }

  /** Hashes ranges for comparison with another storage server. */
  RangeHashes hash(HashRanges wanted, BufferPool pool) throws IOException, InterruptedException {
    long sizeBytes = volume.sizeBytes();
    if (wanted.begin()) sinceBegin.begin(sizeBytes);
    BlockDevice image = volume.liveImage();
    List<Bytes> hashes = new ArrayList<>();
    long first = wanted.offset() / RANGE_BYTES;
    long end = Math.min(sizeBytes, wanted.offset() + (long) wanted.ranges() * RANGE_BYTES);
    try (BufferPool.Lease lease = pool.take()) {
      for (long range = first; range * RANGE_BYTES < end; range++)
        hashes.add(live(image, range, sizeBytes, lease.buffer()).hash());
    }
    // Check after the reads, so that every write visible to them has been recorded.
    long seen = 0;
    for (int i = 0; i < hashes.size(); i++) if (sinceBegin.isWritten(first + i)) seen |= 1L << i;
    return new RangeHashes(hashes, seen, end < sizeBytes ? image.nextData(end) : end);
  }

  /** Hashes ranges for comparison with an archive. */
  SourceHashes hash(HashSource wanted, BufferPool pool)
      throws RefusedException, IOException, InterruptedException {
    try (BufferPool.Lease lease = pool.take()) {
      if (wanted.moment().isEmpty()) return atNewCut(wanted.ranges(), lease.buffer());
      long sizeBytes = volume.sizeBytes();
      BlockDevice image = volume.liveImage();
      List<Hashed> hashes = new ArrayList<>();
      for (long range : wanted.ranges()) {
        Hashed one = live(image, range, sizeBytes, lease.buffer());
        // Order matters: a concurrent comparison changes the moment before it clears sinceCut.
        boolean written = sinceCut.isWritten(range) || !moment.equals(wanted.moment().get());
        hashes.add(new Hashed(one.hash(), one.checksums(), written));
      }
      long zeroes = unwritten(wanted.ranges(), zeroesUpTo(image, wanted.ranges(), sizeBytes));
      String now = moment;
      boolean lasts = now.equals(wanted.moment().get());
      return new SourceHashes(now, Optional.empty(), sizeBytes, hashes, lasts ? zeroes : 0);
    }
  }

  /** Where the hole after the last listed range ends; 0 if that range ends the volume. */
  static long zeroesUpTo(BlockDevice image, List<Long> ranges, long sizeBytes) throws IOException {
    if (ranges.isEmpty() || ranges.getLast() >= (sizeBytes - 1) / RANGE_BYTES) return 0;
    return Math.min(sizeBytes, image.nextData((ranges.getLast() + 1) * RANGE_BYTES));
  }

  /** Shortens the hole to end at the first range written or discarded since the cut. */
  private long unwritten(List<Long> ranges, long zeroesUpTo) {
    if (zeroesUpTo == 0) return 0;
    return sinceCut.nextWritten(ranges.getLast() + 1, zeroesUpTo / RANGE_BYTES) * RANGE_BYTES;
  }

  private SourceHashes atNewCut(List<Long> ranges, ByteBuffer buffer)
      throws RefusedException, IOException, InterruptedException {
    moment = "";
    sinceCut.begin(volume.sizeBytes());
    return volume.atCut((cut, image) -> {
      long sizeBytes = cut.volumeBytes().orElseGet(volume::sizeBytes);
      List<Hashed> hashes = new ArrayList<>();
      for (long range : ranges) {
        ByteBuffer bytes = buffer.clear().limit(length(range, sizeBytes));
        image.read(range * RANGE_BYTES, bytes);
        hashes.add(hashed(bytes.flip(), false));
      }
      moment = "cut " + cut.gid();
      return new SourceHashes(moment, Optional.of(cut.gid()), sizeBytes, hashes, 0);
    });
  }

  static Hashed live(BlockDevice image, long range, long sizeBytes, ByteBuffer buffer)
      throws IOException {
    long offset = range * RANGE_BYTES;
    int length = length(range, sizeBytes);
    if (length == RANGE_BYTES && image.nextData(offset) >= offset + RANGE_BYTES) return ZEROES;
    ByteBuffer bytes = buffer.clear().limit(length);
    image.read(offset, bytes);
    return hashed(bytes.flip(), false);
  }

  /** Length of a range. The last range may be shorter; a range past the end has length 0. */
  private static int length(long range, long sizeBytes) {
    return Math.clamp(sizeBytes - range * RANGE_BYTES, 0, RANGE_BYTES);
  }

  private static Hashed hashed(ByteBuffer bytes, boolean written) {
    return new Hashed(RangeHash.of(bytes), RangeHash.ofPieces(bytes), written);
  }
}
