package io.backstay.sim.flow;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationKind;
import io.backstay.model.Point;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WorkResult;
import io.backstay.sim.Chaos;
import io.backstay.sim.Engine;
import io.backstay.sim.SimulatedGroup;
import io.backstay.sim.SimulatedServer;
import io.backstay.sim.SimulationResult;
import io.backstay.sim.StoredRun;
import io.backstay.sim.Violation;
import io.backstay.wire.Command;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;

/** Simulated users who start random runs and check their results. */
final class Operators {
  /**
   * No run may end with one of these codes, whatever the faults are: they mean wrong data or a bug.
   */
  private static final Set<ErrorCode> NEVER =
      EnumSet.of(
          ErrorCode.CORRUPT,
          ErrorCode.VERIFICATION_FAILED,
          ErrorCode.VERSION_CONFLICT,
          ErrorCode.BAD_INPUT,
          ErrorCode.GRANT_REQUIRED,
          ErrorCode.TARGET_CHANGED,
          ErrorCode.NOT_EMPTY,
          ErrorCode.TOO_SMALL,
          ErrorCode.UNKNOWN_VOLUME);

  private static final Duration EXPORTED_FOR = Duration.ofMinutes(20);
  private static final int LISTED_WITHIN_TRIES = 5;

  private final SimulatedGroup group;
  private final Engine engine;
  private final Chaos chaos;
  private final FlowScripts scripts;
  private final Promises promises;
  private final Restores restores;
  private final Loans loans;
  private final List<FlowVolume> volumes;
  private final RandomGenerator random;
  private final Settings settings;
  private final Movers movers;
  private final Curators curators;
  private int ids;

  /**
   * @param settings changes the settings of the volumes in some worlds
   */
  Operators(
      SimulatedGroup group,
      Engine engine,
      Chaos chaos,
      FlowScripts scripts,
      Promises promises,
      Restores restores,
      Loans loans,
      List<FlowVolume> volumes,
      Settings settings,
      Movers movers,
      Clocks clocks) {
    this.movers = movers;
    this.settings = settings;
    this.group = group;
    this.engine = engine;
    this.chaos = chaos;
    this.scripts = scripts;
    this.promises = promises;
    this.restores = restores;
    this.loans = loans;
    this.volumes = volumes;
    this.random = group.scheduler().splitRandom();
    this.curators = new Curators(group, this, chaos, scripts, clocks);
    movers.with(this);
  }

  Curators curators() {
    return curators;
  }

  Movers movers() {
    return movers;
  }

  /** Starts this number of runs, one after the other. */
  void act(int runs, long pauseNanosMax) throws InterruptedException, IOException {
    for (int i = 0; i < runs; i++) {
      group.scheduler().sleep(random.nextLong(pauseNanosMax) + 1);
      FlowVolume volume = any(volumes);
      if (settings.isTime()) set(volume);
      if (movers.isTime()) movers.act(volume);
      act(volume);
    }
  }

  private void set(FlowVolume volume) throws InterruptedException {
    UnaryOperator<VolumeRecord> next = settings.next(volume.first());
    volume.mayHave(next.apply(volume.record()));
    ended(
        start(
            "set-volume",
            volume,
            OperationKind.SET_VOLUME,
            scripts.setVolume(volume.name(), next, now -> List.of(now.storage()))));
  }

  private void act(FlowVolume volume) throws InterruptedException, IOException {
    if (random.nextInt(5) == 0) {
      curators.act(volume);
      return;
    }
    String archive = any(volume.record().allArchives());
    String fed = any(volume.record().archives());
    List<Long> gids = volume.listings().of(archive);
    int choice = random.nextInt(100);
    if (choice < 34) snapshot(volume);
    else if (choice < 45 || gids.isEmpty() && choice < 70) backUpAndRestore(volume, fed);
    else if (choice < 48) reset(volume, fed);
    else if (choice < 50) list(volume, archive);
    else if (choice < 53) kick(volume);
    else if (gids.isEmpty()) list(volume, archive);
    else if (choice < 67) restore(volume, archive, any(gids));
    else if (choice < 70) verify(volume, archive, any(gids));
    else if (choice < 80) export(volume, archive, any(gids), EXPORTED_FOR);
    else if (choice < 87) apply(volume, archive, gids);
    else if (choice < 94) merge(volume, archive, any(gids), any(gids));
    else if (choice < 96) delete(volume, archive, any(gids));
    else keep(volume, archive, any(gids), random.nextInt(3) == 0);
  }

