package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.points.AgedVmDisk;
import io.backstay.chain.BundleName;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.CaptureStatus;
import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.PointBuilder;
import io.backstay.model.RequestingRun;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.Env;
import io.backstay.platform.SourceIdentity;
import io.backstay.roles.InMemoryGroup.Server;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.VmCommand;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * The continuous points of a VM, between its storage server and two archives (rules V21, V24, V25).
 */
@Timeout(value = 1, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class CapturedPointsIT {
  private static final String DISK = "web-vda";
  private static final String DEFINITION = "web-definition";

  private final Env env = AcceleratedEnv.withoutLongTimeouts(200, Duration.ofSeconds(10));
  @RegisterExtension final InMemoryGroup group = new InMemoryGroup(env);
  private final Server storage = group.storage;
  private final Server primary = group.archive;
  private final Server replica = group.otherArchive;
  private final Map<String, VolumeRecord> records = new TreeMap<>();
  private final Map<Instant, Integer> backups = new HashMap<>();
  private FakeVm vm;
  private long epoch;

  @BeforeEach
  void addScheduledVm() throws Exception {
    vm = new FakeVm(storage.disk, env);
    storage.vms = vm;
    group.start();
    replica.disk.directory("/restore").list();
    replica.start();
    for (String target : FakeVm.TARGETS) {
      VolumeRecord record =
          VolumeRecord.builder()
              .version(1)
              .volume("web-" + target)
              .kind(VolumeKind.PLAIN)
              .sizeBytes(FakeVm.BYTES)
              .device(FakeVm.path(target))
              .storage("s0")
              .archives(List.of("a0"))
              .primary("a0")
              .replicas(List.of("a1"))
              .build();
      records.put(record.volume(), record);
      for (Server server : List.of(primary, replica, storage))
        run(server, record.volume(), InMemoryGroup.addWork(record));
    }
    backUp(group.backupWork());
  }

  private void switchOn() throws Exception {
    update(records.get(DEFINITION).withCaptureSeconds(2), storage);
    backUpTo(primary);
    replicate(primary, replica);
    makePoints(2, primary, replica);
  }

  @Test
  @Tag("campaign")
  @Timeout(value = 10, unit = TimeUnit.MINUTES)
  void aPowerLossAtAnyStepLeavesNoGapAndNoPartialMoment() throws Exception {
    switchOn();
    for (int step = 1; ; step++) {
      AtomicInteger remaining = new AtomicInteger(step);
      CountDownLatch killed = new CountDownLatch(1);
      storage.disk.beforeEachOperation(operation -> {
        if (!operation.contains("/continuous") || remaining.decrementAndGet() != 0) return;
        storage.disk.killProcess();
        killed.countDown();
      });
      int write = vm.write();
      await(() -> remaining.get() <= 0 || hasWrite(primary, write));
      if (remaining.getAndSet(Integer.MAX_VALUE) > 0) {
        assertThat(step).isGreaterThan(10);
        break;
      }
      killed.await();
      storage.kill();
      storage.disk.powerLoss(new Random(step));
      storage.start();
      makePoints(1, primary, replica);
    }
    assertThat(continuousTimes(primary, DISK)).isEqualTo(continuousTimes(primary, DEFINITION));
    verify(primary);
  }

  @Test
  void pointsWaitInTheSpoolWhileThePrimaryIsFull() throws Exception {
    switchOn();
    primary.disk.capacity(0);
    makePoints(3, replica);
    await(() -> !status().deliveryProblems().isEmpty());
    storage.killAndRestart();
    primary.disk.capacity(1L << 40);

    backUpTo(primary);

    assertThat(continuousTimes(primary, DISK)).hasSize(5).isEqualTo(continuousTimes(replica, DISK));
    verify(primary);
  }

  @Test
  void anArchiveThatWasRolledBackIsNoticedWhileTheGuestIsIdle() throws Exception {
    switchOn();
    MemoryDisk older = primary.disk.copy();
    makePoints(4, primary, replica);
    primary.kill();
    primary.disk = older;
    primary.start();

    await(() -> status().state().needsBackup());
    backUpTo(primary);
    replicate(primary, replica);
    makePoints(1, primary, replica);

    verify(primary);
    verify(replica);
  }

  @Test
  void aFormerPrimaryKeepsThePointsThatOnlyItReceived() throws Exception {
    switchOn();
    replica.kill();
    makePoints(3, primary);
    List<Instant> before = continuousTimes(primary, DISK);
    primary.kill();
    storage.kill();
    storage.disk.directory("/state").delete("continuous");
    storage.start();
    replica.start();
    for (VolumeRecord record : List.copyOf(records.values()))
      update(record.withPrimary("a1"), replica, storage);
    vm.write();
    backUpTo(replica);
    makePoints(4, replica);

    primary.start();
    replicate(replica, primary);
    makePoints(1, primary, replica);

    assertThat(continuousTimes(primary, DISK)).containsAll(before);
    verify(primary);
    verify(replica);
  }

  @Test
  void pointsContinueAfterTheEpochsOfAReplacedCatalog() throws Exception {
    switchOn();
    for (int replacement = 0; replacement < 2; replacement++) {
      epoch += 10L << 32;
      backUpTo(primary);
      replicate(primary, replica);
      makePoints(2, primary, replica);
    }

    verify(replica);
    // Each point is followed by a write, so none may be reported as current until the next.
    List<Point> points = points(primary, DISK);
    for (int i = 1; i < points.size(); i++)
      assertThat(points.get(i - 1).unchangedUntil()).isBefore(points.get(i).time());
  }

  @Test
  void theOldHostIsShutOutAfterAFailover() throws Exception {
    switchOn();
    VolumeRecord disk = records.get(DISK);
    update(disk.withSource(disk.device(), disk.source()).withStorage("s1"), primary);

    makePoints(1, replica);

    await(() -> status().deliveryProblems().toString().contains("not allowed"));
    assertThat(continuousTimes(primary, DISK)).hasSize(2);
  }

  @Test
  void onlyABackupCountsAsRepairingDamage() throws Exception {
    switchOn();
    String diffs = "/state/volumes/web-vda/" + DiffStore.DIRECTORY;
    String newest =
        primary.disk.directory(diffs).list().stream()
            .filter(name -> name.endsWith(".wdiff"))
            .toList()
            .getLast();
    primary.disk.flipBit(diffs + "/" + newest, 4200, 1);
    assertThat(
            attempt(
                    primary,
                    DISK,
                    InMemoryGroup.restoreWork(
                        points(primary, DISK).getLast().gid(), "/restore/damaged"))
                .error())
        .isPresent();
    List<ReportedProblem.Kind> problems = problems();

    makePoints(2, primary);

    assertThat(problems()).isNotEmpty().isEqualTo(problems);
  }

  private List<ReportedProblem.Kind> problems() throws Exception {
    return diskInfo().problems().stream().map(ReportedProblem::kind).toList();
  }

  private Reply.VolumeInfo diskInfo() throws Exception {
    return ((Reply.Volumes)
            primary.service.handle(InMemoryGroup.WORKER, new Command.ListVolumes(DISK)))
        .volumes()
        .getFirst();
  }

  @Test
  void theNewestBackupIsReportedAndSurvivesRetention() throws Exception {
    switchOn();
    backUpTo(primary); // The previous backup is held for the replica.
    makePoints(3, primary);

    keepLastTwo(primary, DISK);

    assertThat(diskInfo().archive().orElseThrow().lastBackup())
        .contains(Collections.max(backups.keySet()));
  }

  @Test
  void suspectedRansomwareOnOneDiskSuspendsTheRetentionOfTheWholeVm() throws Exception {
    switchOn();
    makePoints(3, primary);
    for (VolumeRecord record : List.copyOf(records.values()))
      update(
          record.withSource(
              record.device(),
              new SourceIdentity(DeviceProvider.DISK_OF_VM + "web:" + record.volume(), "")),
          primary);
    primary.kill();
    var store =
        new VolumeMetadataStore<>(
            primary.disk.directory("/state"),
            ArchiveVolumeMetadata.class,
            ArchiveVolumeMetadata::empty);
    store.loadAll();
    ImageRecord image = store.get(DISK).images().getFirst();
    var rewritten =
        new ImageRecord(
            image.serial(),
            image.id(),
            image.operation(),
            PointBuilder.builder(image.point()).storedBytes(1L << 30).build(),
            image.base(),
            Optional.empty(),
            Optional.of(Instant.EPOCH),
            Optional.empty());
    store.update(DISK, volume -> volume.withImages(List.of(rewritten)));
    primary.start();

    // Rule CF3: a file may change the policy, but does not acknowledge the alert.
    var fromFile =
        new Work.SetRetention(
            Optional.of(new RetentionPolicy(1, Duration.ZERO, 0, 0, 0, 0, 0, ZoneOffset.UTC)),
            Optional.empty(),
            true);
    run(
        primary,
        DISK,
        fromFile.withGrant(
            Optional.of(InMemoryGroup.grant("retain", DISK, fromFile.grantTarget(), "file"))));
    keepLastTwo(primary, DEFINITION);

    assertThat(continuousTimes(primary, DEFINITION)).hasSize(5);
  }

  @Test
  void retentionMergesBundledPointsAndBackupsAlike() throws Exception {
    becomesContinuousAndBack(20, 300);
  }

  @Test
  @Tag("age")
  @Timeout(value = 20, unit = TimeUnit.MINUTES)
  void aVmWithTenThousandBackupsBecomesContinuousAndBack() throws Exception {
    becomesContinuousAndBack(10_000, 17_280); // a day of continuous points
  }

  private void becomesContinuousAndBack(int scheduledPoints, int continuousPoints)
      throws Exception {
    primary.kill();
    AgedVmDisk aged = new AgedVmDisk(primary.disk.directory("/state"), DISK);
    aged.addBackups(scheduledPoints);
    aged.addContinuousPoints(continuousPoints);
    primary.start();
    switchOn();
    backUpTo(primary);
    makePoints(2, primary);
    update(records.get(DEFINITION).withCaptureSeconds(0), storage);
    backUpTo(primary);
    replicate(primary, replica);

    for (Server archive : List.of(primary, replica)) {
      assertThat(archive.disk.directory("/state/volumes/web-vda/" + DiffStore.DIRECTORY).list())
          .anyMatch(name -> BundleName.parse(name).isPresent());
      long generated = points(archive, DISK).reversed().get(100).gid();
      assertThat(ByteBuffer.wrap(restore(archive, generated)).getLong(FakeVm.BYTES - 512))
          .isEqualTo(generated);

      keepLastTwo(archive, DISK);
      archive.killAndRestart();
      // The first point of each day is kept too, and the test's clock may pass midnight.
      assertThat(points(archive, DISK)).hasSizeBetween(3, 5);
      verify(archive);
    }
  }

  private void keepLastTwo(Server archive, String volume) throws Exception {
    var set =
        new Work.SetRetention(
            Optional.of(new RetentionPolicy(2, Duration.ZERO, 0, 0, 0, 0, 0, ZoneOffset.UTC)),
            Optional.empty());
    run(
        archive,
        volume,
        set.withGrant(
            Optional.of(InMemoryGroup.grant("retain", volume, set.grantTarget(), "nonce"))));
    run(archive, volume, new Work.Retain());
  }

  private void makePoints(int count, Server... archives) throws Exception {
    for (int i = 0; i < count; i++) {
      int write = vm.write();
      for (Server archive : archives) await(() -> hasWrite(archive, write));
    }
  }

  private boolean hasWrite(Server archive, int write) throws Exception {
    for (String volume : records.keySet())
      if (!vm.writesAt(points(archive, volume).getLast().time()).equals(Optional.of(write)))
        return false;
    return true;
  }

  /** Compares each point of the disk, except generated ones, with the guest's state at its time. */
  private void verify(Server archive) throws Exception {
    for (Point point : points(archive, DISK)) {
      Optional<Integer> writes =
          vm.writesAt(point.time()).or(() -> Optional.ofNullable(backups.get(point.time())));
      if (writes.isPresent())
        assertThat(restore(archive, point.gid()))
            .as("gid %d", point.gid())
            .isEqualTo(FakeVm.contentAfter(writes.get()));
    }
  }

  private byte[] restore(Server archive, long gid) throws Exception {
    String path = "/restore/" + epoch;
    run(
        archive,
        DISK,
        new Work.Restore(
            gid,
            archive.host,
            Optional.empty(),
            path,
            Work.OverwriteMode.ONLY_EMPTY,
            0,
            Optional.empty()));
    return InMemoryGroup.read(archive.disk, path);
  }

  private List<Instant> continuousTimes(Server archive, String volume) throws Exception {
    return points(archive, volume).stream()
        .filter(point -> point.proof() == Point.ConsistencyProof.CONTINUOUS)
        .map(Point::time)
        .toList();
  }

  private static List<Point> points(Server archive, String volume) throws Exception {
    return ((Reply.Points)
            archive.service.handle(InMemoryGroup.WORKER, new Command.ListPoints(volume, 0, 500)))
        .points();
  }

  private CaptureStatus status() throws Exception {
    return ((Reply.Captures)
            storage.service.handle(InMemoryGroup.WORKER, new VmCommand.ListCaptures()))
        .vms()
        .get("web");
  }

  private void backUpTo(Server archive) throws Exception {
    backUp(new Work.HashBackup(archive.self.name(), archive.address, 0));
  }

  private void backUp(Work work) throws Exception {
    int writes = vm.prepareBackup();
    for (String volume : records.keySet())
      backups.put(((WorkResult.BackedUp) run(storage, volume, work)).time(), writes);
  }

  private void replicate(Server from, Server to) throws Exception {
    for (String volume : records.keySet())
      run(from, volume, RecordFixtures.replicate(to.self.name(), 0));
  }

  private void update(VolumeRecord record, Server... servers) throws Exception {
    records.put(record.volume(), record);
    for (Server server : servers) run(server, record.volume(), InMemoryGroup.setVolumeWork(record));
  }

  private WorkResult run(Server server, String volume, Work work) throws Exception {
    OperationReport report = attempt(server, volume, work);
    return report.result().orElseThrow(() -> new AssertionError(report));
  }

  private OperationReport attempt(Server server, String volume, Work work) throws Exception {
    String operation = "run/" + ++epoch;
    server.service.handle(
        InMemoryGroup.WORKER,
        new Command.StartOperation(operation, volume, epoch, work, RequestingRun.NONE));
    Callable<OperationReport> watch =
        () ->
            ((Reply.Operation)
                    server.service.handle(
                        InMemoryGroup.WORKER, new Command.WatchOperation(operation, volume)))
                .report();
    await(() -> !watch.call().isRunning());
    return watch.call();
  }

  private static void await(Callable<Boolean> condition) throws Exception {
    while (!condition.call()) Env.system().sleep(Duration.ofMillis(2));
  }
}
