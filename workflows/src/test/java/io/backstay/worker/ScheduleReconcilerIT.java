package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.util.Timestamps;
import io.backstay.fake.Prerequisites;
import io.backstay.model.BackstayException;
import io.backstay.model.DailyWindow;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ScheduleRecord.Recurrence;
import io.temporal.api.workflowservice.v1.DescribeScheduleResponse;
import io.temporal.api.workflowservice.v1.ListScheduleMatchingTimesRequest;
import io.temporal.api.workflowservice.v1.ListScheduleMatchingTimesResponse;
import io.temporal.serviceclient.WorkflowServiceStubs;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Needs a Temporal server: the test server has no schedules. */
class ScheduleReconcilerIT {
  private static final String GROUP = "scheduled";

  private static final Instant SINCE = Instant.parse("2026-12-22T12:00:00Z");

  @TempDir private Path directory;

  private static ScheduleRecord record(String name, Recurrence recurrence) {
    return new ScheduleRecord(
        name, 0, "vol*", "Replicate", Map.of("to", "a1"), recurrence, false, SINCE);
  }

  /**
   * Requests every name that this test ever uses, including names that are no longer in the
   * catalog.
   */
  private static Map<String, TemporalScheduleStore.ScheduleStatus> found(RealTemporalGroup group) {
    Map<String, TemporalScheduleStore.ScheduleStatus> found = new HashMap<>();
    try {
      ScheduleReconciler schedules = group.runs.scheduleReconciler(group.servers);
      for (String name : List.of("nightly", "offsite"))
        schedules.findState(name).ifPresent(schedule -> found.put(name, schedule));
      return found;
    } catch (IOException | BackstayException e) {
      return Map.of();
    }
  }

  /**
   * Rule S1 and rule P14: the catalog stores the schedules. A pause in the web UI is permanent, and
   * all schedules are recreated after Temporal loses its database.
   */
  @Test
  @Tag("kill")
  void schedulesOutliveTemporalsDatabase() throws Exception {
    Path binary = Prerequisites.requireTemporal();
    try (TemporalProcess temporal = TemporalProcess.start(binary, directory)) {
      try (RealTemporalGroup group = RealTemporalGroup.start(temporal, GROUP)) {
        CatalogScheduleStore catalog = new CatalogScheduleStore(group.servers);
        catalog.writeIfVersionMatches(record("offsite", new Recurrence.Every(Duration.ofHours(1))));
        catalog.writeIfVersionMatches(
            record(
                "nightly", new Recurrence.Daily(LocalTime.of(2, 30), ZoneId.of("Europe/Berlin"))));
        ScheduleReconciler schedules = group.runs.scheduleReconciler(group.servers);
        schedules.reconcile();
        assertThat(found(group)).containsOnlyKeys("nightly", "offsite");
        assertThat(found(group).get("nightly").next()).isPresent();

        TemporalProcess.CommandResult paused =
            temporal.command(
                GROUP, "schedule", "toggle", "--pause", "--reason", "UI", "-s", "offsite");
        assertThat(paused.code()).as(paused.text()).isZero();
        schedules.reconcile();
        assertThat(catalog.get("offsite").paused()).as("as in the web UI").isTrue();
        assertThat(catalog.get("nightly").paused()).isFalse();

        temporal.kill();
        temporal.loseDatabase();
        temporal.start();
        group.worker().close();
        group.startWorker();
        group.until(() -> group.worker().notPollingReason().isEmpty());
        group.until(() -> found(group).size() == 2);
        assertThat(found(group).get("offsite").paused()).isTrue();

        catalog.writeIfVersionMatches(catalog.get("offsite").withPaused(false, Instant.EPOCH));
        catalog.remove("nightly");
        schedules.reconcile();
        assertThat(found(group)).containsOnlyKeys("offsite");
        assertThat(found(group).get("offsite").paused()).as("the catalog resumed it").isFalse();
      }
    }
  }

  private static ListScheduleMatchingTimesResponse times(
      WorkflowServiceStubs stubs, String name, String from, String to) throws Exception {
    return stubs
        .blockingStub()
        .listScheduleMatchingTimes(
            ListScheduleMatchingTimesRequest.newBuilder()
                .setNamespace(GROUP)
                .setScheduleId(name)
                .setStartTime(Timestamps.parse(from))
                .setEndTime(Timestamps.parse(to))
                .build());
  }

