package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.ErrorCode;
import io.backstay.model.OperationReport;
import io.backstay.model.ShippingSettings;
import io.backstay.model.SignedContent;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.nbd.BlockingExportClient;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** A logged volume with a storage, a proxy and an archive: from a write to the restored data. */
class ContinuousBackupTest {
  private static final int MIB = 1 << 20;
  private static final int BYTES = 8 * MIB;
  private static final ShippingSettings BY_P0 = ShippingSettings.defaults(List.of("p0"));
  @RegisterExtension final InMemoryGroup group = new InMemoryGroup();
  private final Random random = new Random(7);
  private final LoggedVolumeFixture source = new LoggedVolumeFixture(group, BYTES);

  @BeforeEach
  void begin() throws Exception {
    group.start();
    group.proxy.start();
    source.add(BY_P0);
  }

  @Test
  void everySnapshotIsRestoredAsItWasTakenAtTheSource() throws Exception {
    source.write(40);
    long end = source.backUp("run/full");
    source.history.put(end, source.model.clone());
    for (int i = 0; i < 5; i++) {
      source.write(30);
      source.snapshot("run/snapshot" + i);
    }
    source.awaitPoint(source.newestGid());
    for (long gid : source.history.keySet()) source.assertRestored(gid);
  }

  @Test
  void aFullBackupOfAVolumeInUseIsMadeCleanByItsLog() throws Exception {
    source.write(40);
    group.storage.start("run/full", 2, group.backupWork());
    for (int i = 0; i < 200; i++) source.write(1);
    var result = (WorkResult.BackedUp) group.storage.await("run/full").result().orElseThrow();
    source.snapshot("run/after");
    long gid = source.history.keySet().iterator().next();
    assertThat(gid).isGreaterThan(result.gid());
    source.awaitPoint(gid);
    source.assertRestored(gid);
  }

  /** Rules X1 and X2. */
  @Test
  void writesContinueAndArriveWhicheverServerCrashes() throws Exception {
    source.backUp("run/full");
    for (InMemoryGroup.Server server : List.of(group.proxy, group.archive, group.storage)) {
      source.write(30);
      server.killAndRestart();
      source.write(30);
      source.snapshot("run/after-" + server.self.name());
    }
    source.awaitPoint(source.newestGid());
    for (long gid : source.history.keySet()) source.assertRestored(gid);
  }

  /**
   * Rule X1: while a proxy makes a diff durable, it receives and converts the next intervals, and
   * frees their memory.
   */
  @Test
  void intervalsAreReceivedAndConvertedWhileOneBecomesDurable() throws Exception {
    source.backUp("run/full");
    CountDownLatch converted = new CountDownLatch(3);
    AtomicBoolean held = new AtomicBoolean();
    AtomicBoolean overtaken = new AtomicBoolean();
    group.proxy.disk.beforeEachOperation(operation -> {
      if (!operation.contains("/draft-")) return;
      if (operation.startsWith("create")) converted.countDown();
      if (operation.startsWith("flush") && !held.getAndSet(true)) overtaken.set(awaited(converted));
    });
    for (int i = 0; i < 3; i++) {
      source.write(5);
      source.snapshot("run/snapshot" + i);
    }
    source.awaitPoint(source.newestGid());
    assertThat(overtaken).isTrue();
  }

