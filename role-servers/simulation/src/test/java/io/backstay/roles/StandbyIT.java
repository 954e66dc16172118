package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.BackstayException;
import io.backstay.model.Cut;
import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.Role;
import io.backstay.model.ShippingSettings;
import io.backstay.model.StandbyServer;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.platform.SourceIdentity;
import io.backstay.wire.Command;
import io.backstay.wire.ComputeRangeHashes;
import io.backstay.wire.Peer;
import io.backstay.wire.RangeHashes;
import io.backstay.wire.Reply;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A client writes to two storages at the same time, and one of them sends its log (rule R8). */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class StandbyIT {
  private static final int BYTES = 12 * MIB;
  private static final Peer OPERATOR = new Peer("g", "operator", Role.OPERATOR);
  private static final long GIDS_LEFT_OUT = 1L << 32;

  private final InMemoryGroup group = new InMemoryGroup(AcceleratedEnv.withFactor(20));
  private final LoggedVolumeFixture source = new LoggedVolumeFixture(group, BYTES);
  private VolumeRecord record;
  private long epoch = 10;

  @BeforeEach
  void begin() throws Exception {
    group.start();
    group.proxy.start();
    group.otherStorage.start();
    source.add(ShippingSettings.defaults(List.of("p0")));
    var own =
        (Reply.DefaultPaths)
            group.otherStorage.service.handle(
                InMemoryGroup.WORKER, new Command.FindDefaultPaths("vol0"));
    record =
        source
            .record(1, BYTES, ShippingSettings.defaults(List.of("p0")))
            .withStandbys(
                List.of(
                    new StandbyServer(
                        "s1",
                        own.data(),
                        RecordFixtures.writeLogConfig(own.log(), 32L * MIB, MIB),
                        SourceIdentity.UNKNOWN,
                        false)));
    done(group.otherStorage, InMemoryGroup.addWork(record));
    goBy(record, group.storage);
    source.storages = List.of(group.storage, group.otherStorage);
    source.fill();
    source.awaitPoint(((WorkResult.BackedUp) done(group.storage, group.backupWork())).gid());
    source.write(20);
    source.snapshot("run/before");
    source.awaitPoint(source.newestGid());
  }

  @AfterEach
  void stop() {
    group.killAll();
  }

  private WorkResult done(InMemoryGroup.Server server, Work work) throws Exception {
    String operation = "run%d/%s".formatted(epoch, server.self.name());
    server.start(operation, epoch++, work);
    OperationReport report = server.await(operation);
    assertThat(report.state()).as("%s", report).isEqualTo(OperationReport.State.DONE);
    return report.result().orElseThrow();
  }

  private void goBy(VolumeRecord next, InMemoryGroup.Server... servers) throws Exception {
    record = next;
    group.record = Optional.of(next);
    for (InMemoryGroup.Server server : servers) done(server, InMemoryGroup.setVolumeWork(next));
  }

  private static Reply.VolumeInfo info(InMemoryGroup.Server server) throws Exception {
    Reply reply = server.service.handle(InMemoryGroup.WORKER, new Command.ListVolumes());
    return ((Reply.Volumes) reply).volumes().getFirst();
  }

  private static RangeHashes hashes(InMemoryGroup.Server server, boolean begin) throws Exception {
    var ask = new ComputeRangeHashes("vol0", 0, BYTES / MIB, begin);
    return (RangeHashes) server.service.handle(InMemoryGroup.WORKER, ask);
  }

  private void assertStoragesAreEqual() throws Exception {
    assertThat(hashes(group.storage, false).hashes())
        .isEqualTo(hashes(group.otherStorage, false).hashes())
        .hasSize(BYTES / MIB);
  }

  /** Makes the standby the target by a hash backup. Returns the gid of its point. */
  private long succeed() throws Exception {
    StandbyServer next = record.findStandby("s1").orElseThrow().withSuccessorFlag(true);
    goBy(record.withStandbys(List.of(next)), group.archive, group.otherStorage);
    var backup = new Work.HashBackup("a0", group.archive.address, 0);
    long gid = ((WorkResult.BackedUp) done(group.otherStorage, backup)).gid();
    source.awaitPoint(gid);
    return gid;
  }

  private void snapshotAtTheOther(String label) throws Exception {
    byte[] now = source.model.clone();
    var taken =
        (WorkResult.SnapshotMade) done(group.otherStorage, new Work.Snapshot(Optional.of(label)));
    Cut cut = taken.cut();
    source.history.put(cut.gid(), now);
    source.awaitPoint(cut.gid());
  }

  private void assertAllRestored() throws Exception {
    for (Point point : group.points())
      if (source.history.containsKey(point.gid())) source.assertRestored(point.gid());
  }

  @Test
  void theLogOfAStandbyIsNotRetained() throws Exception {
    for (int i = 0; i < 4; i++) source.fill();
    Reply.VolumeInfo standby = info(group.otherStorage);
    assertThat(standby.state()).isEqualTo("SYNC_READY");
    assertThat(standby.problems()).isEmpty();
    assertThat(standby.log().orElseThrow().protectedNow()).isFalse();
    assertThat(standby.log().orElseThrow().discarded()).isEmpty();
    assertStoragesAreEqual();
    var backup = new Work.HashBackup("a0", group.archive.address, 0);
    assertThatThrownBy(() -> group.otherStorage.start("run/backup", epoch, backup))
        .isInstanceOfSatisfying(
            BackstayException.class,
            e -> assertThat(e.error().next()).contains("backstay volume standby promote vol0"));
  }

  @Test
  void writesDuringAComparisonOfTwoStoragesAreTracked() throws Exception {
    assertThat(hashes(group.storage, true).written()).isZero();
    source.putRandom(3 * MIB + 512, 512);
    source.putRandom(5 * MIB - 512, 1024);
    assertThat(hashes(group.storage, false).written()).isEqualTo(0b111000);
    assertThat(hashes(group.storage, true).written()).isZero();
  }

  @Test
  void theStandbyBecomesTheTargetAndTheTargetAStandby() throws Exception {
    long before = source.newestGid();
    source.write(20);
    long gid = succeed();
    assertThat(gid).isGreaterThan(before + GIDS_LEFT_OUT);
    source.write(20);
    source.snapshot("run/meanwhile");
    source.awaitPoint(source.newestGid());
    goBy(record.withTargetStorage("s1"), group.otherStorage);
    source.write(20);
    snapshotAtTheOther("after");
    LoggedVolumeFixture.await(() -> !info(group.storage).log().orElseThrow().protectedNow());
    assertThat(info(group.storage).state()).isEqualTo("SYNC_READY");
    assertThat(info(group.otherStorage).state()).isEqualTo("TARGET");
    assertStoragesAreEqual();
    assertThat(group.points()).extracting(Point::gid).contains(before, gid, source.newestGid());
    assertAllRestored();
  }

  /** The old target becomes a standby before it can send any log left over from when it died. */
  @Test
  void anOldTargetThatReturnsLateChangesNothing() throws Exception {
    source.write(5);
    group.storage.kill();
    source.storages = List.of(group.otherStorage);
    succeed();
    goBy(record.withTargetStorage("s1"), group.otherStorage);
    source.write(20);
    snapshotAtTheOther("alone");
    List<Long> old = gidsOfTheOldTarget();
    group.storage.start();
    LoggedVolumeFixture.await(() -> info(group.storage).state().equals("SYNC_READY"));
    LoggedVolumeFixture.await(
        () -> info(group.storage).log().filter(log -> !log.protectedNow()).isPresent());
    source.write(20);
    snapshotAtTheOther("after");
    assertThat(gidsOfTheOldTarget()).isEqualTo(old);
    assertAllRestored();
  }

  /** The newest point is the one with the greatest gid, even if the other storage issued it. */
  @Test
  void aSessionStartedByTheOldTargetIsOlderThanAllLaterOnes() throws Exception {
    succeed();
    group.storage.service.handle(
        OPERATOR, new Command.ResetVolumeLog("vol0", info(group.storage).log().get().session()));
    var backup = new Work.HashBackup("a0", group.archive.address, 0);
    source.awaitPoint(((WorkResult.BackedUp) done(group.storage, backup)).gid());
    goBy(record.withTargetStorage("s1"), group.otherStorage);
    source.awaitPoint(((WorkResult.BackedUp) done(group.otherStorage, backup)).gid());
    source.write(20);
    snapshotAtTheOther("after");
    assertThat(group.points().getLast().label()).contains("after");
  }

  private List<Long> gidsOfTheOldTarget() throws Exception {
    return group.points().stream().map(Point::gid).filter(gid -> gid < GIDS_LEFT_OUT).toList();
  }
}
