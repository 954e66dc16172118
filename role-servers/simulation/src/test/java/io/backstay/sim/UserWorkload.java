package io.backstay.sim;

import static io.backstay.model.Work.OverwriteMode.ONLY_EMPTY;

import io.backstay.model.ConcurrencyRules;
import io.backstay.model.OperationKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/** Simulated users who start random runs and check their results. */
final class UserWorkload {
  private final SimulatedGroup group;
  private final FakeWorkflowEngine engine;
  private final PlainWorkflowScripts scripts;
  private final ReplyChecker replyChecker;
  private final DiskStateChecker stateChecker;
  private final RunOutcomeChecker outcomeChecker;
  private final FaultScheduler faultScheduler;
  private final RandomGenerator random;
  private final List<StartedRestore> restores = new ArrayList<>();
  private int ids;

  private record RestoreDestination(SimulatedServer onto, String path) {}

  private record StartedRestore(RestoreDestination target, StoredRun run) {}

  UserWorkload(
      SimulatedGroup group,
      FakeWorkflowEngine engine,
      ReplyChecker replyChecker,
      DiskStateChecker stateChecker,
      RunOutcomeChecker outcomeChecker,
      FaultScheduler faultScheduler) {
    this.group = group;
    this.engine = engine;
    this.scripts = new PlainWorkflowScripts(group);
    this.replyChecker = replyChecker;
    this.stateChecker = stateChecker;
    this.outcomeChecker = outcomeChecker;
    this.faultScheduler = faultScheduler;
    this.random = group.scheduler().splitRandom();
  }

  /** Starts this number of runs, one after the other. */
  void runRandomOperations(int runs) throws InterruptedException, IOException {
    for (int i = 0; i < runs; i++) {
      group.scheduler().sleep(random.nextLong(Duration.ofMillis(500).toNanos()) + 1);
      VolumeModel volume = anyVolume();
      if (random.nextInt(4) > 0) awaitQuiet(volume);
      int choice = random.nextInt(100);
      List<Long> gids = stateChecker.gids(volume);
      if (choice < 30 || gids.isEmpty() && choice < 90) backUp(volume);
      else if (choice < 38) twoAtOnce(volume);
      else if (choice < 58) restore(volume, anyGid(gids));
      else if (choice < 60) restoreAgain(volume, anyGid(gids));
      else if (choice < 68) verify(volume, anyGid(gids));
      else if (choice < 76) delete(volume, anyGid(gids));
      else if (choice < 93) deleteWhileRead(volume, anyGid(gids));
      else deleteAndAdd(volume);
    }
  }

  /** Waits until the volume has no other run, as most people do. */
  private void awaitQuiet(VolumeModel volume) throws InterruptedException {
    for (int i = 0; i < 60 && isBusy(volume); i++) group.scheduler().sleep(1_000_000_000L);
  }

  private boolean isBusy(VolumeModel volume) {
    return engine.runs().stream()
        .anyMatch(run ->
            run.isOpen()
                && run.volume().equals(volume.name())
                && ConcurrencyRules.needsReservation(run.kind()));
  }

  private VolumeModel anyVolume() {
    List<VolumeModel> volumes = List.copyOf(replyChecker.volumes().values());
    return volumes.get(random.nextInt(volumes.size()));
  }

  /** Picks a gid: usually an existing one, and more often an old one than the newest. */
  private long anyGid(List<Long> gids) {
    if (gids.isEmpty() || random.nextInt(20) == 0) return random.nextInt(5);
    int many = gids.size() > 1 && random.nextBoolean() ? gids.size() - 1 : gids.size();
    return gids.get(random.nextInt(many));
  }

  StoredRun add(VolumeModel volume) throws InterruptedException, IOException {
    StoredRun run =
        start("add-volume", volume, OperationKind.ADD_VOLUME, scripts.addVolume(volume.source()));
    return ended(run, -1);
  }

  StoredRun backUp(VolumeModel volume) throws InterruptedException, IOException {
    return ended(beginBackup(volume), -1);
  }

  private StoredRun beginBackup(VolumeModel volume) {
    return beginBackup(volume, anyRate(volume));
  }

  StoredRun beginBackup(VolumeModel volume, long bytesPerSecondMax) {
    return start(
        "full-backup",
        volume,
        OperationKind.FULL_BACKUP,
        scripts.fullBackup(volume.name(), bytesPerSecondMax));
  }

  private void twoAtOnce(VolumeModel volume) throws InterruptedException, IOException {
    StoredRun one = beginBackup(volume);
    if (random.nextBoolean()) group.scheduler().sleep(random.nextLong(1_000_000_000L) + 1);
    StoredRun other = beginBackup(volume);
    ended(one, -1);
    ended(other, -1);
  }

