package io.backstay.archive.diffs;

import io.backstay.diff.CodecSet;
import io.backstay.wdiff.DiffRecord;
import io.backstay.wdiff.MalformedDiffException;
import io.backstay.wlog.LogLayout;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * Reads payloads from a chain, verifies their walb checksums and decompresses them. A record that
 * is needed in full is decompressed directly to its destination. If only part is needed, the rest
 * is cached for a while, because it is often needed next.
 */
final class PayloadReader implements AutoCloseable {
  private final DiffBlockReader files;
  private final PayloadReadAheadStager staging;

  /** Idle instances; at most one per concurrent reader. */
  private final ConcurrentLinkedQueue<DecompressionBuffers> idle = new ConcurrentLinkedQueue<>();

  private volatile boolean closed;

  record CacheKey(int rank, long position) {}

  private static final class DecompressionBuffers {
    final CodecSet codecs = new CodecSet();
    private ByteBuffer stored = ByteBuffer.allocateDirect(0);
    private ByteBuffer raw = ByteBuffer.allocateDirect(0);

    ByteBuffer stored(int bytes) {
      if (stored.capacity() < bytes) stored = ByteBuffer.allocateDirect(roundedUp(bytes));
      return stored.clear().limit(bytes);
    }

    ByteBuffer raw(int bytes) {
      if (raw.capacity() < bytes) raw = ByteBuffer.allocateDirect(roundedUp(bytes));
      return raw.clear().limit(bytes);
    }

    private static int roundedUp(int bytes) {
      return Math.max(64 * 1024, Integer.highestOneBit(bytes - 1) << 1);
    }
  }

  PayloadReader(DiffBlockReader files, PayloadReadAheadStager staging) {
    this.files = files;
    this.staging = staging;
  }

  /** Copies part of a payload to {@code into}, which must be exactly the size of that part. */
  void readInto(ChainExtent extent, ChainExtent.PayloadSlice payloadSlice, ByteBuffer into)
      throws IOException {
    ChainExtent.PayloadRef payload = payloadSlice.payload();
    if (extent.sectors() == payload.sectors()) {
      unpack(extent, payload, into);
      return;
    }
    CacheKey cacheKey = new CacheKey(extent.rank(), payload.position());
    byte[] whole =
        files
            .chainCache()
            .payloads
            .get(
                new ChainReadCache.OwnedKey<>(files, cacheKey),
                () -> unpackedWhole(extent, payload));
    into.put(whole, payloadSlice.skipSectors() * LogLayout.SECTOR_BYTES, into.remaining());
  }

  /** The blocks that {@link #readInto} needs for these extents. */
  Set<DiffBlockReader.BlockId> requiredBlocks(List<ChainExtent> extents) {
    Set<DiffBlockReader.BlockId> places = new LinkedHashSet<>();
    for (ChainExtent extent : extents) {
      if (!(extent.content() instanceof ChainExtent.PayloadSlice payloadSlice)) continue;
      ChainExtent.PayloadRef payload = payloadSlice.payload();
      places.addAll(files.blockIds(extent.rank(), payload.position(), payload.storedBytes()));
    }
    return places;
  }

  private byte[] unpackedWhole(ChainExtent extent, ChainExtent.PayloadRef payload)
      throws IOException {
    DecompressionBuffers decompressionBuffers = acquireWorkspace();
    try {
      ByteBuffer raw = decompressionBuffers.raw(payload.sectors() * LogLayout.SECTOR_BYTES);
      unpack(decompressionBuffers, extent, payload, raw);
      byte[] whole = new byte[raw.limit()];
      raw.flip().get(whole);
      return whole;
    } finally {
      releaseWorkspace(decompressionBuffers);
    }
  }

  private void unpack(ChainExtent extent, ChainExtent.PayloadRef payload, ByteBuffer into)
      throws IOException {
    DecompressionBuffers decompressionBuffers = acquireWorkspace();
    try {
      unpack(decompressionBuffers, extent, payload, into);
    } finally {
      releaseWorkspace(decompressionBuffers);
    }
  }

  private void unpack(
      DecompressionBuffers decompressionBuffers,
      ChainExtent extent,
      ChainExtent.PayloadRef payload,
      ByteBuffer into)
      throws IOException {
    DiffRecord record =
        new DiffRecord(
            extent.offsetSectors(),
            payload.sectors(),
            DiffRecord.Kind.NORMAL,
            payload.compression(),
            0,
            payload.storedBytes(),
            payload.checksum());
    ByteBuffer stored = decompressionBuffers.stored(payload.storedBytes());
    if (!staging.read(extent, stored)) files.read(extent.rank(), payload.position(), stored);
    if (!record.matchesPayload(stored))
      throw new DamagedDiffException(
          files.diff(extent.rank()),
          payload.position(),
          "checksum mismatch in %s".formatted(record));
    try {
      decompressionBuffers.codecs.decompress(record, stored, into);
    } catch (MalformedDiffException e) {
      throw new DamagedDiffException(files.diff(extent.rank()), payload.position(), e.getMessage());
    }
  }

  private DecompressionBuffers acquireWorkspace() {
    DecompressionBuffers decompressionBuffers = idle.poll();
    return decompressionBuffers == null ? new DecompressionBuffers() : decompressionBuffers;
  }

  private void releaseWorkspace(DecompressionBuffers decompressionBuffers) {
    idle.add(decompressionBuffers);
    // A read that ends after close() must free its own native zstd contexts.
    if (closed) close();
  }

  @Override
  public void close() {
    closed = true;
    for (DecompressionBuffers decompressionBuffers; (decompressionBuffers = idle.poll()) != null; )
      decompressionBuffers.codecs.close();
  }
}