  StoredRun add(FlowVolume volume) throws InterruptedException {
    return ended(
        start("add-volume", volume, OperationKind.ADD_VOLUME, scripts.addVolume(volume.record())));
  }

  /** Takes a snapshot. If no archive follows the log, starts the protection first. */
  StoredRun snapshot(FlowVolume volume) throws InterruptedException {
    Optional<String> label = random.nextBoolean() ? Optional.of("label " + ids) : Optional.empty();
    StoredRun run =
        ended(
            start(
                "snapshot",
                volume,
                OperationKind.SNAPSHOT,
                scripts.snapshot(volume.record(), label)));
    boolean follows =
        !(run.outcome().orElseThrow() instanceof SimulationResult.Refused(ErrorInfo error)
            && error.code() == ErrorCode.NOT_PROTECTED);
    if (!follows) protectAgain(volume, any(volume.record().archives()));
    return run;
  }

  /** Makes a hash backup if possible, otherwise a full backup. */
  private void protectAgain(FlowVolume volume, String archive) throws InterruptedException {
    StoredRun run = hash(volume, archive);
    if (!(run.outcome().orElseThrow() instanceof SimulationResult.Done)) backUp(volume, archive);
  }

  /** Discards log that no archive has, and continues with a hash backup. */
  void reset(FlowVolume volume, String archive) throws InterruptedException {
    GidHistory history = volume.target().generations();
    int session = history.session();
    history.reset(session);
    try {
      group
          .operators()
          .call(volume.record().storage(), new Command.ResetVolume(volume.name(), session));
    } catch (UnreachableException e) {
      return; // or the volume was reset, and the answer was lost
    }
    protectAgain(volume, archive);
  }

  private StoredRun hash(FlowVolume volume, String archive) throws InterruptedException {
    return hash(volume, volume.record().storage(), archive);
  }

  StoredRun hash(FlowVolume volume, String storage, String archive) throws InterruptedException {
    chaos.works(random.nextBoolean() ? archive : storage);
    return ended(
        start(
            "hash-backup",
            volume,
            OperationKind.HASH_BACKUP,
            scripts.hashBackup(storage, archive, anyRate(volume))));
  }

  StoredRun backUp(FlowVolume volume, String archive) throws InterruptedException {
    return backUp(volume, volume.record().storage(), archive);
  }

  StoredRun backUp(FlowVolume volume, String storage, String archive) throws InterruptedException {
    chaos.works(random.nextBoolean() ? archive : storage);
    return ended(
        start(
            "full-backup",
            volume,
            OperationKind.FULL_BACKUP,
            scripts.fullBackup(storage, archive, anyRate(volume))));
  }

  /** Makes a backup and restores its point immediately. */
  private void backUpAndRestore(FlowVolume volume, String archive)
      throws InterruptedException, IOException {
    StoredRun run = random.nextInt(3) == 0 ? hash(volume, archive) : backUp(volume, archive);
    if (!(run.outcome().orElseThrow() instanceof SimulationResult.Done(WorkResult.BackedUp done)))
      return;
    for (int i = 0; i < LISTED_WITHIN_TRIES; i++) {
      boolean listed = list(volume, archive).stream().anyMatch(point -> isAt(point, done.gid()));
      if (listed) {
        restore(volume, archive, done.gid());
        return;
      }
      group.scheduler().sleep(Duration.ofSeconds(3).toNanos());
    }
  }

  private static boolean isAt(Point point, long gid) {
    return point.clean() && point.gid() == gid;
  }

  /** A rate slow enough to leave time for clients and faults, or no limit. */
  long anyRate(FlowVolume volume) {
    if (random.nextInt(3) == 0) return 0;
    double seconds = Math.exp(random.nextDouble() * 5 - 1);
    return Math.max(4096, (long) (volume.record().sizeBytes() / seconds));
  }

  /** The archive's restorable points; none if it does not answer. */
  List<Point> list(FlowVolume volume, String archive) throws InterruptedException {
    StoredRun run =
        ended(start("list", volume, OperationKind.VERIFY, scripts.points(volume.name(), archive)));
    if (run.outcome().orElseThrow() instanceof SimulationResult.Done(List<?> points))
      return points.stream().map(Point.class::cast).toList();
    return List.of();
  }

  void kick(FlowVolume volume) throws InterruptedException {
    ended(start("kick", volume, OperationKind.VERIFY, scripts.kick(volume.record())));
  }

