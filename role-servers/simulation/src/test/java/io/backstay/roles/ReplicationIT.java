package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationReport;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.model.WorkResult.ReplicationMethod;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.wire.Command;
import io.backstay.wire.Message;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A second archive gets the points of the first one (rules X7, R1, R2 and R3). */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ReplicationIT extends ReplicationFixture {
  @Test
  void theOtherArchiveGetsEverythingAndLaterOnlyDiffs() throws Exception {
    setUp();
    assertThat(runReplication().method()).isEqualTo(ReplicationMethod.FULL);
    assertThat(gids(replicas())).isEqualTo(gids(group.points()));
    assertReplicasMatch();
    takeSnapshots(3);
    WorkResult.Replicated later = runReplication();
    assertThat(later.method()).isEqualTo(ReplicationMethod.DIFFS);
    assertThat(later.bytesSent()).isLessThan(4 * MIB);
    assertThat(gids(replicas())).isEqualTo(gids(group.points()));
    assertReplicasMatch();
    assertThat(runReplication().method()).isEqualTo(ReplicationMethod.NOTHING);
    group.otherArchive.killAndRestart();
    assertReplicasMatch();
  }

  /** Rule R2. */
  @Test
  void onlyTheNewestPointIsSentOnRequest() throws Exception {
    setUp();
    runReplication(true);
    assertThat(gids(replicas())).containsExactly(source.newestGid());
    takeSnapshots(2);
    assertThat(runReplication().method()).isEqualTo(ReplicationMethod.DIFFS);
    assertReplicasMatch();
  }

  /** The point from which the next replication continues is protected (rule R3). */
  @Test
  void theCommonPointIsHeldAtTheFirstArchive() throws Exception {
    setUp();
    runReplication();
    takeSnapshots(2);
    long newest = source.newestGid();
    assertThatThrownBy(() -> group.archive.start("apply", 9, apply(newest)))
        .isInstanceOfSatisfying(
            BackstayException.class,
            refused -> {
              assertThat(refused.error().code()).isEqualTo(ErrorCode.HELD);
              assertThat(refused.error().found()).contains("replica/a1");
            });
    // No replication can continue after the volume was removed.
    WorkResult deleted = runToCompletion(group.archive, DELETE, 9);
    assertThat(((WorkResult.VolumeDeleted) deleted).pointsDestroyed()).isPositive();
  }

  /** From then on, all points come from the log, so those of the first archive can be applied. */
  @Test
  void nothingIsHeldForAnArchiveThatGetsTheLog() throws Exception {
    setUp();
    synchronize();
    takeSnapshots(2);
    runToCompletion(group.archive, apply(source.newestGid()), 9);
  }

  private static final Work DELETE =
      new Work.DeleteVolume(Optional.of(InMemoryGroup.grant("delete-volume", "", "nonce")));

  private static Work apply(long gid) {
    return new Work.Apply(
        gid, Optional.of(InMemoryGroup.grant("apply", Long.toString(gid), "nonce")));
  }

  /** Rule R5. */
  @Test
  void aSynchronousArchiveGetsChangesThroughTheLog() throws Exception {
    setUp();
    synchronize();
    takeSnapshots(3);
    LoggedVolumeFixture.await(() -> gids(replicas()).contains(source.newestGid()));
    assertThat(gids(replicas())).isEqualTo(gids(group.points()));
    assertReplicasMatch();
  }

  /** Rule R5: the run that wrote the record may have ended before it notified any server. */
  @Test
  void theStorageLearnsFromTheCatalogWhichArchivesGetTheLog() throws Exception {
    setUp();
    runReplication();
    record = record.withAddedArchive("a1");
    group.record = Optional.of(record);
    LoggedVolumeFixture.await(() -> recordVersion(group.storage) == record.version());
    takeSnapshots(2);
    LoggedVolumeFixture.await(() -> gids(replicas()).contains(source.newestGid()));
    assertReplicasMatch();
  }

  /** Rule R5: even if the archive is dead, which is a reason to stop sending to it. */
  @Test
  void noDiffWaitsForAnArchiveThatNoLongerGetsTheLog() throws Exception {
    setUp();
    synchronize();
    group.otherArchive.kill();
    takeSnapshots(2);
    assertThat(group.spooledDiffs()).isPositive();
    applyRecord(record.withReplica("a1"));
    LoggedVolumeFixture.await(() -> group.spooledDiffs() == 0);
    group.otherArchive.start();
    assertThat(runReplication().method()).isEqualTo(ReplicationMethod.DIFFS);
    assertThat(gids(replicas())).isEqualTo(gids(group.points()));
    assertReplicasMatch();
  }

  /** Rule R9: an archive that never returns or is switched off. */
  @Test
  void noDiffWaitsForAnArchiveThatHasLeftTheVolume() throws Exception {
    setUp();
    synchronize();
    group.otherArchive.kill();
    takeSnapshots(2);
    assertThat(group.spooledDiffs()).isPositive();
    applyRecord(record.withoutServer("a1"));
    LoggedVolumeFixture.await(() -> group.spooledDiffs() == 0);
    assertThat(gids(group.points())).contains(source.newestGid());
  }

  /** Rule R4: one dead archive does not affect the others. */
  @Test
  void aDeadArchiveFillsNoSpoolAndCatchesUpWhenItReturns() throws Exception {
    setUp();
    synchronize();
    group.otherArchive.kill();
    takeSnapshots(2);
    assertThat(group.spooledDiffs()).isPositive();
    // Half of the data that is written.
    group.proxy.disk.capacity(3 * MIB);
    for (int i = 0; i < 6; i++) {
      source.putRandom(0, MIB);
      takeSnapshots(1);
    }
    group.proxy.disk.capacity(Long.MAX_VALUE);
    group.otherArchive.start();
    takeSnapshots(1);
    assertThat(runReplication().method()).isEqualTo(ReplicationMethod.DIFFS);
    assertThat(gids(replicas())).isEqualTo(gids(group.points()));
    assertReplicasMatch();
  }

  /** Rules R4 and G10. Regression test: only 200 diffs were released every 7 days. */
  @Test
  void theWholeBacklogOfADeadArchiveIsReleasedAfterSevenDays() throws Exception {
    setUp();
    synchronize();
    group.otherArchive.kill();
    for (int i = 0; i < 210; i++) {
      source.putRandom(0, 512);
      group.storage.start("run/many" + i, 0, new Work.Snapshot(Optional.empty()));
      group.storage.await("run/many" + i);
    }
    takeSnapshots(1);
    int all = group.spooledDiffs();
    assertThat(all).isGreaterThan(210);
    // Time passes in steps, and stops when the first diffs are released.
    LoggedVolumeFixture.await(() -> {
      if (group.spooledDiffs() < all) return true;
      time.advance(Duration.ofMinutes(30));
      return false;
    });
    LoggedVolumeFixture.await(() -> group.spooledDiffs() == 0);
  }

  /**
   * The later replication interrupts the earlier one's transfer, which then resumes at the same
   * position.
   */
  @Test
  void twoConcurrentReplicationsToOneArchiveBothFinish() throws Exception {
    setUp();
    for (String operation : List.of("one", "two"))
      group.archive.start(operation, 0, RecordFixtures.replicate("a1", 0));
    for (String operation : List.of("one", "two"))
      assertThat(group.archive.await(operation).state()).isEqualTo(OperationReport.State.DONE);
    assertThat(gids(replicas())).isEqualTo(gids(group.points()));
    assertReplicasMatch();
  }

  /** For example from a backup of its own. It can then never receive the older point. */
  @Test
  void aReplicationIsDoneIfTheOtherArchiveGotALaterPointMeanwhile() throws Exception {
    setUp();
    applyRecord(record.withAddedArchive("a1"));
    group.otherArchive.kill();
    long wanted = source.newestGid();
    group.archive.start("early", 0, RecordFixtures.replicate("a1", 0));
    takeSnapshots(1);
    group.archive.kill();
    group.otherArchive.start();
    runToCompletion(group.storage, new Work.FullBackup("a1", group.otherArchive.address, 0), 20);
    LoggedVolumeFixture.await(() -> !replicas().isEmpty());
    group.otherArchive.kill();
    group.archive.start();
    takeSnapshots(1);
    group.otherArchive.start();

    OperationReport early = group.archive.await("early");
    assertThat(early.state()).as("%s", early).isEqualTo(OperationReport.State.DONE);
    assertThat(((WorkResult.Replicated) early.result().orElseThrow()).gid()).isGreaterThan(wanted);
  }

  /** Rule L9: all archives get the new size first. */
  @Test
  void aVolumeThatHasGrownIsReplicatedByDiffs() throws Exception {
    setUp();
    runReplication();
    int larger = BYTES + 4 * MIB;
    record = record.withSize(larger);
    for (InMemoryGroup.Server server : List.of(group.archive, group.otherArchive, group.storage))
      runToCompletion(server, new Work.Resize(InMemoryGroup.signed(record)), 9);
    source.model = Arrays.copyOf(source.model, larger);
    source.putRandom(BYTES, MIB);
    takeSnapshots(1);
    assertThat(runReplication().method()).isEqualTo(ReplicationMethod.DIFFS);
    assertThat(replicas().getLast().sizeBytes()).isEqualTo(larger);
    assertReplicasMatch();
  }

  /** Rule R2: a seed disk shipped to the other archive already holds most of the volume. */
  @Test
  void dataInTheSeedIsNotSent() throws Exception {
    setUp();
    byte[] older = source.model.clone();
    source.putRandom(3 * MIB, MIB);
    source.snapshot("run/changed");
    source.awaitPoint(source.newestGid());
    try (BlockDevice seed = group.otherArchive.disk.devices().create("/restore/seed", BYTES)) {
      seed.write(0, BufferPool.allocateAligned(BYTES).put(0, older).limit(BYTES));
      seed.flush();
    }
    Work.Replicate seeded = new Work.Replicate("a1", 0, true, Optional.of("/restore/seed"), false);
    var result = (WorkResult.Replicated) runToCompletion(group.archive, seeded, 0);
    assertThat(result.method()).isEqualTo(ReplicationMethod.FULL);
    assertThat(result.bytesSent()).isBetween((long) MIB, 3L * MIB);
    assertReplicasMatch();
  }

  @Test
  void aMissingSeedIsRefused() throws Exception {
    setUp();
    Work seeded = new Work.Replicate("a1", 0, true, Optional.of("/restore/none"), false);
    group.archive.start("run/seeded", 0, seeded);
    OperationReport report = group.archive.await("run/seeded");
    assertThat(report.error().orElseThrow().code()).isEqualTo(ErrorCode.NOT_FOUND);
    assertThat(replicas()).isEmpty();
  }

  /** Rule U2: being able to start runs is not enough to make a server read other files. */
  @Test
  void aSeedIsReadOnlyAfterAnOperatorHasApprovedIt() throws Exception {
    setUp();
    group.otherArchive.volumeRoots = List.of("/dev");
    group.otherArchive.killAndRestart();
    group.otherArchive.disk.devices().create("/restore/seed", BYTES).close();
    Work seeded = new Work.Replicate("a1", 0, true, Optional.of("/restore/seed"), false);
    group.archive.start("run/seeded", 0, seeded);
    assertThat(group.archive.awaitWaiting("run/seeded")).contains("/restore/seed");
    assertThat(replicas()).isEmpty();
    group.permitted = List.of(InMemoryGroup.pathApproval("n4:/restore/seed"));
    assertThat(group.archive.await("run/seeded").state()).isEqualTo(OperationReport.State.DONE);
    assertReplicasMatch();
  }

  /** The diff of a hash backup is replicated unchanged. */
  @Test
  void aGapInTheLogCostsTheReplicaNoMoreThanTheArchive() throws Exception {
    setUp();
    runReplication();
    source.write(20);
    group.storage.service.handle(
        OPERATOR, new Command.ResetVolumeLog("vol0", source.logInfo().session()));
    runToCompletion(group.storage, new Work.HashBackup("a0", group.archive.address, 0), 5);
    takeSnapshots(2);
    assertThat(runReplication().method()).isEqualTo(ReplicationMethod.DIFFS);
    assertThat(gids(replicas())).isEqualTo(gids(group.points()));
    assertReplicasMatch();
  }

  /** The common points are gone at the first archive, so the differences are sent. */
  @Test
  void aReplicaThatWasDownLongerThanTheRetentionGetsTheDifferences() throws Exception {
    setUp();
    runReplication();
    takeSnapshots(2);
    long newest = source.newestGid();
    // The last replication's hold would block the apply for several days.
    group.archive.service.handle(
        InMemoryGroup.WORKER, new Command.ReleaseHold("replica/a1", "vol0"));
    runToCompletion(group.archive, apply(newest), 9);
    assertThat(runReplication().method()).isEqualTo(ReplicationMethod.BRIDGE);
    assertThat(gids(replicas())).contains(newest);
    assertReplicasMatch();
    takeSnapshots(1);
    assertThat(runReplication().method()).isEqualTo(ReplicationMethod.DIFFS);
    assertReplicasMatch();
  }

  /** Both succeed, and neither aborts the other's transfer. */
  @Test
  void twoConcurrentReplicationsAreSerialized() throws Exception {
    setUp();
    Work replicate = RecordFixtures.replicate("a1", 0);
    for (String operation : List.of("one", "other")) group.archive.start(operation, 0, replicate);
    for (String operation : List.of("one", "other"))
      assertThat(group.archive.await(operation).state()).isEqualTo(OperationReport.State.DONE);
    assertThat(gids(replicas())).isEqualTo(gids(group.points()));
    assertReplicasMatch();
  }

  /**
   * Only the first point after the gap is compared. Those before and after it are sent as diffs.
   */
  @Test
  void aGapClosedByAFullBackupIsComparedOnce() throws Exception {
    setUp();
    runReplication();
    takeSnapshots(3);
    group.storage.service.handle(
        OPERATOR, new Command.ResetVolumeLog("vol0", source.logInfo().session()));
    source.write(20);
    source.history.put(group.backUp("run/again", 9).gid(), source.model.clone());
    takeSnapshots(3);
    int[] images = {0};
    group.otherArchive.saying =
        message -> {
          if (message instanceof Message.ImageResume) images[0]++;
        };
    assertThat(runReplication().method()).isEqualTo(ReplicationMethod.BRIDGE);
    assertThat(images[0]).isOne();
    assertThat(gids(replicas())).isEqualTo(gids(group.points()));
    assertReplicasMatch();
  }

  @Test
  void aVolumeThatGrowsIsReplicatedWithItsSize() throws Exception {
    setUp();
    runReplication();
    VolumeRecord record =
        source
            .record(3, BYTES + 2 * MIB, ShippingSettings.defaults(List.of("p0")))
            .withReplica("a1");
    VolumeRecord grown = record.withVersion(3);
    for (InMemoryGroup.Server server : List.of(group.otherArchive, group.archive, group.storage))
      runToCompletion(server, InMemoryGroup.resizeWork(grown), 9);
    source.model = java.util.Arrays.copyOf(source.model, BYTES + 2 * MIB);
    source.putRandom(BYTES, MIB);
    takeSnapshots(2);
    assertThat(runReplication().method()).isEqualTo(ReplicationMethod.DIFFS);
    assertThat(replicas().getLast().sizeBytes()).isEqualTo(BYTES + 2 * MIB);
    assertReplicasMatch();
  }

  /**
   * Its image is waiting for the log, so earlier diffs are useless and create no points there. Each
   * compared point costs a read of the whole volume.
   */
  @Test
  void anArchiveThatCannotUseDiffsSoonGetsTheNewestPoint() throws Exception {
    setUp();
    applyRecord(record.withAddedArchive("a1"));
    takeSnapshots(10);
    LoggedVolumeFixture.await(() -> group.spooledDiffs() == 0);
    group.proxy.kill();
    int[] images = {0};
    group.otherArchive.saying =
        message -> {
          if (message instanceof Message.ImageResume && images[0]++ == 0) write();
        };
    runToCompletion(group.storage, new Work.FullBackup("a1", group.otherArchive.address, 0), 9);
    // After a full backup, a1 deletes its older diffs in the background. The replication must not
    // find them, or it would use them instead of sending images.
    LoggedVolumeFixture.await(() -> diffsAtTheOtherArchive() == 0);
    assertThat(replicas()).isEmpty();
    runReplication();
    assertThat(images[0]).isBetween(3, 7);
    assertThat(gids(replicas())).contains(group.points().getLast().gid());
    assertReplicasMatch();
  }

  private long diffsAtTheOtherArchive() throws Exception {
    return volumeAt(group.otherArchive).archive().orElseThrow().chain().orElseThrow().diffs();
  }

  /** The replica must not keep the backup's blocks, which are newer than the replicated point. */
  @Test
  void aReplicationDiscardsWhatABackupAddedToItsPartialImage() throws Exception {
    setUp();
    long oldestGid = group.points().getFirst().gid();
    // If later diffs reached a1, the gap before them would force a comparison anyway.
    group.proxy.kill();
    applyRecord(record.withAddedArchive("a1"));
    source.fill();

    interruptImageTransfer(group.archive, RecordFixtures.replicate("a1", 0), 0, 4 * MIB);
    interruptImageTransfer(
        group.storage, new Work.FullBackup("a1", group.otherArchive.address, 0), 20, 8 * MIB);
    group.archive.start();

    assertThat(group.archive.await("transfer").state()).isEqualTo(OperationReport.State.DONE);
    assertThat(gids(replicas())).contains(oldestGid);
    assertReplicasMatch();
  }

  /** Kills the sender once the other archive has stored the image up to the limit. */
  private void interruptImageTransfer(
      InMemoryGroup.Server sender, Work work, long epoch, int limitBytes) throws Exception {
    CountDownLatch stored = new CountDownLatch(1);
    group.otherArchive.saying =
        message -> {
          if (message instanceof Message.ImageResume resume && resume.offset() == limitBytes)
            stored.countDown();
        };
    group.otherArchive.breaksAt =
        message -> message instanceof Message.ImageChunk chunk && chunk.offset() >= limitBytes;
    sender.start("transfer", epoch, work);
    stored.await();
    sender.kill();
    group.otherArchive.killAndRestart();
    group.otherArchive.breaksAt = _ -> false;
  }

  private void write() {
    try {
      source.write(5);
    } catch (Exception e) {
      throw new IllegalStateException(e);
    }
  }
}
