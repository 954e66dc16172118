package io.backstay.workflow.placement;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.CatalogVersion;
import io.backstay.model.GroupHistory;
import io.backstay.model.Point;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.CatalogView;
import io.backstay.wire.DiskSpaceInfo;
import io.backstay.wire.Reply;
import io.backstay.workflow.placement.NewCopyPolicy.Decision;
import io.backstay.workflow.placement.NewCopyPolicy.EligibilityCheck;
import io.backstay.workflow.placement.NewCopyPolicy.GroupState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Rule Q12: which volumes get a new copy, from where and to where. */
class NewCopyPolicyTest {
  private static final Instant NOW = Instant.parse("2026-12-26T12:00:00Z");
  private static final long GIB = 1L << 30;

  /** The archives' hosts. The volumes are served on n0. */
  private static final Map<String, String> HOSTS =
      new TreeMap<>(Map.of("a0", "n1", "a1", "n2", "a2", "n1", "a3", "n3", "a4", "n4"));

  private Instant now = NOW;
  private final Map<String, VolumeRecord> records = new HashMap<>();
  private final Map<String, Map<String, Reply.VolumeInfo>> copies = new HashMap<>();
  private final Map<String, DiskSpaceInfo> disks = new HashMap<>();
  private final Map<String, Long> versionsAtStorage = new HashMap<>();
  private final Set<String> up = new HashSet<>(Set.of("s0", "p0"));

  @BeforeEach
  void startArchives() {
    for (String archive : HOSTS.keySet()) {
      copies.put(archive, new HashMap<>());
      free(archive, 100);
    }
  }

  private void free(String archive, long gibibytes) {
    disks.put(archive, RecordFixtures.diskInfo(gibibytes * GIB, 100 * GIB, Optional.empty()));
  }

  /**
   * Adds a volume of 10 GiB.
   *
   * @param layout its archives, the primary first. "r" marks a replica, "s" a substitute, "e" a
   *     copy without a point, and "o" one with an old point
   */
  private void volume(String name, VolumeKind kind, String layout) {
    boolean isLogged = kind == VolumeKind.LOGGED;
    String primary = layout.substring(0, 2);
    VolumeRecord record =
        VolumeRecord.builder()
            .version(1)
            .volume(name)
            .kind(kind)
            .sizeBytes(50 * GIB)
            .device("/dev/x")
            .storage("s0")
            .archives(List.of(primary))
            .primary(primary)
            .log(
                Optional.of(RecordFixtures.writeLogConfig("/dev/l", 1 << 30, 1 << 26))
                    .filter(_ -> isLogged))
            .shipping(Optional.of(ShippingSettings.defaults(List.of("p0"))).filter(_ -> isLogged))
            .build();
    for (String word : words(layout)) {
      String archive = word.substring(0, 2);
      if (word.contains("s")) record = record.withSubstituteReplica(archive);
      if (!archive.equals(primary))
        record =
            isLogged && !word.contains("r")
                ? record.withAddedArchive(archive)
                : record.withReplica(archive);
      Optional<Point> newest =
          Optional.of(
                  new Point(
                      word.contains("o") ? 3 : 8,
                      NOW,
                      Optional.empty(),
                      true,
                      GIB,
                      GIB,
                      Point.ConsistencyProof.FROZEN))
              .filter(_ -> !word.contains("e"));
      var stored =
          RecordFixtures.archiveInfo(
              newest,
              Optional.empty(),
              Optional.of(newest.isEmpty() ? 0 : 10 * GIB),
              Optional.empty());
      copies
          .get(archive)
          .put(
              name,
              new Reply.VolumeInfo(
                  name,
                  kind,
                  50 * GIB,
                  "READY",
                  1,
                  1,
                  List.of(),
                  List.of(),
                  Optional.empty(),
                  Optional.empty(),
                  Optional.of(stored)));
    }
    records.put(name, record);
  }

  private static List<String> words(String text) {
    return List.of(text.split(" ", -1));
  }