  StoredRun restore(FlowVolume volume, String archive, long gid)
      throws InterruptedException, IOException {
    SimulatedServer from = group.server(archive);
    SimulatedServer onto = random.nextInt(3) == 0 ? group.server(volume.record().storage()) : from;
    String path = "/restore/t" + ++ids;
    StoredRun run =
        start(
            "restore",
            volume,
            OperationKind.RESTORE,
            scripts.restore(volume.record(), archive, gid, onto, path));
    run.await();
    if (run.outcome().orElseThrow() instanceof SimulationResult.Done(WorkResult.Restored done))
      restores.compare(volume, done.gid(), onto.node(), path, archive);
    else requireThere(run, volume, archive, gid);
    return ended(run);
  }

  StoredRun verify(FlowVolume volume, String archive, long gid) throws InterruptedException {
    StoredRun run = start("verify", volume, OperationKind.VERIFY, scripts.verify(archive, gid));
    run.await();
    requireThere(run, volume, archive, gid);
    return ended(run);
  }

  private void requireThere(StoredRun run, FlowVolume volume, String archive, long gid) {
    boolean gone =
        run.outcome().orElseThrow() instanceof SimulationResult.Refused(ErrorInfo error)
            && error.code() == ErrorCode.POINT_NOT_FOUND;
    if (gone && !promises.mayBeGone(archive, volume, gid))
      throw new Violation(
          "3",
          "gid %d of %s was listed at %s, and %s ended as %s"
              .formatted(gid, volume.name(), archive, run, run.outcome().get()));
  }

  /** Exports a point for a while. Returns whether it is served. */
  boolean export(FlowVolume volume, String archive, long gid, Duration atMost)
      throws InterruptedException {
    Loans.Opening opening = loans.open(volume, archive, gid);
    opening.run().await();
    requireThere(opening.run(), volume, archive, gid);
    boolean open = loans.opened(opening, atMost);
    ended(opening.run());
    return open;
  }

  /** The reason why the archive's copy of the volume is not advancing, if it reports one. */
  Optional<String> missing(FlowVolume volume, String archive) throws InterruptedException {
    StoredRun run =
        ended(
            start(
                "missing", volume, OperationKind.VERIFY, scripts.missing(volume.name(), archive)));
    return run.outcome().orElseThrow() instanceof SimulationResult.Done(Optional<?> said)
        ? said.map(String.class::cast)
        : Optional.empty();
  }

  /** Sometimes runs with a concurrent reader, or with a fault at the archive. */
  private void apply(FlowVolume volume, String archive, List<Long> gids)
      throws InterruptedException, IOException {
    long gid = any(gids);
    chaos.works(archive);
    StoredRun run =
        start("apply", volume, OperationKind.APPLY, scripts.apply(volume.name(), archive, gid));
    if (random.nextInt(3) == 0) restore(volume, archive, any(gids));
    ended(run);
  }

  private void merge(FlowVolume volume, String archive, long one, long other)
      throws InterruptedException {
    if (one == other) return;
    chaos.works(archive);
    ended(
        start(
            "merge",
            volume,
            OperationKind.MERGE,
            scripts.merge(volume.name(), archive, Math.min(one, other), Math.max(one, other))));
  }

  private void delete(FlowVolume volume, String archive, long gid) throws InterruptedException {
    ended(
        start(
            "delete-point",
            volume,
            OperationKind.DELETE_POINT,
            scripts.deletePoint(volume.name(), archive, gid)));
  }

  private void keep(FlowVolume volume, String archive, long gid, boolean kept)
      throws InterruptedException {
    ended(
        start(
            "keep", volume, OperationKind.VERIFY, scripts.keep(volume.name(), archive, gid, kept)));
  }

  StoredRun start(String what, FlowVolume volume, OperationKind kind, StoredRun.Script script) {
    chaos.runBegins(engine.worker());
    return engine.start(what + "/" + volume.name() + "/" + ++ids, volume.name(), kind, script);
  }

  StoredRun ended(StoredRun run) throws InterruptedException {
    run.await();
    String what = run.workflowId().substring(0, run.workflowId().indexOf('/'));
    promises.count(what + " " + word(run.outcome().orElseThrow()));
    if (run.outcome().get() instanceof SimulationResult.Refused(ErrorInfo error)
        && NEVER.contains(error.code()))
      throw new Violation("9", "%s ended as %s".formatted(run, error));
    return run;
  }

  private static String word(SimulationResult outcome) {
    return switch (outcome) {
      case SimulationResult.Done done -> "done";
      case SimulationResult.Refused(ErrorInfo error) -> error.code().externalName();
      case SimulationResult.Cancelled cancelled -> "cancelled";
      case SimulationResult.Terminated terminated -> "terminated";
    };
  }

  private <T> T any(List<T> some) {
    return some.get(random.nextInt(some.size()));
  }
}
