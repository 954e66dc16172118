package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static io.backstay.roles.InMemoryGroup.WORKER;
import static io.backstay.roles.InMemoryGroup.grant;
import static io.backstay.roles.InMemoryGroup.pathApproval;
import static io.backstay.roles.InMemoryGroup.read;
import static io.backstay.roles.InMemoryGroup.restoreWork;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Point;
import io.backstay.model.RequestingRun;
import io.backstay.model.SignedContent;
import io.backstay.model.Work;
import io.backstay.platform.DeviceInfo;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

@Timeout(value = 20, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class PointsAndTargetsIT {
  private static final int SIZE = 11 * MIB + 3 * 512;
  @RegisterExtension final InMemoryGroup group = new InMemoryGroup();
  private byte[] content;

  @BeforeEach
  void addVolume() throws Exception {
    group.start();
    content = group.addVolume(SIZE, 7);
  }

  @Test
  void aNonEmptyTargetIsRefusedRuleK6() throws Exception {
    group.backUp("r1/backup", 2);
    group.restoreAndRead("r2/restore", 0, "/restore/a");
    group.archive.start("r3/restore", 0, restoreWork(0, "/restore/a"));
    assertThat(InMemoryGroup.errorCode(group.archive.await("r3/restore")))
        .isEqualTo(ErrorCode.NOT_EMPTY);
  }

  /**
   * Rule U5: another user who created the file, even an empty one, could read the restored data.
   */
  @Test
  void aForeignTemporaryFileIsNotUsed() throws Exception {
    group.backUp("r1/backup", 2);
    group.archive.disk.devices().create("/restore/a.partial", 0).close();
    group.archive.start("r2/restore", 0, restoreWork(0, "/restore/a"));
    assertThat(InMemoryGroup.errorCode(group.archive.await("r2/restore")))
        .isEqualTo(ErrorCode.NOT_EMPTY);
    assertThat(group.archive.disk.directory("/restore").list()).containsExactly("a.partial");
  }

  /** Rule K6: the answer is the same as that of the restore, and nothing is written. */
  @Test
  void aTargetCanBeExaminedWithoutARestore() throws Exception {
    group.backUp("r1/backup", 2);
    assertThat(examined("/restore/a", SIZE).kind()).isEqualTo(DeviceInfo.Kind.ABSENT);
    assertThat(group.archive.disk.directory("/restore").list()).isEmpty();
    group.restoreAndRead("r2/restore", 0, "/restore/a");
    assertThat(examined("/restore/a", SIZE).empty()).isFalse();
    assertThatThrownBy(() -> examined("/restore/a", SIZE + MIB))
        .isInstanceOfSatisfying(
            BackstayException.class,
            e -> assertThat(e.error().code()).isEqualTo(ErrorCode.TOO_SMALL));
    assertThatThrownBy(() -> examined("/restore/no/such/a", SIZE))
        .isInstanceOfSatisfying(
            BackstayException.class,
            e -> assertThat(e.error().code()).isEqualTo(ErrorCode.NOT_FOUND));
  }

  /** Rule W11. */
  @Test
  void aRestoreRootIsOfferedOnlyIfATenthOfTheDiskStaysFree() throws Exception {
    long diskBytes = group.archive.disk.devices().fileSystemBytes("/restore/a");
    long space = group.archive.disk.devices().freeBytes("/restore/a") - diskBytes / 100 * 10;

    assertThat(group.archive.service.handle(WORKER, new Command.FindRestoreRoot(space)))
        .isEqualTo(new Reply.RestoreRoot("/restore"));
    assertThatThrownBy(
            () -> group.archive.service.handle(WORKER, new Command.FindRestoreRoot(space + 1)))
        .isInstanceOfSatisfying(
            BackstayException.class,
            e -> assertThat(e.error().code()).isEqualTo(ErrorCode.TOO_SMALL));
  }

  private DeviceInfo examined(String path, long sizeBytes) throws Exception {
    Command examine = new Command.ExamineRestoreTarget("vol0", 0, sizeBytes, path);
    return ((Reply.DeviceFound) group.archive.service.handle(WORKER, examine)).info();
  }

  /** Regression test: this was retried forever. */
  @Test
  void aTargetInAMissingDirectoryIsRefusedImmediately() throws Exception {
    group.backUp("r1/backup", 2);
    group.archive.start("r2/restore", 0, restoreWork(0, "/restore/no/such/a"));
    assertThat(InMemoryGroup.errorCode(group.archive.await("r2/restore")))
        .isEqualTo(ErrorCode.NOT_FOUND);
  }

  @Test
  void aRestoreResumesOnlyOnTheFileThatItStartedRuleK6() throws Exception {
    group.backUp("r1/backup", 2);
    Work slow =
        new Work.Restore(
            0,
            "n1",
            Optional.empty(),
            "/restore/a",
            Work.OverwriteMode.ONLY_EMPTY,
            4 * MIB,
            Optional.empty());
    group.archive.start("r2/restore", 0, slow);
    while (group.archive.watch("r2/restore").bytesDone() < 2 * MIB) Thread.onSpinWait();
    group.archive.disk.directory("/restore").delete("a.partial");
    group.archive.disk.devices().create("/restore/a.partial", SIZE).close();

    group.archive.killAndRestart();

    assertThat(InMemoryGroup.errorCode(group.archive.await("r2/restore")))
        .isEqualTo(ErrorCode.TARGET_CHANGED);
  }

  @Test
  void aKilledRestoreResumesFromTheDurablePartOfItsTarget() throws Exception {
    group.backUp("r1/backup", 2);
    Work slow =
        new Work.Restore(
            0,
            "n1",
            Optional.empty(),
            "/restore/a",
            Work.OverwriteMode.ONLY_EMPTY,
            8 * MIB,
            Optional.empty());
    group.archive.start("r2/restore", 0, slow);
    while (group.archive.watch("r2/restore").bytesDone() < 3 * MIB) Thread.onSpinWait();

    group.archive.killAndRestart();

    OperationReport report = group.archive.await("r2/restore");
    assertThat(report.state()).isEqualTo(State.DONE);
    assertThat(report.bytesSent()).isLessThan(SIZE + 2 * MIB);
    assertThat(read(group.archive.disk, "/restore/a")).isEqualTo(content);
  }

  /**
   * A second run uses the same point and path. Until it finishes, the target has a temporary name.
   */
  @Test
  void aCancelledRestoreResumesWhenItIsRepeated() throws Exception {
    group.backUp("r1/backup", 2);
    Work slow =
        new Work.Restore(
            0,
            "n1",
            Optional.empty(),
            "/restore/a",
            Work.OverwriteMode.ONLY_EMPTY,
            8 * MIB,
            Optional.empty());
    group.archive.start("r2/restore", 0, slow);
    while (group.archive.watch("r2/restore").bytesDone() < 3 * MIB) Thread.onSpinWait();
    assertThat(group.archive.cancel("r2/restore").state()).isEqualTo(State.CANCELLED);
    assertThat(group.archive.disk.directory("/restore").list()).containsExactly("a.partial");

    group.archive.start("r3/restore", 0, restoreWork(0, "/restore/a"));
    OperationReport again = group.archive.await("r3/restore");
    assertThat(again.state()).isEqualTo(State.DONE);
    assertThat(again.bytesSent()).isLessThan(SIZE - 2 * MIB);
    assertThat(read(group.archive.disk, "/restore/a")).isEqualTo(content);
  }

  /** Rules K5 and U2. */
  @Test
  void aRestoreOutsideTheRestoreRootsWaitsForAnOperator() throws Exception {
    group.backUp("r1/backup", 2);
    RequestingRun run = new RequestingRun("restore/vol0/etc/a", "r2");
    group.archive.start("r2/restore", 0, restoreWork(0, "/etc/a"), run);
    assertThat(group.archive.awaitWaiting("r2/restore"))
        .contains("backstay run approve restore/vol0/etc/a");
    group.archive.start("r3/restore", 0, restoreWork(0, "/restore/../etc/b"), run);
    assertThat(group.archive.awaitWaiting("r3/restore")).contains("/restore/../etc/b");

    group.permitted = List.of(pathApproval("n1:/etc/a"));
    assertThat(group.archive.await("r2/restore").state()).isEqualTo(State.DONE);
    assertThat(read(group.archive.disk, "/etc/a")).isEqualTo(content);
    assertThat(group.archive.watch("r3/restore").isRunning()).isTrue();
  }

  @Test
  void aGrantIsForOneRestoreRuleK5() throws Exception {
    group.backUp("r1/backup", 2);
    Optional<SignedContent> path = Optional.of(pathApproval("n1:/etc/a"));
    group.archive.start(
        "r4/restore",
        0,
        restoreWork(0, "/etc/a", Optional.empty(), Work.OverwriteMode.ONLY_EMPTY, path));
    assertThat(group.archive.await("r4/restore").state()).isEqualTo(State.DONE);

    Optional<SignedContent> grant = Optional.of(grant("restore", "/etc/a", "n1"));
    Work over = restoreWork(0, "/etc/a", Optional.empty(), Work.OverwriteMode.OVERWRITE, grant);
    group.archive.start("r5/restore", 0, over);
    assertThat(group.archive.await("r5/restore").state()).isEqualTo(State.DONE);
    group.archive.start("r6/restore", 0, over);
    assertThat(InMemoryGroup.errorCode(group.archive.await("r6/restore")))
        .as("one grant is for one operation")
        .isEqualTo(ErrorCode.NOT_AUTHORISED);
  }

  @Test
  void aRestoredFileHasTheSizeOfItsPointAndAnyOtherIsRefusedRuleL9() throws Exception {
    group.backUp("r1/backup", 2);
    assertThat(group.points().getFirst().sizeBytes()).isEqualTo(SIZE);
    assertThat(group.restoreAndRead("r2/restore", 0, "/restore/a")).hasSize(SIZE);

    group.archive.disk.devices().create("/restore/longer", SIZE + 4096).close();
    Work over =
        restoreWork(
            0,
            "/restore/longer",
            Optional.empty(),
            Work.OverwriteMode.OVERWRITE,
            Optional.of(grant("restore", "/restore/longer", "n2")));
    group.archive.start("r3/restore", 0, over);
    assertThat(group.archive.await("r3/restore").error().orElseThrow().found())
        .contains(Integer.toString(SIZE), Integer.toString(SIZE + 4096));
  }

  @Test
  void overwritingAFileReplacesEveryByteOfItRuleK6() throws Exception {
    group.backUp("r1/backup", 2);
    group.archive.disk.addBlockDevice("/dev/target", SIZE / 4096 * 4096 + 4096);
    Work over =
        restoreWork(
            0,
            "/dev/target",
            Optional.empty(),
            Work.OverwriteMode.OVERWRITE,
            Optional.of(grant("restore", "/dev/target", "n1")));
    group.archive.start("r2/restore", 0, over);
    assertThat(group.archive.await("r2/restore").state()).isEqualTo(State.DONE);
    byte[] written = read(group.archive.disk, "/dev/target");
    assertThat(Arrays.copyOf(written, content.length)).isEqualTo(content);
  }

  @Test
  void neitherAHeldPointNorTheNewestIsDeletedRuleX10() throws Exception {
    group.backUp("r1/backup", 2);
    group.backUp("r2/backup", 3);
    group.archive.service.handle(WORKER, new Command.TakeHold("h", "vol0", 0, Duration.ofHours(1)));
    group.archive.killAndRestart();
    assertDeleteRefused("r3/delete", 4, 0, ErrorCode.HELD);
    group.archive.service.handle(WORKER, new Command.ReleaseHold("h", "vol0"));
    assertDeleteRefused("r4/delete", 4, 1, ErrorCode.NEWEST_POINT);
    assertDeleteRefused("r5/delete", 4, 9, ErrorCode.POINT_NOT_FOUND);

    group.archive.start(
        "r6/delete", 4, new Work.DeletePoint(0, Optional.of(grant("delete-point", "0", "n2"))));

    assertThat(group.archive.await("r6/delete").state()).isEqualTo(State.DONE);
    assertThat(group.points()).extracting(Point::gid).containsExactly(1L);
    group.archive.service.handle(InMemoryGroup.OPERATOR, new Command.UndeletePoint("vol0", 0));
    assertThat(group.points()).as("rule U13").extracting(Point::gid).containsExactly(0L, 1L);
  }

  private void assertDeleteRefused(String operation, long epoch, long gid, ErrorCode code) {
    Work delete =
        new Work.DeletePoint(gid, Optional.of(grant("delete-point", Long.toString(gid), "n1")));
    assertThatThrownBy(() -> group.archive.start(operation, epoch, delete))
        .isInstanceOfSatisfying(
            BackstayException.class, e -> assertThat(e.error().code()).isEqualTo(code));
  }

  @Test
  void deletingNeedsAGrantAndGidsKeepIncreasingAfterwardsRuleL10() throws Exception {
    group.backUp("r1/backup", 2);
    assertThatThrownBy(
            () -> group.archive.start("r2/delete", 3, new Work.DeleteVolume(Optional.empty())))
        .isInstanceOfSatisfying(
            BackstayException.class,
            e -> assertThat(e.error().code()).isEqualTo(ErrorCode.GRANT_REQUIRED));
    group.archive.start(
        "r3/delete", 3, new Work.DeleteVolume(Optional.of(grant("delete-volume", "", "n1"))));
    assertThat(group.archive.await("r3/delete").state()).isEqualTo(State.DONE);
    group.storage.start(
        "r3/delete", 3, new Work.DeleteVolume(Optional.of(grant("delete-volume", "", "n2"))));
    assertThat(group.storage.await("r3/delete").state()).isEqualTo(State.DONE);
    assertThat(group.archive.disk.directory("/state/volumes/vol0").list())
        .containsExactly("metadata", "metadata-copy");

    group.storage.disk.directory("/dev").delete("source");
    content = addAgain();
    assertThat(group.backUp("r5/backup", 5).gid()).isEqualTo(1);
  }

  private byte[] addAgain() throws Exception {
    byte[] again = InMemoryGroup.content(SIZE, 10);
    group.storage.disk.devices().create(InMemoryGroup.SOURCE, SIZE).close();
    group.rewriteSource(SIZE, 10);
    Work add = InMemoryGroup.addWork(SIZE);
    group.archive.start("r4/add", 4, add);
    group.archive.await("r4/add");
    group.storage.start("r4/add", 4, add);
    group.storage.await("r4/add");
    return again;
  }
}
