package io.backstay.storage.log;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.KillableEnv;
import io.backstay.fake.MemoryDisk;
import io.backstay.model.Cut;
import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import io.backstay.wlog.SessionUuid;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Rule M4, with changes of the wall clock. */
@Timeout(60)
class SteadyClockTest {
  private static final Instant NOON = Instant.parse("2026-03-01T12:00:00Z");
  private static final Duration HOUR = Duration.ofHours(1);
  private static final LogSettings SETTINGS = new LogSettings(1 << 20, Duration.ofSeconds(10));

  /** The clocks of a host. Only the test changes them. */
  private static class FakeClockEnv extends ForwardingEnv {
    private volatile Instant wall = NOON;
    private final AtomicLong nanoTime = new AtomicLong(5_000_000_000L);

    FakeClockEnv() {
      super(Env.system());
    }

    /** Atomic, or a background thread could see the wall clock jump ahead of the other one. */
    synchronized void advance(Duration time) {
      wall = wall.plus(time);
      nanoTime.addAndGet(time.toNanos());
    }

    void set(Duration far) {
      wall = wall.plus(far);
    }

    /** The monotonic clock restarts, and the wall clock continues. */
    void restart(Duration unreachable) {
      wall = wall.plus(unreachable);
      nanoTime.set(1_000_000_000L);
    }

    @Override
    public synchronized Instant now() {
      return wall;
    }

    @Override
    public synchronized long nanoTime() {
      return nanoTime.get();
    }
  }

  private final FakeClockEnv clocks = new FakeClockEnv();

  private SteadyClock open(Optional<Instant> zero, Optional<Cut> newest) {
    return SteadyClock.open("vol0", clocks, zero, newest);
  }

  private static Cut cut(Instant time, Duration set) {
    return new Cut(
        1,
        0,
        1,
        time,
        Optional.empty(),
        false,
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        Optional.of(set).filter(duration -> !duration.isZero()),
        Optional.empty());
  }

  @Test
  void theSteadyClockIgnoresWallClockJumps() {
    SteadyClock clock = open(Optional.empty(), Optional.empty());
    clocks.set(HOUR);
    clocks.advance(Duration.ofSeconds(10));
    clock.detectAdjustment();
    assertThat(clock.now()).isEqualTo(NOON.plusSeconds(10));
    assertThat(clock.adjustment()).isEqualTo(HOUR);
    clocks.set(HOUR.negated());
    clock.detectAdjustment();
    assertThat(clock.now()).isEqualTo(NOON.plusSeconds(10));
    assertThat(clock.adjustment()).isZero();
  }

  @Test
  void aSmallCorrectionIsFollowed() {
    SteadyClock clock = open(Optional.empty(), Optional.empty());
    clocks.set(Duration.ofMillis(300));
    clock.detectAdjustment();
    assertThat(clock.now()).isEqualTo(NOON.plusMillis(300));
    assertThat(clock.adjustment()).isZero();
  }

  @Test
  void theNextProcessDetectsClockChangesMadeInBetween() {
    Instant zero = open(Optional.empty(), Optional.empty()).origin();
    clocks.set(HOUR.negated());
    clocks.advance(Duration.ofMinutes(5));
    SteadyClock next = open(Optional.of(zero), Optional.of(cut(NOON, Duration.ZERO)));
    assertThat(next.now()).isEqualTo(NOON.plusSeconds(300));
    assertThat(next.adjustment()).isEqualTo(HOUR.negated());
  }

  @Test
  void theClockIsTrustedAfterARebootUnlessItIsBehindTheRecord() {
    Optional<Cut> newest = Optional.of(cut(NOON, Duration.ZERO));
    clocks.restart(HOUR);
    assertThat(open(Optional.empty(), newest).adjustment()).isZero();
    clocks.set(HOUR.multipliedBy(-3));
    SteadyClock behind = open(Optional.empty(), newest);
    assertThat(behind.now()).isEqualTo(NOON);
    assertThat(behind.adjustment()).isEqualTo(HOUR.multipliedBy(-2));
    // The clock was wrong and has been corrected.
    clocks.set(HOUR.multipliedBy(3));
    assertThat(open(Optional.empty(), Optional.of(cut(NOON.plus(HOUR), HOUR))).now())
        .isEqualTo(NOON);
    Optional<Cut> ahead = Optional.of(cut(NOON.plus(HOUR.multipliedBy(9)), HOUR.multipliedBy(9)));
    assertThat(open(Optional.empty(), ahead).adjustment()).isZero();
  }

  /**
   * The cuts of a volume on an in-memory disk record clock changes, and so do the cuts of the next
   * process.
   */
  @Test
  void cutsRecordTheClockOffsetAndTimeNeverDecreases() throws Exception {
    MemoryDisk disk = new MemoryDisk();
    disk.addBlockDevice("/dev/log", 64 << 20);
    disk.addBlockDevice("/dev/data", 1 << 20);
    KillableEnv time = new KillableEnv(clocks);
    LogContext context = FakeLogContexts.of(disk, time, SETTINGS);
    LoggedVolume.formatLog(context, 1 << 20);
    LoggedVolume volume = LoggedVolume.open(context, false);
    volume.startShippingSession(1, new SessionUuid(1, 2), 0);
    clocks.advance(Duration.ofSeconds(10));
    Cut right = volume.makeCut();
    clocks.set(HOUR.negated());
    clocks.advance(Duration.ofSeconds(10));
    Cut behind = volume.makeCut();
    disk.killProcess();
    time.killProcess();
    clocks.advance(Duration.ofSeconds(10));
    LoggedVolume next =
        LoggedVolume.open(FakeLogContexts.of(disk, new KillableEnv(clocks), SETTINGS), false);
    Cut later = next.makeCut();
    next.stop();
    assertThat(List.of(right, behind, later))
        .extracting(Cut::clockSet)
        .containsExactly(
            Optional.empty(), Optional.of(HOUR.negated()), Optional.of(HOUR.negated()));
    assertThat(behind.time()).isEqualTo(NOON.plusSeconds(20).minus(HOUR));
    assertThat(List.of(right, behind, later))
        .extracting(Cut::removeClockCorrections)
        .containsExactly(NOON.plusSeconds(10), NOON.plusSeconds(20), NOON.plusSeconds(30));
    disk.powerLoss(new Random(1));
  }
}
