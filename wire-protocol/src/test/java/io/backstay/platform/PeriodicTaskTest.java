package io.backstay.platform;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.ManualEnv;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;

class PeriodicTaskTest {
  private final ManualEnv clock = new ManualEnv(Instant.EPOCH, 1);
  private final MonitoredEnv time = new MonitoredEnv(clock);

  @Test
  void aTaskOutlivesUncheckedExceptions() throws Exception {
    CountDownLatch runs = new CountDownLatch(3);
    PeriodicTask task =
        new PeriodicTask(
                Env.system(),
                "sweep",
                Duration.ZERO,
                () -> {
                  runs.countDown();
                  throw new IllegalStateException("no broom");
                })
            .start();

    runs.await();
    task.stopAndWait();
  }

  @Test
  void aFailureIsReportedAfterAMinuteAndUntilTheNextSuccess() throws Exception {
    AtomicBoolean isBroken = new AtomicBoolean(true);
    PeriodicTask task =
        new PeriodicTask(
            time,
            "sweep",
            Duration.ZERO,
            () -> {
              if (isBroken.get()) throw new IOException("no broom");
            });

    task.runIfDue();
    assertThat(time.failures()).isEmpty();
    clock.advance(PeriodicTask.REPORT_AFTER);
    task.runIfDue();
    assertThat(time.failures())
        .containsExactly(new TaskFailure("sweep", Instant.EPOCH, "java.io.IOException: no broom"));
    isBroken.set(false);
    task.runIfDue();
    assertThat(time.failures()).isEmpty();
  }

  @Test
  void aRunThatDoesNotReturnIsReportedUnlessItMayTakeLong() throws Exception {
    List<Integer> reported = new ArrayList<>();
    PeriodicTask.Body slow =
        () -> {
          clock.advance(PeriodicTask.HUNG_AFTER);
          reported.add(time.failures().size());
        };

    new PeriodicTask(time, "sweep", Duration.ZERO, slow).runIfDue();
    new PeriodicTask(time, "scrub", Duration.ZERO, slow).withoutHangDetection().runIfDue();

    assertThat(reported).containsExactly(1, 0);
  }

  @Test
  void aHeartbeatRestartsHangDetection() throws Exception {
    List<Integer> reported = new ArrayList<>();
    AtomicReference<PeriodicTask> task = new AtomicReference<>();
    PeriodicTask.Body slow =
        () -> {
          clock.advance(PeriodicTask.HUNG_AFTER);
          task.get().heartbeat();
          reported.add(time.failures().size());
          clock.advance(PeriodicTask.HUNG_AFTER);
          reported.add(time.failures().size());
        };
    task.set(new PeriodicTask(time, "compact", Duration.ZERO, slow));

    task.get().runIfDue();

    assertThat(reported).containsExactly(0, 1);
  }

  @Test
  void aCrashedThreadIsReportedForADay() throws Exception {
    time.startVirtualThread(
            "sender",
            () -> {
              throw new IllegalStateException("bug");
            })
        .join();

    assertThat(time.failures())
        .extracting(TaskFailure::task)
        .containsExactly("finish the thread 'sender'");
    clock.advance(Duration.ofHours(25));
    assertThat(time.failures()).isEmpty();
  }
}
