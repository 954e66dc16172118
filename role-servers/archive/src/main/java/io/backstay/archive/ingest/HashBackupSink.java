package io.backstay.archive.ingest;

import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.points.HashBackupDraft;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.NoSpaceException;
import io.backstay.pool.NoRedundancyException;
import io.backstay.transfer.RangeHash;
import io.backstay.transfer.RangeSink;
import io.backstay.wdiff.DiffRecord.Kind;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import io.backstay.wlog.LogLayout;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.locks.Condition;

/** Converts a received image to a diff of the 4 KiB blocks that differ from the compared point. */
final class HashBackupSink implements RangeSink {
  private static final int PIECE_BYTES = 4096;

  private final PointImage point;
  private final HashBackupDraft diff;
  private final CloseableLock lock = new CloseableLock();
  private final Condition moved = lock.newCondition();

  private volatile boolean mismatched;

  /** Buffer for one range. It is filled from the point, then updated with the volume's data. */
  private final ByteBuffer old;

  private long position;

  /** Whether a step failed partway. If so, no more data can be added or made durable. */
  private boolean failed;

  /** Whether space has run out. The results of earlier comparisons are kept. */
  private boolean full;

  private IOException failure = new IOException("an earlier range could not be compared");

  /**
   * @param diff the diff to append to
   * @param memory an aligned direct buffer of 1 MiB
   */
  HashBackupSink(PointImage point, HashBackupDraft diff, ByteBuffer memory) {
    this.point = point;
    this.diff = diff;
    this.position = diff.progressAtAttemptStart().upTo();
    this.old = memory.clear();
  }

  private interface OrderedWriteAction {
    void run() throws IOException;
  }

  /** Ranges arrive in any order, but a diff is written in address order. */
  private void runInOrder(
      long offset, long lengthBytes, long newBytes, OrderedWriteAction writeAction)
      throws IOException {
    lock.lock();
    try {
      while (position != offset && !failed && !full) moved.awaitUninterruptibly();
      if (!failed) requireSpace(newBytes);
      runStep(writeAction);
      position = offset + lengthBytes;
    } finally {
      moved.signalAll();
      lock.unlock();
    }
  }

  private void requireSpace(long bytes) throws IOException {
    if (full) throw failure;
    try {
      if (bytes > 0) diff.requireSpace(bytes);
    } catch (NoSpaceException | NoRedundancyException e) {
      full = true;
      failure = e;
      throw e;
    }
  }

  /**
   * Executes a step. If the step fails partway, nothing more can be appended. The caller must hold
   * the lock.
   */
  private void runStep(OrderedWriteAction writeAction) throws IOException {
    if (failed) throw failure;
    failed = true;
    try {
      writeAction.run();
      failed = false;
    } catch (IOException e) {
      failure = e;
      throw e;
    }
  }

  @Override
  public void write(ImageChunk chunk, int[] checksums, ByteBuffer data) throws IOException {
    runInOrder(
        chunk.offset(),
        chunk.lengthBytes(),
        chunk.payloadBytes(),
        () -> compare(chunk, data.duplicate()));
  }

  @Override
  public boolean hasUnchangedBlocks() {
    return true;
  }

  private void compare(ImageChunk chunk, ByteBuffer data) throws IOException {
    boolean isIntact = read(chunk.offset(), old.slice(0, chunk.lengthBytes()));
    for (int block = 0; block < Payload.blockCount(chunk.lengthBytes()); block++) {
      int at = block * Payload.CHECKSUM_BLOCK;
      int bytes = Math.min(Payload.CHECKSUM_BLOCK, chunk.lengthBytes() - at);
      ByteBuffer before = old.slice(at, bytes);
      boolean exists = isIntact || read(chunk.offset() + at, before);
      if ((chunk.sameBlocks() >>> block & 1) == 1) continue;
      if ((chunk.dataBlocks() >>> block & 1) == 0) {
        if (exists && isZero(before)) continue;
        zeroes(chunk.offset() + at, bytes);
        for (int i = 0; i < bytes; i++) before.put(i, (byte) 0);
        continue;
      }
      ByteBuffer now = data.slice(data.position(), bytes);
      if (exists) writeDifferences(chunk.offset() + at, before, now);
      else addData(chunk.offset() + at, now.slice());
      before.put(0, now, 0, bytes);
      data.position(data.position() + bytes);
    }
    if (chunk.sameBlocks() != 0) requireWhole(chunk);
  }

