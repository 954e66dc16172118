package io.backstay.nbd;

import io.backstay.platform.CloseableLock;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.Condition;

/**
 * A volume that records the order of its requests. The test decides when writes and flushes are
 * answered: immediately, while the gate is open.
 */
final class GatedExport extends MemoryExport {
  private final CloseableLock lock = new CloseableLock();
  private final Condition changed = lock.newCondition();
  private final List<String> calls = new ArrayList<>();
  private final ArrayDeque<ReplyCallback> pending = new ArrayDeque<>();
  private boolean open = true;
  private int errno;
  private int pendingMax;

  GatedExport() {
    super(NbdServerFixture.NAME, NbdServerFixture.SIZE_BYTES);
  }

  // ---- for the test

  void shut() {
    try (var _ = lock.acquire()) {
      open = false;
    }
  }

  /** Answers the waiting requests; later ones are answered immediately. */
  void open() {
    try (var _ = lock.acquire()) {
      open = true;
    }
    while (pendingCount() > 0) completeOldest(0);
  }

  /** From now on, all changes to the volume fail with this error. */
  void fail(int with) {
    try (var _ = lock.acquire()) {
      errno = with;
    }
  }

  void completeOldest(int error) {
    ReplyCallback callback;
    try (var _ = lock.acquire()) {
      callback = pending.remove();
    }
    callback.complete(error);
  }

  /** Answers the newest waiting request. */
  ReplyCallback completeNewest() {
    ReplyCallback callback;
    try (var _ = lock.acquire()) {
      callback = pending.removeLast();
    }
    callback.complete(0);
    return callback;
  }

  int pendingCount() {
    try (var _ = lock.acquire()) {
      return pending.size();
    }
  }

  int pendingMax() {
    try (var _ = lock.acquire()) {
      return pendingMax;
    }
  }

  void awaitPending(int wanted) throws InterruptedException {
    try (var _ = lock.acquireInterruptibly()) {
      while (pending.size() < wanted) changed.await();
    }
  }

  List<String> calls() {
    try (var _ = lock.acquire()) {
      return List.copyOf(calls);
    }
  }

  // ---- for the server

  private int note(String call, ReplyCallback callback) {
    try (var _ = lock.acquire()) {
      calls.add(call);
      if (open) return errno;
      pending.add(callback);
      pendingMax = Math.max(pendingMax, pending.size());
      changed.signalAll();
      return DEFERRED;
    }
  }

  private static String how(boolean durable) {
    return durable ? " durable" : "";
  }

  @Override
  public int read(long offset, ByteBuffer into, ReplyCallback callback) {
    try (var _ = lock.acquire()) {
      calls.add("read " + offset + " " + into.remaining());
    }
    return super.read(offset, into, callback);
  }

  @Override
  public int write(
      long offset,
      List<ByteBuffer> data,
      int lengthBytes,
      boolean durable,
      ReplyCallback callback) {
    super.write(offset, data, lengthBytes, durable, callback);
    return note("write " + offset + " " + lengthBytes + how(durable), callback);
  }

  @Override
  public int flush(ReplyCallback callback) {
    return note("flush", callback);
  }

  @Override
  public int trim(long offset, long lengthBytes, boolean durable, ReplyCallback callback) {
    super.trim(offset, lengthBytes, durable, callback);
    return note("trim " + offset + " " + lengthBytes + how(durable), callback);
  }

  @Override
  public int extents(long offset, long lengthBytes, ExtentConsumer into, ReplyCallback callback) {
    super.extents(offset, lengthBytes, into, callback);
    return note("extents " + offset + " " + lengthBytes, callback);
  }

  @Override
  public int writeZeroes(
      long offset,
      long lengthBytes,
      boolean keepSpace,
      boolean onlyIfFast,
      boolean durable,
      ReplyCallback callback) {
    super.writeZeroes(offset, lengthBytes, keepSpace, onlyIfFast, durable, callback);
    String flags = (keepSpace ? " keep" : "") + (onlyIfFast ? " fast" : "");
    return note("zeroes " + offset + " " + lengthBytes + flags + how(durable), callback);
  }
}
