package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.Prerequisites;
import io.backstay.model.DailyWindow;
import io.backstay.model.ErrorCode;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ScheduleRecord.Recurrence;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.temporal.client.schedules.ScheduleActionResult;
import io.temporal.client.schedules.ScheduleClient;
import io.temporal.client.schedules.ScheduleClientOptions;
import io.temporal.client.schedules.ScheduleInfo;
import io.temporal.serviceclient.WorkflowServiceStubs;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Rule S2, with a real Temporal server: the test server has no schedules. */
class ScheduledRunsIT {
  /** This namespace exists on every Temporal server. */
  private static final String GROUP = "default";

  /** A zone without daylight saving time, which would shift the local times of the next runs. */
  private static final ZoneId TOKYO = ZoneId.of("Asia/Tokyo");

  @TempDir private Path directory;
  private TemporalProcess temporal;
  private RealTemporalGroup group;
  private WorkflowServiceStubs stubs;

  @BeforeEach
  void begin() throws Exception {
    Path binary = Prerequisites.requireTemporal();
    temporal = TemporalProcess.start(binary, directory);
    group = new RealTemporalGroup(temporal, GROUP);
    stubs = WorkflowServiceStubs.newServiceStubs(temporal.access().stubOptions().build());
  }

  @AfterEach
  void end() throws Exception {
    if (stubs != null) stubs.shutdownNow();
    if (group != null) group.close();
    if (temporal != null) temporal.close();
  }

  private void schedule(String name, Recurrence recurrence) throws Exception {
    schedule(name, recurrence, Instant.now());
  }

  private void schedule(String name, Recurrence recurrence, Instant since) throws Exception {
    new CatalogScheduleStore(group.servers)
        .writeIfVersionMatches(
            new ScheduleRecord(name, 0, "none*", "Retain", Map.of(), recurrence, false, since));
    group.runs.scheduleReconciler(group.servers).reconcile();
  }

  private ScheduleInfo notified(String name) {
    return notified(GROUP, name);
  }

  private ScheduleInfo notified(String namespace, String name) {
    return ScheduleClient.newInstance(
            stubs, ScheduleClientOptions.newBuilder().setNamespace(namespace).build())
        .getHandle(name)
        .describe()
        .getInfo();
  }

  private List<LocalTime> next(String name) {
    return notified(name).getNextActionTimes().stream()
        .map(at -> at.atZone(TOKYO).toLocalTime().truncatedTo(ChronoUnit.MINUTES))
        .distinct()
        .sorted()
        .toList();
  }

  private static Optional<DailyWindow> window(String from, String to) {
    return Optional.of(new DailyWindow(LocalTime.parse(from), LocalTime.parse(to), TOKYO));
  }

  private static List<LocalTime> times(String... times) {
    return List.of(times).stream().map(LocalTime::parse).toList();
  }

  @Test
  void runsStartOnlyInTheirWindow() throws Exception {
    schedule("night", new Recurrence.Every(Duration.ofHours(2), window("22:00", "06:00")));
    schedule("noon", new Recurrence.Every(Duration.ofMinutes(20), window("11:30", "12:40")));
    assertThat(next("night")).hasSize(4).allMatch(window("22:00", "06:00").get()::contains);
    assertThat(notified("night").getNextActionTimes())
        .as("not all schedules at the full hour")
        .anyMatch(at -> !at.equals(at.truncatedTo(ChronoUnit.MINUTES)));
    assertThat(next("noon")).isEqualTo(times("11:40", "12:00", "12:20"));
  }

  /** Rule C2. Temporal has never seen these schedules, as if it had lost its database. */
  @Test
  void anEmptyTemporalMakesUpOneRoundOfAScheduleThatMissedSome() throws Exception {
    Instant now = Instant.now();
    Instant due = now.minus(Duration.ofHours(2)).truncatedTo(ChronoUnit.MINUTES);
    Recurrence daily = new Recurrence.Daily(due.atZone(TOKYO).toLocalTime(), TOKYO);
    schedule("added", daily, now);
    schedule("missed", daily, Instant.EPOCH);

    group.until(() -> notified("missed").getNumActions() > 0);
    ScheduleActionResult round = notified("missed").getRecentActions().getFirst();
    assertThat(round.getScheduledAt().truncatedTo(ChronoUnit.MINUTES)).isEqualTo(due);
    RunKey run =
        group.runs.scheduleReconciler(group.servers).findState("missed").get().lastRun().get();
    group.runs.recordInCatalog(run, group.servers);
    group.runs.terminate(run, "further rounds would wait for this one");
    assertThat(notified("missed").getNumActions()).isEqualTo(1);
    assertThat(notified("added").getNumActions()).isZero();

    // The catalog now knows that this round began, so the next empty Temporal does not repeat it.
    try (RealTemporalGroup next = new RealTemporalGroup(temporal, "next")) {
      next.runs.prepareNamespace();
      schedule("witness", daily, Instant.EPOCH);
      ScheduleReconciler schedules = next.runs.scheduleReconciler(group.servers);
      schedules.reconcile();
      group.until(() -> notified("next", "witness").getNumActions() > 0);
      assertThat(notified("next", "missed").getNumActions()).isZero();
    }
  }

  /** Rule C2. The round became due a moment ago, so the spread has not started it yet. */
  @Test
  void anEmptyTemporalMakesUpARoundThatHasJustBecomeDue() throws Exception {
    // Rounds are due at multiples of the interval since 1970.
    long due = Instant.now().getEpochSecond() / 2 * 2;
    schedule(
        "just", new Recurrence.Every(Duration.ofSeconds(due / 2)), Instant.ofEpochSecond(due - 60));

    group.until(() -> notified("just").getNumActions() > 0);
    assertThat(notified("just").getRecentActions().getFirst().getScheduledAt())
        .isBetween(Instant.ofEpochSecond(due), Instant.ofEpochSecond(due + 30));
  }

