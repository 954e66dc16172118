package io.backstay.archive.export;

import io.backstay.platform.CloseableLock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Condition;

/** A point in memory that counts its reads. A test can delay them or make them fail. */
final class MemoryPoint implements PointReader {
  final byte[] bytes;
  final AtomicInteger reads = new AtomicInteger();
  private final CloseableLock lock = new CloseableLock();
  private final Condition changed = lock.newCondition();
  private boolean readsBlocked;
  private boolean failing;
  private int waiting;
  private int waitingMax;
  volatile boolean closed;

  MemoryPoint(byte[] bytes) {
    this.bytes = bytes;
  }

  /** Random data with a hole in the middle. */
  static MemoryPoint random(int sizeBytes, long seed) {
    byte[] bytes = new byte[sizeBytes];
    new Random(seed).nextBytes(bytes);
    int hole = sizeBytes / 2 / PAGE_BYTES * PAGE_BYTES;
    Arrays.fill(bytes, hole, Math.min(sizeBytes, hole + 2 * PAGE_BYTES), (byte) 0);
    return new MemoryPoint(bytes);
  }

  byte[] bytes(long offset, int length) {
    return Arrays.copyOfRange(bytes, (int) offset, (int) offset + length);
  }

  /** Delays all reads from now on. */
  void blockReads() {
    set(true, false);
  }

  void unblockReads() {
    set(false, false);
  }

  void failReads() {
    set(false, true);
  }

  private void set(boolean shutNow, boolean failingNow) {
    try (var _ = lock.acquire()) {
      readsBlocked = shutNow;
      failing = failingNow;
      changed.signalAll();
    }
  }

  int waitingMax() {
    try (var _ = lock.acquire()) {
      return waitingMax;
    }
  }

  void awaitWaiting(int readers) {
    try (var _ = lock.acquire()) {
      while (waiting < readers) changed.awaitUninterruptibly();
    }
  }

  @Override
  public long sizeBytes() {
    return bytes.length;
  }

  @Override
  public void read(long offset, ByteBuffer into) throws IOException {
    reads.incrementAndGet();
    try (var _ = lock.acquire()) {
      waiting++;
      waitingMax = Math.max(waitingMax, waiting);
      changed.signalAll();
      while (readsBlocked) changed.awaitUninterruptibly();
      waiting--;
      if (failing) throw new IOException("a test's page is damaged");
    }
    into.put(bytes, (int) offset, into.remaining());
  }

  @Override
  public long nextDataOffset(long offset, long end) {
    int last = (int) Math.min(end, bytes.length);
    for (int page = (int) offset / PAGE_BYTES; page * PAGE_BYTES < last; page++) {
      int from = Math.max((int) offset, page * PAGE_BYTES);
      int to = Math.min(bytes.length, (page + 1) * PAGE_BYTES);
      for (int i = from; i < to; i++) if (bytes[i] != 0) return from;
    }
    return end;
  }

  @Override
  public int extentGranularityBytes() {
    return PAGE_BYTES;
  }

  @Override
  public void close() {
    closed = true;
  }
}
