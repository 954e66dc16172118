package io.backstay.client.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.diagnosis.CopyCondition;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.RemedyHostInfo;
import io.backstay.diagnosis.VolumeDiagnoser;
import io.backstay.diagnosis.VolumeEvidence;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.Point;
import io.backstay.model.Role;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.InodeCounts;
import io.backstay.policy.OverdueChecker;
import io.backstay.policy.PlacementPolicy;
import io.backstay.wire.DiskSpaceInfo;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Tests how the servers' answers about a volume are combined. */
class VolumeStatusBuilderTest {
  private static final Instant NOW = Instant.parse("2026-11-21T03:00:00Z");
  private static final Optional<String> NONE = Optional.empty();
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
          .log(Optional.of(RecordFixtures.writeLogConfig("/dev/l", 1 << 30, 1 << 26)))
          .shipping(Optional.of(ShippingSettings.defaults(List.of("p0", "p1"))))
          .build();

  private final Map<String, Reply.Volumes> replies = new TreeMap<>();
  private int session = 1;
  private boolean followed = true;

  VolumeStatusBuilderTest() {
    storage(shipping(Optional.of("p0"), 0, NONE), 100);
    proxy("p0");
    proxy("p1");
    archive("a0", Optional.of(NOW.minusSeconds(3)), NONE);
    archive("a1", Optional.of(NOW.minusSeconds(4)), NONE);
  }

  private static Instant ago(long seconds) {
    return NOW.minusSeconds(seconds);
  }

  private void say(
      String server,
      Optional<Point> newest,
      Optional<Reply.LogInfo> log,
      Optional<Reply.SpoolInfo> spool,
      Optional<Reply.DiffChainInfo> chain) {
    Reply.VolumeInfo info =
        new Reply.VolumeInfo(
            "vol0",
            VolumeKind.LOGGED,
            4096,
            server.startsWith("s") && followed ? "TARGET" : "SYNC_READY",
            1,
            1,
            List.of(),
            List.of(),
            log,
            spool,
            Optional.of(
                RecordFixtures.archiveInfo(
                    newest, chain, chain.map(_ -> 4096L), Optional.empty())));
    replies.put(server, new Reply.Volumes(List.of(info)));
  }

  private void storage(Reply.ShippingInfo shipping, long usedBytes) {
    Reply.LogInfo log =
        RecordFixtures.logInfo(
            "nbd+unix:///vol0",
            usedBytes,
            1000,
            10,
            0,
            0,
            Optional.of(90L),
            session,
            followed,
            Optional.empty(),
            3,
            Optional.empty(),
            Optional.of(shipping));
    say("s0", Optional.empty(), Optional.of(log), Optional.empty(), Optional.empty());
  }

  private static Reply.ShippingInfo shipping(
      Optional<String> proxy, long unsentBytes, Optional<String> error) {
    return shipping(7, 6, proxy, unsentBytes, error);
  }

  private static Reply.ShippingInfo shipping(
      long gid, long ageSeconds, Optional<String> proxy, long unsentBytes, Optional<String> error) {
    return new Reply.ShippingInfo(
        proxy,
        unsentBytes,
        unsentBytes,
        Optional.of(RecordFixtures.cut(1, 8, gid, ago(ageSeconds), Optional.empty(), false, NONE)),
        proxy.isEmpty() ? Optional.of(ago(3600)) : Optional.empty(),
        error,
        unsentBytes == 0 ? Optional.empty() : Optional.of(ago(120)),
        Optional.empty());
  }

  private void proxy(String server, Reply.DiffDeliveryInfo... deliveries) {
    var spool =
        new Reply.SpoolInfo(
            deliveries.length,
            10,
            Optional.of(7L),
            0,
            List.of(deliveries),
            Optional.empty(),
            Optional.empty());
    say(server, Optional.empty(), Optional.empty(), Optional.of(spool), Optional.empty());
  }

