package io.backstay.storage.log;

import io.backstay.model.BackstayException;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.WakeSignal;
import io.backstay.wire.MultiVolumeSnapshotCommand;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One volume's part in a snapshot of several volumes (decision 0041).
 *
 * <pre>
 *   hold      new writes wait; two undecided cuts are placed at the end of the log
 *   release   every volume is held by now: writes continue, the first cut becomes an ordinary point
 *   snapshot  every volume has recorded that point: the second cut becomes the snapshot
 * </pre>
 *
 * <p>Later cuts queue behind an undecided one. The thread in {@link #awaitEnd} enforces the time
 * limits, so the volume does not depend on its caller staying alive. Cuts that are still undecided
 * at the end become ordinary points.
 */
public final class SnapshotParticipant {
  private static final Logger LOG = LoggerFactory.getLogger(SnapshotParticipant.class);

  /** Leaves time to wake up, so that no write waits for more than a second. */
  static final Duration HOLD_MAX = Duration.ofMillis(900);

  /** The hold is extended by at most this much to let a slow clock reach the common time. */
  private static final Duration CLOCK_BEHIND_MAX = Duration.ofMillis(500);

  /**
   * Limits the wait for the hooks of the other volumes, during which this one cannot be stopped.
   */
  private static final Duration READY_MAX = Duration.ofMinutes(15);

  private enum WriteHoldPhase {
    READY,
    HELD,
    RELEASED,
    ENDED
  }

  private final CloseableLock lock = new CloseableLock();
  private final String volume;
  private final LogTail tail;
  private final CutScheduler cutScheduler;
  private final SteadyClock clock;
  private final WakeSignal changed;
  private final long readyNanos;
  private final PendingCut.Trigger.Requested point = new PendingCut.Trigger.Requested();
  private final PendingCut.Trigger.Requested snapshotTrigger = new PendingCut.Trigger.Requested();

  private WriteHoldPhase holdPhase = WriteHoldPhase.READY;
  private long deadlineNanos;
  private volatile Instant heldSince = Instant.MAX;

  SnapshotParticipant(String volume, LogTail tail, CutScheduler cutScheduler, SteadyClock clock) {
    this.volume = volume;
    this.tail = tail;
    this.cutScheduler = cutScheduler;
    this.clock = clock;
    this.changed = clock.newSignal();
    this.readyNanos = clock.nanoTime();
    this.deadlineNanos = readyNanos + MultiVolumeSnapshotCommand.IDLE_TIMEOUT.toNanos();
  }

  public String volume() {
    return volume;
  }

  /** Extends the wait for {@link #holdWrites}. */
  public void extendDeadline() throws BackstayException {
    try (var _ = lock.acquire()) {
      if (clock.nanoTime() - readyNanos > READY_MAX.toNanos()) end();
      requireStep(WriteHoldPhase.READY);
      transitionTo(WriteHoldPhase.READY, MultiVolumeSnapshotCommand.IDLE_TIMEOUT);
    }
  }

  /** Holds new writes, and returns the wall-clock time since which they are held. */
  public Instant holdWrites() throws BackstayException, IOException {
    try (var _ = lock.acquire()) {
      requireStep(WriteHoldPhase.READY);
      cutScheduler.holdWritesAndPlaceCuts(List.of(point, snapshotTrigger));
      transitionTo(WriteHoldPhase.HELD, HOLD_MAX);
      heldSince = clock.now();
      return heldSince.plus(clock.adjustment());
    }
  }

  /**
   * Releases the writes, and has the ordinary point recorded. The hold lasts until this host's
   * clock has passed the point's time, so that the time is true here too.
   *
   * @param common wall-clock time of the point, not before the start of the hold
   * @throws BackstayException {@code unknown-operation} if the hold has ended; {@code clock-skew}
   */
  public void releaseWrites(Instant common) throws BackstayException, InterruptedException {
    Instant steady = common.minus(clock.adjustment());
    Duration behind = Duration.between(clock.now(), steady);
    if (behind.compareTo(CLOCK_BEHIND_MAX) > 0) throw clockBehindError(behind);
    if (!behind.isNegative()) clock.sleep(behind.plusNanos(1));
    try (var _ = lock.acquire()) {
      if (steady.isBefore(heldSince)) end();
      requireStep(WriteHoldPhase.HELD);
      tail.resumeWrites();
      transitionTo(WriteHoldPhase.RELEASED, MultiVolumeSnapshotCommand.IDLE_TIMEOUT);
      point
          .request()
          .complete(
              new PendingCut.Request(
                  false, Optional.empty(), Optional.empty(), Optional.of(steady)));
    }
    cutScheduler.wake();
    Duration held = Duration.between(heldSince, clock.now());
    LOG.info(
        "volume {}: writes were held for {} ms for a multi-volume snapshot",
        volume,
        held.toMillis());
  }

  /** Has the snapshot recorded. It has the position and the time of the point. */
  public void requestSnapshot(Optional<String> label) throws BackstayException {
    try (var _ = lock.acquire()) {
      requireStep(WriteHoldPhase.RELEASED);
      Optional<Instant> common = point.request().resultNow().time();
      snapshotTrigger
          .request()
          .complete(new PendingCut.Request(true, label, Optional.empty(), common));
      end();
    }
  }

  /** Returns the ordinary point once it is durable. Call after {@link #releaseWrites}. */
  public Cut awaitPoint() throws BackstayException, IOException, InterruptedException {
    return cutScheduler.awaitRecorded(point);
  }

  /** Returns the snapshot once it is durable. Call after {@link #requestSnapshot}. */
  public Cut awaitSnapshot() throws BackstayException, IOException, InterruptedException {
    return cutScheduler.awaitRecorded(snapshotTrigger);
  }

  /** Releases whatever is still held. Idempotent. */
  public void end() {
    try (var _ = lock.acquire()) {
      if (holdPhase == WriteHoldPhase.HELD) tail.resumeWrites();
      transitionTo(WriteHoldPhase.ENDED, Duration.ZERO);
      point.request().complete(PendingCut.Request.ORDINARY);
      snapshotTrigger.request().complete(PendingCut.Request.ORDINARY);
    }
    cutScheduler.wake();
  }

  /** Returns after the last step, or when the next step is overdue. */
  void awaitEnd() throws InterruptedException {
    try {
      for (Duration left = remaining(); left.isPositive(); left = remaining()) changed.await(left);
    } finally {
      end();
    }
  }

  /** Ends under the lock if no time is left, so that a late step cannot succeed. */
  private Duration remaining() {
    try (var _ = lock.acquire()) {
      Duration left = Duration.ofNanos(deadlineNanos - clock.nanoTime());
      if (left.isPositive() || holdPhase == WriteHoldPhase.ENDED) return left;
      LOG.warn("volume {}: a multi-volume snapshot timed out in step {}", volume, holdPhase);
      end();
      return left;
    }
  }

  private void transitionTo(WriteHoldPhase next, Duration limit) {
    holdPhase = next;
    deadlineNanos = clock.nanoTime() + limit.toNanos();
    changed.signal();
  }

  private void requireStep(WriteHoldPhase expected) throws BackstayException {
    if (holdPhase != expected) throw endedError(volume);
  }

  /** The refusal of a step that arrives too late. */
  public static BackstayException endedError(String volume) {
    return ErrorCode.UNKNOWN_OPERATION.exception(
        "%s stopped waiting for the other volumes, or its storage server restarted"
            .formatted(volume));
  }

  private BackstayException clockBehindError(Duration behind) {
    return ErrorCode.CLOCK_SKEW
        .exception("the clocks of the storage servers differ too much")
        .attempted("give the snapshot of %s the same time as the others".formatted(volume))
        .found(
            "its host's clock is at least %d ms behind; the limit is %d ms"
                .formatted(behind.toMillis(), CLOCK_BEHIND_MAX.toMillis()))
        .next("synchronize the clocks, for example with NTP, and take the snapshot again");
  }
}