  /** Restores to an unused path. */
  StoredRun restore(VolumeModel volume, long gid) throws InterruptedException, IOException {
    List<SimulatedServer> servers =
        List.of(group.archive(), group.archive(), group.receiver(), group.storage());
    SimulatedServer onto = servers.get(random.nextInt(servers.size()));
    RestoreDestination target = new RestoreDestination(onto, "/restore/t" + ++ids);
    StoredRun run = restore(volume, gid, target, ONLY_EMPTY);
    restores.add(new StartedRestore(target, run));
    ended(run, gid);
    if (run.outcome().orElseThrow() instanceof SimulatedRunOutcome.Done(WorkResult.Restored done))
      stateChecker.restored(
          new RestoreModel(
              run.runId(),
              target.onto().host(),
              target.path(),
              volume.points().get(done.gid()).image()));
    return run;
  }

  /** Restores to the path of another restore, which may still be running. */
  private void restoreAgain(VolumeModel volume, long gid) throws InterruptedException {
    if (restores.isEmpty()) return;
    StartedRestore begun = restores.get(random.nextInt(restores.size()));
    outcomeChecker.markSharedTarget(begun.run());
    restore(
            volume,
            gid,
            begun.target(),
            random.nextBoolean() ? Work.OverwriteMode.OVERWRITE : ONLY_EMPTY)
        .await();
  }

  private StoredRun restore(
      VolumeModel volume, long gid, RestoreDestination target, Work.OverwriteMode overwrite) {
    stateChecker.recordPathUse(target.onto().host(), target.path(), overwrite);
    return start(
        "restore",
        volume,
        OperationKind.RESTORE,
        scripts.restore(
            volume.name(), gid, target.onto(), target.path(), overwrite, anyRate(volume)));
  }

  /** A rate slow enough to leave time for faults, or no limit. */
  private long anyRate(VolumeModel volume) {
    if (random.nextInt(4) == 0) return 0;
    double seconds = Math.exp(random.nextDouble() * 5 - 2);
    return Math.max(4096, (long) (volume.source().sizeBytes() / seconds));
  }

  StoredRun verify(VolumeModel volume, long gid) throws InterruptedException, IOException {
    return ended(beginVerify(volume, gid), gid);
  }

  StoredRun beginVerify(VolumeModel volume, long gid) {
    return start(
        "verify",
        volume,
        OperationKind.VERIFY,
        scripts.verify(volume.name(), gid, anyRate(volume)));
  }

  private void delete(VolumeModel volume, long gid) throws InterruptedException, IOException {
    StoredRun run =
        start(
            "delete-point",
            volume,
            OperationKind.DELETE_POINT,
            scripts.deletePoint(volume.name(), gid));
    ended(run, gid);
  }

  /** Restores or verifies a point slowly, and tries to delete it meanwhile. */
  private void deleteWhileRead(VolumeModel volume, long gid)
      throws InterruptedException, IOException {
    StoredRun reading =
        random.nextBoolean()
            ? beginVerify(volume, gid)
            : restore(
                volume,
                gid,
                new RestoreDestination(group.receiver(), "/restore/d" + ++ids),
                ONLY_EMPTY);
    group.scheduler().sleep(random.nextLong(Duration.ofSeconds(3).toNanos()) + 1);
    if (random.nextInt(4) == 0) deleteAndAdd(volume);
    else delete(volume, gid);
    ended(reading, gid);
  }

  private void deleteAndAdd(VolumeModel volume) throws InterruptedException, IOException {
    StoredRun deletion =
        start(
            "delete-volume",
            volume,
            OperationKind.DELETE_VOLUME,
            scripts.deleteVolume(volume.name()));
    ended(deletion, -1);
    add(volume);
  }

  private StoredRun start(
      String what, VolumeModel volume, OperationKind kind, StoredRun.Script script) {
    faultScheduler.onRunStart(engine.worker());
    return engine.start(what + "/" + volume.name() + "/" + ++ids, volume.name(), kind, script);
  }

  private StoredRun ended(StoredRun run, long gid) throws InterruptedException, IOException {
    run.await();
    outcomeChecker.check(run, gid);
    // The run was terminated externally, so it is restarted.
    boolean again = run.outcome().orElseThrow() instanceof SimulatedRunOutcome.Terminated;
    if (again && run.kind() == OperationKind.FULL_BACKUP && random.nextInt(4) > 0)
      backUp(replyChecker.volume(run.volume()));
    return run;
  }
}
