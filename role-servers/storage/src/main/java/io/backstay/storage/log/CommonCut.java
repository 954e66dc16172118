package io.backstay.storage.log;

import io.backstay.model.Cut;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Gate;
import io.backstay.seam.Guard;
import io.backstay.wire.CommonCommand;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One volume's part in a snapshot of several volumes (rule S5, decision 0041).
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
public final class CommonCut {
  private static final Logger LOG = LoggerFactory.getLogger(CommonCut.class);

  /** Leaves time to wake up, so that no write waits for more than a second. */
  static final Duration HOLD_MAX = Duration.ofMillis(900);

  /** The hold is extended by at most this much to let a slow clock reach the common time. */
  private static final Duration CLOCK_BEHIND_MAX = Duration.ofMillis(500);

  /**
   * Limits the wait for the hooks of the other volumes, during which this one cannot be stopped.
   */
  private static final Duration READY_MAX = Duration.ofMinutes(15);

  private enum Step {
    READY,
    HELD,
    RELEASED,
    ENDED
  }

  private final Guard lock = new Guard();
  private final String volume;
  private final Tail tail;
  private final Cutter cutter;
  private final SteadyClock time;
  private final Gate changed;
  private final long readyNanos;
  private final UnrecordedCut.Why.Asked point = new UnrecordedCut.Why.Asked();
  private final UnrecordedCut.Why.Asked snapshot = new UnrecordedCut.Why.Asked();

  private Step step = Step.READY;
  private long deadlineNanos;
  private volatile Instant heldSince = Instant.MAX;

  CommonCut(String volume, Tail tail, Cutter cutter, SteadyClock time) {
    this.volume = volume;
    this.tail = tail;
    this.cutter = cutter;
    this.time = time;
    this.changed = time.gate();
    this.readyNanos = time.nanos();
    this.deadlineNanos = readyNanos + CommonCommand.SILENCE_MAX.toNanos();
  }

  public String volume() {
    return volume;
  }

  /** Extends the wait for {@link #hold}. */
  public void keepReady() throws RefusedException {
    try (var _ = lock.hold()) {
      if (time.nanos() - readyNanos > READY_MAX.toNanos()) end();
      require(Step.READY);
      enter(Step.READY, CommonCommand.SILENCE_MAX);
    }
  }

  /** Holds new writes, and returns the wall-clock time since which they are held. */
  public Instant hold() throws RefusedException, IOException {
    try (var _ = lock.hold()) {
      require(Step.READY);
      cutter.holdAndPlace(List.of(point, snapshot));
      enter(Step.HELD, HOLD_MAX);
      heldSince = time.now();
      return heldSince.plus(time.set());
    }
  }

  /**
   * Releases the writes, and has the ordinary point recorded. The hold lasts until this host's
   * clock has passed the point's time, so that the time is true here too (rule M4).
   *
   * @param common wall-clock time of the point, not before the start of the hold
   * @throws RefusedException {@code unknown-operation} if the hold has ended; {@code clock-skew}
   */
  public void release(Instant common) throws RefusedException, InterruptedException {
    Instant steady = common.minus(time.set());
    Duration behind = Duration.between(time.now(), steady);
    if (behind.compareTo(CLOCK_BEHIND_MAX) > 0) throw clockBehind(behind);
    if (!behind.isNegative()) time.sleep(behind.plusNanos(1));
    try (var _ = lock.hold()) {
      if (steady.isBefore(heldSince)) end();
      require(Step.HELD);
      tail.resume();
      enter(Step.RELEASED, CommonCommand.SILENCE_MAX);
      point
          .request()
          .complete(
              new UnrecordedCut.Request(
                  false, Optional.empty(), Optional.empty(), Optional.of(steady)));
    }
    cutter.wake();
    Duration held = Duration.between(heldSince, time.now());
    LOG.info(
        "volume {}: writes were held for {} ms for a common snapshot", volume, held.toMillis());
  }

  /** Has the snapshot recorded. It has the position and the time of the point. */
  public void snapshot(Optional<String> label) throws RefusedException {
    try (var _ = lock.hold()) {
      require(Step.RELEASED);
      Optional<Instant> common = point.request().resultNow().time();
      snapshot.request().complete(new UnrecordedCut.Request(true, label, Optional.empty(), common));
      end();
    }
  }

  /** Returns the ordinary point once it is durable. Call after {@link #release}. */
  public Cut awaitPoint() throws RefusedException, IOException, InterruptedException {
    return cutter.awaitRecorded(point);
  }

  /** Returns the snapshot once it is durable. Call after {@link #snapshot}. */
  public Cut awaitSnapshot() throws RefusedException, IOException, InterruptedException {
    return cutter.awaitRecorded(snapshot);
  }

  /** Releases whatever is still held. Idempotent. */
  public void end() {
    try (var _ = lock.hold()) {
      if (step == Step.HELD) tail.resume();
      enter(Step.ENDED, Duration.ZERO);
      point.request().complete(UnrecordedCut.Request.ORDINARY);
      snapshot.request().complete(UnrecordedCut.Request.ORDINARY);
    }
    cutter.wake();
  }

  /** Returns after the last step, or when the next step is overdue. */
  void awaitEnd() throws InterruptedException {
    try {
      for (Duration left = left(); left.isPositive(); left = left()) changed.await(left);
    } finally {
      end();
    }
  }

  /** Ends under the lock if no time is left, so that a late step cannot succeed. */
  private Duration left() {
    try (var _ = lock.hold()) {
      Duration left = Duration.ofNanos(deadlineNanos - time.nanos());
      if (left.isPositive() || step == Step.ENDED) return left;
      LOG.warn("volume {}: a common snapshot timed out in step {}", volume, step);
      end();
      return left;
    }
  }

  private void enter(Step next, Duration limit) {
    step = next;
    deadlineNanos = time.nanos() + limit.toNanos();
    changed.open();
  }

  private void require(Step expected) throws RefusedException {
    if (step != expected) throw ended(volume);
  }

  /** The refusal of a step that arrives too late. */
  public static RefusedException ended(String volume) {
    return new RefusedException(
        RefusalCode.UNKNOWN_OPERATION,
        "%s stopped waiting for the other volumes, or its storage server restarted"
            .formatted(volume));
  }

  private RefusedException clockBehind(Duration behind) {
    return new RefusedException(
        Refusal.of(RefusalCode.CLOCK_SKEW, "the clocks of the storage servers differ too much")
            .attempted("give the snapshot of %s the same time as the others".formatted(volume))
            .found(
                "its host's clock is at least %d ms behind; the limit is %d ms"
                    .formatted(behind.toMillis(), CLOCK_BEHIND_MAX.toMillis()))
            .next("synchronize the clocks, for example with NTP, and take the snapshot again"));
  }
}