  /** Different blocks may have the same checksum, so the hash of the whole range is compared. */
  private void requireWhole(ImageChunk chunk) throws IOException {
    if (RangeHash.of(old.slice(0, chunk.lengthBytes())).equals(chunk.sourceHash())) return;
    mismatched = true;
    throw new IOException(
        "the range at offset %d does not match its hash; whole ranges will be compared from now on"
            .formatted(chunk.offset()));
  }

  boolean hasMismatch() {
    return mismatched;
  }

  /**
   * Reads this range of the point; anything past the point's end reads as zeroes. Returns false if
   * the point's data is damaged, in which case the caller stores all the data received for this
   * range.
   */
  private boolean read(long offset, ByteBuffer into) throws IOException {
    int there = Math.clamp(point.sizeBytes() - offset, 0, into.capacity());
    for (int i = there; i < into.capacity(); i++) into.put(i, (byte) 0);
    try {
      if (there > 0) point.readBlocks(offset, into.slice(0, there));
      return true;
    } catch (CorruptImageException e) {
      return false;
    }
  }

  private void writeDifferences(long offset, ByteBuffer before, ByteBuffer now) throws IOException {
    int bytes = now.remaining();
    int from = -1;
    for (int at = 0; at < bytes; at += PIECE_BYTES) {
      int length = Math.min(PIECE_BYTES, bytes - at);
      boolean same = before.slice(at, length).equals(now.slice(at, length));
      if (!same && from < 0) from = at;
      if (same && from >= 0) {
        addData(offset + from, now.slice(from, at - from));
        from = -1;
      }
    }
    if (from >= 0) addData(offset + from, now.slice(from, bytes - from));
  }

  private void addData(long offset, ByteBuffer bytes) throws IOException {
    diff.writer()
        .add(
            offset / LogLayout.SECTOR_BYTES,
            bytes.remaining() / LogLayout.SECTOR_BYTES,
            Kind.NORMAL,
            bytes);
  }

  private void zeroes(long offset, long bytes) throws IOException {
    diff.writer()
        .add(
            offset / LogLayout.SECTOR_BYTES,
            bytes / LogLayout.SECTOR_BYTES,
            Kind.ALLZERO,
            ByteBuffer.allocate(0));
  }

  private static boolean isZero(ByteBuffer bytes) {
    for (int at = 0; at + Long.BYTES <= bytes.limit(); at += Long.BYTES)
      if (bytes.getLong(at) != 0) return false;
    return true;
  }

  /** Zeroes are added to the diff only where the point has data. */
  @Override
  public void zero(long offset, long lengthBytes) throws IOException {
    runInOrder(
        offset,
        lengthBytes,
        0,
        () -> {
          long end = Math.min(offset + lengthBytes, point.sizeBytes());
          for (long at = offset; at < end; at += ImageChunk.RANGE_BYTES) {
            at = point.nextDataOffset(at, end);
            if (at < end) zeroes(at, Math.min(ImageChunk.RANGE_BYTES, end - at));
          }
        });
  }

  @Override
  public void keepUnchanged(long offset, long lengthBytes) throws IOException {
    runInOrder(offset, lengthBytes, 0, () -> {});
  }

  /** Makes everything compared so far durable, which may be more than {@code upTo}. */
  @Override
  public void makeDurable(long upTo) throws IOException {
    try (var _ = lock.acquire()) {
      runStep(() -> diff.writeBuffered(position));
    }
    diff.checkpoint();
  }
}
