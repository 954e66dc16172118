package io.backstay.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.diagnosis.VolumeCopy.Kind;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.Cut;
import io.backstay.model.Point;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.SourceIdentity;
import io.backstay.policy.OverdueChecker;
import io.backstay.policy.PlacementPolicy;
import io.backstay.wire.Reply;
import io.backstay.wire.ReplyLogInfoBuilder;
import io.backstay.wire.ReportedProblem;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/**
 * Derives each copy's condition, and the command that fixes it, from the servers' answers (rules
 * P2, P5, P6 and P7).
 */
class CopyExaminerTest {
  private static final Instant NOW = Instant.parse("2026-11-21T03:00:00Z");
  private static final VolumeRecord RECORD =
      VolumeRecord.builder()
          .version(1)
          .volume("vol0")
          .kind(VolumeKind.LOGGED)
          .sizeBytes(4096)
          .device("/dev/x")
          .storage("s0")
          .archives(List.of("a0", "a1"))
          .primary("a0")
          .log(Optional.of(RecordFixtures.writeLogConfig("/own/log", 1 << 30, 1 << 26)))
          .shipping(Optional.of(ShippingSettings.defaults(List.of("p0"))))
          .source(new SourceIdentity("disk 7", ""))
          .build();

  private final Map<String, Reply.Volumes> replies = new TreeMap<>();
  private Optional<Reply.DeviceFound> source = Optional.empty();
  private CopyCondition catalog = CopyCondition.HEALTHY;

  CopyExaminerTest() {
    storage(log(true, Optional.empty()), Optional.empty());
    say("p0", Optional.empty(), Optional.empty(), Optional.empty(), Optional.empty());
    archive("a0", 3, Optional.empty());
    archive("a1", 4, Optional.empty());
  }

  private static Instant ago(long seconds) {
    return NOW.minusSeconds(seconds);
  }

  private void say(
      String server,
      Optional<Point> newest,
      Optional<ReportedProblem.Kind> error,
      Optional<Reply.LogInfo> log,
      Optional<Reply.DiffChainInfo> chain) {
    replies.put(
        server,
        new Reply.Volumes(
            List.of(
                new Reply.VolumeInfo(
                    "vol0",
                    VolumeKind.LOGGED,
                    4096,
                    "TARGET",
                    1,
                    1,
                    List.of(),
                    error.map(kind -> new ReportedProblem(kind, "found")).stream().toList(),
                    log,
                    Optional.empty(),
                    Optional.of(
                        RecordFixtures.archiveInfo(
                            newest, chain, Optional.empty(), Optional.empty()))))));
  }

  private static Reply.LogInfo log(boolean protectedNow, Optional<Instant> discarded) {
    return log(protectedNow, discarded, Optional.empty());
  }

  private static Reply.LogInfo log(
      boolean protectedNow, Optional<Instant> discarded, Optional<Reply.ShippingInfo> shipping) {
    Cut cut = RecordFixtures.cut(1, 8, 7, ago(6), Optional.empty(), false, Optional.empty());
    return RecordFixtures.logInfo(
        "nbd://",
        10,
        1000,
        0,
        0,
        0,
        Optional.empty(),
        1,
        protectedNow,
        discarded,
        1,
        Optional.of(cut),
        shipping);
  }

  @Test
  void aConvertedDiskThatCouldNotBeHiddenIsReported() {
    storage(
        ReplyLogInfoBuilder.builder(log(true, Optional.empty()))
            .hideFailure(Optional.of("udevadm ended with 1"))
            .build(),
        Optional.empty());

    assertThat(diagnosis().problems(OverdueChecker.NONE, PlacementPolicy.NONE))
        .extracting(Problem::kind)
        .containsExactly(Problem.Kind.SOURCE_EXPOSED);
  }

  private static Reply.LogInfo rolledBack() {
    return new Reply.LogInfo(
        "nbd://",
        10,
        1000,
        0,
        0,
        0,
        Optional.empty(),
        1,
        false,
        Optional.of(ago(90)),
        1,
        Optional.empty(),
        Optional.empty(),
        Optional.of(1L),
        Optional.of(8L),
        List.of(),
        Optional.of("a0 has gid 9"),
        Optional.empty(),
        Optional.empty());
  }

