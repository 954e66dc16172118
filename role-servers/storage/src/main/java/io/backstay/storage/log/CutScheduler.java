package io.backstay.storage.log;

import io.backstay.model.BackstayException;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.WakeSignal;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the cuts of a volume. A cut has three steps:
 *
 * <pre>
 *   placed    at the current end of the log (by timer or on request), or after the pack that brings the log since the last cut to 32 MiB
 *   due       the log is durable up to the cut
 *   recorded  the cut has a gid and is durable in the cuts file: only then can others see it
 * </pre>
 *
 * <p>The thread of {@link LogWriter} reports each pack, so a size-triggered cut is never late. The
 * thread of this class places timed cuts and records every cut that is due.
 *
 * <p>The time of a cut is taken while no write can be added to the log. That time is therefore
 * never later than the first write after the cut.
 */
final class CutScheduler implements Runnable {
  private static final Logger LOG = LoggerFactory.getLogger(CutScheduler.class);

  /** The timer stops making cuts once this many are stored, for example in a long outage. */
  private static final int RETAINED_MAX = 1 << 16;

  private static final int REQUESTED_MAX = 1024;

  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);
  private static final Duration RETRY = Duration.ofSeconds(1);

  private final CloseableLock lock = new CloseableLock();

  /** Keeps a session from ending while its cuts are recorded. Acquire before {@code lock}. */
  private final CloseableLock recordLock = new CloseableLock();

  private final String volume;
  private final LogTail tail;
  private final CutStore cuts;
  private final LongSupplier volumeBytes;
  private final SteadyClock clock;
  private final long sizeBlocks;
  private final WakeSignal work;
  private final WakeSignal newCutSignal;
  private final ArrayDeque<PendingCut> placed = new ArrayDeque<>();
  private final ArrayDeque<PendingCut> due = new ArrayDeque<>();

  private boolean active;
  private long newestLsid;
  private long newestNanos;
  private long durableLsid;
  private Optional<Instant> firstWrite = Optional.empty();
  private long retryNanos;
  private volatile Duration interval;
  private volatile boolean stopped;

  /**
   * @param volumeBytes current size of the volume; all earlier writes lie within it
   */
  CutScheduler(
      String volume,
      LogTail tail,
      CutStore cuts,
      SteadyClock clock,
      LogSettings settings,
      LongSupplier volumeBytes) {
    this.volume = volume;
    this.tail = tail;
    this.cuts = cuts;
    this.volumeBytes = volumeBytes;
    this.clock = clock;
    this.interval = settings.cutInterval();
    this.sizeBlocks = settings.cutBlocks();
    this.work = clock.newSignal();
    this.newCutSignal = clock.newSignal();
    this.retryNanos = clock.nanoTime();
    beginSession();
  }

  /** Continues after the current session's newest cut. Call only while no pack is being written. */
  void beginSession() {
    try (var _ = lock.acquire()) {
      active = cuts.isRetainingLog();
      durableLsid = tail.position().durable();
      newestLsid = cuts.newest().map(Cut::lsid).orElse(durableLsid);
      newestNanos = clock.nanoTime();
      firstWrite = Optional.empty();
    }
    work.signal();
  }

  // ---- the log writer's thread

  void onDurable(List<PackQueue.Pack> packs) {
    try (var _ = lock.acquire()) {
      for (PackQueue.Pack pack : packs) onDurable(pack);
      if (due.isEmpty()) return;
    }
    work.signal();
  }

  private void onDurable(PackQueue.Pack pack) {
    durableLsid = pack.endLsid();
    if (!active) return;
    if (pack.lsid() == newestLsid) firstWrite = Optional.of(pack.firstWrite());
    while (!placed.isEmpty() && placed.peek().lsid() == durableLsid) markDue(placed.poll());
    if (durableLsid - newestLsid >= sizeBlocks)
      markDue(
          new PendingCut(
              durableLsid,
              pack.closed(),
              Optional.empty(),
              new PendingCut.Trigger.Size(),
              volumeBytes.getAsLong()));
  }

  private void markDue(PendingCut cut) {
    due.add(cut.withFirstWrite(firstWrite));
    firstWrite = Optional.empty();
    newestLsid = cut.lsid();
    newestNanos = clock.nanoTime();
  }

  // ---- requests for cuts

  /**
   * Makes a cut after all acknowledged writes, and waits until it is recorded.
   *
   * @throws BackstayException {@code not-protected} if the session has no cuts
   * @throws IOException if a device failed; the cut may or may not exist
   */
  Cut cut(boolean explicit, Optional<String> label, Optional<String> operation)
      throws BackstayException, IOException, InterruptedException {
    var requested = new PendingCut.Trigger.Requested();
    requested
        .request()
        .complete(new PendingCut.Request(explicit, label, operation, Optional.empty()));
    try (var _ = lock.acquire()) {
      requireActive();
      placeAtEnd(requested);
    }
    wake();
    return awaitRecorded(requested);
  }

  /**
   * Holds new writes and places these cuts at the end of the log. Neither they nor any later cut is
   * recorded until their requests are complete. The caller must resume the tail.
   */
  void holdWritesAndPlaceCuts(List<PendingCut.Trigger.Requested> undecided)
      throws BackstayException, IOException {
    try (var _ = lock.acquire()) {
      requireActive();
      tail.holdWrites();
      undecided.forEach(this::placeAtEnd);
    }
  }

  /** Waits until a cut whose request is complete has been recorded. */
  Cut awaitRecorded(PendingCut.Trigger.Requested requested)
      throws BackstayException, IOException, InterruptedException {
    try {
      return requested.result().get();
    } catch (ExecutionException e) {
      switch (e.getCause()) {
        case BackstayException refused -> throw refused;
        case IOException failed -> throw cutFailedError(failed);
        default -> throw new IllegalStateException(e.getCause());
      }
    }
  }

  private IOException cutFailedError(IOException failed) {
    return new IOException(
        "cannot make a cut of %s: %s".formatted(volume, failed.getMessage()), failed);
  }

  /** Call after completing a request. */
  void wake() {
    work.signal();
  }

  /** Throws if no cut can be made now. */
  void requireActive() throws BackstayException, IOException {
    try (var _ = lock.acquire()) {
      Optional<IOException> failure = tail.failure();
      if (failure.isPresent()) throw cutFailedError(failure.get());
      if (stopped) throw ErrorCode.WRONG_STATE.exception("the volume " + volume + " is stopped");
      if (!active) throw SnapshotErrors.notProtected(volume, cuts.sessionStatus());
      if (placed.size() + due.size() >= REQUESTED_MAX)
        throw ErrorCode.ALREADY_RUNNING.exception(
            "too many requests are waiting for a cut of " + volume);
    }
  }

  /** The caller holds the lock. */
  private void placeAtEnd(PendingCut.Trigger trigger) {
    PackBoundary packBoundary = tail.markBoundary();
    PendingCut cut =
        new PendingCut(
            packBoundary.lsid(),
            packBoundary.time(),
            Optional.empty(),
            trigger,
            volumeBytes.getAsLong());
    if (cut.lsid() == durableLsid) markDue(cut);
    else placed.add(cut);
  }

  /** Sets the timer interval, which must be at least {@link LogSettings#CUT_INTERVAL_MIN}. */
  void setInterval(Duration newInterval) {
    interval = newInterval;
    work.signal();
  }

  /** A signal that wakes the log sender when there are new cuts. */
  WakeSignal newCutSignal() {
    return newCutSignal;
  }

  // ---- this thread

  @Override
  public void run() {
    try {
      while (!stopped) {
        work.await(nextPollDelay());
        clock.detectAdjustment();
        cuts.setClockAdjustment(clock.adjustment());
        if (tail.failure().isPresent()) failAll(tail.failure().get());
        if (clock.nanoTime() - retryNanos >= 0) recordDue();
        placeByTimer();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private Duration nextPollDelay() {
    return interval.compareTo(POLL_INTERVAL) < 0 ? interval : POLL_INTERVAL;
  }

  /** After a failure, the cuts remain due and are retried later. */
  private void recordDue() {
    try (var _ = recordLock.acquire()) {
      List<PendingCut> now = dueNow();
      if (!now.isEmpty()) record(now);
    }
  }

  private List<PendingCut> dueNow() {
    try (var _ = lock.acquire()) {
      return due.stream().takeWhile(PendingCut::isDecided).toList();
    }
  }

  private void record(List<PendingCut> now) {
    try {
      List<Cut> made = cuts.record(now.stream().map(PendingCut::toSpec).toList());
      done(now.size());
      newCutSignal.signal();
      for (int i = 0; i < made.size(); i++) {
        if (now.get(i).trigger() instanceof PendingCut.Trigger.Requested requested)
          requested.result().complete(made.get(i));
      }
    } catch (IOException e) {
      retryNanos = clock.nanoTime() + RETRY.toNanos();
      LOG.error("volume {}: {} cuts have not been recorded yet", volume, now.size(), e);
      for (PendingCut cut : now) {
        if (cut.trigger() instanceof PendingCut.Trigger.Requested requested)
          requested.result().completeExceptionally(e);
      }
    }
  }

  private void done(int many) {
    try (var _ = lock.acquire()) {
      for (int i = 0; i < many; i++) due.poll();
    }
  }

  private void placeByTimer() {
    try (var _ = lock.acquire()) {
      boolean wanted =
          active
              && placed.isEmpty()
              && due.isEmpty()
              && clock.nanoTime() - newestNanos >= interval.toNanos()
              && (tail.position().latest() > newestLsid || cuts.hasNewClockAdjustment())
              && tail.failure().isEmpty()
              && cuts.count() < RETAINED_MAX;
      if (wanted) placeAtEnd(new PendingCut.Trigger.Timer());
    }
  }

  // ---- ending

  /**
   * Like {@link #endSession}, but if this gid or a later one has already been issued, returns false
   * and leaves the session running.
   */
  boolean endSessionIfBelow(long gid) {
    try (var _ = recordLock.acquire()) {
      if (cuts.lastGid().orElse(-1L) >= gid) return false;
      endSession();
      return true;
    }
  }

  /** A step that must be durable before the session stops making cuts. */
  interface SessionEndAction {
    void write() throws IOException;
  }

  /**
   * Like {@link #endSession}, but runs a durable step first. If the step fails, the session
   * continues.
   */
  void endSessionWith(SessionEndAction endAction) throws IOException {
    try (var _ = recordLock.acquire()) {
      endAction.write();
      endSession();
    }
  }

  /** Stops making cuts for the session. Pending requests for a cut are refused. */
  void endSession() {
    List<PendingCut> all = takeAll();
    for (PendingCut cut : all) {
      if (cut.trigger() instanceof PendingCut.Trigger.Requested requested)
        requested
            .result()
            .completeExceptionally(SnapshotErrors.notProtected(volume, cuts.sessionStatus()));
    }
  }

  private List<PendingCut> takeAll() {
    recordLock.lock();
    lock.lock();
    try {
      active = false;
      List<PendingCut> all = new ArrayList<>(due);
      all.addAll(placed);
      due.clear();
      placed.clear();
      return all;
    } finally {
      lock.unlock();
      recordLock.unlock();
    }
  }

  private void failAll(IOException cause) {
    for (PendingCut cut : takeAll()) {
      if (cut.trigger() instanceof PendingCut.Trigger.Requested requested)
        requested.result().completeExceptionally(cause);
    }
  }

  /** Records all due cuts and stops the thread. Call only after the last write to the log. */
  void stop() {
    stopped = true;
    work.signal();
  }

  /** Called after the thread has ended. */
  void finish() {
    recordDue();
    failAll(new IOException("the volume " + volume + " was stopped"));
  }
}