  /**
   * People may change, delete and create schedules in Temporal, but the catalog's version is
   * authoritative.
   */
  @Test
  void changesMadeInTemporalAreReverted() throws Exception {
    Path binary = Prerequisites.requireTemporal();
    try (TemporalProcess temporal = TemporalProcess.start(binary, directory);
        RealTemporalGroup group = RealTemporalGroup.start(temporal, GROUP)) {
      ZoneId berlin = ZoneId.of("Europe/Berlin");
      DailyWindow night = new DailyWindow(LocalTime.of(22, 0), LocalTime.of(6, 30), berlin);
      CatalogScheduleStore catalog = new CatalogScheduleStore(group.servers);
      catalog.writeIfVersionMatches(record("offsite", new Recurrence.Every(Duration.ofHours(1))));
      catalog.writeIfVersionMatches(
          record("window", new Recurrence.Every(Duration.ofHours(1), Optional.of(night))));
      catalog.writeIfVersionMatches(
          record("nightly", new Recurrence.Daily(LocalTime.of(2, 30), berlin)));
      ScheduleReconciler schedules = group.runs.scheduleReconciler(group.servers);
      schedules.reconcile();
      Map<String, DescribeScheduleResponse> made = described(group);
      schedules.reconcile();
      assertThat(described(group)).as("nothing was changed, so nothing is written").isEqualTo(made);

      temporal.command(GROUP, edit("update", "offsite"));
      temporal.command(GROUP, "schedule", "delete", "-s", "window");
      temporal.command(GROUP, edit("create", "window"));
      temporal.command(GROUP, edit("create", "own"));
      schedules.reconcile();
      for (String name : List.of("offsite", "window"))
        assertThat(described(group).get(name).getSchedule())
            .isEqualTo(made.get(name).getSchedule());
      assertThatThrownBy(() -> schedules.requireUnusedName("own"))
          .hasMessageContaining("did not create");

      temporal.command(GROUP, edit("update", "offsite"));
      catalog.remove("offsite");
      catalog.remove("window");
      group.until(() -> isOnly(group, schedules, Set.of("nightly", "own")));
    }
  }

  private static String[] edit(String verb, String name) {
    return new String[] {
      "schedule",
      verb,
      "-s",
      name,
      "--type",
      "ForEachVolume",
      "--task-queue",
      "backstay",
      "--workflow-id",
      "edited",
      "--input",
      "{}",
      "--interval",
      "1m"
    };
  }

  /** A new schedule appears in the list with a delay. */
  private static boolean isOnly(
      RealTemporalGroup group, ScheduleReconciler schedules, Set<String> names) {
    try {
      schedules.reconcile();
      return described(group).keySet().equals(names);
    } catch (IOException | BackstayException | InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  private static Map<String, DescribeScheduleResponse> described(RealTemporalGroup group)
      throws IOException, BackstayException {
    TemporalScheduleStore temporal = group.runs.scheduleReconciler(group.servers).temporalStore();
    Map<String, DescribeScheduleResponse> found = new HashMap<>();
    for (String name : List.of("offsite", "window", "nightly", "own"))
      temporal
          .find(name)
          .ifPresent(response -> found.put(name, response.toBuilder().clearInfo().build()));
    return found;
  }

  /** Rule S2. */
  @Test
  void aDailyRunStartsOnceOnTheDayOfAClockChange() throws Exception {
    Path binary = Prerequisites.requireTemporal();
    try (TemporalProcess temporal = TemporalProcess.start(binary, directory);
        RealTemporalGroup group = RealTemporalGroup.start(temporal, GROUP)) {
      new CatalogScheduleStore(group.servers)
          .writeIfVersionMatches(
              record(
                  "nightly",
                  new Recurrence.Daily(LocalTime.of(2, 30), ZoneId.of("Europe/Berlin"))));
      group.runs.scheduleReconciler(group.servers).reconcile();
      group.until(() -> found(group).containsKey("nightly"));
      WorkflowServiceStubs stubs =
          WorkflowServiceStubs.newServiceStubs(temporal.access().stubOptions().build());
      try {
        assertThat(minutes(times(stubs, "nightly", "2027-03-27T12:00:00Z", "2027-03-29T12:00:00Z")))
            .as("02:30 is skipped, so it starts at 03:30")
            .containsExactly(
                Instant.parse("2027-03-28T01:30:00Z"), Instant.parse("2027-03-29T00:30:00Z"));
        assertThat(minutes(times(stubs, "nightly", "2027-10-30T12:00:00Z", "2027-11-01T12:00:00Z")))
            .as("02:30 is repeated: only the second one")
            .containsExactly(
                Instant.parse("2027-10-31T01:30:00Z"), Instant.parse("2027-11-01T01:30:00Z"));
      } finally {
        stubs.shutdownNow();
      }
    }
  }

  /** Runs that are due at the same time start within half a minute (rule S2). */
  private static List<Instant> minutes(ListScheduleMatchingTimesResponse times) {
    return times.getStartTimeList().stream()
        .map(at -> Instant.ofEpochSecond(at.getSeconds()).truncatedTo(ChronoUnit.MINUTES))
        .toList();
  }
}
