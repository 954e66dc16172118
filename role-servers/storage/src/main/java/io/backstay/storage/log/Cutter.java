package io.backstay.storage.log;

import io.backstay.model.Cut;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Gate;
import io.backstay.seam.Guard;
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
 * Makes the cuts of a volume (rule M1). A cut has three steps:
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
 * never later than the first write after the cut (rule M4).
 */
final class Cutter implements Runnable {
  private static final Logger LOG = LoggerFactory.getLogger(Cutter.class);

  /** The timer stops making cuts once this many are stored, for example in a long outage. */
  private static final int KEPT_MAX = 1 << 16;

  private static final int ASKED_MAX = 1024;

  private static final Duration LOOK = Duration.ofSeconds(1);
  private static final Duration RETRY = Duration.ofSeconds(1);

  private final Guard lock = new Guard();

  /** Keeps a session from ending while its cuts are recorded. Acquire before {@code lock}. */
  private final Guard recording = new Guard();

  private final String volume;
  private final Tail tail;
  private final Cuts cuts;
  private final LongSupplier volumeBytes;
  private final SteadyClock time;
  private final long sizeBlocks;
  private final Gate work;
  private final Gate recorded;
  private final ArrayDeque<UnrecordedCut> placed = new ArrayDeque<>();
  private final ArrayDeque<UnrecordedCut> due = new ArrayDeque<>();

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
  Cutter(
      String volume,
      Tail tail,
      Cuts cuts,
      SteadyClock time,
      LogSettings settings,
      LongSupplier volumeBytes) {
    this.volume = volume;
    this.tail = tail;
    this.cuts = cuts;
    this.volumeBytes = volumeBytes;
    this.time = time;
    this.interval = settings.cutInterval();
    this.sizeBlocks = settings.cutBlocks();
    this.work = time.gate();
    this.recorded = time.gate();
    this.retryNanos = time.nanos();
    begin();
  }

  /** Continues after the current session's newest cut. Call only while no pack is being written. */
  void begin() {
    try (var _ = lock.hold()) {
      active = cuts.isProtecting();
      durableLsid = tail.position().durable();
      newestLsid = cuts.newest().map(Cut::lsid).orElse(durableLsid);
      newestNanos = time.nanos();
      firstWrite = Optional.empty();
    }
    work.open();
  }

  // ---- the log writer's thread

  void durable(List<PackQueue.Pack> packs) {
    try (var _ = lock.hold()) {
      for (PackQueue.Pack pack : packs) durable(pack);
      if (due.isEmpty()) return;
    }
    work.open();
  }

  private void durable(PackQueue.Pack pack) {
    durableLsid = pack.endLsid();
    if (!active) return;
    if (pack.lsid() == newestLsid) firstWrite = Optional.of(pack.firstWrite());
    while (!placed.isEmpty() && placed.peek().lsid() == durableLsid) become(placed.poll());
    if (durableLsid - newestLsid >= sizeBlocks)
      become(
          new UnrecordedCut(
              durableLsid,
              pack.closed(),
              Optional.empty(),
              new UnrecordedCut.Why.Size(),
              volumeBytes.getAsLong()));
  }

  private void become(UnrecordedCut cut) {
    due.add(cut.with(firstWrite));
    firstWrite = Optional.empty();
    newestLsid = cut.lsid();
    newestNanos = time.nanos();
  }

  // ---- requests for cuts

  /**
   * Makes a cut after all acknowledged writes, and waits until it is recorded.
   *
   * @throws RefusedException {@code not-protected} if the session has no cuts (rule M2)
   * @throws IOException if a device failed; the cut may or may not exist
   */
  Cut cut(boolean explicit, Optional<String> label, Optional<String> operation)
      throws RefusedException, IOException, InterruptedException {
    var asked = new UnrecordedCut.Why.Asked();
    asked
        .request()
        .complete(new UnrecordedCut.Request(explicit, label, operation, Optional.empty()));
    try (var _ = lock.hold()) {
      requireWorking();
      placeHere(asked);
    }
    wake();
    return awaitRecorded(asked);
  }

  /**
   * Holds new writes and places these cuts at the end of the log. Neither they nor any later cut is
   * recorded until their requests are complete. The caller must resume the tail.
   */
  void holdAndPlace(List<UnrecordedCut.Why.Asked> undecided) throws RefusedException, IOException {
    try (var _ = lock.hold()) {
      requireWorking();
      tail.hold();
      undecided.forEach(this::placeHere);
    }
  }

  /** Waits until a cut whose request is complete has been recorded. */
  Cut awaitRecorded(UnrecordedCut.Why.Asked asked)
      throws RefusedException, IOException, InterruptedException {
    try {
      return asked.answer().get();
    } catch (ExecutionException e) {
      switch (e.getCause()) {
        case RefusedException refused -> throw refused;
        case IOException failed -> throw notMade(failed);
        default -> throw new IllegalStateException(e.getCause());
      }
    }
  }

  private IOException notMade(IOException failed) {
    return new IOException(
        "cannot make a cut of %s: %s".formatted(volume, failed.getMessage()), failed);
  }

  /** Call after completing a request. */
  void wake() {
    work.open();
  }

