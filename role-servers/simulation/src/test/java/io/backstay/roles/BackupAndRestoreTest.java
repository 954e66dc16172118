package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static io.backstay.roles.InMemoryGroup.read;
import static io.backstay.roles.InMemoryGroup.restoreWork;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.archive.images.ImageInspector;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Point;
import io.backstay.model.RequestingRun;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

@Timeout(value = 20, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class BackupAndRestoreTest {
  private static final int SIZE = 11 * MIB + 3 * 512;
  private static final Pattern TARGET_WRITE =
      Pattern.compile("write(?:-rest)? \\d+\\+(\\d+) /restore/a\\.partial");

  @RegisterExtension final InMemoryGroup group = new InMemoryGroup();
  private byte[] content;

  @BeforeEach
  void addVolume() throws Exception {
    group.start();
    content = group.addVolume(SIZE, 7);
  }

  @Test
  void everyByteIsRestoredAndZeroesAreNeitherSentNorStored() throws Exception {
    WorkResult.BackedUp result = group.backUp("r1/backup", 2);

    assertThat(result.gid()).isZero();
    assertThat(result.proof()).isEqualTo(Point.ConsistencyProof.UNCHANGED);
    assertThat(result.bytesSent())
        .isLessThan(SIZE)
        .isEqualTo(group.points().getFirst().storedBytes());
    assertThat(group.restoreAndRead("r2/restore", 0, "/restore/a")).isEqualTo(content);
  }

  @Test
  void aRestoreWritesOnlyRangesWithDataRuleX8() throws Exception {
    group.backUp("r1/backup", 2);
    AtomicLong written = new AtomicLong();
    group.archive.disk.beforeEachOperation(operation -> {
      Matcher write = TARGET_WRITE.matcher(operation);
      if (write.matches()) written.addAndGet(Long.parseLong(write.group(1)));
    });

    assertThat(group.restoreAndRead("r2/restore", 0, "/restore/a")).isEqualTo(content);

    long holdingData = group.points().getFirst().storedBytes();
    assertThat(written.get()).isEqualTo(holdingData).isLessThan(SIZE);
  }

  @Test
  void aRestoreToAnotherHostIsWrittenByItsStorage() throws Exception {
    group.backUp("r1/backup", 2);
    Work.RestoreReceiver receiver = new Work.RestoreReceiver("s0", group.storage.address);

    group.archive.start(
        "r2/restore",
        0,
        restoreWork(
            0,
            "/restore/b",
            Optional.of(receiver),
            Work.OverwriteMode.ONLY_EMPTY,
            Optional.empty()));

    assertThat(group.archive.await("r2/restore").state()).isEqualTo(State.DONE);
    assertThat(read(group.storage.disk, "/restore/b")).isEqualTo(content);
  }

  @Test
  void aRestoreToADiskThatIsTooSmallFailsInsteadOfWaiting() throws Exception {
    group.backUp("r1/backup", 2);
    group.archive.disk.setFileSystemBytes(SIZE - 1);
    // As if the target were on another disk.
    group.archive.disk.beforeEachOperation(operation ->
        group.archive.disk.capacity(
            TARGET_WRITE.matcher(operation).matches() ? 1 : Long.MAX_VALUE));
    group.archive.start("r2/restore", 0, restoreWork(0, "/restore/a"));
    OperationReport report = group.archive.await("r2/restore");
    assertThat(InMemoryGroup.errorCode(report)).isEqualTo(ErrorCode.TOO_SMALL);
  }

  @Test
  void anOperationCancelledBeforeItsStartArrivesNeverRunsRuleK3() throws Exception {
    assertThatThrownBy(() -> group.storage.cancel("r1/backup"))
        .isInstanceOfSatisfying(
            BackstayException.class,
            e -> assertThat(e.error().code()).isEqualTo(ErrorCode.UNKNOWN_OPERATION));
    group.storage.killAndRestart();

    assertThatThrownBy(() -> group.storage.start("r1/backup", 2, group.backupWork()))
        .isInstanceOfSatisfying(
            BackstayException.class,
            e -> assertThat(e.error().code()).isEqualTo(ErrorCode.CANCELLED));
    assertThat(group.points()).isEmpty();
    assertThat(group.backUp("r2/backup", 2).gid()).isZero();
  }

  @Test
  void aSecondBackupLeavesTheFirstRestorable() throws Exception {
    group.backUp("r1/backup", 2);
    byte[] second = group.rewriteSource(SIZE, 8);
    assertThat(group.backUp("r2/backup", 3).gid()).isEqualTo(1);

    assertThat(group.restoreAndRead("r3/restore", 0, "/restore/a")).isEqualTo(content);
    assertThat(group.restoreAndRead("r4/restore", 1, "/restore/b")).isEqualTo(second);
  }

  @Test
  void theSameOperationAttachesEvenAfterARestartAndOtherWorkIsRefusedRuleK3() throws Exception {
    WorkResult.BackedUp result = group.backUp("r1/backup", 2);
    group.storage.killAndRestart();

    assertThat(group.storage.start("r1/backup", 2, group.backupWork()).result()).contains(result);
    assertThat(group.points()).hasSize(1);
    assertThatThrownBy(
            () -> group.storage.start("r1/backup", 2, new Work.FullBackup("a0", "x:1", 0)))
        .isInstanceOfSatisfying(
            BackstayException.class,
            e -> assertThat(e.error().code()).isEqualTo(ErrorCode.INPUT_MISMATCH));
  }

  /**
   * The cause may have been fixed since. Only another attempt of the same run gets the old answer.
   */
  @Test
  void anEarlierErrorIsNotRepeatedToAResetRun() throws Exception {
    group.backUp("r1/backup", 2);
    RequestingRun run = new RequestingRun("restore/vol0", "r2");
    Work restore = InMemoryGroup.restoreWork(0, "/restore/a");
    group.restoreAndRead("r1/restore", 0, "/restore/a");
    group.archive.start("r2/restore", 0, restore, run);
    assertThat(InMemoryGroup.errorCode(group.archive.await("r2/restore")))
        .isEqualTo(ErrorCode.NOT_EMPTY);
    group.archive.disk.devices().delete("/restore/a");

    assertThat(group.archive.start("r2/restore", 0, restore, run).state()).isEqualTo(State.REFUSED);
    group.archive.start("r2/restore", 0, restore, new RequestingRun("restore/vol0", "r2-again"));
    assertThat(group.archive.await("r2/restore").state()).isEqualTo(State.DONE);
    assertThat(InMemoryGroup.read(group.archive.disk, "/restore/a")).isEqualTo(content);
  }

  @Test
  void aLowerEpochChangesNothingRuleK2() throws Exception {
    group.backUp("r5/backup", 5);

    assertThatThrownBy(() -> group.storage.start("r4/backup", 4, group.backupWork()))
        .isInstanceOfSatisfying(
            BackstayException.class, e -> assertThat(e.error().code()).isEqualTo(ErrorCode.FENCED));
    assertThat(group.points()).hasSize(1);
  }

  @Test
  void aHigherEpochSupersedesTheRunThatHoldsTheVolumeRuleK2() throws Exception {
    group.storage.start("r1/backup", 2, new Work.FullBackup("a0", group.archive.address, MIB));

    group.storage.start("r2/backup", 3, group.backupWork());

    assertThat(InMemoryGroup.errorCode(group.storage.watch("r1/backup")))
        .isEqualTo(ErrorCode.SUPERSEDED);
    assertThat(group.storage.await("r2/backup").state()).isEqualTo(State.DONE);
    assertThat(group.restoreAndRead("r3/restore", 0, "/restore/a")).isEqualTo(content);
  }

  @Test
  void aPointWithoutEvidenceIsMarkedUnprovenRuleL10() throws Exception {
    group.storage.disk.setStampsSupported(false);
    assertThat(group.backUp("r1/backup", 2).proof()).isEqualTo(Point.ConsistencyProof.UNPROVEN);
    group.storage.disk.setFreezeSupported(true);
    assertThat(group.backUp("r2/backup", 3).proof()).isEqualTo(Point.ConsistencyProof.FROZEN);
  }

  @Test
  void aFailedFlushAtTheArchiveNeverCountsAsDurableRuleL3() throws Exception {
    group.archive.disk.failNextFlush("/state/volumes/vol0/image-000000/000000");
    group.backUp("r1/backup", 2);
    assertThat(group.restoreAndRead("r2/restore", 0, "/restore/a")).isEqualTo(content);
  }

  @Test
  void aFlippedBitIsNeverRestoredAndVerifyNamesItRuleX9() throws Exception {
    group.backUp("r1/backup", 2);
    ImageInspector.flipBit(group.archive.disk, "/state/volumes/vol0/image-000000", firstData(), 3);

    group.archive.start("r2/restore", 0, restoreWork(0, "/restore/a"));
    assertThat(InMemoryGroup.errorCode(group.archive.await("r2/restore")))
        .isEqualTo(ErrorCode.CORRUPT);
    group.archive.start("r3/verify", 0, new Work.Verify(0, 0));
    OperationReport report = group.archive.await("r3/verify");
    assertThat(InMemoryGroup.errorCode(report)).isEqualTo(ErrorCode.VERIFICATION_FAILED);
    assertThat(report.error().orElseThrow().found()).contains("damage at byte");
  }

  @Test
  void aDamagedTableIsDamageAndNeverZeroesRuleX9() throws Exception {
    group.backUp("r1/backup", 2);
    ImageInspector.damageBothTables(group.archive.disk, "/state/volumes/vol0/image-000000/000000");
    group.archive.start("r2/restore", 0, restoreWork(0, "/restore/a"));
    assertThat(InMemoryGroup.errorCode(group.archive.await("r2/restore")))
        .isEqualTo(ErrorCode.CORRUPT);
  }

  private long firstData() {
    int at = 0;
    while (content[at] == 0) at++;
    return at;
  }

  @Test
  void anIntactPointVerifiesAgainstTheSourcesHashesRuleL10() throws Exception {
    group.backUp("r1/backup", 2);
    group.archive.start("r2/verify", 0, new Work.Verify(0, 0));
    assertThat(group.archive.await("r2/verify").result().orElseThrow())
        .isInstanceOfSatisfying(
            WorkResult.Verified.class,
            verified -> assertThat(verified.bytesCompared()).isEqualTo(SIZE));
  }
}
