package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.Compression;
import io.backstay.model.ErrorCode;
import io.backstay.model.LogReleasePolicy;
import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Point;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.ShippingSettings;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.platform.AppendFile;
import io.backstay.platform.Directory;
import io.backstay.wire.Command;
import java.io.IOException;
import java.time.Duration;
import java.time.ZoneOffset;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The disk of an archive is full (rule X11). */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class FullDiskIT {
  private static final int BYTES = 64 * MIB;
  private static final long RESERVED = MIB;

  /** Each transfer writes some data before it stops. */
  private static final long SPACE = BYTES / 2;

  /** Data in flight when the disk fills up. */
  private static final long IN_FLIGHT = 16L * MIB;

  private final JumpingClockEnv time = new JumpingClockEnv(AcceleratedEnv.withFactor(20));
  private final InMemoryGroup group = new InMemoryGroup(time);
  private final LoggedVolumeFixture source = new LoggedVolumeFixture(group, 8 * MIB);
  private int runs;

  @BeforeEach
  void begin() throws Exception {
    group.archive.reservedBytes = RESERVED;
    group.archive.disk.capacity(200L * MIB);
    group.start();
  }

  @AfterEach
  void stop() {
    group.killAll();
  }

  private Directory others() {
    return group.archive.disk.directory("/others");
  }

  /** Fills the disk, as other programs may do. */
  private void leave(long bytes) throws IOException {
    try (AppendFile file = others().openForAppend("file")) {
      file.allocate(others().usableBytes() - bytes);
    }
  }

  private OperationReport run(Work work) throws Exception {
    String operation = "work/" + ++runs;
    group.archive.start(operation, 3, work);
    return group.archive.await(operation);
  }

  private void done(Work work) throws Exception {
    OperationReport report = run(work);
    assertThat(report.state()).as("%s", report).isEqualTo(State.DONE);
  }

  private List<Long> gids() throws Exception {
    return group.points().stream().map(Point::gid).toList();
  }

  // ---- transfers

  private void continues(Work work) throws Exception {
    group.addVolume(BYTES, 1);
    long first = group.backUp("run/first", 2).gid();
    group.rewriteSource(BYTES, 2);
    leave(SPACE);
    group.storage.start("run/second", 3, work);
    LoggedVolumeFixture.await(() ->
        group
            .storage
            .watch("run/second")
            .waiting()
            .filter(waiting -> waiting.cause().contains("no space"))
            .isPresent());
    assertThat(others().usableBytes()).as("bulk leaves room").isGreaterThan(MIB);
    assertThat(group.archive.disk.directory("/state").sizeBytes("reserved-space"))
        .isEqualTo(RESERVED);
    done(new Work.Verify(first, 0));

    others().delete("file");
    OperationReport done = group.storage.await("run/second");
    assertThat(done.state()).as("%s", done).isEqualTo(State.DONE);
    assertThat(done.bytesResent()).isLessThan(IN_FLIGHT);
    long gid = ((WorkResult.BackedUp) done.result().orElseThrow()).gid();
    assertThat(group.restoreAndRead("restore/second", gid, "/restore/second"))
        .isEqualTo(InMemoryGroup.read(group.storage.disk, InMemoryGroup.SOURCE));
  }

  @Test
  void aHashBackupSparesTheReserveAndResumesWhereItStopped() throws Exception {
    continues(new Work.HashBackup("a0", group.archive.address, 0));
  }

  @Test
  void aFullBackupSparesTheReserveAndResumesWhereItStopped() throws Exception {
    continues(group.backupWork());
  }

  // ---- freeing space

  /** Makes points with this number of changes each, and fills the rest of the disk completely. */
  private void full(int points, int changes) throws Exception {
    addPoints(points, changes);
    leave(0);
  }

  /** As on a real archive, a section fits into half of the reserve, but a merged diff does not. */
  private void fullWithSmallSection(int points) throws Exception {
    source.isCompressible = true;
    addPoints(points, 60);
    LoggedVolumeFixture.await(() -> image().sizeBytes("000000") < RESERVED / 4);
    leave(0);
  }

  private Directory image() {
    return group.archive.disk.directory("/state/volumes/vol0/image-000000");
  }

  private void addPoints(int points, int changes) throws Exception {
    group.proxy.start();
    source.add(
        new ShippingSettings(List.of("p0"), LogReleasePolicy.PROXY, Compression.NONE, 0, 0L));
    source.fill();
    source.backUp("run/full");
    for (int i = 0; i < points; i++) {
      time.jump(Duration.ofHours(12));
      source.write(changes);
      source.snapshotWithoutLabel("point" + i);
    }
    source.awaitPoint(source.newestGid());
  }

  private static Work apply(long gid) {
    return new Work.Apply(
        gid, Optional.of(InMemoryGroup.grant("apply", Long.toString(gid), "apply")));
  }

  private void keepLast(int points) throws Exception {
    done(
        InMemoryGroup.setRetentionWork(
            new RetentionPolicy(points, Duration.ZERO, 0, 0, 0, 0, 0, ZoneOffset.UTC), "retain"));
  }

  private OperationReport delete(long gid) throws Exception {
    String point = Long.toString(gid);
    return run(
        new Work.DeletePoint(
            gid, Optional.of(InMemoryGroup.grant("delete-point", point, "nonce" + gid))));
  }

  @Test
  void aPointIsRestoredFromAFullDisk() throws Exception {
    full(4, 5);
    String path = "/restore/elsewhere";
    done(
        InMemoryGroup.restoreWork(
            source.newestGid(),
            path,
            Optional.of(new Work.RestoreReceiver("s0", group.storage.address)),
            Work.OverwriteMode.ONLY_EMPTY,
            Optional.empty()));
    assertThat(InMemoryGroup.read(group.storage.disk, path)).isEqualTo(source.model);
  }

  @Test
  void smallPointsAreDeletedOnAFullDisk() throws Exception {
    full(4, 2);
    List<Long> gone = gids().subList(1, 3);
    for (long gid : gone) {
      OperationReport report = delete(gid);
      assertThat(report.state()).as("%s", report).isEqualTo(State.DONE);
    }
    assertThat(gids()).doesNotContainAnyElementsOf(gone);
  }

  /** Rule G3. */
  @Test
  void diffsWaitAtTheProxyAndPointsCanBeDeletedWhenInodesRunOut() throws Exception {
    group.archive.kill();
    group.archive.disk.inodes(500);
    group.archive.start();
    full(4, 2);
    others().delete("file");
    for (int i = 0; others().inodes().orElseThrow().free() > 0; i++)
      others().openForAppend("file" + i).close();
    source.write(2);
    source.snapshotWithoutLabel("waiting");
    LoggedVolumeFixture.await(() ->
        group
            .proxy
            .service
            .handle(InMemoryGroup.OPERATOR, new Command.ListVolumes())
            .toString()
            .contains("free inodes"));
    assertThat(delete(gids().get(1)).state()).isEqualTo(State.DONE);
    for (int i = 0; i < 100; i++) others().delete("file" + i);
    source.awaitPoint(source.newestGid());
    source.assertRestored(source.newestGid());
  }

  /** Regression test: the deletion waited for the space that it was meant to free. */
  @Test
  void theOldestPointsCanBeRemovedEvenIfAMergeDoesNotFit() throws Exception {
    fullWithSmallSection(4);
    List<Long> before = gids();
    // The storage server also creates restore points on a timer. This test knows the expected
    // contents only for the snapshots that it took itself, so it chooses among those.
    List<Long> snapshots = source.history.keySet().stream().sorted().toList();
    long first = snapshots.getFirst();
    long oldest = snapshots.get(2);
    group.archive.service.handle(
        InMemoryGroup.OPERATOR, new Command.SetMergeProtection("vol0", snapshots.get(1), false));
    String kept = "%d-%d".formatted(first, oldest);
    OperationReport report =
        run(
            new Work.Merge(
                first, oldest, Optional.of(InMemoryGroup.grant("merge", kept, "merge"))));
    assertThat(InMemoryGroup.errorCode(report)).as("%s", report).isEqualTo(ErrorCode.TOO_SMALL);
    assertThat(report.error().orElseThrow().next()).contains("backstay apply");
    assertThat(gids()).isEqualTo(before);

    done(apply(oldest));
    assertThat(gids()).isEqualTo(before.subList(before.indexOf(oldest), before.size()));
    assertThat(others().usableBytes()).isGreaterThan(MIB);
    others().delete("file");
    source.assertRestored(oldest);
  }

  @Test
  void aPolicyFreesSpaceOnAFullDisk() throws Exception {
    fullWithSmallSection(24);
    List<Long> before = gids();
    keepLast(2);
    done(new Work.Retain());
    List<Long> after = gids();
    assertThat(after).as("the oldest went").doesNotContainAnyElementsOf(before.subList(0, 5));
    assertThat(after)
        .as("the others wait")
        .isEqualTo(before.subList(before.size() - after.size(), before.size()));
    assertThat(others().usableBytes()).isGreaterThan(MIB);
  }

  @Test
  void anApplyWithoutRoomIsRefusedAndKeepsItsPoints() throws Exception {
    full(2, 60);
    assertRefusedWithoutLoss(apply(source.newestGid()));
  }

  /** Regression test: the refused apply stayed recorded, which hid the older points. */
  @Test
  void aPolicyWithoutRoomIsRefusedAndKeepsTheOldestPoints() throws Exception {
    full(24, 20);
    keepLast(2);
    assertRefusedWithoutLoss(new Work.Retain());
  }

  private void assertRefusedWithoutLoss(Work work) throws Exception {
    long oldest = gids().getFirst();
    OperationReport report = run(work);
    assertThat(InMemoryGroup.errorCode(report)).isEqualTo(ErrorCode.TOO_SMALL);
    assertThat(report.error().orElseThrow().message()).contains("to apply the diffs");
    assertThat(gids()).startsWith(oldest);
    others().delete("file");
    source.assertRestored(Collections.min(source.history.keySet()));
  }

  @Test
  void anApplyOnANearlyFullDiskRewritesTheSectionInFull() throws Exception {
    addPoints(4, 150);
    leave(9L * MIB);
    done(apply(source.newestGid()));
    assertThat(gids()).startsWith(source.newestGid());
    assertThat(image().list()).containsExactlyInAnyOrder("000000", "map-0", "map-0-copy");
    assertThat(others().usableBytes()).isGreaterThan(13L * MIB);
    others().delete("file");
    source.assertRestored(source.newestGid());
  }

  @Test
  void aVolumeIsDeletedOnAFullDisk() throws Exception {
    full(4, 5);
    done(new Work.DeleteVolume(Optional.of(InMemoryGroup.grant("delete-volume", "", "delete"))));
    assertThat(others().usableBytes()).isGreaterThan(8L * MIB);
  }
}
