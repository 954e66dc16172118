package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.images.ImageInspector;
import io.backstay.chain.Diff;
import io.backstay.model.ErrorCode;
import io.backstay.model.HealRequest;
import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.ScrubRequest;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.ScrubInfo;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Rules Q1 and Q2: the scrub finds damage in each kind of file, and it is healed or named. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ScrubIT extends ReplicationFixture {
  private static final String VOLUME = "/state/volumes/vol0/";
  private static final String IMAGE = VOLUME + "image-000000";
  private static final String SECTION = IMAGE + "/000000";
  private static final String MAP = IMAGE + "/map-0";
  private static final long IN_THE_HEADER = 9;
  private static final long IN_AN_ENTRY = 32 + 9;
  private static final long IN_A_BLOCK = 5 * MIB + 70_000;

  private final ScrubEnv clock = new ScrubEnv(time);
  private int runs;

  @Override
  Env clock() {
    return clock;
  }

  @Override
  @BeforeEach
  void setUp() throws Exception {
    super.setUp();
    runReplication();
  }

  private WorkResult.Scrubbed scrub(InMemoryGroup.Server archive) throws Exception {
    return (WorkResult.Scrubbed)
        runToCompletion(archive, new ScrubRequest(ScrubRequest.Scope.POOL_AND_VOLUME), 0);
  }

  private OperationReport run(Work work) throws Exception {
    String operation = "other%d/a0".formatted(++runs);
    group.archive.start(operation, 0, work);
    return group.archive.await(operation);
  }

  static Reply.VolumeInfo info(InMemoryGroup.Server archive) throws Exception {
    Reply reply = archive.service.handle(InMemoryGroup.WORKER, new Command.ListVolumes());
    return ((Reply.Volumes) reply).volumes().getFirst();
  }

  private static Optional<ScrubInfo.Damage> damage(InMemoryGroup.Server archive) throws Exception {
    return info(archive).scrubInfo().flatMap(ScrubInfo::damage);
  }

  private static Optional<String> ofNewPoints(InMemoryGroup.Server archive) throws Exception {
    return info(archive).archive().orElseThrow().damage();
  }

  /** The largest diff, or its sidecar. */
  private static String diffFile(InMemoryGroup.Server archive, boolean sidecar) throws Exception {
    Directory diffs = archive.disk.directory(VOLUME + "diffs");
    String largest = "";
    for (String name : diffs.list())
      if (name.endsWith(".wdiff")
          && (largest.isEmpty() || diffs.sizeBytes(name) > diffs.sizeBytes(largest)))
        largest = name;
    Optional<String> gids = Diff.parseFileName(largest).map(Diff::formatGids);
    for (String name : diffs.list())
      if (sidecar && DiffSidecar.parseGidsFromFileName(name).equals(gids))
        return VOLUME + "diffs/" + name;
    return VOLUME + "diffs/" + largest;
  }

  /** Lets the clock reach the next pass, and waits until that pass is complete. */
  static void awaitPass(JumpingClockEnv time, InMemoryGroup.Server archive) throws Exception {
    LoggedVolumeFixture.await(() -> info(archive).scrubInfo().isPresent());
    Instant before = info(archive).scrubInfo().orElseThrow().unreadSince();
    time.jump(Duration.ofDays(8));
    LoggedVolumeFixture.await(
        () -> info(archive).scrubInfo().orElseThrow().unreadSince().isAfter(before));
  }

  @Test
  void damagedSecondCopiesAreRewrittenAtEitherArchive() throws Exception {
    for (InMemoryGroup.Server archive : List.of(group.archive, group.otherArchive)) {
      assertThat(scrub(archive).repaired()).isZero();
      String sidecar = diffFile(archive, true);
      List<Map.Entry<String, Long>> places =
          List.of(
              Map.entry(MAP, IN_THE_HEADER),
              Map.entry(MAP, IN_AN_ENTRY),
              Map.entry(MAP + "-copy", IN_THE_HEADER),
              Map.entry(MAP + "-copy", IN_AN_ENTRY),
              Map.entry(VOLUME + "image-000000.note", 80L),
              Map.entry(sidecar, 20L),
              Map.entry(sidecar, InMemoryGroup.read(archive.disk, sidecar).length - 9L));
      for (Map.Entry<String, Long> place : places) {
        byte[] intact = InMemoryGroup.read(archive.disk, place.getKey());
        archive.disk.flipBit(place.getKey(), place.getValue(), 1);
        WorkResult.Scrubbed result = scrub(archive);
        assertThat(result.repaired()).as("%s", place).isEqualTo(1);
        assertThat(result.damage()).isEmpty();
        assertThat(InMemoryGroup.read(archive.disk, place.getKey()))
            .as("%s", place)
            .isEqualTo(intact);
      }
      assertThat(info(archive).problems()).isEmpty();
    }
  }

  @Test
  void aSectionWithOneDamagedTableIsRewritten() throws Exception {
    for (int copy : List.of(0, 1)) {
      ImageInspector.damageTable(group.archive.disk, SECTION, copy);
      WorkResult.Scrubbed result = scrub(group.archive);
      assertThat(result.repaired()).isEqualTo(1);
      assertThat(result.damage()).isEmpty();
    }
    assertThat(scrub(group.archive).repaired()).isZero();
    source.assertRestored(source.newestGid());
  }

  /** Any operation rewrites the metadata, so only the scrub that runs by itself can show this. */
  @Test
  void eitherCopyOfTheMetadataIsRewritten() throws Exception {
    InMemoryGroup.Server archive = group.otherArchive;
    for (String file : List.of(VOLUME + "metadata", VOLUME + "metadata-copy")) {
      byte[] intact = InMemoryGroup.read(archive.disk, file);
      archive.disk.flipBit(file, 200, 1);
      awaitPass(time, archive);
      assertThat(InMemoryGroup.read(archive.disk, file)).isEqualTo(intact);
    }
  }

  @Test
  void aSecondArchiveFindsDamageByItselfAndIsHealed() throws Exception {
    InMemoryGroup.Server archive = group.otherArchive;
    ImageInspector.flipBit(archive.disk, IMAGE, IN_A_BLOCK, 1);
    archive.disk.flipBit(diffFile(archive, false), 5000, 1);
    awaitPass(time, archive);
    archive.killAndRestart();

    assertThat(damage(archive).orElseThrow().files()).hasSize(2);
    assertThat(damage(archive).orElseThrow().comparable()).isFalse();
    assertThat(info(archive).findProblem(ReportedProblem.Kind.DAMAGED).orElseThrow().found())
        .contains("image-000000 is damaged near byte 5242880")
        .contains("to " + replicas().getLast().gid());
    assertThat(ofNewPoints(archive)).isPresent();
    assertThat(damage(group.archive)).isEmpty();

    runToCompletion(archive, new HealRequest("a0"), 0);
    assertThat(damage(archive)).isEmpty();
    assertThat(info(archive).problems()).isEmpty();
    assertThat(scrub(archive).damage()).isEmpty();
  }

  @Test
  void damageThatNoArchiveCanHealStaysNamedAfterAHashBackup() throws Exception {
    ImageInspector.flipBit(group.archive.disk, IMAGE, IN_A_BLOCK, 1);
    ImageInspector.flipBit(group.otherArchive.disk, IMAGE, IN_A_BLOCK, 1);
    assertThat(scrub(group.archive).damage()).hasSize(1);
    assertThat(InMemoryGroup.errorCode(run(new HealRequest("a1")))).isEqualTo(ErrorCode.CORRUPT);
    ScrubInfo.Damage found = damage(group.archive).orElseThrow();
    assertThat(found.comparable()).isTrue();
    assertThat(ofNewPoints(group.archive)).isPresent();

    var backup = new Work.HashBackup("a0", group.archive.address, 0);
    long gid = ((WorkResult.BackedUp) runToCompletion(group.storage, backup, 30)).gid();
    source.awaitPoint(gid);
    takeSnapshots(1);
    source.assertRestored(source.newestGid());

    // Finding the same damage again must not doubt the new points, or the repair would never end.
    List<Point> old = group.points().stream().filter(point -> point.gid() < gid).toList();
    assertThat(scrub(group.archive).damage())
        .singleElement()
        .asString()
        .endsWith("points %d to %d".formatted(old.getFirst().gid(), old.getLast().gid()));
    assertThat(damage(group.archive).orElseThrow().found()).isEqualTo(found.found());
    assertThat(ofNewPoints(group.archive)).isEmpty();
    assertThat(scrub(group.archive).healRecommended()).isFalse();

    ImageInspector.flipBit(group.archive.disk, IMAGE, 11 * MIB, 1);
    scrub(group.archive);
    assertThat(ofNewPoints(group.archive)).as("after new damage in the same image").isPresent();
  }

  @Test
  void aDiffWithoutAnIntactSidecarIsNamedUntilItIsReplicatedAgain() throws Exception {
    String sidecar = diffFile(group.archive, true);
    group.archive.disk.flipBit(sidecar, 20, 1);
    group.archive.disk.flipBit(
        sidecar, InMemoryGroup.read(group.archive.disk, sidecar).length - 9, 1);
    assertThat(scrub(group.archive).damage()).singleElement().asString().contains("is unusable");
    assertThat(info(group.archive).findProblem(ReportedProblem.Kind.DIFFS_MISSING)).isPresent();
    runToCompletion(
        group.otherArchive, new Work.Replicate("a0", 0, false, Optional.empty(), false), 0);
    assertThat(damage(group.archive)).isEmpty();
  }

  @Test
  void damageThatHasDisappearedIsWithdrawn() throws Exception {
    ImageInspector.flipBit(group.archive.disk, IMAGE, IN_A_BLOCK, 1);
    assertThat(scrub(group.archive).damage()).hasSize(1);
    ImageInspector.flipBit(group.archive.disk, IMAGE, IN_A_BLOCK, 1);
    assertThat(scrub(group.archive).damage()).isEmpty();
    assertThat(info(group.archive).problems()).isEmpty();
  }

  /** The scrub is held between two reads, so these operations would hang if it blocked them. */
  @Test
  void aMergeAndAnApplyDuringAScrubRaiseNoAlarm() throws Exception {
    long shared = replicas().getLast().gid();
    group.otherArchive.kill();
    runToCompletion(group.archive, new ScrubRequest(ScrubRequest.Scope.VOLUME), 0);
    takeSnapshots(3);
    Semaphore held = new Semaphore(0);
    Semaphore released = new Semaphore(0);
    AtomicInteger pauses = new AtomicInteger();
    clock.whenPausing =
        () -> {
          // By the third pause, the checksums are cached and most of the image is unread.
          if (pauses.incrementAndGet() != 3) return;
          held.release();
          released.acquireUninterruptibly();
        };
    Instant before = info(group.archive).scrubInfo().orElseThrow().unreadSince();
    time.jump(Duration.ofDays(8));
    held.acquire();

    long newest = group.points().getLast().gid();
    var mergeGrant = InMemoryGroup.grant("merge", shared + "-" + newest, "merge");
    runToCompletion(group.archive, new Work.Merge(shared, newest, Optional.of(mergeGrant)), 99);
    var applyGrant = InMemoryGroup.grant("apply", Long.toString(shared), "apply");
    runToCompletion(group.archive, new Work.Apply(shared, Optional.of(applyGrant)), 100);
    released.release();

    LoggedVolumeFixture.await(
        () -> info(group.archive).scrubInfo().orElseThrow().unreadSince().isAfter(before));
    assertThat(info(group.archive).problems()).isEmpty();
    assertThat(damage(group.archive)).isEmpty();
    source.assertRestored(source.newestGid());
  }
}
