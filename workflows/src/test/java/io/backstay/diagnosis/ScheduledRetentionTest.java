package io.backstay.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.Bytes;
import io.backstay.model.Point;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.SharedRetention;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.OverdueChecker;
import io.backstay.policy.PlacementPolicy;
import io.backstay.policy.RetentionScheduleResolver;
import io.backstay.wire.Cbor;
import io.backstay.wire.GrantCodec;
import io.backstay.wire.Reply;
import io.backstay.wire.Reply.RetentionInfo;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Which schedule applies the retention policy of a copy, and the finding if none does (rule G4).
 */
class ScheduledRetentionTest {
  private static final Instant NOW = Instant.parse("2026-12-22T08:00:30Z");
  private static final Optional<RetentionPolicy> POLICY =
      Optional.of(new RetentionPolicy(0, Duration.ofDays(2), 0, 14, 0, 0, 0, ZoneId.of("UTC")));
  private static final ScheduleRecord AUTOMATIC =
      RetentionScheduleResolver.newAutomaticSchedule("a0", List.of(), NOW);
  private static final RetentionInfo UNSCHEDULED =
      new RetentionInfo(POLICY, Optional.empty(), Optional.empty());
  private static final RetentionInfo DUE = dueFrom(NOW.minusSeconds(1));

  private static RetentionInfo dueFrom(Instant from) {
    return new RetentionInfo(POLICY, Optional.of(from), Optional.empty());
  }

  private static VolumeRecord record(String volume) {
    return VolumeRecord.builder()
        .version(1)
        .volume(volume)
        .kind(VolumeKind.PLAIN)
        .sizeBytes(4096)
        .device("/dev/x")
        .storage("s0")
        .archives(List.of("a0"))
        .primary("a0")
        .build();
  }

  private static Reply.VolumeInfo info(String volume, RetentionInfo retention) {
    Point point =
        new Point(0, NOW, Optional.empty(), true, 4096, 4096, Point.ConsistencyProof.UNCHANGED);
    var archive =
        new Reply.ArchiveVolumeInfo(
            Optional.of(point),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            List.of(),
            retention,
            Optional.empty());
    return new Reply.VolumeInfo(
        volume,
        VolumeKind.PLAIN,
        4096,
        "ARCHIVED",
        1,
        1,
        List.of(),
        List.of(),
        Optional.empty(),
        Optional.empty(),
        Optional.of(archive));
  }

  private static ScheduleRecord paused(String name, String volumes) {
    var daily = new ScheduleRecord.Recurrence.Every(Duration.ofDays(1));
    return new ScheduleRecord(name, 1, volumes, "Retain", Map.of(), daily, true, NOW);
  }

  @Test
  void theAutomaticScheduleSelectsOnlyCopiesThatAreDue() {
    Reply.Volumes there =
        new Reply.Volumes(
            List.of(
                info("due", DUE),
                info("new", dueFrom(NOW.plusSeconds(1))),
                info("old", UNSCHEDULED),
                info("none", RetentionInfo.NONE),
                info("own", DUE),
                info("cleared", DUE)));
    List<VolumeRecord> records =
        Stream.of("due", "new", "old", "none", "own").map(ScheduledRetentionTest::record).toList();
    RetentionScheduleResolver schedules =
        new RetentionScheduleResolver(List.of(AUTOMATIC, paused("x", "ow*")));
    assertThat(schedules.dueVolumes("a0", records, there, NOW)).containsExactly("due");
  }

  @Test
  void theFirstRunIsADayLater() {
    assertThat(
            RetentionScheduleResolver.firstAutomaticRunTime(
                AUTOMATIC, NOW.plus(Duration.ofHours(23))))
        .contains(Instant.parse("2026-12-23T08:00:00Z"));
    assertThat(
            RetentionScheduleResolver.firstAutomaticRunTime(
                AUTOMATIC, NOW.plus(Duration.ofHours(25))))
        .contains(Instant.parse("2026-12-24T08:00:00Z"));
  }

  @Test
  void theAutomaticScheduleAvoidsNamesThatAreTakenAndServesOneArchive() {
    ScheduleRecord next =
        RetentionScheduleResolver.newAutomaticSchedule(
            "a0", List.of(paused("retain-a0", "db")), NOW);
    assertThat(next.name()).isEqualTo("retain-a0-2");
    RetentionScheduleResolver schedules = new RetentionScheduleResolver(List.of(next));
    assertThat(schedules.findScheduleForNewPolicy(record("vol0"), "a0")).contains(next);
    assertThat(schedules.findScheduleForNewPolicy(record("vol0"), "a1")).isEmpty();
  }