  /** A proxy took the log up to gid 8, and the storage deleted it. */
  private static Reply.ShippingInfo sent(long secondsAgo) {
    Cut cut =
        RecordFixtures.cut(1, 9, 8, ago(secondsAgo), Optional.empty(), false, Optional.empty());
    return new Reply.ShippingInfo(
        Optional.of("p0"),
        0,
        4096,
        Optional.of(cut),
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        Optional.of(8L));
  }

  private void storage(Reply.LogInfo log, Optional<ReportedProblem.Kind> error) {
    say("s0", Optional.empty(), error, Optional.of(log), Optional.empty());
  }

  private void archive(String server, long ageSeconds, Optional<String> missing) {
    archive(server, ageSeconds, missing, 7);
  }

  private void archive(String server, long ageSeconds, Optional<String> missing, long latest) {
    Point point =
        new Point(7, ago(60), Optional.empty(), true, 4096, 10, Point.ConsistencyProof.FROZEN);
    var chain =
        new Reply.DiffChainInfo(
            Optional.of(1),
            List.of(),
            5,
            50,
            Optional.of(latest),
            Optional.of(ago(ageSeconds)),
            missing,
            false);
    say(server, Optional.of(point), Optional.empty(), Optional.empty(), Optional.of(chain));
  }

  private void nothingAt(String server) {
    replies.put(server, new Reply.Volumes(List.of()));
  }

  private void device(DeviceInfo.Kind kind, String identity) {
    source =
        Optional.of(
            new Reply.DeviceFound(
                new DeviceInfo("/dev/x", kind, 4096, identity, false),
                new SourceIdentity(identity, ""),
                Optional.empty()));
  }

  private VolumeEvidence evidence() {
    return new VolumeEvidence(
        "c0",
        catalog,
        RECORD,
        replies,
        Map.of("a0", ago(500)),
        source,
        Optional.of(new Reply.DefaultPaths("/own/data", "/own/log")),
        NOW);
  }

  private VolumeDiagnoser diagnosis() {
    return new VolumeDiagnoser(
        evidence(),
        new RemedyHostInfo(
            "/restores", server -> List.of(new RemedyStep.StartServers(List.of(server)))));
  }

  /** Each problem with the suggested command. */
  private Map<String, String> found() {
    VolumeDiagnoser diagnosis = diagnosis();
    CopyConditions conditions = diagnosis.copyConditions();
    Map<String, String> found = new TreeMap<>();
    conditions
        .copies()
        .forEach((copy, condition) -> {
          if (condition != CopyCondition.HEALTHY)
            found.put(
                "%s %s %s".formatted(copy.kind(), copy.server(), condition),
                diagnosis.remedy(copy, RemedySelector.choose(conditions, copy)).command());
        });
    return found;
  }

  @Test
  void aHealthyVolumeHasNoFinding() {
    assertThat(found()).isEmpty();
  }

  @Test
  void theLogOfAVolumeThatIsStillOpeningIsNotReportedAsHealthy() {
    Optional<ReportedProblem.Kind> opening = Optional.of(ReportedProblem.Kind.OPENING);
    say("s0", Optional.empty(), opening, Optional.empty(), Optional.empty());
    assertThat(found()).containsOnlyKeys("LOG s0 UNREACHABLE");
    assertThat(diagnosis().serverReportedProblems())
        .extracting(Problem::kind)
        .containsExactly(Problem.Kind.STORAGE_NOT_SERVING);
  }

  /** Only the next change tells the archive that nothing was written in the meantime. */
  @Test
  void aFreshlyFilledArchiveIsNotBehindWithoutNewWrites() {
    archive("a1", 500, Optional.empty());
    assertThat(found()).isEmpty();
    archive("a0", 3, Optional.empty(), 8);
    assertThat(found()).containsOnlyKeys("ARCHIVE a1 OUTDATED");
  }

