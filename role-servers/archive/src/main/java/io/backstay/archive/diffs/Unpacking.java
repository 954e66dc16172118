package io.backstay.archive.diffs;

import io.backstay.diff.Codecs;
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
final class Unpacking implements AutoCloseable {
  private final DiffFiles files;
  private final Staging staging;

  /** Idle instances; at most one per concurrent reader. */
  private final ConcurrentLinkedQueue<Bench> idle = new ConcurrentLinkedQueue<>();

  record Place(int rank, long position) {}

  private static final class Bench {
    final Codecs codecs = new Codecs();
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

  Unpacking(DiffFiles files, Staging staging) {
    this.files = files;
    this.staging = staging;
  }

  /** Copies part of a payload to {@code into}, which must be exactly the size of that part. */
  void put(Extent extent, Extent.Piece piece, ByteBuffer into) throws IOException {
    Extent.Payload payload = piece.payload();
    if (extent.sectors() == payload.sectors()) {
      unpack(extent, payload, into);
      return;
    }
    Place place = new Place(extent.rank(), payload.position());
    byte[] whole =
        files
            .memory()
            .payloads
            .get(new ChainMemory.Owned<>(files, place), () -> unpackedWhole(extent, payload));
    into.put(whole, piece.skip() * LogLayout.SECTOR_BYTES, into.remaining());
  }

  /** The blocks that {@link #put} needs for these extents. */
  Set<DiffFiles.Place> places(List<Extent> extents) {
    Set<DiffFiles.Place> places = new LinkedHashSet<>();
    for (Extent extent : extents) {
      if (!(extent.content() instanceof Extent.Piece piece)) continue;
      Extent.Payload payload = piece.payload();
      places.addAll(files.places(extent.rank(), payload.position(), payload.storedBytes()));
    }
    return places;
  }

  private byte[] unpackedWhole(Extent extent, Extent.Payload payload) throws IOException {
    Bench bench = bench();
    try {
      ByteBuffer raw = bench.raw(payload.sectors() * LogLayout.SECTOR_BYTES);
      unpack(bench, extent, payload, raw);
      byte[] whole = new byte[raw.limit()];
      raw.flip().get(whole);
      return whole;
    } finally {
      idle.add(bench);
    }
  }

  private void unpack(Extent extent, Extent.Payload payload, ByteBuffer into) throws IOException {
    Bench bench = bench();
    try {
      unpack(bench, extent, payload, into);
    } finally {
      idle.add(bench);
    }
  }

  private void unpack(Bench bench, Extent extent, Extent.Payload payload, ByteBuffer into)
      throws IOException {
    DiffRecord record =
        new DiffRecord(
            extent.at(),
            payload.sectors(),
            DiffRecord.Kind.NORMAL,
            payload.compression(),
            0,
            payload.storedBytes(),
            payload.checksum());
    ByteBuffer stored = bench.stored(payload.storedBytes());
    if (!staging.read(extent, stored)) files.read(extent.rank(), payload.position(), stored);
    if (!record.matches(stored))
      throw new DamagedDiffException(
          files.diff(extent.rank()),
          payload.position(),
          "checksum mismatch in %s".formatted(record));
    try {
      bench.codecs.unpack(record, stored, into);
    } catch (MalformedDiffException e) {
      throw new DamagedDiffException(files.diff(extent.rank()), payload.position(), e.getMessage());
    }
  }

  private Bench bench() {
    Bench bench = idle.poll();
    return bench == null ? new Bench() : bench;
  }

  @Override
  public void close() {
    for (Bench bench; (bench = idle.poll()) != null; ) bench.codecs.close();
  }
}
