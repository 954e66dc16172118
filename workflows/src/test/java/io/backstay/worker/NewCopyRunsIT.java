package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.ManualEnv;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import io.backstay.platform.WakeSignal;
import io.backstay.wire.Command;
import io.backstay.wire.ReplicaReplacementInfo;
import io.backstay.wire.ReplicaReplacementInfo.DelayReason;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.placement.DrainWorkflow;
import io.backstay.workflow.placement.NewCopiesWorkflow;
import io.backstay.workflow.placement.NewCopyPolicy;
import io.backstay.workflow.placement.NewCopyWorkflow;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The NewCopies and NewCopy runs, and the worker that starts them (rule Q12). */
class NewCopyRunsIT {
  private static final Duration HOUR = Duration.ofHours(1);
  private static final String AUTOMATIC = "repair/automatic";

  @AutoClose private final TestGroup group = TestGroup.start();

  /** The worker's own clock, on which the runs end now. */
  private final ManualEnv clock = new ManualEnv(Env.system().now(), 1);

  private NewCopyScheduler repair = newWorker();

  private NewCopyScheduler newWorker() {
    Env env =
        new ForwardingEnv(clock) {
          @Override
          public WakeSignal newSignal() {
            return Env.system().newSignal();
          }
        };
    return new NewCopyScheduler(group.servers, group.runs, new SimpleMeterRegistry(), env);
  }

  @BeforeEach
  void protect() {
    group.servers.protectLogged("log0", 4);
    for (String archive : List.of("a1", "a2", "a3", "a4")) group.servers.addArchive(archive);
    group.servers.protect(record("log0").withAddedArchive("a1"));
    group.servers.protect(record("vol0").withReplica("a1"));
  }

  private VolumeRecord record(String volume) {
    return group.servers.recordAt("c0", volume).orElseThrow();
  }

  private NewCopiesWorkflow.Result repairNow() throws Exception {
    return group.expectResult(
        group.runs.start(new NewCopiesWorkflow.Input(null, null)), NewCopiesWorkflow.Result.class);
  }

  private void optIn(String volumes, Duration delay) throws Exception {
    var often = new ScheduleRecord.Recurrence.Every(HOUR);
    new CatalogScheduleStore(group.servers)
        .writeIfVersionMatches(
            new ScheduleRecord("p", 0, volumes, "HashBackup", Map.of(), often, false, clock.now())
                .withRepairAfter(Optional.of(delay)));
  }

  private ReplicaReplacementInfo pollAfter(Duration duration) throws Exception {
    clock.advance(duration);
    repair.poll();
    return repair.progress().orElseThrow();
  }

  private RunKey awaitAutomaticRun() throws Exception {
    RunKey run = group.runs.requireLatestRun(AUTOMATIC);
    assertThat(group.runs.await(run, TestGroup.LONG_ENOUGH)).isPresent();
    return run;
  }

  @Test
  void aLostPrimaryGetsOneSubstituteWhichTakesOverInADrain() throws Exception {
    group.servers.stop("a0");

    assertThat(repairNow().copied()).containsExactlyInAnyOrder("log0", "vol0");
    assertThat(repairNow().copied()).as("a second time").isEmpty();

    assertThat(record("log0").archives()).containsExactly("a0", "a1", "a2");
    assertThat(record("log0").primary()).isEqualTo("a0");
    assertThat(record("vol0").allArchives()).containsExactly("a0", "a1", "a3");
    assertThat(group.servers.isSteady()).isTrue();

    group.expectResult(
        group.runs.start(new DrainWorkflow.Input("a0", null, true)), DrainWorkflow.Result.class);
    assertThat(record("log0").allArchives()).containsExactlyInAnyOrder("a1", "a2");
    assertThat(record("log0").substitutes()).isEmpty();
  }

  @Test
  void aCopyThatWasTerminatedBeforeTheStorageServerWasNotifiedIsCompleted() throws Exception {
    group.servers.stop("a1");
    AtomicBoolean once = new AtomicBoolean();
    group.servers.setCallHooks(
        (_, _, _) -> {},
        (_, _, _) -> {
          if (record("log0").archives().contains("a2") && once.compareAndSet(false, true))
            group.terminate("new-copy/log0");
        });
    StartResult first = group.runs.start(new NewCopyWorkflow.Input("log0", "a0", "a2", null));
    assertThat(group.await(first)).isInstanceOf(RunOutcome.Terminated.class);

    assertThat(repairNow().copied()).contains("log0");

    assertThat(group.servers.recordAt("s0", "log0").orElseThrow().archives())
        .containsExactly("a0", "a1", "a2");
    assertThat(repairNow().copied()).as("a second time").isEmpty();
  }

