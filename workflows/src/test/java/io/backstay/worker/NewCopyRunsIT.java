package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.Work;
import io.backstay.seam.Gate;
import io.backstay.seam.OtherTime;
import io.backstay.seam.Time;
import io.backstay.twin.ManualTime;
import io.backstay.wire.Command;
import io.backstay.wire.NewCopyFacts;
import io.backstay.wire.NewCopyFacts.Reason;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.placement.DrainWorkflow;
import io.backstay.workflow.placement.NewCopiesWorkflow;
import io.backstay.workflow.placement.NewCopyChoice;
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
  private final ManualTime clock = new ManualTime(Time.system().now(), 1);

  private AutomaticCopies repair = newWorker();

  private AutomaticCopies newWorker() {
    Time time =
        new OtherTime(clock) {
          @Override
          public Gate gate() {
            return Time.system().gate();
          }
        };
    return new AutomaticCopies(group.servers, group.runs, new SimpleMeterRegistry(), time);
  }

  @BeforeEach
  void protect() {
    group.servers.protectLogged("log0", 4);
    for (String archive : List.of("a1", "a2", "a3", "a4")) group.servers.addArchive(archive);
    group.servers.protect(record("log0").withArchive("a1"));
    group.servers.protect(record("vol0").withReplica("a1"));
  }

  private ProtectionRecord record(String volume) {
    return group.servers.recordAt("c0", volume).orElseThrow();
  }

  private NewCopiesWorkflow.Result repairNow() throws Exception {
    return group.completed(
        group.runs.start(new NewCopiesWorkflow.Input(null, null)), NewCopiesWorkflow.Result.class);
  }

  private void optIn(String volumes, Duration delay) throws Exception {
    var often = new ScheduleRecord.When.Every(HOUR);
    new CatalogSchedules(group.servers)
        .write(
            new ScheduleRecord("p", 0, volumes, "HashBackup", Map.of(), often, false, clock.now())
                .withRepairAfter(Optional.of(delay)));
  }

  private NewCopyFacts lookAfter(Duration duration) throws Exception {
    clock.advance(duration);
    repair.look();
    return repair.facts().orElseThrow();
  }

  private RunKey awaitAutomaticRun() throws Exception {
    RunKey run = group.runs.find(AUTOMATIC);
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
    assertThat(record("vol0").copies()).containsExactly("a0", "a1", "a3");
    assertThat(group.servers.isSteady()).isTrue();

    group.completed(
        group.runs.start(new DrainWorkflow.Input("a0", null, true)), DrainWorkflow.Result.class);
    assertThat(record("log0").copies()).containsExactlyInAnyOrder("a1", "a2");
    assertThat(record("log0").substitutes()).isEmpty();
  }

  @Test
  void aCopyThatWasTerminatedBeforeTheStorageServerWasToldIsCompleted() throws Exception {
    group.servers.stop("a1");
    AtomicBoolean once = new AtomicBoolean();
    group.servers.interrupt(
        (_, _, _) -> {},
        (_, _, _) -> {
          if (record("log0").archives().contains("a2") && once.compareAndSet(false, true))
            group.terminate("new-copy/log0");
        });
    Started first = group.runs.start(new NewCopyWorkflow.Input("log0", "a0", "a2", null));
    assertThat(group.await(first)).isInstanceOf(Outcome.Terminated.class);

    assertThat(repairNow().copied()).contains("log0");

    assertThat(group.servers.recordAt("s0", "log0").orElseThrow().archives())
        .containsExactly("a0", "a1", "a2");
    assertThat(repairNow().copied()).as("a second time").isEmpty();
  }

  @Test
  void aQueuedCopyIsNotMadeIfTheArchiveHasReturned() throws Exception {
    var queued = new NewCopyWorkflow.Input("vol0", "a0", "a2", true);

    assertThat(group.completed(group.runs.start(queued), NewCopyWorkflow.Result.class).copied())
        .isFalse();
    assertThat(record("vol0").copies()).containsExactly("a0", "a1");
  }

  @Test
  void theWorkerCopiesOnlyWhatAPolicyCoversAndOnlyAfterItsDelay() throws Exception {
    optIn("log*", HOUR);
    lookAfter(Duration.ZERO);
    group.servers.stop("a1");

    NewCopyFacts early = lookAfter(HOUR.minusSeconds(1));
    assertThat(early.down()).extracting(NewCopyFacts.Down::server).containsExactly("a1");
    assertThat(early.waiting())
        .extracting(NewCopyFacts.Waiting::reason)
        .containsExactly(Reason.NO_POLICY, Reason.DELAY);
    assertThat(group.runs.last(AUTOMATIC)).isEmpty();

    assertThat(lookAfter(Duration.ofSeconds(1)).queued()).isOne();
    RunKey run = awaitAutomaticRun();

    repair = newWorker();
    lookAfter(Duration.ZERO);
    assertThat(lookAfter(HOUR.multipliedBy(9)).completed()).isOne();
    assertThat(group.runs.find(AUTOMATIC)).as("no second run").isEqualTo(run);
    assertThat(record("log0").substitutes()).containsExactly("a2");
    assertThat(record("vol0").substitutes()).isEmpty();
  }

  @Test
  void onlyAnOperatorRepairsWhileMostArchivesAreAway() throws Exception {
    optIn("*", HOUR);
    lookAfter(Duration.ZERO);
    List.of("a1", "a2", "a3").forEach(group.servers::stop);

    assertThat(lookAfter(HOUR).waitingFor(Reason.MAJORITY_UNREACHABLE)).isEqualTo(2);
    assertThat(group.runs.last(AUTOMATIC)).isEmpty();
    assertThat(repairNow().copied()).hasSize(2);
  }

  @Test
  void aFailingVolumeDoesNotStopTheOthersAndIsRetriedAfterAPause() throws Exception {
    optIn("*", Duration.ZERO);
    lookAfter(Duration.ZERO);
    group.servers.stop("a1");
    group.servers.refuse(
        (_, command) ->
            command instanceof Command.Start start
                && start.volume().equals("vol0")
                && start.work() instanceof Work.Replicate,
        Refusal.of(RefusalCode.WRONG_STATE, "it is stopped"));
    lookAfter(NewCopyChoice.DOWN_AFTER);
    RunKey first = awaitAutomaticRun();

    NewCopyFacts paused = lookAfter(Duration.ZERO);
    assertThat(paused.completed()).isOne();
    assertThat(paused.waiting().getFirst().why()).contains("it is stopped");
    assertThat(group.runs.find(AUTOMATIC)).isEqualTo(first);

    group.servers.undisturbed();
    lookAfter(HOUR);
    awaitAutomaticRun();
    assertThat(lookAfter(Duration.ZERO).completed()).isEqualTo(2);
    assertThat(record("vol0").copies()).as("the same archive is used again").hasSize(3);
  }

  @Test
  void aBackupThatWaitsForALostHostGivesWay() throws Exception {
    group.servers.stop("a0");
    group.servers.stop("s0");
    Started backup = group.runs.start(new HashBackupWorkflow.Input("log0", null, null));
    group.until(() -> !group.servers.reservations().isEmpty());

    assertThat(repairNow().copied()).containsExactlyInAnyOrder("log0", "vol0");
    assertThat(group.await(backup)).isInstanceOf(Outcome.Terminated.class);
    assertThat(record("log0").replicas()).containsExactly("a2");
    assertThat(lookAfter(Duration.ZERO).waiting()).isEmpty();
  }

  @Test
  void aBackupThatWaitsForAStorageServerOnAnotherHostIsLeftAlone() throws Exception {
    group.servers.stop("a1");
    group.servers.stop("s0");
    Started backup = group.runs.start(new HashBackupWorkflow.Input("log0", null, null));
    group.until(() -> !group.servers.reservations().isEmpty());

    assertThat(repairNow().failed()).containsOnlyKeys("log0");

    assertThat(group.runs.open(backup.run().workflowId())).isPresent();
  }
}
