package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static io.backstay.roles.InMemoryGroup.WORKER;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import io.backstay.fake.ProcessDiedError;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Point;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.platform.AppendFile;
import io.backstay.platform.Directory;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The points of a deleted volume are kept for 7 days, space permitting (rule U13). */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class VolumeTrashIT {
  private static final int BYTES = 3 * MIB;

  /** The other volumes in these tests have a different birth (version of the first record). */
  private static final VolumeRecord RECORD = InMemoryGroup.record(BYTES);

  private final JumpingClockEnv time = new JumpingClockEnv(AcceleratedEnv.withFactor(20));
  @RegisterExtension final InMemoryGroup group = new InMemoryGroup(time);
  private byte[] content;
  private long gid;

  @BeforeEach
  void backUp() throws Exception {
    group.archive.disk.capacity(200L * MIB);
    content = backUp(group);
    gid = group.points().getFirst().gid();
  }

  private static byte[] backUp(InMemoryGroup group) throws Exception {
    group.start();
    byte[] content = group.addVolume(BYTES, 7);
    group.backUp("run/first", 3);
    return content;
  }

  private static Work deleteWork(String nonce) {
    return new Work.DeleteVolume(Optional.of(InMemoryGroup.grant("delete-volume", "", nonce)));
  }

  private WorkResult.VolumeDeleted deleteVolume(String operation, long epoch) throws Exception {
    group.archive.start(operation, epoch, deleteWork(operation));
    OperationReport report = group.archive.await(operation);
    assertThat(report.state()).as("%s", report).isEqualTo(State.DONE);
    return (WorkResult.VolumeDeleted) report.result().orElseThrow();
  }

  private void bringBack(String operation, long epoch) throws Exception {
    group.archive.start(operation, epoch, InMemoryGroup.addWork(RECORD.withVersion(epoch)));
    assertThat(group.archive.await(operation).state()).isEqualTo(State.DONE);
  }

  private Directory volumes() {
    return group.archive.disk.directory("/state/volumes");
  }

  private Optional<String> trashedDirectory() throws IOException {
    return volumes().list().stream().filter(name -> name.startsWith("vol0~")).findFirst();
  }

  /** Starts work on the copy that was quarantined. */
  private OperationReport run(String operation, Work work) throws Exception {
    String volume = trashedDirectory().orElseThrow();
    group.archive.service.handle(WORKER, new Command.StartOperation(operation, volume, 0, work));
    while (true) {
      Reply reply =
          group.archive.service.handle(WORKER, new Command.WatchOperation(operation, volume));
      OperationReport report = ((Reply.Operation) reply).report();
      if (!report.isRunning()) return report;
      InMemoryGroup.pause();
    }
  }

  @Test
  void aDeletedVolumeIsRecoveredWithAllItsPoints() throws Exception {
    WorkResult.VolumeDeleted result = deleteVolume("delete", 4);
    assertThat(result.pointsDestroyed()).isEqualTo(1);
    assertThat(result.recoverableUntil().orElseThrow())
        .isAfter(time.now().plus(Duration.ofDays(6)));
    group.archive.killAndRestart();
    assertThat(run("restore", InMemoryGroup.restoreWork(gid, "/restore/aside")).state())
        .isEqualTo(State.DONE);
    assertThat(InMemoryGroup.read(group.archive.disk, "/restore/aside")).isEqualTo(content);

    bringBack("undelete", 5);
    assertThat(trashedDirectory()).isEmpty();
    assertThat(group.restoreAndRead("again", gid, "/restore/again")).isEqualTo(content);
    group.archive.killAndRestart();
    assertThat(group.backUp("run/next", 6).gid()).isGreaterThan(gid);
    assertThat(group.points()).hasSize(2);
  }

  @Test
  void aNewVolumeWithTheSameNameStartsEmptyAndBothCanBeDeleted() throws Exception {
    deleteVolume("delete", 4);
    group.archive.start(
        "add", 5, InMemoryGroup.addWork(InMemoryGroup.record(BYTES).asNewVolume(5)));
    group.archive.await("add");
    assertThat(group.points()).isEmpty();
    byte[] second = group.rewriteSource(BYTES, 8);
    long other = group.backUp("run/second", 6).gid();
    assertThat(group.restoreAndRead("restore", other, "/restore/second")).isEqualTo(second);
    deleteVolume("delete/second", 7);
    assertThat(volumes().list()).hasSize(3);

    bringBack("undelete", 8);
    assertThat(group.restoreAndRead("again", gid, "/restore/first")).isEqualTo(content);
    assertThat(volumes().list()).hasSize(2);
  }

  @Test
  void aDeletedVolumeIsPurgedAfterSevenDaysDespiteClockJumps() throws Exception {
    deleteVolume("delete", 4);
    time.jump(Duration.ofDays(30));
    time.advance(Duration.ofDays(6));
    group.archive.killAndRestart();
    assertThat(run("restore", InMemoryGroup.restoreWork(gid, "/restore/aside")).state())
        .isEqualTo(State.DONE);
    time.advance(Duration.ofDays(1));
    while (trashedDirectory().isPresent()) InMemoryGroup.pause();
  }

  @Test
  void aStolenKeyCannotPurgeADeletedVolumeOnTheSameDay() throws Exception {
    deleteVolume("delete", 4);
    String volume = trashedDirectory().orElseThrow();
    Work forGood =
        new Work.DeleteVolume(
            Optional.of(InMemoryGroup.grant("delete-volume", volume, "", "again")));
    assertThat(errorCode("purge", forGood)).isEqualTo(ErrorCode.LOCKED);
    Work apply =
        new Work.Apply(
            gid, Optional.of(InMemoryGroup.grant("apply", volume, Long.toString(gid), "apply")));
    assertThat(errorCode("apply", apply)).isEqualTo(ErrorCode.WRONG_STATE);
    time.advance(Duration.ofDays(1));
    assertThat(run("purge", forGood).state()).isEqualTo(State.DONE);
    assertThat(volumes().child(volume).list()).noneMatch(name -> name.startsWith("image"));
  }

  private ErrorCode errorCode(String operation, Work work) throws Exception {
    try {
      return InMemoryGroup.errorCode(run(operation, work));
    } catch (BackstayException e) {
      return e.error().code();
    }
  }

  /** Only as many volumes as necessary are purged, and no backup waits. */
  @Test
  void aFullDiskPurgesTheOldestVolumeFirst() throws Exception {
    deleteVolume("delete", 4);
    String oldest = trashedDirectory().orElseThrow();
    group.archive.start(
        "add", 5, InMemoryGroup.addWork(InMemoryGroup.record(BYTES).asNewVolume(5)));
    group.archive.await("add");
    group.rewriteSource(BYTES, 8);
    group.backUp("run/second", 6);
    time.advance(Duration.ofMinutes(1));
    deleteVolume("delete/second", 7);
    group.archive.start(
        "add/third", 8, InMemoryGroup.addWork(InMemoryGroup.record(BYTES).asNewVolume(8)));
    group.archive.await("add/third");

    fill();
    group.backUp("run/third", 9);
    assertThat(volumes().list()).hasSize(2).doesNotContain(oldest);
  }

  /** Fills the disk so that a backup of the volume fits only if something is deleted first. */
  private void fill() throws IOException {
    Directory others = group.archive.disk.directory("/others");
    try (AppendFile file = others.openForAppend("file")) {
      file.allocate(others.usableBytes() - 6L * MIB);
    }
  }

  // ---- points

  private void delete(long point, long epoch) throws Exception {
    String nonce = "delete/%d/%d".formatted(point, epoch);
    group.archive.start(
        nonce,
        epoch,
        new Work.DeletePoint(
            point, Optional.of(InMemoryGroup.grant("delete-point", Long.toString(point), nonce))));
    assertThat(group.archive.await(nonce).state()).isEqualTo(State.DONE);
  }

  private List<Long> gids() throws Exception {
    return group.points().stream().map(Point::gid).toList();
  }

  private long count(String directory, String pattern) throws Exception {
    return group.archive.disk.directory(directory).list().stream()
        .filter(name -> name.matches(pattern))
        .count();
  }

  @Test
  void aDeletedPointIsRecoverableUntilItsDataIsRemoved() throws Exception {
    String diffs = "/state/volumes/vol0/diffs";
    byte[] second = group.rewriteSource(BYTES, 8);
    hashBackUp("run/second", 4);
    byte[] third = group.rewriteSource(BYTES, 9);
    hashBackUp("run/third", 5);
    List<Long> all = gids();
    delete(all.get(1), 6);
    assertThat(gids()).containsExactly(all.get(0), all.get(2));
    group.archive.killAndRestart();
    group.archive.service.handle(
        InMemoryGroup.OPERATOR, new Command.UndeletePoint("vol0", all.get(1)));
    assertThat(group.restoreAndRead("second", all.get(1), "/restore/second")).isEqualTo(second);

    delete(all.get(1), 7);
    assertThat(count(diffs, ".*\\.wdiff")).isEqualTo(2);
    time.advance(Duration.ofDays(7));
    while (count(diffs, ".*\\.wdiff") == 2) InMemoryGroup.pause();
    assertThat(gids()).containsExactly(all.get(0), all.get(2));
    assertThat(group.restoreAndRead("third", all.get(2), "/restore/third")).isEqualTo(third);
  }

  /** Found by seed 150000004 of CloneSimulationIT: the listing cached an empty history. */
  @Test
  void aListingDuringAnUndeleteHidesNoPoint() throws Exception {
    byte[] second = group.rewriteSource(BYTES, 8);
    hashBackUp("run/second", 4);
    List<Long> all = gids();
    deleteVolume("delete", 5);
    AtomicReference<Reply> listing = new AtomicReference<>();
    group.archive.disk.beforeEachOperation(operation -> {
      if (operation.startsWith("rename to vol0~back"))
        listing.set(
            assertDoesNotThrow(() ->
                group.archive.service.handle(InMemoryGroup.OPERATOR, new Command.ListVolumes())));
    });

    bringBack("undelete", 6);

    assertThat(listing.get()).isInstanceOf(Reply.Volumes.class);
    assertThat(gids()).isEqualTo(all);
    assertThat(group.restoreAndRead("again", all.getLast(), "/restore/again")).isEqualTo(second);
  }

  @ParameterizedTest
  @ValueSource(strings = {"vol0~2.*", "vol0 .*~next", "vol0~back .*", "vol0 .*~back"})
  void aFailedSyncAfterARenameLosesNoPoint(String rename) throws Exception {
    AtomicBoolean hasFailed = new AtomicBoolean();
    group.archive.disk.beforeEachOperation(operation -> {
      if (operation.matches("rename to " + rename) && !hasFailed.getAndSet(true))
        group.archive.disk.failNextFlush("/state/volumes");
    });

    deleteVolume("delete", 4);
    bringBack("undelete", 5);
    group.archive.killAndRestart();

    assertThat(hasFailed).isTrue();
    assertThat(group.restoreAndRead("again", gid, "/restore/again")).isEqualTo(content);
  }

  private void hashBackUp(String operation, long epoch) throws Exception {
    group.storage.start(operation, epoch, new Work.HashBackup("a0", group.archive.address, 0));
    assertThat(group.storage.await(operation).state()).isEqualTo(State.DONE);
  }

  @Test
  void aFullDiskPurgesImagesOfDeletedPoints() throws Exception {
    group.backUp("run/second", 4);
    delete(gid, 5);
    assertThat(count("/state/volumes/vol0", "image-\\d+")).isEqualTo(2);
    fill();
    group.backUp("run/third", 6);
    assertThat(gids()).hasSize(2).doesNotContain(gid);
    assertThat(count("/state/volumes/vol0", "image-\\d+")).isEqualTo(2);
  }

  // ---- crashes

  /** The process is killed before the first operation on its disk, before the second, and so on. */
  @Test
  @Tag("campaign")
  @Timeout(value = 600, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void nothingIsLostInAnArchiveCrashAtAnyStep() throws Exception {
    int at = 0;
    boolean died = true;
    while (died) {
      InMemoryGroup one = new InMemoryGroup();
      try {
        byte[] own = backUp(one);
        long point = one.points().getFirst().gid();
        died = dyingAt(one, ++at, "delete", 4, deleteWork("delete"));
        died |= dyingAt(one, at, "undelete", 5, InMemoryGroup.addWork(RECORD.withVersion(5)));
        assertThat(one.restoreAndRead("restore", point, "/restore/again"))
            .as("died at %d", at)
            .isEqualTo(own);
      } finally {
        one.killAll();
      }
    }
    assertThat(at).isGreaterThan(20);
  }

  /** Restarts the operation after a crash, as the worker does. */
  private static boolean dyingAt(
      InMemoryGroup group, int at, String operation, long epoch, Work work) throws Exception {
    AtomicInteger operations = new AtomicInteger();
    AtomicBoolean died = new AtomicBoolean();
    CountDownLatch dead = new CountDownLatch(1);
    group.archive.disk.beforeEachOperation(_ -> {
      if (operations.incrementAndGet() != at) return;
      died.set(true);
      group.archive.disk.killProcess();
      dead.countDown();
    });
    try {
      group.archive.start(operation, epoch, work);
      while (!died.get() && group.archive.watch(operation).isRunning()) InMemoryGroup.pause();
    } catch (IOException | ProcessDiedError e) {
      assertThat(died).as("%s", e).isTrue();
    }
    group.archive.disk.beforeEachOperation(_ -> {});
    if (died.get()) {
      dead.await(); // otherwise, the next process would die
      group.archive.killAndRestart();
      group.archive.start(operation, epoch, work);
    }
    OperationReport report = group.archive.await(operation);
    assertThat(report.state()).as("died at %d: %s", at, report).isEqualTo(State.DONE);
    return died.get();
  }
}