  @Test
  void retentionIsReportedFromItsSecondFailureUntilItSucceeds() throws Exception {
    group.startWorker();
    group.until(() -> group.worker().notPollingReason().isEmpty());
    CatalogScheduleStore catalog = new CatalogScheduleStore(group.servers);
    // Temporal counts intervals from 1970, so the next scheduled run is many years away.
    Recurrence never =
        new Recurrence.Every(Duration.ofSeconds(Instant.now().getEpochSecond() * 2 / 3));
    catalog.writeIfVersionMatches(
        new ScheduleRecord(
            "prune", 0, "log0,log1", "Retain", Map.of(), never, false, Instant.now()));
    ScheduleReconciler schedules = group.runs.scheduleReconciler(group.servers);
    schedules.reconcile();
    RetentionMonitor monitor = new RetentionMonitor(catalog, schedules, group.runs);

    runRound(schedules, "prune");
    runRound(schedules, "prune");
    assertThat(monitor.findFailing()).as("no volume matches").isEmpty();

    group.servers.protectLogged("log1", 10);
    group.servers.retainFrom("log1", Instant.EPOCH);
    assertThat(runRound(schedules, "prune")).isInstanceOf(RunOutcome.Failed.class);
    assertThat(monitor.findFailing()).isEmpty();
    runRound(schedules, "prune");
    assertThat(monitor.findFailing().get("prune")).contains("log0");

    group.servers.protectLogged("log0", 10);
    group.servers.retainFrom("log0", Instant.EPOCH);
    assertThat(runRound(schedules, "prune")).isInstanceOf(RunOutcome.Completed.class);
    assertThat(monitor.findFailing()).isEmpty();
  }

  private RunOutcome runRound(ScheduleReconciler schedules, String name) throws Exception {
    long rounds = notified(name).getNumActions();
    // Wait for the next second, because Temporal derives the workflow id from the start time.
    long second = Instant.now().getEpochSecond();
    group.until(() -> Instant.now().getEpochSecond() > second);
    schedules.trigger(name);
    group.until(() -> notified(name).getNumActions() > rounds);
    return group.await(schedules.findState(name).orElseThrow().lastRun().orElseThrow());
  }

  @Test
  void aRoundWithoutHistoryHasNoOutcome() throws Exception {
    assertThat(group.runs.findOutcome(new RunKey("expired", UUID.randomUUID().toString())))
        .isEmpty();
  }

  /** Rule G7. The first round never ends, because it waits for s1. */
  @Test
  void aWaitingVolumeDoesNotStopItsSchedule() throws Exception {
    group.servers.protect(
        VolumeRecord.builder()
            .version(1)
            .volume("away")
            .kind(VolumeKind.PLAIN)
            .sizeBytes(1 << 20)
            .device("/dev/x")
            .storage("s1")
            .archives(List.of("a0"))
            .primary("a0")
            .build());
    group.servers.stop("s1");
    group.startWorker();
    group.until(() -> group.worker().notPollingReason().isEmpty());
    Recurrence often = new Recurrence.Every(Duration.ofSeconds(2));
    new CatalogScheduleStore(group.servers)
        .writeIfVersionMatches(
            new ScheduleRecord(
                "often", 0, "*", "FullBackup", Map.of(), often, false, Instant.EPOCH));
    group.runs.scheduleReconciler(group.servers).reconcile();

    group.until(() -> group.servers.points("vol0").size() >= 2 + 3);

    assertThat(group.runs.listByWorkflowId("full-backup/away", 10)).hasSize(1);
  }

  /** The answer also includes the run's outcome and the time of the next run. */
  @Test
  @Tag("kill")
  void oneMissedRunIsCaughtUpAfterAnOutage() throws Exception {
    group.startWorker();
    group.until(() -> group.worker().notPollingReason().isEmpty());
    schedule("often", new Recurrence.Every(Duration.ofSeconds(3)));
    group.until(this::isBetweenRuns);
    Instant due = notified("often").getNextActionTimes().getFirst();
    temporal.kill();
    group.until(() -> Instant.now().isAfter(due));
    Instant back = Instant.now();
    temporal.start();
    group.awaitReconnected();
    group.until(() -> !madeUp(back).isEmpty());
    assertThat(madeUp(back)).hasSize(1);
    TemporalScheduleStore.ScheduleStatus scheduleStatus =
        group.runs.scheduleReconciler(group.servers).findState("often").get();
    assertThat(scheduleStatus.next()).isPresent();
    assertThat(group.await(scheduleStatus.lastRun().get()))
        .isInstanceOfSatisfying(
            RunOutcome.Failed.class,
            failed -> assertThat(failed.error().code()).isEqualTo(ErrorCode.UNKNOWN_VOLUME));
  }

  /** Leaves enough time to stop Temporal before the next run. */
  private boolean isBetweenRuns() {
    ScheduleInfo notified = notified("often");
    return notified.getNumActions() > 0
        && notified.getNextActionTimes().getFirst().isAfter(Instant.now().plusSeconds(1));
  }

  private List<ScheduleActionResult> madeUp(Instant back) {
    return notified("often").getRecentActions().stream()
        .filter(run -> run.getScheduledAt().isBefore(back) && run.getStartedAt().isAfter(back))
        .toList();
  }
}