  @Test
  void aQueuedCopyIsNotMadeIfTheArchiveHasReturned() throws Exception {
    var queued = new NewCopyWorkflow.Input("vol0", "a0", "a2", true);

    assertThat(group.expectResult(group.runs.start(queued), NewCopyWorkflow.Result.class).copied())
        .isFalse();
    assertThat(record("vol0").allArchives()).containsExactly("a0", "a1");
  }

  @Test
  void theWorkerCopiesOnlyWhatAPolicyCoversAndOnlyAfterItsDelay() throws Exception {
    optIn("log*", HOUR);
    pollAfter(Duration.ZERO);
    group.servers.stop("a1");

    ReplicaReplacementInfo early = pollAfter(HOUR.minusSeconds(1));
    assertThat(early.down())
        .extracting(ReplicaReplacementInfo.DownServer::server)
        .containsExactly("a1");
    assertThat(early.waiting())
        .extracting(ReplicaReplacementInfo.WaitingVolumes::reason)
        .containsExactly(DelayReason.NO_POLICY, DelayReason.DELAY);
    assertThat(group.runs.findLatestEntry(AUTOMATIC)).isEmpty();

    assertThat(pollAfter(Duration.ofSeconds(1)).queued()).isOne();
    RunKey run = awaitAutomaticRun();

    repair = newWorker();
    pollAfter(Duration.ZERO);
    assertThat(pollAfter(HOUR.multipliedBy(9)).completed()).isOne();
    assertThat(group.runs.requireLatestRun(AUTOMATIC)).as("no second run").isEqualTo(run);
    assertThat(record("log0").substitutes()).containsExactly("a2");
    assertThat(record("vol0").substitutes()).isEmpty();
  }

  @Test
  void onlyAnOperatorRepairsWhileMostArchivesAreUnreachable() throws Exception {
    optIn("*", HOUR);
    pollAfter(Duration.ZERO);
    List.of("a1", "a2", "a3").forEach(group.servers::stop);

    assertThat(pollAfter(HOUR).waitingCount(DelayReason.MAJORITY_UNREACHABLE)).isEqualTo(2);
    assertThat(group.runs.findLatestEntry(AUTOMATIC)).isEmpty();
    assertThat(repairNow().copied()).hasSize(2);
  }

  @Test
  void aFailingVolumeDoesNotStopTheOthersAndIsRetriedAfterAPause() throws Exception {
    optIn("*", Duration.ZERO);
    pollAfter(Duration.ZERO);
    group.servers.stop("a1");
    group.servers.refuse(
        (_, command) ->
            command instanceof Command.StartOperation start
                && start.volume().equals("vol0")
                && start.work() instanceof Work.Replicate,
        ErrorInfo.of(ErrorCode.WRONG_STATE, "it is stopped"));
    pollAfter(NewCopyPolicy.DOWN_AFTER);
    RunKey first = awaitAutomaticRun();

    ReplicaReplacementInfo paused = pollAfter(Duration.ZERO);
    assertThat(paused.completed()).isOne();
    assertThat(paused.waiting().getFirst().message()).contains("it is stopped");
    assertThat(group.runs.requireLatestRun(AUTOMATIC)).isEqualTo(first);

    group.servers.clearCallHooks();
    pollAfter(HOUR);
    awaitAutomaticRun();
    assertThat(pollAfter(Duration.ZERO).completed()).isEqualTo(2);
    assertThat(record("vol0").allArchives()).as("the same archive is used again").hasSize(3);
  }

  @Test
  void aBackupThatWaitsForALostHostYields() throws Exception {
    group.servers.stop("a0");
    group.servers.stop("s0");
    StartResult backup = group.runs.start(new HashBackupWorkflow.Input("log0", null, null));
    group.until(() -> !group.servers.reservations().isEmpty());

    assertThat(repairNow().copied()).containsExactlyInAnyOrder("log0", "vol0");
    assertThat(group.await(backup)).isInstanceOf(RunOutcome.Terminated.class);
    assertThat(record("log0").replicas()).containsExactly("a2");
    assertThat(pollAfter(Duration.ZERO).waiting()).isEmpty();
  }

  @Test
  void aBackupThatWaitsForAStorageServerOnAnotherHostIsLeftAlone() throws Exception {
    group.servers.stop("a1");
    group.servers.stop("s0");
    StartResult backup = group.runs.start(new HashBackupWorkflow.Input("log0", null, null));
    group.until(() -> !group.servers.reservations().isEmpty());

    assertThat(repairNow().failed()).containsOnlyKeys("log0");

    assertThat(group.runs.findOpen(backup.run().workflowId())).isPresent();
  }
}