  /** Rule P5, even if no later write shows the gap. */
  @Test
  void recentChangesThatOnlyALostProxyHadAreDetectedAsMissing() {
    archive("a1", 4, Optional.empty(), 8);
    storage(log(true, Optional.empty(), Optional.of(sent(5))), Optional.empty());
    assertThat(found()).isEmpty();
    assertThat(diagnosis().archivesMissingChanges())
        .as("a recovery waits until it is known")
        .containsExactly("a0");
    storage(log(true, Optional.empty(), Optional.of(sent(30))), Optional.empty());
    assertThat(found())
        .containsExactly(
            Map.entry("ARCHIVE a0 DAMAGED", "backstay replicate vol0 --to a0 --archive a1"));
  }

  /** The storage discards log as soon as a proxy has it. */
  @Test
  void dataThatOnlyALostProxyHadIsReportedBeforeTheProxyIsReplaced() {
    storage(log(true, Optional.empty(), Optional.of(sent(5))), Optional.empty());
    replies.remove("p0");
    assertThat(lostWithTheProxy()).startsWith("points in time that have not reached any archive");
    archive("a1", 4, Optional.empty(), 8);
    assertThat(lostWithTheProxy()).isEmpty();
  }

  private String lostWithTheProxy() {
    return diagnosis().remedyIfServersLost(Set.of("p0"), "p0").orElseThrow().remedy().loses();
  }

  /** Rule P2: it is unknown which data the server has, so none is given up. */
  @Test
  void anUnreachableServerDoesNotCountAsLost() {
    replies.remove("a0");
    assertThat(found()).isEqualTo(Map.of("ARCHIVE a0 UNREACHABLE", "backstay up --replace a0"));
    assertThat(CopyExaminer.examine(evidence()).reasons().get(new VolumeCopy(Kind.ARCHIVE, "a0")))
        .isEqualTo("a0 does not answer since 2026-11-21T02:51:40Z");
  }

  @Test
  void anArchiveWithoutTheVolumeGetsItFromTheOther() {
    nothingAt("a0");
    assertThat(found())
        .isEqualTo(Map.of("ARCHIVE a0 LOST", "backstay replicate vol0 --to a0 --archive a1"));
  }

  /** Rule P7. */
  @Test
  void anUnreachableArchiveIsAwaitedIfNeitherArchiveHasData() {
    nothingAt("a0");
    replies.remove("a1");
    assertThat(found()).containsEntry("ARCHIVE a0 LOST", "backstay up --replace a1");
    nothingAt("a1");
    assertThat(found().get("ARCHIVE a0 LOST"))
        .isEqualTo(
            "backstay volume add vol0 --kind logged --device /dev/x --server s0 --archive a0,a1 && backstay backup full vol0");
  }

  @Test
  void aGapThatNothingFillsNeedsAHashBackup() {
    for (String archive : List.of("a0", "a1"))
      archive(archive, 500, Optional.of("no diff from gid 7 to gid 8"));
    assertThat(found())
        .isEqualTo(
            Map.of(
                "ARCHIVE a0 DAMAGED",
                "backstay backup hash vol0",
                "ARCHIVE a1 DAMAGED",
                "backstay backup hash vol0 --archive a1"));
  }

  /** Rule P4 and rule P7: the proxy may have exactly the missing data. */
  @Test
  void aGapWaitsForAnUnreachableProxy() {
    for (String archive : List.of("a0", "a1"))
      archive(archive, 500, Optional.of("no diff from gid 7 to gid 8"));
    replies.remove("p0");
    assertThat(found()).containsEntry("ARCHIVE a0 DAMAGED", "backstay up --replace p0");
  }

  @Test
  void aLogThatWasFullNeedsAHashBackup() {
    storage(log(false, Optional.of(ago(90))), Optional.of(ReportedProblem.Kind.LOG_DISCARDED));
    assertThat(found()).isEqualTo(Map.of("LOG s0 DAMAGED", "backstay backup hash vol0"));
  }

  /** Rule P3: no backup reads the storage, and a person decides which data to keep. */
  @Test
  void aRolledBackStorageCountsAsOld() {
    storage(rolledBack(), Optional.of(ReportedProblem.Kind.ROLLED_BACK));
    archive("a1", 500, Optional.of("no diff from gid 7 to gid 8"));
    nothingAt("a0");
    assertThat(found())
        .isEqualTo(
            Map.of(
                "SOURCE s0 OUTDATED",
                "backstay restore vol0 --in-place --archive a1",
                "ARCHIVE a0 LOST",
                "backstay replicate vol0 --to a0 --archive a1",
                "ARCHIVE a1 DAMAGED",
                "backstay restore vol0 --in-place --archive a1"));
    nothingAt("a1");
    assertThat(found()).containsEntry("SOURCE s0 OUTDATED", "backstay volume accept-loss vol0");
  }

