package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.FileDamage;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationReport;
import io.backstay.model.ShippingSettings;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * A storage's metadata for a volume is lost or outdated, but the data still exists. No writes are
 * lost, and a hash backup protects the volume again (rule H1).
 */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class LostMetadataIT extends LogGapFixture {
  private static final String DEVICE = "/dev/data";
  private static final List<String> MEMORY = List.of("metadata", "cuts", "log-state");

  LostMetadataIT() throws Exception {
    group.storage.disk.directory("/dev").list();
    group.storage.disk.devices().create(DEVICE, BYTES).close();
    source.device = DEVICE;
  }

  private Directory own() throws Exception {
    return group.storage.disk.directory("/state/volumes/vol0");
  }

  private Optional<ReportedProblem> error() throws Exception {
    Reply.Volumes volumes =
        (Reply.Volumes)
            group.storage.service.handle(InMemoryGroup.WORKER, new Command.ListVolumes());
    return volumes.volumes().getFirst().problems().stream().findFirst();
  }

  /** Repeats 'volume add' at the storage. */
  private void addAgain() throws Exception {
    OperationReport report = again();
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
  }

  private OperationReport again() throws Exception {
    group.storage.start(
        "add/again",
        3,
        InMemoryGroup.addWork(source.record(1, BYTES, ShippingSettings.defaults(List.of("p0")))));
    return group.storage.await("add/again");
  }

  /** Makes some points that the archive does not get yet. */
  private void sendToTheProxyAlone() throws Exception {
    group.wire.partition("p0", "a0", new Random(1));
    for (int i = 0; i < 3; i++) {
      source.write(20);
      source.snapshot("run/late" + i);
    }
    LoggedVolumeFixture.await(
        () -> source.shipping().sent().stream().anyMatch(cut -> cut.gid() >= source.newestGid()));
  }

  private void repairAndResumeProxy() throws Exception {
    OperationReport report = hashBackup();
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
    group.wire.heal("p0", "a0");
    source.awaitPoint(source.newestGid());
    assertAllRestored();
  }

  private void loseCuts() throws Exception {
    group.storage.kill();
    own().delete("cuts");
    group.storage.start();
    LoggedVolumeFixture.await(() -> error().isPresent());
    assertThat(error().orElseThrow().kind()).isEqualTo(ReportedProblem.Kind.WRITES_MISSING);
    group.storage.service.handle(OPERATOR, new Command.AcceptLoss("vol0"));
  }

  @Test
  void allWritesSurviveTheLossOfTheCuts() throws Exception {
    source.write(20);
    loseCuts();
    catchUp();
    assertAllRestored();
  }

  /** The cuts file lost its end. The log and the data are intact, so no loss has to be accepted. */
  @Test
  void aVolumeWithOldCutsIsServedAndAHashBackupClosesTheGap() throws Exception {
    byte[] old = own().read("cuts");
    reset();
    catchUp();
    source.write(20);
    group.storage.kill();
    own().writeAtomically("cuts", old);
    group.storage.start();
    source.logInfo();
    catchUp();
    assertAllRestored();
  }

  /**
   * Regression test: the storage was mistaken for an older copy, and a recovery overwrote its
   * newest writes.
   */
  @Test
  void aFlippedBitInTheNewestCutIsNotMistakenForARollback() throws Exception {
    writeAndTakeASnapshot();
    source.write(20);
    group.storage.kill();
    byte[] cuts = own().read("cuts");
    cuts[cuts.length - 3] ^= 1;
    own().writeAtomically("cuts", cuts);
    group.storage.start();
    assertThat(source.logInfo().rolledBack()).isEmpty();
    catchUp();
    assertAllRestored();
  }

  @Test
  void aDamagedLogStopsTheBackupAndAHashBackupClosesTheGap() throws Exception {
    group.proxy.kill();
    writeWithoutProxy();
    byte[] lost = new byte[4096];
    new Random(3).nextBytes(lost);
    source.put(0, lost);
    source.snapshot("run/damaged");
    long never = source.newestGid();
    String log = group.defaultPaths().log();
    int at = find(lost, InMemoryGroup.read(group.storage.disk, log));
    group.storage.disk.flipBit(log, at + 100, 1);
    group.proxy.start();
    LoggedVolumeFixture.await(() -> source.logInfo().shipping().isEmpty());
    source.history.remove(never);
    catchUp();
    assertAllRestored();
  }

  /** A point before the damage, which the archive must get. */
  private void writeWithoutProxy() throws Exception {
    source.write(20);
    source.snapshot("run/whole");
  }

  private static int find(byte[] part, byte[] whole) {
    for (int at = 0; at < whole.length; at += part.length)
      if (Arrays.equals(part, 0, part.length, whole, at, at + part.length)) return at;
    throw new AssertionError("it is not in the log");
  }

  /** Late diffs from the old log are different points from those of the new log. */
  @Test
  void diffsLeftAtAProxyAreNotMistakenForNewOnes() throws Exception {
    sendToTheProxyAlone();
    loseCuts();
    repairAndResumeProxy();
  }

  @Test
  void aVolumeWithoutMetadataIsAddedAgainAndItsLogContinues() throws Exception {
    source.write(20);
    group.storage.kill();
    for (String name : List.of("metadata", "metadata-copy")) own().delete(name);
    group.storage.start();
    addAgain();
    assertAllRestored();
    assertThat(InMemoryGroup.errorCode(hashBackup())).isEqualTo(ErrorCode.LOG_INTACT);
  }

  /** The log of its old cuts was already sent and released. */
  @Test
  void outdatedMetadataIsDetected() throws Exception {
    Map<String, byte[]> old = new HashMap<>();
    for (String name : MEMORY) old.put(name, own().read(name));
    writeAndTakeASnapshot();
    sendToTheProxyAlone();
    LoggedVolumeFixture.await(() -> source.logInfo().usedBytes() == 0);
    group.storage.kill();
    for (String name : MEMORY) own().writeAtomically(name, old.get(name));
    group.storage.start();
    source.write(20);
    LoggedVolumeFixture.await(() -> !source.logInfo().protectedNow());
    repairAndResumeProxy();
  }

  /** The log is lost, too, with the writes that were not on the device yet. */
  @Test
  void aDeviceWithoutItsDirectoryIsAddedAgainUnchanged() throws Exception {
    source.write(20);
    group.storage.kill();
    for (String name : own().list()) own().delete(name);
    source.model = InMemoryGroup.read(group.storage.disk, DEVICE);
    group.storage.start();
    addAgain();
    catchUp();
    assertAllRestored();
  }

  private void loseDirectory() throws Exception {
    group.storage.kill();
    for (String name : own().list()) own().delete(name);
  }

  private void putDevice(byte[] content) throws Exception {
    try (BlockDevice device = group.storage.disk.devices().openWritable(DEVICE)) {
      InMemoryGroup.write(device, content);
    }
  }

  /** Regression test: the older data was served and became the newest point. */
  @Test
  void dataOlderThanTheBackupsNeedsExplicitAcceptance() throws Exception {
    byte[] old = source.model.clone();
    writeAndTakeASnapshot();
    loseDirectory();
    putDevice(old);
    group.storage.start();
    addAgain();
    assertThat(source.logInfo().rolledBack().orElseThrow()).contains("gid " + source.newestGid());
    assertThat(InMemoryGroup.errorCode(hashBackup())).isEqualTo(ErrorCode.SOURCE_OUTDATED);
    group.storage.service.handle(OPERATOR, new Command.AcceptLoss("vol0"));
    source.model = old;
    runs++;
    catchUp();
    assertAllRestored();
  }

  @ParameterizedTest
  @EnumSource(names = {"INDEXING", "UNREADABLE"})
  void olderDataIsDetectedEvenIfTheArchiveCannotListItsPointsAtFirst(ReportedProblem.Kind cause)
      throws Exception {
    byte[] old = source.model.clone();
    writeAndTakeASnapshot();
    loseDirectory();
    putDevice(old);
    group.storage.start();
    AtomicBoolean isFirstListing = new AtomicBoolean(true);
    group.replyInterceptor =
        reply ->
            reply instanceof Reply.Volumes listed
                    && listed.find("vol0").flatMap(Reply.VolumeInfo::archive).isPresent()
                    && isFirstListing.getAndSet(false)
                ? new Reply.Volumes(
                    List.of(RecordFixtures.withUnknownPoints(listed.volumes().getFirst(), cause)))
                : reply;

    addAgain();

    assertThat(source.logInfo().rolledBack()).isPresent();
  }

  /** Regression test: this waited forever. */
  @Test
  void nothingIsDecidedIfNoArchiveCanAnswer() throws Exception {
    loseDirectory();
    group.archive.kill();
    group.storage.start();
    OperationReport report = again();
    assertThat(InMemoryGroup.errorCode(report)).isEqualTo(ErrorCode.WRONG_STATE);
    assertThat(report.error().orElseThrow().found()).contains("a0");
  }

  /** Regression test: no command could repair this. */
  @Test
  void theLoggedWritesSurviveTheLossOfAllSmallFiles() throws Exception {
    writeAndTakeASnapshot();
    group.storage.kill();
    for (String name : own().list()) if (!name.equals("log-device")) own().delete(name);
    group.storage.start();
    addAgain();
    LoggedVolumeFixture.await(() -> error().isPresent());
    assertThat(error().orElseThrow().kind()).isEqualTo(ReportedProblem.Kind.WRITES_MISSING);
    group.storage.service.handle(OPERATOR, new Command.AcceptLoss("vol0"));
    catchUp();
    assertAllRestored();
  }

  /** Writes that were only in memory are lost only if both copies are damaged. */
  @ParameterizedTest
  @EnumSource(FileDamage.class)
  void allWritesSurviveTheLossOfTheLogState(FileDamage damage) throws Exception {
    source.write(20);
    group.storage.kill();
    damage.applyTo(own(), "log-state");
    group.storage.start();
    assertAllRestored();
    group.storage.kill();
    for (String name : List.of("log-state", "log-state-copy")) damage.applyTo(own(), name);
    group.storage.start();
    assertAllRestored();
    assertThat(InMemoryGroup.errorCode(hashBackup())).isEqualTo(ErrorCode.LOG_INTACT);
  }

  @Test
  void aDataFileDeletedWhileInUseIsRecovered() throws Exception {
    group.storage.disk.devices().delete(DEVICE);
    source.write(20);
    assertThat(error().orElseThrow().kind()).isEqualTo(ReportedProblem.Kind.FILE_DELETED);
    group.storage.service.handle(OPERATOR, new Command.StopVolume("vol0"));
    assertThat(InMemoryGroup.read(group.storage.disk, DEVICE)).isEqualTo(source.model);
    group.storage.service.handle(OPERATOR, new Command.StartVolume("vol0"));
    assertThat(error()).isEmpty();
    assertAllRestored();
  }

  /** Regression test: the only suggested command discarded the contents of the data device. */
  @Test
  void allWritesSurviveTheLossOfTheLog() throws Exception {
    own().delete("log-device");
    source.write(20);
    assertThat(error().orElseThrow().kind()).isEqualTo(ReportedProblem.Kind.FILE_DELETED);
    group.storage.killAndRestart();
    catchUp();
    assertAllRestored();
  }

  /**
   * Regression test: no command could repair this, although the data device and the tail had
   * everything.
   */
  @ParameterizedTest
  @EnumSource(names = {"EMPTY", "HALF"})
  void allWritesSurviveTheLossOfHalfTheLog(FileDamage damage) throws Exception {
    source.write(20);
    group.storage.kill();
    damage.applyTo(own(), "log-device");
    group.storage.start();
    catchUp();
    assertAllRestored();
  }
}
