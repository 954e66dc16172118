package io.backstay.nbd;

import io.backstay.seam.Guard;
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
  private final Guard guard = new Guard();
  private final Condition changed = guard.newCondition();
  private final List<String> calls = new ArrayList<>();
  private final ArrayDeque<Answer> kept = new ArrayDeque<>();
  private boolean open = true;
  private int errno;
  private int keptMax;

  GatedExport() {
    super(Served.NAME, Served.SIZE_BYTES);
  }

  // ---- for the test

  void shut() {
    try (var _ = guard.hold()) {
      open = false;
    }
  }

  /** Answers the waiting requests; later ones are answered immediately. */
  void open() {
    try (var _ = guard.hold()) {
      open = true;
    }
    while (keptNow() > 0) answerOne(0);
  }

  /** From now on, all changes to the volume fail with this error. */
  void fail(int with) {
    try (var _ = guard.hold()) {
      errno = with;
    }
  }

  void answerOne(int error) {
    Answer answer;
    try (var _ = guard.hold()) {
      answer = kept.remove();
    }
    answer.done(error);
  }

  /** Answers the newest waiting request. */
  Answer answerNewest() {
    Answer answer;
    try (var _ = guard.hold()) {
      answer = kept.removeLast();
    }
    answer.done(0);
    return answer;
  }

  int keptNow() {
    try (var _ = guard.hold()) {
      return kept.size();
    }
  }

  int keptMax() {
    try (var _ = guard.hold()) {
      return keptMax;
    }
  }

  void awaitKept(int wanted) throws InterruptedException {
    try (var _ = guard.holdInterruptibly()) {
      while (kept.size() < wanted) changed.await();
    }
  }

  List<String> calls() {
    try (var _ = guard.hold()) {
      return List.copyOf(calls);
    }
  }

  // ---- for the server

  private int note(String call, Answer answer) {
    try (var _ = guard.hold()) {
      calls.add(call);
      if (open) return errno;
      kept.add(answer);
      keptMax = Math.max(keptMax, kept.size());
      changed.signalAll();
      return LATER;
    }
  }

  private static String how(boolean durable) {
    return durable ? " durable" : "";
  }

  @Override
  public int read(long offset, ByteBuffer into, Answer answer) {
    try (var _ = guard.hold()) {
      calls.add("read " + offset + " " + into.remaining());
    }
    return super.read(offset, into, answer);
  }

  @Override
  public int write(
      long offset, List<ByteBuffer> data, int lengthBytes, boolean durable, Answer answer) {
    super.write(offset, data, lengthBytes, durable, answer);
    return note("write " + offset + " " + lengthBytes + how(durable), answer);
  }

  @Override
  public int flush(Answer answer) {
    return note("flush", answer);
  }

  @Override
  public int trim(long offset, long lengthBytes, boolean durable, Answer answer) {
    super.trim(offset, lengthBytes, durable, answer);
    return note("trim " + offset + " " + lengthBytes + how(durable), answer);
  }

  @Override
  public int extents(long offset, long lengthBytes, Extents into, Answer answer) {
    super.extents(offset, lengthBytes, into, answer);
    return note("extents " + offset + " " + lengthBytes, answer);
  }

  @Override
  public int zeroes(
      long offset,
      long lengthBytes,
      boolean keepSpace,
      boolean onlyIfFast,
      boolean durable,
      Answer answer) {
    super.zeroes(offset, lengthBytes, keepSpace, onlyIfFast, durable, answer);
    String flags = (keepSpace ? " keep" : "") + (onlyIfFast ? " fast" : "");
    return note("zeroes " + offset + " " + lengthBytes + flags + how(durable), answer);
  }
}