  private GroupState infoWithout(String down) {
    words(down).forEach(copies::remove);
    words(down).forEach(up::remove);
    List<ServerRecord> servers =
        new ArrayList<>(List.of(new ServerRecord("s0", Role.STORAGE, "n0", "s0:1", "")));
    HOSTS.forEach((archive, host) ->
        servers.add(new ServerRecord(archive, Role.ARCHIVE, host, archive + ":1", "")));
    var mark = new CatalogVersion(new GroupHistory("0000000a", List.of()), 1);
    return new GroupState(
        RecordFixtures.catalogView(mark, "g", now, servers, records, Map.of(), List.of()),
        up,
        copies,
        disks,
        versionsAtStorage);
  }

  private static List<String> decided(GroupState groupState, EligibilityCheck eligibilityCheck) {
    return NewCopyPolicy.decideAll(groupState, _ -> true, eligibilityCheck).stream()
        .map(NewCopyPolicyTest::text)
        .toList();
  }

  private static String text(Decision decision) {
    return decision.volume()
        + " "
        + switch (decision) {
          case NewCopyPolicy.MakeCopy copy ->
              "%s>%s%s".formatted(copy.from(), copy.to(), copy.continuous() ? " log" : "");
          case NewCopyPolicy.Deferred deferred -> deferred.reason().externalName();
          case NewCopyPolicy.Satisfied _ -> "done";
        };
  }

