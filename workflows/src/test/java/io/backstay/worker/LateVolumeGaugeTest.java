package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.ManualEnv;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.CatalogVersion;
import io.backstay.model.DailyWindow;
import io.backstay.model.GroupHistory;
import io.backstay.model.OperationKind;
import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.RequestingRun;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WorkResult;
import io.backstay.policy.OverdueChecker;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Rule S3: backups older than twice the schedule's interval are reported, even if nothing runs. */
class LateVolumeGaugeTest {
  private static final Instant NOW = Instant.parse("2026-12-21T12:00:00Z");
  private static final VolumeRecord VOL0 =
      VolumeRecord.builder()
          .version(1)
          .volume("vol0")
          .kind(VolumeKind.PLAIN)
          .sizeBytes(1 << 20)
          .device("/dev/x")
          .storage("s0")
          .archives(List.of("a0"))
          .primary("a0")
          .build();

  private final List<ScheduleRecord> schedules = new ArrayList<>();
  private final List<OperationReport> ledger = new ArrayList<>();
  private final Map<String, Point> newest = new HashMap<>();
  private Optional<Instant> lastBackup = Optional.empty();

  /** The answers of catalog and archives. */
  private final class FakeServerRpc implements ServerRpc {
    @Override
    public Reply call(String server, Command command) {
      return switch (command) {
        case Command.ListSchedules _ -> new Reply.Schedules(schedules, Map.of());
        case Command.ListOperations _ ->
            new Reply.Operations(server.equals("a0") ? ledger : List.of());
        case Command.ListVolumes _ ->
            new Reply.Volumes(
                Optional.ofNullable(newest.get(server)).stream()
                    .map(point ->
                        new Reply.VolumeInfo(
                            "vol0",
                            VolumeKind.PLAIN,
                            1 << 20,
                            "ARCHIVED",
                            1,
                            1,
                            List.of(),
                            List.of(),
                            Optional.empty(),
                            Optional.empty(),
                            Optional.of(
                                new Reply.ArchiveVolumeInfo(
                                    Optional.of(point),
                                    lastBackup,
                                    Optional.empty(),
                                    Optional.empty(),
                                    Optional.empty(),
                                    Optional.empty(),
                                    Optional.empty(),
                                    List.of(),
                                    Reply.RetentionInfo.NONE,
                                    Optional.empty()))))
                    .toList());
        default -> throw new AssertionError(command);
      };
    }

    @Override
    public CatalogView fetchCatalog() {
      return RecordFixtures.catalogView(
          new CatalogVersion(new GroupHistory("0000000a", List.of()), 1),
          "g",
          NOW,
          List.of(
              new ServerRecord("c0", Role.CATALOG, "n0", "c0:1", ""),
              new ServerRecord("a0", Role.ARCHIVE, "n0", "a0:1", ""),
              new ServerRecord("a1", Role.ARCHIVE, "n0", "a1:1", "")),
          Map.of("vol0", VOL0),
          Map.of(),
          List.of());
    }
  }

  private static Instant ago(int hours) {
    return NOW.minus(Duration.ofHours(hours));
  }

  private static ScheduleRecord hourly(String run, boolean paused, Instant since) {
    return new ScheduleRecord(
        run.toLowerCase(java.util.Locale.ROOT),
        1,
        "vol*",
        run,
        run.equals("Replicate") ? Map.of("to", "a1") : Map.of(),
        new ScheduleRecord.Recurrence.Every(Duration.ofHours(1)),
        paused,
        since);
  }

  /** Rule S2: a run that waits for its window is not late. */
  @Test
  void onlyTimeInTheWindowCounts() throws Exception {
    newest.put("a0", point(8, ago(7)));
    DailyWindow night = new DailyWindow(LocalTime.of(22, 0), LocalTime.of(6, 0), ZoneId.of("UTC"));
    ScheduleRecord nightly = hourly("FullBackup", false, ago(100));
    schedules.add(
        new ScheduleRecord(
            "nightly",
            1,
            nightly.volumes(),
            nightly.run(),
            nightly.with(),
            new ScheduleRecord.Recurrence.Every(Duration.ofHours(1), Optional.of(night)),
            false,
            nightly.since()));
    assertThat(measured()).as("05:00, and the window ended at 06:00").isEmpty();
    newest.put("a0", point(8, ago(9)));
    assertThat(measured()).as("03:00").containsOnly(Map.entry("nightly", 7 * 3600.0));
    newest.put("a0", point(8, ago(14)));
    assertThat(measured()).as("22:00").containsOnly(Map.entry("nightly", 12 * 3600.0));
  }