  private void archive(String server, Optional<Instant> upToDateAt, Optional<String> missing) {
    Optional<Point> newest =
        upToDateAt.map(
            at -> new Point(7, ago(60), NONE, true, 4096, 10, Point.ConsistencyProof.FROZEN));
    var chain =
        new Reply.DiffChainInfo(
            Optional.of(1), List.of(), 5, 50, Optional.of(7L), upToDateAt, missing, false);
    say(server, newest, Optional.empty(), Optional.empty(), Optional.of(chain));
  }

  /** Rule R4: proxies did not keep diffs for this archive. */
  @Test
  void anArchiveCatchesUpFromTheOtherAfterALongOutage() {
    archive("a1", Optional.of(ago(7200)), Optional.of("nothing from 7 to 9"));
    assertThat(view().errors())
        .anyMatch(
            error -> error.startsWith("a1 has a gap") && error.endsWith("replicate vol0 --to a1"));
    archive("a1", Optional.of(ago(4)), NONE);
    archive("a0", Optional.of(ago(7200)), Optional.of("nothing from 7 to 9"));
    assertThat(view().errors()).anyMatch(error -> error.endsWith("--to a0 --archive a1"));
  }

  private StatusReport.Volume view() {
    return view(RECORD);
  }

  private StatusReport.Volume view(VolumeRecord record) {
    Map<String, Instant> last = Map.of("a0", ago(500));
    VolumeEvidence evidence =
        new VolumeEvidence("c0", CopyCondition.HEALTHY, record, replies, last, NOW);
    List<Problem> problems =
        new VolumeDiagnoser(evidence, RemedyHostInfo.UNKNOWN)
            .problems(OverdueChecker.NONE, PlacementPolicy.NONE);
    return new VolumeStatusBuilder(
            record,
            new VolumeInfoByServer(replies, last, NOW, OverdueChecker.NONE, PlacementPolicy.NONE),
            Optional.empty(),
            problems)
        .build();
  }

  @Test
  void aHealthyVolumeHasAnAgeAndNoProblems() {
    StatusReport.Volume volume = view();
    assertThat(volume.ageSeconds()).contains(3L);
    assertThat(volume.newestRestorable()).contains(new StatusReport.NewestPoint(7, ago(60)));
    assertThat(volume.hops().storage().orElseThrow().lagSeconds()).contains(0L);
    assertThat(volume.errors()).isEmpty();
  }

  @Test
  void aVolumesDiskUsageIsReportedByItsArchive() throws Exception {
    assertThat(view().hops().archiveStage("a0").storedBytes()).contains(4096L);
    replies.remove("a0");
    assertThat(view().hops().archiveStage("a0").storedBytes()).isEmpty();
  }

  /** That the storage and the proxy have sent everything proves nothing about the archive. */
  @Test
  void ageIsUnknownWhileTheArchiveIsUnreachable() {
    replies.remove("a0");
    StatusReport.Volume volume = view();
    assertThat(volume.ageSeconds()).isEmpty();
    assertThat(volume.newestRestorable()).isEmpty();
    assertThat(volume.unknownSince()).contains(ago(500));
    assertThat(volume.hops().archiveStage("a0").state())
        .isEqualTo(StatusReport.ProcessState.UNKNOWN);
    assertThat(volume.hops().archiveStage("a1").ageSeconds()).contains(4L);
    assertThat(volume.errors())
        .containsExactly("a0 does not answer since 2026-11-21T02:51:40Z; run: backstay up");
  }

  @Test
  void aPlainVolumeIsAsOldAsItsPoint() {
    Point point = new Point(3, ago(90), NONE, true, 4096, 10, Point.ConsistencyProof.FROZEN);
    say("a0", Optional.of(point), Optional.empty(), Optional.empty(), Optional.empty());
    assertThat(view().ageSeconds()).contains(90L);
  }