  @ParameterizedTest(name = "{4}")
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          PLAIN  | a0 a1         | a4       |             | the lost archive has no copy
          PLAIN  | a0 a1         | a1       | v a0>a3     | not on the host of the remaining copy
          PLAIN  | a0 a1         | a1 a4    | v a0>a3     | two of five archives are unreachable
          PLAIN  | a0 a1         | a0       | v a1>a2     | the primary is lost
          PLAIN  | a0 a1o a3     | a0       | v a3>a2     | from the copy with the newest point
          PLAIN  | a0            | a0       | v no-source | the only copy is lost
          PLAIN  | a0 a1e        | a0       | v no-source | the other copy has no point
          PLAIN  | a0 a1 a2 a3   | a1 a4    | v no-target | every reachable archive has a copy
          PLAIN  | a0 a1         | a1 a3 a4 | v majority-unreachable | three of five archives are unreachable
          PLAIN  | a0 a1 a2se    | a1       | v a0>a2     | an interrupted copy is resumed
          PLAIN  | a0 a1 a3s     | a1       | v done      | a finished copy is not made again
          PLAIN  | a0 a1 a3so    | a1       | v done      | the next backup updates the copy
          PLAIN  | a0 a1 a3so    | a0       | v a1>a3     | no backup updates the copy
          PLAIN  | a0 a1 a3s     | a1 a3    | v a0>a4     | the substitute is lost too
          PLAIN  | a0 a1 a3s     | a0       | v done      | the first archive is back and another is lost
          LOGGED | a0 a1         | a1       | v a0>a3 log | the new copy gets the log
          LOGGED | a0 a1r        | a1       | v a0>a3 log | also in place of a scheduled replica
          LOGGED | a0 a3r a1     | a0       | v a1>a2 log | from an archive that gets the log
          LOGGED | a0 a1r        | a0       | v a1>a2     | only a replica is left
          LOGGED | a0 a1         | a1 s0    | v a0>a3     | the storage server is unreachable
          LOGGED | a0 a1         | a1 p0    | v a0>a3     | the proxy is unreachable
          LOGGED | a0 a1 a3sr    | a1 s0    | v done      | the log has to wait for the storage server
          LOGGED | a0 a1 a3sr    | a1       | v a0>a3 log | the log follows when it is back
          LOGGED | a0 a1 a3s     | a1       | v done      | the substitute gets the log
          """)
  void eachSituationHasOneDecision(
      VolumeKind kind, String layout, String down, String expected, String situation) {
    volume("v", kind, layout);
    GroupState groupState = infoWithout(down);

    assertThat(decided(groupState, NewCopyPolicy.majorityUpCheck(groupState)))
        .as(situation)
        .isEqualTo(Stream.ofNullable(expected).toList());
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a0 a1     | v*    | PT1H | false | PT59M |       | v delay
          a0 a1     | v*    | PT1H | false | PT1H  |       | v a0>a3
          a0 a1     | v*    | PT0S | false | PT29S |       | v delay
          a0 a1     | v*    | PT1H | true  | PT2H  |       | v no-policy
          a0 a1     | v*    |      | false | PT2H  |       | v no-policy
          a0 a1     | other | PT1H | false | PT2H  |       | v no-policy
          a0 a1 a4s | v*    | PT1H | false | PT9H  | PT1M  | v delay
          a0 a1 a4s | v*    | PT1H | false | PT9H  | PT1H  | v a0>a3
          """)
  void thePolicySetsTheDelay(
      String layout,
      String volumes,
      Duration delay,
      boolean paused,
      Duration a1,
      Duration a4,
      String expected) {
    volume("v", VolumeKind.PLAIN, layout);
    var often = new ScheduleRecord.Recurrence.Every(Duration.ofHours(1));
    var policy =
        new ScheduleRecord("p", 1, volumes, "HashBackup", Map.of(), often, paused, NOW)
            .withRepairAfter(Optional.ofNullable(delay));
    Map<String, Duration> silent = a4 == null ? Map.of("a1", a1) : Map.of("a1", a1, "a4", a4);

    GroupState groupState = infoWithout(String.join(" ", silent.keySet()));

    assertThat(decided(groupState, NewCopyPolicy.downtimeDelayCheck(List.of(policy), silent)))
        .containsExactly(expected);
  }

  @Test
  void aSubstituteThatLacksAPointForLongIsCompleted() {
    volume("v", VolumeKind.LOGGED, "a0 a1 a3so");
    assertThat(decided(infoWithout("a1"), EligibilityCheck.ALWAYS))
        .as("in transit")
        .containsExactly("v done");

    now = NOW.plusSeconds(60);
    assertThat(decided(infoWithout("a1"), EligibilityCheck.ALWAYS)).containsExactly("v a0>a3 log");
  }

  @Test
  void aSubstituteThatTheStorageServerDoesNotKnowIsCompletedUnlessItIsTheOnlySource() {
    volume("v", VolumeKind.LOGGED, "a0 a1 a3s");
    versionsAtStorage.put("v", records.get("v").version() - 1);

    assertThat(decided(infoWithout("a1"), EligibilityCheck.ALWAYS)).containsExactly("v a0>a3 log");
    assertThat(decided(infoWithout("a0"), EligibilityCheck.ALWAYS)).containsExactly("v a3>a2 log");
  }

  @Test
  void volumesWithTheFewestCopiesGetTheSpaceFirst() {
    volume("a", VolumeKind.PLAIN, "a0 a1 a2");
    volume("b", VolumeKind.PLAIN, "a0 a1");
    volume("c", VolumeKind.PLAIN, "a0 a1");
    free("a2", 19);
    free("a3", 39);
    free("a4", 19);

    assertThat(decided(infoWithout("a1"), EligibilityCheck.ALWAYS))
        .containsExactly("b a0>a3", "c a0>a3", "a no-target");
  }

  @Test
  void thousandsOfVolumesAreSpreadEvenly() {
    for (int i = 0; i < CatalogView.VOLUMES_MAX; i++) volume("v" + i, VolumeKind.PLAIN, "a0 a1");
    HOSTS
        .keySet()
        .forEach(archive ->
            disks.put(archive, RecordFixtures.diskInfo(1L << 50, 1L << 50, Optional.empty())));

    List<String> decided = decided(infoWithout("a1"), EligibilityCheck.ALWAYS);

    for (String archive : List.of("a3", "a4"))
      assertThat(decided)
          .filteredOn(decision -> decision.endsWith(archive))
          .hasSize(CatalogView.VOLUMES_MAX / 2);
  }
}