  private static List<Problem> findings(RetentionInfo retention, OverdueChecker overdueChecker) {
    var replies = Map.of("a0", new Reply.Volumes(List.of(info("vol0", retention))));
    VolumeEvidence evidence =
        new VolumeEvidence("c0", CopyCondition.HEALTHY, record("vol0"), replies, Map.of(), NOW);
    return new VolumeDiagnoser(evidence, RemedyHostInfo.UNKNOWN)
        .problems(overdueChecker, PlacementPolicy.NONE).stream()
            .filter(problem -> problem.kind() == Problem.Kind.RETENTION_UNSCHEDULED)
            .toList();
  }

  private static OverdueChecker known(ScheduleRecord... schedules) {
    return new OverdueChecker(List.of(schedules), Map.of());
  }

  @Test
  void anUnscheduledPolicyIsAFindingThatOnlyAnOperatorResolves() {
    Problem problem = findings(UNSCHEDULED, known(AUTOMATIC)).getFirst();
    assertThat(problem.remedy().command())
        .isEqualTo(
            "backstay retention set vol0 --archive a0 --keep-within 2d --keep-daily 14 --time-zone UTC");
    assertThat(problem.remedy().manualTask()).isPresent();
    assertThat(problem.isFixedByVolumeRecovery()).as("'recover run' leaves it alone").isFalse();
  }

  @Test
  void aCopyThatASharedPolicyMissesIsAFinding() {
    String grant =
        GrantCodec.encode(
            new SignedContent(
                Bytes.of(Cbor.write(new SharedRetention("g", "vol*", POLICY.get()))),
                Bytes.of(new byte[1]),
                Bytes.of(new byte[1])));
    ScheduleRecord primary = daily("Retain", Map.of("grant", grant));
    ScheduleRecord second = daily("Retain", Map.of("grant", grant, "archive", "a1"));

    assertThat(ofReplicated(List.of("s0", "a0", "a1"), known(primary)))
        .contains("retention-unscheduled/vol0/a1");
    assertThat(ofReplicated(List.of("s0", "a0", "a1"), known(primary, second)))
        .noneMatch(id -> id.startsWith("retention"));
  }

  @Test
  void aReplicaIsLateOnlyIfItsArchiveSaysSo() {
    OverdueChecker replication = known(daily("Replicate", Map.of("to", "a2")));

    assertThat(ofReplicated(List.of("s0", "a0", "a1"), replication))
        .noneMatch(id -> id.startsWith("schedule-late"));
    assertThat(ofReplicated(List.of("s0", "a0", "a1", "a2"), replication))
        .anyMatch(id -> id.startsWith("schedule-late"));
  }

  private static ScheduleRecord daily(String run, Map<String, Object> with) {
    var daily = new ScheduleRecord.Recurrence.Every(Duration.ofDays(1));
    return new ScheduleRecord(
        "daily", 1, "vol*", run, with, daily, false, NOW.minus(Duration.ofDays(9)));
  }

  /** The ids of the findings of a volume with copies at a0 and a1. */
  private static List<String> ofReplicated(List<String> answering, OverdueChecker overdueChecker) {
    VolumeRecord record = record("vol0").withReplica("a1");
    Map<String, Reply.Volumes> replies = new HashMap<>();
    for (String server : answering)
      replies.put(
          server,
          new Reply.Volumes(
              record.dependsOnServer(server)
                  ? List.of(info("vol0", RetentionInfo.NONE))
                  : List.of()));
    VolumeEvidence evidence =
        new VolumeEvidence("c0", CopyCondition.HEALTHY, record, replies, Map.of(), NOW);
    return new VolumeDiagnoser(evidence, RemedyHostInfo.UNKNOWN)
        .problems(overdueChecker, PlacementPolicy.NONE).stream().map(Problem::id).toList();
  }

  @Test
  void thereIsAFindingOnlyIfAPolicyIsKnownToHaveNoSchedule() {
    assertThat(findings(DUE, known())).hasSize(1);
    assertThat(findings(DUE, known(AUTOMATIC))).isEmpty();
    assertThat(findings(DUE, OverdueChecker.NONE)).isEmpty();
    assertThat(findings(UNSCHEDULED, known(paused("mine", "vol0")))).isEmpty();
    assertThat(findings(RetentionInfo.NONE, known())).isEmpty();
  }
}
