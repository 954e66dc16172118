package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.images.ImageInspector;
import io.backstay.chain.Diff;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.ErrorCode;
import io.backstay.model.HealRequest;
import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.SignedContent;
import io.backstay.model.VerifySourceRequest;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.platform.Directory;
import io.backstay.wire.Command;
import io.backstay.wire.Payload;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Damaged data at one archive is replaced with data from another (rule P19). */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class HealingIT extends ReplicationFixture {
  private static final String VOLUME = "/state/volumes/vol0/";
  private static final String IMAGE = VOLUME + "image-000000";
  private static final String SECTION = IMAGE + "/000000";
  private static final String MAP = IMAGE + "/map-0";

  /** After the headers of a wdiff. */
  private static final long IN_A_PAYLOAD = 32 + 4096 + 100;

  private int runs;

  @Override
  @BeforeEach
  void setUp() throws Exception {
    super.setUp();
    runReplication();
  }

  /** The newest diff with some data that both archives have. */
  private String commonDiff() throws Exception {
    Directory mine = group.archive.disk.directory(VOLUME + "diffs");
    List<String> others = group.otherArchive.disk.directory(VOLUME + "diffs").list();
    List<String> common =
        mine.list().stream()
            .filter(file -> file.endsWith(".wdiff") && others.contains(file))
            .toList();
    for (String name : common.reversed())
      if (mine.read(name).length > IN_A_PAYLOAD) return VOLUME + "diffs/" + name;
    throw new AssertionError("no diff of both in " + common);
  }

  private static String name(String path) {
    return path.substring(path.lastIndexOf('/') + 1);
  }

  private OperationReport run(Work work) throws Exception {
    String operation = "heal%d/a0".formatted(++runs);
    group.archive.start(operation, 0, work);
    return group.archive.await(operation);
  }

  private Optional<ReportedProblem> error() throws Exception {
    Reply reply = group.archive.service.handle(InMemoryGroup.WORKER, new Command.ListVolumes());
    return ((Reply.Volumes) reply).volumes().getFirst().problems().stream().findFirst();
  }

  /** Any known damage to the data that new points need. */
  private Optional<String> damage() throws Exception {
    Reply reply = group.archive.service.handle(InMemoryGroup.WORKER, new Command.ListVolumes());
    return ((Reply.Volumes) reply).volumes().getFirst().archive().orElseThrow().damage();
  }

  private void assertAllAreRight() throws Exception {
    for (Point point : group.points()) {
      OperationReport report = run(new Work.Verify(point.gid(), 0));
      assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
      if (source.history.containsKey(point.gid())) source.assertRestored(point.gid());
    }
  }

  @Test
  void damagedDiffsAndImagesAreRepairedFromTheOtherArchive() throws Exception {
    String diff = commonDiff();
    group.archive.disk.flipBit(diff, IN_A_PAYLOAD, 3);
    ImageInspector.flipBit(group.archive.disk, IMAGE, 5 * InMemoryGroup.MIB + 70_000, 1);
    ImageInspector.flipBit(group.archive.disk, IMAGE, 11 * InMemoryGroup.MIB, 7);
    long newest = group.points().getLast().gid();
    assertThat(InMemoryGroup.errorCode(run(new Work.Verify(newest, 0))))
        .isEqualTo(ErrorCode.CORRUPT);
    assertThat(error().orElseThrow().kind()).isEqualTo(ReportedProblem.Kind.DAMAGED);
    assertThat(error().orElseThrow().found())
        .startsWith("stored data on a0 is damaged")
        .contains("point " + newest)
        .contains(name(diff));

    OperationReport healed = run(new HealRequest("a1"));
    assertThat(healed.state()).as("%s", healed).isEqualTo(OperationReport.State.DONE);
    assertThat(((WorkResult.Healed) healed.result().orElseThrow()).healed()).isEqualTo(3);
    assertThat(error()).isEmpty();
    assertAllAreRight();
    assertThat(((WorkResult.Healed) run(new HealRequest("a1")).result().orElseThrow()).healed())
        .isZero();
    group.archive.killAndRestart();
    assertAllAreRight();
  }

  /** The apply gives the image a later time, but it is not a new backup. */
  @Test
  void anApplyDoesNotHideKnownDamage() throws Exception {
    ImageInspector.flipBit(group.archive.disk, IMAGE, 11 * InMemoryGroup.MIB, 7);
    long first = group.points().getFirst().gid();
    assertThat(run(new Work.Verify(first, 0)).state()).isEqualTo(OperationReport.State.REFUSED);
    ImageInspector.flipBit(
        group.archive.disk,
        IMAGE,
        11 * InMemoryGroup.MIB,
        7); // Undo the damage, or the apply might notice it.
    takeSnapshots(1);
    long gid = runReplication().gid();
    SignedContent grant = InMemoryGroup.grant("apply", Long.toString(gid), "apply");
    runToCompletion(group.archive, new Work.Apply(gid, Optional.of(grant)), 100);
    assertThat(damage()).isPresent();
  }

  @Test
  void dataDamagedAtBothArchivesIsReportedAndLeftAlone() throws Exception {
    String diff = commonDiff();
    group.archive.disk.flipBit(diff, IN_A_PAYLOAD, 3);
    group.otherArchive.disk.flipBit(diff, IN_A_PAYLOAD, 3);
    ImageInspector.flipBit(group.archive.disk, IMAGE, 5 * InMemoryGroup.MIB + 70_000, 1);
    OperationReport report = run(new HealRequest("a1"));
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.REFUSED);
    assertThat(report.error().orElseThrow().found())
        .startsWith("healed: 1 blocks")
        .contains(name(diff));
    assertThat(group.archive.disk.directory(VOLUME + "diffs").list()).contains(name(diff));
    long first = group.points().getFirst().gid();
    assertThat(run(new Work.Verify(first, 0)).state()).isEqualTo(OperationReport.State.DONE);
  }

  private void delete(InMemoryGroup.Server server, String path) throws Exception {
    Directory directory = server.disk.directory(path.substring(0, path.lastIndexOf('/')));
    directory.delete(name(path));
    directory.sync();
  }

  private String sidecarOf(String diff) throws Exception {
    long gid = Diff.parseFileName(name(diff)).orElseThrow().from().begin();
    return VOLUME
        + "diffs/"
        + group.archive.disk.directory(VOLUME + "diffs").list().stream()
            .filter(file -> file.matches("\\d+-%d-\\d+\\.side".formatted(gid)))
            .findFirst()
            .orElseThrow();
  }

  /** Otherwise, verify, restore and heal would wait for the file forever. */
  @Test
  void aMissingFileIsDamage() throws Exception {
    long newest = group.points().getLast().gid();
    deleteMaps();
    assertDamaged(newest, MAP);
    assertThat(run(new HealRequest("a1")).state()).isEqualTo(OperationReport.State.DONE);
    delete(group.archive, SECTION);
    assertDamaged(newest, "section 000000");
    assertThat(run(new HealRequest("a1")).state()).isEqualTo(OperationReport.State.DONE);
    delete(group.archive, IMAGE);
    assertDamaged(newest, IMAGE);
    assertThat(run(new HealRequest("a1")).state()).isEqualTo(OperationReport.State.DONE);
    String diff = commonDiff();
    String sidecar = sidecarOf(diff);
    for (String file : List.of(diff, sidecar)) {
      delete(group.archive, file);
      assertDamaged(newest, file);
    }
  }

  private void assertDamaged(long gid, String file) throws Exception {
    OperationReport report = run(new Work.Verify(gid, 0));
    assertThat(InMemoryGroup.errorCode(report)).as("%s", report).isEqualTo(ErrorCode.CORRUPT);
    assertThat(report.error().orElseThrow().found()).contains(name(file));
  }

  private void deleteMaps() throws Exception {
    for (String file : List.of(MAP, MAP + "-copy")) delete(group.archive, file);
  }

  /** Regression test: the rebuilt map listed intact sections as empty. */
  @Test
  void aLostMapIsRebuiltWithTheSizesOfItsSections() throws Exception {
    byte[] before = InMemoryGroup.read(group.archive.disk, MAP);
    deleteMaps();
    assertThat(((WorkResult.Healed) run(new HealRequest("a1")).result().orElseThrow()).healed())
        .isZero();
    // Without the flags, which the compactor sets at any time.
    byte[] firstEntry = Arrays.copyOfRange(before, 32, 46);
    assertThat(InMemoryGroup.read(group.archive.disk, MAP)).containsSequence(firstEntry);
    assertAllAreRight();
  }

  @Test
  void anImageThatLostItsDataIsRepairedFromTheOtherArchive() throws Exception {
    delete(group.archive, SECTION);
    assertThat(((WorkResult.Healed) run(new HealRequest("a1")).result().orElseThrow()).healed())
        .isPositive();
    assertAllAreRight();
  }

  /** The checksums are lost with the section, so only the diffs can tell what is still the same. */
  @Test
  void aLaterPointHealsOnlyTheRangesThatHaveNotChanged() throws Exception {
    source.put(2 * InMemoryGroup.MIB, new byte[InMemoryGroup.MIB]);
    source.backUp("run/full2");
    source.put(3 * InMemoryGroup.MIB, new byte[InMemoryGroup.MIB]);
    source.snapshot("run/later");
    source.awaitPoint(source.newestGid());
    long gid = runReplication().gid();
    SignedContent grant = InMemoryGroup.grant("apply", Long.toString(gid), "apply");
    runToCompletion(group.otherArchive, new Work.Apply(gid, Optional.of(grant)), 100);
    // Otherwise, the compactor could bring the section back by replacing it with a patch.
    LoggedVolumeFixture.await(() ->
        volumeAt(group.archive).archive().orElseThrow().space().orElseThrow().sharedBytes() > 0);
    delete(group.archive, VOLUME + "image-000001/000000");

    assertThat(run(new HealRequest("a1")).error().orElseThrow().found())
        .endsWith("not available from a1: image 1 at byte " + 3 * InMemoryGroup.MIB);
  }

  /** No other archive has an image with the same data at the damaged position. */
  @Test
  void anImageThatWasReadWhileClientsWroteIsHealed() throws Exception {
    Client client = new Client();
    group.archive.saying = _ -> client.write();
    source.backUp("run/written");
    client.stop();
    takeSnapshots(1);
    runReplication();
    ImageInspector inspector = new ImageInspector();
    for (long offset = 0; offset < BYTES; offset += Payload.CHECKSUM_BLOCK)
      inspector
          .locate(group.archive.disk.directory(VOLUME), 1, offset + 1000)
          .ifPresent(at ->
              group.archive.disk.flipBit(VOLUME + "image-000001/" + at.file(), at.position(), 1));
    OperationReport healed = run(new HealRequest("a1"));
    assertThat(healed.state()).as("%s", healed).isEqualTo(OperationReport.State.DONE);
    assertAllAreRight();
  }

  private final class Client {
    private boolean stopped;

    synchronized void write() {
      try {
        if (!stopped) source.write(30);
      } catch (Exception e) {
        throw new AssertionError(e);
      }
    }

    synchronized void stop() {
      stopped = true;
    }
  }

  @Test
  void aDiffThatCannotBeReadIsReplicatedAgain() throws Exception {
    delete(group.archive, sidecarOf(commonDiff()));
    long newest = replicas().getLast().gid();
    assertThat(InMemoryGroup.errorCode(run(new Work.Verify(newest, 0))))
        .isEqualTo(ErrorCode.CORRUPT);
    OperationReport report = run(new HealRequest("a1"));
    assertThat(report.error().orElseThrow().next())
        .contains("backstay replicate vol0 --to a0 --archive a1");
    runToCompletion(
        group.otherArchive, new Work.Replicate("a0", 0, false, Optional.empty(), false), 0);
    assertThat(run(new HealRequest("a1")).state()).isEqualTo(OperationReport.State.DONE);
    assertThat(error()).isEmpty();
    assertAllAreRight();
  }

  /** The advice must not be to repeat the same command, which cannot help. */
  @Test
  void damageThatCannotBeHealedNeedsABackup() throws Exception {
    long first = group.points().getFirst().gid();
    ImageInspector.damageBothTables(group.archive.disk, SECTION);
    ImageInspector.damageBothTables(group.otherArchive.disk, SECTION);
    assertThat(InMemoryGroup.errorCode(run(new Work.Verify(first, 0))))
        .isEqualTo(ErrorCode.CORRUPT);
    assertThat(damage().orElseThrow()).contains("section 000000 in " + IMAGE);
    assertThat(InMemoryGroup.errorCode(run(new HealRequest("a1")))).isEqualTo(ErrorCode.CORRUPT);
    assertThat(error().orElseThrow().kind()).isEqualTo(ReportedProblem.Kind.NOT_HEALED);
    source.backUp("run/full2");
    assertThat(error()).isEmpty();
    assertThat(run(new VerifySourceRequest(0)).state()).isEqualTo(OperationReport.State.DONE);
    assertThat(error()).as("of points that nothing can heal").isEmpty();
    takeSnapshots(1);
    source.assertRestored(source.newestGid());
  }

  /** The older points stay at their archive. The other archive gets the newest one. */
  @Test
  void anEmptyArchiveIsFilledFromOneThatHasDamagedPoints() throws Exception {
    group.archive.disk.flipBit(commonDiff(), IN_A_PAYLOAD, 1);
    group.otherArchive.kill();
    group.otherArchive.loseDisk();
    group.otherArchive.start();
    runToCompletion(group.otherArchive, InMemoryGroup.addWork(record), 40);
    Work replicate = RecordFixtures.replicate("a1", 0);
    assertThat(InMemoryGroup.errorCode(run(replicate))).isEqualTo(ErrorCode.CORRUPT);
    source.backUp("run/full2");
    OperationReport report = run(replicate);
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
    assertThat(replicas().getLast().gid()).isEqualTo(group.points().getLast().gid());
  }

  /** The damaged file is kept, but does not block the good copy. */
  @Test
  void aDiffThatLostItsSidecarIsRecoveredFromTheOtherArchive() throws Exception {
    String diff = commonDiff();
    delete(group.archive, sidecarOf(diff));
    group.archive.killAndRestart();
    long newest = replicas().getLast().gid();
    assertThat(gids(group.points())).doesNotContain(newest);
    runToCompletion(
        group.otherArchive, new Work.Replicate("a0", 0, false, Optional.empty(), false), 0);
    assertThat(gids(group.points())).contains(newest);
    assertThat(((WorkResult.Healed) run(new HealRequest("a1")).result().orElseThrow()).healed())
        .isZero();
    assertAllAreRight();
    group.archive.killAndRestart();
    assertAllAreRight();
  }

  /** If no other archive can help, the source still has the data of the newest state. */
  @Test
  void aHashBackupCreatesCorrectNewPoints() throws Exception {
    ImageInspector.flipBit(group.archive.disk, IMAGE, 5 * InMemoryGroup.MIB + 70_000, 1);
    long old = group.points().getFirst().gid();
    assertThat(damage()).isEmpty();
    assertThat(InMemoryGroup.errorCode(run(new Work.Verify(old, 0))))
        .isEqualTo(ErrorCode.VERIFICATION_FAILED);
    assertThat(damage().orElseThrow()).contains("point %d of vol0 is damaged".formatted(old));
    var backup = new Work.HashBackup("a0", group.archive.address, 0);
    long gid = ((WorkResult.BackedUp) runToCompletion(group.storage, backup, 30)).gid();
    source.awaitPoint(gid);
    takeSnapshots(1);
    source.assertRestored(source.newestGid());
    assertThat(damage()).isEmpty();
    assertThat(run(new Work.Verify(old, 0)).state()).isEqualTo(OperationReport.State.REFUSED);
  }

  @Test
  void damageInAnOlderImageDoesNotAffectNewPoints() throws Exception {
    source.backUp("run/full2");
    takeSnapshots(1);
    ImageInspector.flipBit(group.archive.disk, IMAGE, 5 * InMemoryGroup.MIB + 70_000, 1);
    long old = group.points().getFirst().gid();
    assertThat(run(new Work.Verify(old, 0)).state()).isEqualTo(OperationReport.State.REFUSED);
    assertThat(damage()).isEmpty();
  }
}
