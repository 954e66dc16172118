package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static io.backstay.roles.InMemoryGroup.WORKER;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ErrorCode;
import io.backstay.model.GroupHistory;
import io.backstay.model.OperationReport;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.platform.Directory;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A volume is deleted while an archive is offline, and a new volume takes its name. By rule R0, the
 * first volume's points are quarantined and never extended.
 */
@Timeout(value = 20, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class StaleVolumeDetectorTest {
  private static final int SIZE = 3 * MIB;

  /**
   * The second volume with the same name. The version of its first record is the epoch of its
   * reservation.
   */
  private static final VolumeRecord SECOND = InMemoryGroup.record(SIZE).asNewVolume(9);

  @RegisterExtension final InMemoryGroup group = new InMemoryGroup();
  private byte[] first;

  @BeforeEach
  void backUpTheFirstVolume() throws Exception {
    group.start();
    first = group.addVolume(SIZE, 7);
    group.backUp("run/first", 2);
  }

  private Directory volumes() throws Exception {
    return group.archive.disk.directory("/state/volumes");
  }

  private void assertSecondVolumeWorks() throws Exception {
    assertThat(group.points()).isEmpty();
    assertThat(volumes().list()).containsExactly("vol0", "vol0~0");
    assertThat(volumes().child("vol0~0").list()).anyMatch(name -> name.startsWith("image"));
    byte[] second = group.rewriteSource(SIZE, 8);
    long gid = group.backUp("run/second", 10).gid();
    group.archive.killAndRestart();
    assertThat(group.points()).hasSize(1);
    assertThat(group.restoreAndRead("run/restore", gid, "/restore/second")).isEqualTo(second);
  }

  @Test
  void theArchiveIsNotifiedOfTheSecondVolume() throws Exception {
    group.archive.start("add/second", 9, InMemoryGroup.addWork(SECOND));
    assertThat(group.archive.await("add/second").state()).isEqualTo(OperationReport.State.DONE);
    assertSecondVolumeWorks();
  }

  /** As after a rehearsal on another host (rule J4). */
  @Test
  void aCopyFromAnotherHistoryIsQuarantinedAndCanBeRestored() throws Exception {
    GroupHistory original = new GroupHistory("00000001", List.of());
    GroupHistory rehearsal = original.fork(5, new Random(1));
    VolumeRecord rehearsed =
        InMemoryGroup.record(SIZE).withVersion(1L << 40).withGroupHistory(rehearsal);
    group.archive.start("set", 3, InMemoryGroup.setVolumeWork(rehearsed));
    group.archive.await("set");

    VolumeRecord record = InMemoryGroup.record(SIZE).withGroupHistory(original);
    CatalogView view =
        RecordFixtures.catalogView(
            new CatalogVersion(original, 9),
            "g",
            Instant.EPOCH,
            List.of(),
            Map.of("vol0", record),
            Map.of("vol0", InMemoryGroup.signed(record)),
            List.of());
    group.archive.service.beforeHistorySwitch(view);
    group.archive.service.beforeHistorySwitch(view);
    assertThat(volumes().list()).containsExactly("vol0", "vol0~" + rehearsal.id());
    assertThat(group.points()).isEmpty();
    group.archive.killAndRestart();

    String quarantined = "vol0~" + rehearsal.id();
    Reply.Points points =
        (Reply.Points) group.archive.service.handle(WORKER, new Command.ListPoints(quarantined));
    assertThat(points.points()).hasSize(1);
    Work restore =
        new Work.Restore(
            points.points().getFirst().gid(),
            group.archive.host,
            Optional.empty(),
            "/restore/aside",
            Work.OverwriteMode.ONLY_EMPTY,
            0,
            Optional.empty());
    group.archive.service.handle(
        WORKER, new Command.StartOperation("run/aside", quarantined, 0, restore));
    while (!isDone(new Command.WatchOperation("run/aside", quarantined))) InMemoryGroup.pause();
    assertThat(InMemoryGroup.read(group.archive.disk, "/restore/aside")).isEqualTo(first);

    // Its epochs belong to the other history, so a low epoch may delete it as well.
    Work deletion =
        new Work.DeleteVolume(
            Optional.of(InMemoryGroup.grant("delete-volume", quarantined, "", "nonce")));
    group.archive.service.handle(
        WORKER, new Command.StartOperation("run/delete", quarantined, 1, deletion));
    while (!isDone(new Command.WatchOperation("run/delete", quarantined))) InMemoryGroup.pause();
    assertThat(volumes().child(quarantined).list()).noneMatch(name -> name.startsWith("image"));
  }

  private boolean isDone(Command.WatchOperation watch) throws Exception {
    Reply.Operation operation = (Reply.Operation) group.archive.service.handle(WORKER, watch);
    assertThat(operation.report().error()).isEmpty();
    return operation.report().state() == OperationReport.State.DONE;
  }

  @Test
  void theArchiveReturnsAndAsksTheCatalog() throws Exception {
    group.archive.kill();
    group.record = Optional.of(SECOND);
    group.archive.start();
    while (!group.points().isEmpty()) InMemoryGroup.pause();
    assertSecondVolumeWorks();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aRequestDuringTheQuarantineWaitsForIt(boolean isFileCheckDue) throws Exception {
    if (!isFileCheckDue) group.points();
    FutureTask<Integer> points = new FutureTask<>(() -> group.points().size());
    group.archive.disk.beforeEachOperation(operation -> {
      if (!operation.startsWith("rename to vol0~0")) return;
      Thread request = Thread.ofPlatform().start(points);
      // The file check waits for a lock, and the listing waits with a timeout.
      Thread.State parked = isFileCheckDue ? Thread.State.WAITING : Thread.State.TIMED_WAITING;
      while (request.isAlive() && request.getState() != parked) Thread.yield();
    });

    group.archive.start("add/second", 9, InMemoryGroup.addWork(SECOND));

    assertThat(points.get()).isZero();
    group.archive.await("add/second");
    assertSecondVolumeWorks();
  }

  @Test
  void aLaterRecordOfTheSameVolumeChangesNothing() throws Exception {
    group.archive.start(
        "set", 3, InMemoryGroup.setVolumeWork(InMemoryGroup.record(SIZE).withReplica("a1")));
    group.archive.await("set");
    assertThat(group.points()).hasSize(1);
    assertThat(group.restoreAndRead("run/restore", 0, "/restore/first")).isEqualTo(first);
  }

  @Test
  void exportedPointsAreNotQuarantined() throws Exception {
    group.archive.service.handle(
        InMemoryGroup.OPERATOR, new Command.OpenExport("vol0", 0, "then", false));
    assertThatThrownBy(() -> group.archive.start("add/second", 9, InMemoryGroup.addWork(SECOND)))
        .isInstanceOfSatisfying(
            BackstayException.class,
            refused -> assertThat(refused.error().code()).isEqualTo(ErrorCode.HELD));
    assertThat(group.points()).hasSize(1);
  }

  @Test
  void theChangeIsAtomicDespiteACrashHalfway() throws Exception {
    group.archive.start("add/second", 9, InMemoryGroup.addWork(SECOND));
    group.archive.await("add/second");
    group.archive.kill();
    // Before the second rename.
    volumes().rename("vol0", "vol0~next");
    group.archive.start();
    assertSecondVolumeWorks();

    group.archive.kill();
    // Before both renames: only the new directory exists.
    volumes().child("vol0~next").writeAtomically("metadata", new byte[] {1});
    group.archive.start();
    assertThat(group.points()).hasSize(1);
    assertThat(volumes().list()).containsExactly("vol0", "vol0~0");
  }
}