  @Test
  void undeliveredDiffsAreReportedWithArchiveReasonAndAmount() {
    proxy(
        "p0",
        new Reply.DiffDeliveryInfo(
            "a1", 4, 4096, Optional.of(ago(70)), Optional.of(ago(65)), Optional.of("refused")));
    StatusReport.Volume volume = view();
    assertThat(volume.hops().archiveStage("a1").behindDiffs()).isEqualTo(4);
    assertThat(volume.hops().archiveStage("a0").behindDiffs()).isZero();
    assertThat(volume.errors())
        .containsExactly(
            "diffs waiting for a1: 4 (4.0 KiB), the oldest since 2026-11-21T02:58:50Z: refused; run: backstay kick vol0");
  }

  @Test
  void aFillingDiskIsReportedLongBeforeItIsFull() {
    long total = 100L << 30;
    for (Map.Entry<DiskSpaceInfo, String> disk :
        Map.of(
                RecordFixtures.diskInfo(50L << 30, total, Optional.of(3600L)), "the disk",
                RecordFixtures.diskInfo(9L << 30, total, Optional.empty()),
                    "the disk is nearly full",
                RecordFixtures.diskInfo(0, total, Optional.empty()), "the disk is full")
            .entrySet())
      assertThat(ServerDiskUsage.of("a0", Role.ARCHIVE, disk.getKey()).error().orElseThrow())
          .startsWith(disk.getValue())
          .contains("delete points");
    assertThat(
            ServerDiskUsage.of(
                    "a0", Role.ARCHIVE, RecordFixtures.diskInfo(50L << 30, total, Optional.empty()))
                .error())
        .isEmpty();
  }

  /** Rule G3. */
  @Test
  void aDiskWithFreeSpaceIsReportedWhenItsInodesRunOut() {
    assertThat(withInodes(500_000, 86_400).error()).isEmpty();
    assertThat(withInodes(500_000, 3600).secondsToFull()).contains(3600L);
    assertThat(withInodes(500_000, 3600).error().orElseThrow())
        .contains("will be full in", "500,000 of 1,000,000 inodes free");
    assertThat(withInodes(90_000, 86_400).error().orElseThrow())
        .contains("is nearly full: 90,000 of 1,000,000 inodes free");
    assertThat(withInodes(90_000, 86_400).isFull()).isFalse();
    assertThat(withInodes(10_000, 0).isFull()).isTrue();
  }

  private static ServerDiskUsage withInodes(long free, long secondsLeft) {
    return ServerDiskUsage.of(
        "a0",
        Role.ARCHIVE,
        new DiskSpaceInfo(
            50L << 30,
            100L << 30,
            Optional.of(1_000_000L),
            Optional.of(new InodeCounts(free, 1_000_000)),
            Optional.of(secondsLeft)));
  }

  @Test
  void noAmountIsReportedForAFailingProxyWithNoBacklog() {
    proxy(
        "p0",
        new Reply.DiffDeliveryInfo(
            "a1", 0, 0, Optional.empty(), Optional.of(ago(65)), Optional.of("refused")));
    assertThat(view().errors())
        .containsExactly(
            "sending from p0 to a1 has been failing since 2026-11-21T02:58:55Z: refused; run: backstay kick vol0");
  }

  @Test
  void dataInTransitIsNotAProblemUntilItIsLate() {
    proxy("p0", delivery(60));
    assertThat(view().errors()).isEmpty();
    proxy("p0", delivery(61));
    assertThat(view().errors())
        .containsExactly(
            "diffs waiting for a0: 1 (10 bytes), the oldest since 2026-11-21T02:58:59Z; run: backstay kick vol0");
  }

  private static Reply.DiffDeliveryInfo delivery(long seconds) {
    return new Reply.DiffDeliveryInfo(
        "a0", 1, 10, Optional.of(ago(seconds)), Optional.empty(), NONE);
  }

