package io.backstay.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.MemoryDisk;
import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import io.backstay.wire.CrashStatus;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Rule G6. */
class CrashLoopBreakerTest {
  private final MemoryDisk disk = new MemoryDisk();
  private Duration passed = Duration.ZERO;
  private Duration clockError = Duration.ZERO;
  private CrashLoopBreaker guard;

  private final Env env =
      new ForwardingEnv(Env.system()) {
        @Override
        public Instant now() {
          return Instant.parse("2026-11-21T03:00:00Z").plus(passed).plus(clockError);
        }

        @Override
        public long nanoTime() {
          return passed.toNanos();
        }
      };

  private void restart() {
    disk.killProcess();
    guard = new CrashLoopBreaker(disk.directory("/state"), env);
    guard.load();
  }

  private CrashLoopBreaker.TrackedWork resume(String id, long position) {
    return guard.trackResumed(id, new CrashStatus.ResumableWork("restore", id, ""), position);
  }

  /** Restarts the server after these operations have crashed it three times in a row. */
  private void dieThreeTimes(String... ids) {
    for (int deaths = 1; deaths < 3; deaths++) {
      restart();
      for (String id : ids) assertThat(resume(id, 0).beginAttemptOrGetDelay()).isEmpty();
    }
    restart();
  }

  private static Duration waits(CrashLoopBreaker.TrackedWork work) {
    return work.beginAttemptOrGetDelay()
        .map(CrashLoopBreaker.RunDelay::duration)
        .orElse(Duration.ZERO);
  }

  @Test
  void theDelayStartsWithTheThirdCrashAndDoublesUpToALimit() {
    dieThreeTimes("a");
    for (long seconds : new long[] {15, 30, 60}) {
      CrashLoopBreaker.TrackedWork work = resume("a", 0);
      assertThat(waits(work)).hasSeconds(seconds);
      passed = passed.plusSeconds(seconds);
      assertThat(work.beginAttemptOrGetDelay()).isEmpty();
      restart();
    }
    assertThat(IntStream.of(11, 1000).mapToObj(CrashLoopBreaker::delay))
        .containsOnly(Duration.ofMinutes(64));
  }

  @Test
  void workThatProgressesIsNeverDelayed() {
    for (int life = 1; life < 10; life++) {
      restart();
      assertThat(resume("recorded", life).beginAttemptOrGetDelay()).isEmpty();
      CrashLoopBreaker.TrackedWork unrecorded = resume("unrecorded", 0);
      assertThat(unrecorded.beginAttemptOrGetDelay()).isEmpty();
      unrecorded.recordResumePosition(life);
    }
  }

  @Test
  void rereadingTheSameDataIsNotProgress() {
    for (int life = 1; life < 3; life++) {
      restart();
      CrashLoopBreaker.TrackedWork verify = resume("a", 100);
      assertThat(verify.beginAttemptOrGetDelay()).isEmpty();
      verify.recordProgress(50);
      verify.recordProgress(100);
    }
    restart();
    assertThat(resume("a", 100).beginAttemptOrGetDelay()).isPresent();
  }

  @Test
  void crashesDuringTheDelayDoNotPostponeTheWork() {
    dieThreeTimes("a");
    resume("a", 0);
    passed = passed.plusSeconds(10);
    restart();
    assertThat(waits(resume("a", 0))).hasSeconds(5);
  }

  @Test
  void aClockThatIsSetBackDoesNotLengthenTheDelay() {
    dieThreeTimes("a");
    resume("a", 0);
    clockError = Duration.ofDays(-1);
    restart();
    assertThat(waits(resume("a", 0))).hasSeconds(15);
  }

  @Test
  void delayedWorkTakesTurnsUntilItProgressesPausesOrHasRunLong() {
    dieThreeTimes("a", "b", "c", "d");
    CrashLoopBreaker.TrackedWork a = resume("a", 0);
    CrashLoopBreaker.TrackedWork b = resume("b", 0);
    CrashLoopBreaker.TrackedWork c = resume("c", 0);
    CrashLoopBreaker.TrackedWork d = resume("d", 0);
    passed = passed.plusSeconds(15);

    assertThat(a.beginAttemptOrGetDelay()).isEmpty();
    assertThat(b.beginAttemptOrGetDelay().orElseThrow().reason())
        .endsWith("the restore of a is tried first");
    a.recordProgress(1);
    assertThat(b.beginAttemptOrGetDelay()).isEmpty();
    assertThat(c.beginAttemptOrGetDelay()).isPresent();
    b.endAttempt();
    assertThat(c.beginAttemptOrGetDelay()).isEmpty();
    assertThat(d.beginAttemptOrGetDelay()).isPresent();
    passed = passed.plusMinutes(15);
    assertThat(d.beginAttemptOrGetDelay()).isEmpty();
  }

  @Test
  void aCrashCountsOnlyAgainstTheWorkWhoseTurnItWas() {
    dieThreeTimes("deadly", "harmless");
    CrashLoopBreaker.TrackedWork deadly = resume("deadly", 0);
    CrashLoopBreaker.TrackedWork harmless = resume("harmless", 0);
    passed = passed.plusSeconds(15);
    assertThat(deadly.beginAttemptOrGetDelay()).isEmpty();
    assertThat(harmless.beginAttemptOrGetDelay()).isPresent();
    restart();

    assertThat(waits(resume("deadly", 0))).hasSeconds(30);
    assertThat(resume("harmless", 0).beginAttemptOrGetDelay()).isEmpty();
  }

  @Test
  void cleanStopsAreNotCrashesAndEndTheDelay() {
    dieThreeTimes("a");
    resume("a", 0);
    for (int stops = 0; stops < 5; stops++) {
      guard.recordCleanShutdown();
      restart();
      assertThat(resume("a", 0).beginAttemptOrGetDelay()).isEmpty();
    }
  }

  @Test
  void recordsOfFinishedWorkAreDropped() throws IOException {
    dieThreeTimes("ended-earlier", "ends-now");
    CrashLoopBreaker.TrackedWork work = resume("ends-now", 0);
    guard.pruneFinished();
    work.finish();

    assertThat(guard.delayedWork()).isEmpty();
    assertThat(disk.directory("/state").read("resumed-work")).asString().doesNotContain("deaths");
  }

  @Test
  void aDamagedFileDelaysNothing() throws IOException {
    dieThreeTimes("a");
    disk.directory("/state").writeAtomically("resumed-work", new byte[] {1, 2, 3});
    restart();
    assertThat(resume("a", 0).beginAttemptOrGetDelay()).isEmpty();
  }
}