  private static boolean awaited(CountDownLatch latch) {
    try {
      return latch.await(20, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      return false;
    }
  }

  /** Rule X5. */
  @Test
  void discardingTheLogRestartsABackupWhichKeepsItsValidData() throws Exception {
    source.fill();
    group.proxy.kill();
    group.storage.start("run/full", 2, new Work.FullBackup("a0", group.archive.address, 2 * MIB));
    while (group.storage.watch("run/full").bytesDone() < 2 * MIB) Thread.onSpinWait();
    int session = source.logInfo().session();
    while (source.logInfo().discarded().isEmpty() && source.logInfo().session() == session)
      writeMuch();
    group.proxy.start();
    OperationReport report = group.storage.await("run/full");
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
    var result = (WorkResult.BackedUp) report.result().orElseThrow();
    assertThat(source.logInfo().session()).isGreaterThan(session);
    assertThat(result.bytesSent()).isLessThan(2L * BYTES);
    source.write(20);
    source.snapshot("run/after");
    long gid = source.history.keySet().iterator().next();
    source.awaitPoint(gid);
    source.assertRestored(gid);
  }

  /** Writes 1 MiB at the end of the volume, which the backup reads last. */
  private void writeMuch() throws Exception {
    source.putRandom(BYTES - MIB, MIB);
  }

  /** Rule M2. */
  @Test
  void aSecondFullBackupStaysInTheSessionAndKeepsTheOldPoints() throws Exception {
    source.write(20);
    source.backUp("run/full1");
    source.write(20);
    source.snapshot("run/one");
    source.write(20);
    long second = source.backUp("run/full2");
    source.history.put(second, source.model.clone());
    source.write(20);
    source.snapshot("run/two");
    source.awaitPoint(source.newestGid());
    for (long gid : source.history.keySet()) source.assertRestored(gid);
  }

  /** Rules X8 and X10: an apply may change the image below the point, but may not go beyond it. */
  @Test
  void anExportedSnapshotIsReadableImmediatelyAndBlocksAnApplyBeyondIt() throws Exception {
    source.write(40);
    source.backUp("run/full");
    for (int i = 0; i < 4; i++) {
      source.write(30);
      source.snapshot("run/snapshot" + i);
    }
    List<Long> gids = source.history.keySet().stream().sorted().toList();
    source.awaitPoint(gids.getLast());
    long exported = gids.get(2);
    group.archive.service.handle(
        InMemoryGroup.OPERATOR, new Command.OpenExport("vol0", exported, "then", true));
    BlockingExportClient client = new BlockingExportClient(group.archive.endpoint.export("then"));
    assertThat(client.read(0, BYTES / 2))
        .isEqualTo(Arrays.copyOf(source.history.get(exported), BYTES / 2));
    apply("run/apply1", gids.get(1));
    assertThat(group.archive.await("run/apply1").state()).isEqualTo(OperationReport.State.DONE);
    byte[] expected = source.history.get(exported).clone();
    byte[] bytes = new byte[9 * 512];
    random.nextBytes(bytes);
    assertThat(client.write(512, bytes, true)).isZero();
    System.arraycopy(bytes, 0, expected, 512, bytes.length);
    assertThat(client.read(0, BYTES)).isEqualTo(expected);
    assertThatThrownBy(() -> apply("run/apply3", gids.get(3))).hasMessageContaining("held");
    group.archive.killAndRestart();
    while (group.archive.endpoint.export("then") == null) Thread.onSpinWait();
    client = new BlockingExportClient(group.archive.endpoint.export("then"));
    assertThat(client.read(0, BYTES)).isEqualTo(expected);
    source.assertRestored(exported);
  }

  private void apply(String operation, long gid) throws Exception {
    Optional<SignedContent> grant =
        Optional.of(InMemoryGroup.grant("apply", Long.toString(gid), operation));
    group.archive.start(operation, 3, new Work.Apply(gid, grant));
  }

  @Test
  void aSnapshotOfAVolumeThatNoArchiveFollowsIsRefused() throws Exception {
    group.storage.start("run/snapshot", 0, new Work.Snapshot(Optional.empty()));
    assertThat(InMemoryGroup.errorCode(group.storage.await("run/snapshot")))
        .isEqualTo(ErrorCode.NOT_PROTECTED);
  }

  /** Rule L9: the log continues in the same conversation, with a record of the old size. */
  @Test
  void aVolumeThatGrowsDuringContinuousBackupIsRestoredAtEachSnapshotsSize() throws Exception {
    source.write(20);
    source.backUp("run/full");
    source.snapshot("run/small");
    source.resize(2 * BYTES, 2, BY_P0);
    source.putRandom(2 * BYTES - MIB, MIB);
    source.snapshot("run/large");
    source.write(20);
    source.snapshot("run/later");
    source.awaitPoint(source.newestGid());
    for (long gid : source.history.keySet()) source.assertRestored(gid);
  }

  /** Rule L9: a restore has the current size of the volume, even without later writes. */
  @Test
  void aGrownVolumeIsRestoredAtItsNewSizeEvenBeforeAnyWrite() throws Exception {
    source.write(20);
    long before = source.backUp("run/full");
    source.resize(2 * BYTES, 2, BY_P0);
    while (group.points().getLast().gid() == before) InMemoryGroup.pause();
    long gid = group.points().getLast().gid();
    source.history.put(gid, source.model.clone());
    source.awaitPoint(gid);
    source.assertRestored(gid);
  }

  /** Rule X9: files that no metadata refers to are not deleted. */
  @Test
  void anArchiveThatLostItsMetadataFindsItsPointsWhenTheVolumeIsAddedAgain() throws Exception {
    source.write(20);
    source.backUp("run/full");
    for (int i = 0; i < 3; i++) {
      source.write(20);
      source.snapshot("run/snapshot" + i);
    }
    source.awaitPoint(source.newestGid());
    group.archive.kill();
    for (String name : List.of("metadata", "metadata-copy"))
      group.archive.disk.directory("/state/volumes/vol0").delete(name);
    group.archive.start();
    group.archive.start("add/again", 3, InMemoryGroup.addWork(source.record(1, BYTES, BY_P0)));
    assertThat(group.archive.await("add/again").state()).isEqualTo(OperationReport.State.DONE);
    source.write(20);
    source.snapshot("run/after");
    source.awaitPoint(source.newestGid());
    group.archive.killAndRestart();
    for (long gid : source.history.keySet()) source.assertRestored(gid);
  }

  /** Rule X3: the sidecar was unreadable when the archive started. */
  @Test
  void anArchiveRereadsASidecarAfterAReadError() throws Exception {
    source.write(20);
    source.backUp("run/full");
    source.snapshot("run/one");
    source.write(20);
    source.snapshot("run/two");
    source.awaitPoint(source.newestGid());
    group.archive.kill();
    String diffs = "/state/volumes/vol0/diffs";
    for (String name : group.archive.disk.directory(diffs).list())
      if (name.endsWith(".side"))
        group.archive.disk.failReads(diffs + "/" + name, 0, Long.MAX_VALUE);
    group.archive.start();
    assertThat(missing()).contains("it cannot be read yet");
    group.archive.disk.clearFaults();
    source.awaitPoint(source.newestGid());
    for (long gid : source.history.keySet()) source.assertRestored(gid);
    while (!missing().isEmpty()) InMemoryGroup.pause();
  }

  private String missing() throws Exception {
    Reply reply = group.archive.service.handle(InMemoryGroup.WORKER, new Command.ListVolumes());
    return ((Reply.Volumes) reply)
        .volumes()
        .getFirst()
        .diffChainInfo()
        .flatMap(Reply.DiffChainInfo::missing)
        .orElse("");
  }
}