  @Test
  void aLogThatNoProxyAcceptsIsReportedWithTheTimeUntilItIsFull() {
    storage(shipping(Optional.empty(), 2048, Optional.of("p1: connection refused")), 100);
    assertThat(view().errors())
        .containsExactly(
            "no proxy has accepted its log since 2026-11-21T02:00:00Z: p1: connection refused; unsent: 2.0 KiB; run: backstay kick vol0",
            "its log will be full in 1 min 30 s because no proxy is accepting it (100 bytes of 1000 bytes used). Once it is full, new writes will no longer be backed up; run: backstay kick vol0");
  }

  @Test
  void aFallbackProxyIsReported() {
    storage(shipping(Optional.of("p1"), 0, Optional.of("p0: connection refused")), 100);
    replies.remove("p0");
    assertThat(view().errors()).containsExactly("p0 does not answer; run: backstay up");
  }

  @Test
  void aProxyRemovedFromTheRecordIsShownWhileItHoldsDiffs() {
    proxy("p9", delivery(5));
    assertThat(view().hops().proxies())
        .extracting(PipelineStatus.ProxyStage::server)
        .containsExactly("p0", "p1", "p9");
  }

  @Test
  void anArchiveWithoutAFullBackupIsReportedWithTheCommandToCreateOne() {
    archive("a1", Optional.empty(), NONE);
    assertThat(view().errors())
        .containsExactly(
            "a1 has no complete backup of the volume yet; run: backstay replicate vol0 --to a1");
    assertThat(view().protection()).isEqualTo(StatusReport.ProtectionLevel.CONTINUOUS);
    archive("a0", Optional.empty(), NONE);
    assertThat(view().errors())
        .as("one backup is enough for both")
        .singleElement()
        .asString()
        .endsWith("no complete backup of the volume yet; run: backstay backup full vol0");
    assertThat(view().protection()).isEqualTo(StatusReport.ProtectionLevel.NONE);
  }

  /** As after a reset: all servers are running, but nothing is backed up. */
  @Test
  void aLogThatNoArchiveFollowsIsReported() {
    session = 2;
    followed = false;
    storage(shipping(Optional.of("p0"), 0, NONE), 100);
    assertThat(view().errors())
        .containsExactly(
            "no archive is receiving the log; new writes are not being backed up; run: backstay backup hash vol0");
    assertThat(view().protection()).isEqualTo(StatusReport.ProtectionLevel.INTERRUPTED);
  }

  @Test
  void anArchiveLeftBehindByANewSessionIsReported() {
    session = 2;
    storage(shipping(Optional.of("p0"), 0, NONE), 100);
    assertThat(view().errors())
        .hasSize(2)
        .last()
        .asString()
        .startsWith("a1 is not receiving new data")
        .endsWith("backstay backup hash vol0 --archive a1");
  }

  @Test
  void quarantinedDiffsAreReportedWithTheTwoStepsThatResolveThem() {
    var spool =
        new Reply.SpoolInfo(
            0, 0, Optional.of(7L), 3, List.of(), Optional.empty(), Optional.empty());
    say("p0", Optional.empty(), Optional.empty(), Optional.of(spool), Optional.empty());
    assertThat(view().errors())
        .containsExactly(
            "p0 is holding diffs that an archive permanently rejected (count: 3); see the server log on p0 for the reason; run: backstay backup full vol0");
  }

  @Test
  void aPlainVolumeThatWasNeverBackedUpIsReported() {
    VolumeRecord plain =
        VolumeRecord.builder()
            .version(1)
            .volume("vol0")
            .kind(VolumeKind.PLAIN)
            .sizeBytes(4096)
            .device("/dev/x")
            .storage("s0")
            .archives(List.of("a0"))
            .primary("a0")
            .build();
    for (String server : List.of("s0", "a0"))
      say(server, Optional.empty(), Optional.empty(), Optional.empty(), Optional.empty());
    StatusReport.Volume volume = view(plain);
    assertThat(volume.errors())
        .containsExactly(
            "a0 has no complete backup of the volume yet; run: backstay backup full vol0");
    assertThat(volume.protection()).isEqualTo(StatusReport.ProtectionLevel.NONE);
  }
}