  /** Throws if no cut can be made now. */
  void requireWorking() throws RefusedException, IOException {
    try (var _ = lock.hold()) {
      Optional<IOException> failure = tail.failure();
      if (failure.isPresent()) throw notMade(failure.get());
      if (stopped)
        throw new RefusedException(RefusalCode.WRONG_STATE, "the volume " + volume + " is stopped");
      if (!active) throw NotProtected.refusal(volume, cuts.history());
      if (placed.size() + due.size() >= ASKED_MAX)
        throw new RefusedException(
            RefusalCode.ALREADY_RUNNING, "too many requests are waiting for a cut of " + volume);
    }
  }

  /** The caller holds the lock. */
  private void placeHere(UnrecordedCut.Why why) {
    Mark mark = tail.mark();
    UnrecordedCut cut =
        new UnrecordedCut(mark.lsid(), mark.time(), Optional.empty(), why, volumeBytes.getAsLong());
    if (cut.lsid() == durableLsid) become(cut);
    else placed.add(cut);
  }

  /** Sets the timer interval, which must be at least {@link LogSettings#CUT_INTERVAL_MIN}. */
  void every(Duration newInterval) {
    interval = newInterval;
    work.open();
  }

  /** A gate for the log sender that opens when there are new cuts. */
  Gate recorded() {
    return recorded;
  }

  // ---- this thread

  @Override
  public void run() {
    try {
      while (!stopped) {
        work.await(untilLook());
        time.look();
        cuts.clockIsSet(time.set());
        if (tail.failure().isPresent()) refuseAll(tail.failure().get());
        if (time.nanos() - retryNanos >= 0) recordDue();
        placeByTimer();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private Duration untilLook() {
    return interval.compareTo(LOOK) < 0 ? interval : LOOK;
  }

  /** After a failure, the cuts remain due and are retried later. */
  private void recordDue() {
    try (var _ = recording.hold()) {
      List<UnrecordedCut> now = dueNow();
      if (!now.isEmpty()) record(now);
    }
  }

  private List<UnrecordedCut> dueNow() {
    try (var _ = lock.hold()) {
      return due.stream().takeWhile(UnrecordedCut::isDecided).toList();
    }
  }

  private void record(List<UnrecordedCut> now) {
    try {
      List<Cut> made = cuts.record(now.stream().map(UnrecordedCut::wanted).toList());
      done(now.size());
      recorded.open();
      for (int i = 0; i < made.size(); i++) {
        if (now.get(i).why() instanceof UnrecordedCut.Why.Asked asked)
          asked.answer().complete(made.get(i));
      }
    } catch (IOException e) {
      retryNanos = time.nanos() + RETRY.toNanos();
      LOG.error("volume {}: {} cuts have not been recorded yet", volume, now.size(), e);
      for (UnrecordedCut cut : now) {
        if (cut.why() instanceof UnrecordedCut.Why.Asked asked)
          asked.answer().completeExceptionally(e);
      }
    }
  }

  private void done(int many) {
    try (var _ = lock.hold()) {
      for (int i = 0; i < many; i++) due.poll();
    }
  }

  private void placeByTimer() {
    try (var _ = lock.hold()) {
      boolean wanted =
          active
              && placed.isEmpty()
              && due.isEmpty()
              && time.nanos() - newestNanos >= interval.toNanos()
              && (tail.position().latest() > newestLsid || cuts.isClockNews())
              && tail.failure().isEmpty()
              && cuts.count() < KEPT_MAX;
      if (wanted) placeHere(new UnrecordedCut.Why.Timer());
    }
  }

  // ---- ending

  /**
   * Like {@link #end}, but if this gid or a later one has already been issued, returns false and
   * leaves the session running.
   */
  boolean endBelow(long gid) {
    try (var _ = recording.hold()) {
      if (cuts.lastGid().orElse(-1L) >= gid) return false;
      end();
      return true;
    }
  }

  /** A step that must be durable before the session stops making cuts. */
  interface Ending {
    void write() throws IOException;
  }

  /** Like {@link #end}, but runs a durable step first. If the step fails, the session continues. */
  void endWith(Ending ending) throws IOException {
    try (var _ = recording.hold()) {
      ending.write();
      end();
    }
  }

  /** Stops making cuts for the session. Pending requests for a cut are refused. */
  void end() {
    List<UnrecordedCut> all = takeAll();
    for (UnrecordedCut cut : all) {
      if (cut.why() instanceof UnrecordedCut.Why.Asked asked)
        asked.answer().completeExceptionally(NotProtected.refusal(volume, cuts.history()));
    }
  }

  private List<UnrecordedCut> takeAll() {
    recording.lock();
    lock.lock();
    try {
      active = false;
      List<UnrecordedCut> all = new ArrayList<>(due);
      all.addAll(placed);
      due.clear();
      placed.clear();
      return all;
    } finally {
      lock.unlock();
      recording.unlock();
    }
  }

  private void refuseAll(IOException cause) {
    for (UnrecordedCut cut : takeAll()) {
      if (cut.why() instanceof UnrecordedCut.Why.Asked asked)
        asked.answer().completeExceptionally(cause);
    }
  }

  /** Records all due cuts and stops the thread. Call only after the last write to the log. */
  void stop() {
    stopped = true;
    work.open();
  }

  /** Called after the thread has ended. */
  void finish() {
    recordDue();
    refuseAll(new IOException("the volume " + volume + " was stopped"));
  }
}