  /** The source is compared only with an archive that has data to compare. */
  @Test
  void aLogThatWasFullNeedsAnArchiveWithPoints() {
    storage(log(false, Optional.of(ago(90))), Optional.of(ReportedProblem.Kind.LOG_DISCARDED));
    nothingAt("a0");
    assertThat(found())
        .isEqualTo(
            Map.of(
                "ARCHIVE a0 LOST",
                "backstay replicate vol0 --to a0 --archive a1",
                "LOG s0 DAMAGED",
                "backstay backup hash vol0 --archive a1"));
    nothingAt("a1");
    assertThat(found().get("LOG s0 DAMAGED"))
        .isEqualTo(
            "backstay volume add vol0 --kind logged --device /dev/x --server s0 --archive a0,a1 && backstay backup full vol0");
  }

  @Test
  void aStorageThatForgotTheVolumeGetsItAgainWithItsData() {
    nothingAt("s0");
    device(DeviceInfo.Kind.BLOCK_DEVICE, "disk 7");
    assertThat(found())
        .isEqualTo(
            Map.of(
                "LOG s0 LOST",
                "backstay volume add vol0 --kind logged --device /dev/x --server s0 --archive a0,a1"));
  }

  /** Rule P5. Otherwise zeroes would become the newest point. */
  @Test
  void aBlankDiskAtTheOldPathIsNeverBackedUp() {
    storage(log(false, Optional.of(ago(90))), Optional.of(ReportedProblem.Kind.OTHER_DEVICE));
    device(DeviceInfo.Kind.BLOCK_DEVICE, "disk 8");
    assertThat(found()).containsKeys("SOURCE s0 LOST", "LOG s0 DAMAGED");
    assertThat(found().values())
        .allMatch(command -> command.equals("backstay restore vol0 --in-place"));
  }

  @Test
  void aLogWithoutItsEndAsksForApproval() {
    say(
        "s0",
        Optional.empty(),
        Optional.of(ReportedProblem.Kind.WRITES_MISSING),
        Optional.empty(),
        Optional.empty());
    assertThat(found()).isEqualTo(Map.of("LOG s0 OUTDATED", "backstay volume accept-loss vol0"));
    assertThat(RemedyKind.ACCEPT_LOSS.needsApproval()).isTrue();
  }

  @Test
  void aVolumeWithoutItsLogIsRestored() {
    say(
        "s0",
        Optional.empty(),
        Optional.of(ReportedProblem.Kind.LOG_GONE),
        Optional.empty(),
        Optional.empty());
    assertThat(found()).isEqualTo(Map.of("SOURCE s0 LOST", "backstay restore vol0 --in-place"));
    assertThat(diagnosis().problemsOfCopies().getFirst().remedy().advice())
        .contains("backstay volume accept-loss vol0");
  }

  /** The catalog can be restored from a copy, but the only backup cannot. */
  @Test
  void dataLostWithAnArchiveIsReportedEvenWhileTheCatalogIsUnreachable() {
    replies.remove("a0");
    replies.remove("a1");
    catalog = CopyCondition.UNREACHABLE;
    Problem.ServerLossRemedy gone =
        diagnosis().remedyIfServersLost(Set.of("c0", "a0", "a1"), "a0").orElseThrow();
    assertThat(gone.remedy().kind()).isNotEqualTo(RemedyKind.RECOVER_CATALOG);
    assertThat(gone.remedy().loses()).contains("all earlier points");
  }

  @Test
  void theOtherArchiveTakesOverIfThePrimaryNeverReturns() {
    replies.remove("a0");
    Problem.ServerLossRemedy gone =
        diagnosis().remedyIfServersLost(Set.of("a0"), "a0").orElseThrow();
    assertThat(gone.remedy().command()).isEqualTo("backstay replica promote vol0 a1");
    assertThat(gone.remedy().loses()).isEmpty();
  }
}