  private static Point point(long gid, Instant time) {
    return new Point(
        gid, time, Optional.empty(), true, 1 << 20, 1 << 20, Point.ConsistencyProof.FROZEN);
  }

  private Map<String, Double> measured() throws Exception {
    SimpleMeterRegistry metrics = new SimpleMeterRegistry();
    new LateVolumeGauge(new FakeServerRpc(), metrics, new ManualEnv(NOW, 1)).update();
    Map<String, Double> late = new HashMap<>();
    metrics
        .find("backstay.schedule.late")
        .tagKeys("volume")
        .gauges()
        .forEach(gauge -> late.put(gauge.getId().getTag("schedule"), gauge.value()));
    return late;
  }

  private List<String> notified() throws Exception {
    OverdueChecker overdueChecker =
        new CatalogScheduleStore(new FakeServerRpc()).loadOverdueChecker();
    ServerRpc answers = new FakeServerRpc();
    return overdueChecker
        .findOverdue(
            VOL0,
            server -> {
              try {
                return ((Reply.Volumes) answers.call(server, new Command.ListVolumes()))
                    .volumes().stream().findFirst();
              } catch (Exception e) {
                throw new AssertionError(e);
              }
            },
            NOW)
        .stream()
        .map(OverdueChecker.OverdueItem::description)
        .toList();
  }

  @Test
  void aReplicaIsLateWhenItLacksAPointAndIsOlderThanTwoIntervals() throws Exception {
    schedules.add(hourly("Replicate", false, ago(100)));
    newest.put("a0", point(8, ago(0)));
    newest.put("a1", point(7, ago(5)));
    assertThat(measured()).containsOnly(Map.entry("replicate", 3 * 3600.0));
    assertThat(notified())
        .singleElement()
        .asString()
        .startsWith(
            "the replica on a1 has been overdue since 2026-12-21T09:00:00Z; the last one is from 2026-12-21T07:00");
    newest.remove("a1");
    assertThat(measured()).as("it has nothing at all").containsOnlyKeys("replicate");
    newest.put("a1", point(8, ago(5)));
    assertThat(measured()).as("nothing is newer").isEmpty();
  }

  @Test
  void aPausedScheduleRaisesNoAlarmAndAResumedOneGetsAGracePeriod() throws Exception {
    newest.put("a0", point(8, ago(50)));
    schedules.add(hourly("FullBackup", true, ago(100)));
    assertThat(measured()).isEmpty();
    schedules.set(0, hourly("FullBackup", false, ago(1)));
    assertThat(measured()).isEmpty();
    schedules.set(0, hourly("FullBackup", false, ago(3)));
    assertThat(measured()).containsOnly(Map.entry("fullbackup", 3600.0));
  }

  @Test
  void aVerificationMissingFromAllLedgersIsLate() throws Exception {
    newest.put("a0", point(8, ago(0)));
    schedules.add(hourly("VerifyRestore", false, ago(10)));
    assertThat(notified()).singleElement().asString().contains("there is none yet");
    ledger.add(
        RecordFixtures.operationReport(
            "r1/verify",
            OperationKind.VERIFY,
            "vol0",
            "a0",
            OperationReport.State.DONE,
            "",
            1,
            1,
            1,
            0,
            ago(1),
            ago(1),
            Optional.empty(),
            Optional.of(new WorkResult.Verified(8, 1, 1)),
            Optional.empty(),
            RequestingRun.NONE));
    assertThat(notified()).isEmpty();
  }

  @Test
  void continuousPointsDoNotHideMissingBackups() throws Exception {
    schedules.add(hourly("HashBackup", false, ago(100)));
    newest.put("a0", point(8, ago(0)));
    lastBackup = Optional.of(ago(3));

    assertThat(measured()).containsOnly(Map.entry("hashbackup", 3600.0));
  }
}
