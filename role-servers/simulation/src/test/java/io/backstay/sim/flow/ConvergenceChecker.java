package io.backstay.sim.flow;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.chain.Diff;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Point;
import io.backstay.model.WorkResult;
import io.backstay.sim.FakeWorkflowEngine;
import io.backstay.sim.InvariantViolation;
import io.backstay.sim.SimulatedGroup;
import io.backstay.sim.SimulatedHost;
import io.backstay.sim.SimulatedRunOutcome;
import io.backstay.sim.SimulatedServer;
import io.backstay.sim.StoredRun;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;
import java.util.random.RandomGenerator;

/**
 * The required state after the last fault (invariant 6): all archives of a volume follow its log,
 * all promised points can be restored, and all restored data is correct.
 */
final class ConvergenceChecker {
  private static final Duration SERVES_WITHIN = Duration.ofHours(1);
  private static final Duration ARRIVES_WITHIN = Duration.ofHours(2);

  /** The exports stay open until they are closed explicitly. */
  private static final Duration EXPORT_DURATION = Duration.ofDays(100);

  private final SimulatedGroup group;
  private final FakeWorkflowEngine engine;
  private final OperatorWorkload operators;
  private final DurabilityChecker durabilityChecker;
  private final ExportWorkload exportWorkload;
  private final ClockModel clocks;
  private final SimulationLength length;
  private final RandomGenerator random;

  ConvergenceChecker(
      SimulatedGroup group,
      FakeWorkflowEngine engine,
      OperatorWorkload operators,
      DurabilityChecker durabilityChecker,
      ExportWorkload exportWorkload,
      ClockModel clocks,
      SimulationLength length) {
    this.group = group;
    this.engine = engine;
    this.operators = operators;
    this.durabilityChecker = durabilityChecker;
    this.exportWorkload = exportWorkload;
    this.clocks = clocks;
    this.length = length;
    this.random = group.scheduler().splitRandom();
  }

  interface Condition {
    boolean holds() throws IOException, InterruptedException;
  }

  void await(String what, Duration atMost, Condition condition)
      throws IOException, InterruptedException {
    long until = group.scheduler().nanos() + atMost.toNanos();
    while (!condition.holds()) {
      if (group.scheduler().nanos() > until)
        throw new InvariantViolation(
            "9",
            "%s: not so after %s; open are %s; servers %s\n%s"
                .formatted(what, atMost, open(), starts(), group.scheduler().stacks()));
      group.scheduler().sleep(Duration.ofSeconds(5).toNanos());
    }
  }

  private List<StoredRun> open() {
    return engine.runs().stream().filter(StoredRun::isOpen).toList();
  }

  private List<String> starts() {
    return group.servers().stream()
        .map(server ->
            server.name()
                + (server.isServing() ? " serves" : " does not: " + server.startFailure()))
        .toList();
  }

  /**
   * @param restores number of restores of each volume from each archive
   */
  void settle(List<FlowVolumeModel> volumes, int restores)
      throws IOException, InterruptedException {
    await(
        "all servers serve",
        SERVES_WITHIN,
        () -> group.servers().stream().allMatch(SimulatedServer::isServing));
    for (FlowVolumeModel volume : volumes)
      for (StorageCopyModel copyModel : volume.storageCopies())
        await(
            "%s is served at %s".formatted(volume.name(), copyModel.storage()),
            SERVES_WITHIN,
            () -> group.export(group.server(copyModel.storage()), volume.name()).isPresent());
    // Operations of a terminated run may still send an image between any two of the following
    // steps.
    nothingRuns(volumes);
    for (FlowVolumeModel volume : volumes) {
      operators.placementWorkload().settle(volume);
      await(
          "both storages have the same bytes of " + volume.name(),
          SERVES_WITHIN,
          () -> operators.placementWorkload().isMirrored(volume));
    }
    for (FlowVolumeModel volume : volumes) follow(volume);
    for (FlowVolumeModel volume : volumes) {
      Cut last = arrived(volume);
      for (String archive : volume.record().archives()) judgeNewest(volume, archive, last);
    }
    for (FlowVolumeModel volume : volumes) {
      operators.archiveWorkload().settle(volume);
      for (String archive : volume.record().allArchives()) {
        restoreSome(volume, archive, restores);
        judgeTimes(volume, archive);
      }
      await("the spools are empty", ARRIVES_WITHIN, () -> spooled(volume).isEmpty());
    }
    nothingRuns(volumes);
  }

  /** Gives each archive an image of the storage's current session. */
  private void follow(FlowVolumeModel volume) throws IOException, InterruptedException {
    StoredRun snapshot = operators.snapshot(volume);
    // If no archive was following the log, protection has now been started. But writes that were
    // still in flight may have caused another overflow since.
    while (isUnprotected(snapshot)) snapshot = operators.snapshot(volume);
    Cut cut = done(snapshot, WorkResult.SnapshotMade.class).cut();
    for (String archive : volume.record().archives()) {
      if (images(volume, archive, cut.session()).isEmpty())
        done(operators.backUp(volume, archive), WorkResult.BackedUp.class);
      else repairHole(volume, archive, cut.session());
    }
  }

  /**
   * A snapshot that each archive can get. If the log was discarded because of in-flight writes, a
   * new log is started.
   */
  private Cut newest(FlowVolumeModel volume) throws IOException, InterruptedException {
    StoredRun run = operators.snapshot(volume);
    while (!isFollowed(volume, run)) {
      follow(volume);
      run = operators.snapshot(volume);
    }
    return done(run, WorkResult.SnapshotMade.class).cut();
  }

  /**
   * A snapshot that each archive has. Diffs that a standby sent before a cancelled change of the
   * target may arrive late.
   */
  private Cut arrived(FlowVolumeModel volume) throws IOException, InterruptedException {
    for (int more = volume.storageCopies().size(); ; more--) {
      Cut last = newest(volume);
      for (String archive : volume.record().archives())
        await(
            "%s of %s is restorable at %s".formatted(last, volume.name(), archive),
            ARRIVES_WITHIN,
            () -> isListed(volume, archive, last));
      if (more == 0 || !operators.placementWorkload().backUpTarget(volume)) return last;
    }
  }

  private boolean isFollowed(FlowVolumeModel volume, StoredRun snapshot) throws IOException {
    if (!(snapshot.outcome().orElseThrow() instanceof SimulatedRunOutcome.Done)) return false;
    int session = done(snapshot, WorkResult.SnapshotMade.class).cut().session();
    for (String archive : volume.record().archives())
      if (images(volume, archive, session).isEmpty()) return false;
    return true;
  }

  /**
   * Closes a gap: log was lost together with a proxy's disk, or is older than the record that names
   * this archive. The archive reports this, and the next full backup continues after it.
   */
  private void repairHole(FlowVolumeModel volume, String archive, int session)
      throws IOException, InterruptedException {
    if (durabilityChecker.possiblyLostGids(volume, session).isEmpty()
        && volume.hasAlwaysReceivedLog(archive)) return;
    StoredRun snapshot = operators.snapshot(volume);
    // Another overflow has ended the session, so its gaps no longer matter.
    if (isUnprotected(snapshot)) return;
    Cut probe = done(snapshot, WorkResult.SnapshotMade.class).cut();
    await(
        "%s of %s is restorable at %s, or the gap is reported"
            .formatted(probe, volume.name(), archive),
        ARRIVES_WITHIN,
        () ->
            isListed(volume, archive, probe) || operators.stallReason(volume, archive).isPresent());
    Optional<String> missing = operators.stallReason(volume, archive);
    if (missing.isEmpty()) return;
    group.trace("%s says of %s: %s".formatted(archive, volume.name(), missing.get()));
    done(operators.backUp(volume, archive), WorkResult.BackedUp.class);
  }

  private static boolean isUnprotected(StoredRun snapshot) {
    return snapshot.outcome().orElseThrow() instanceof SimulatedRunOutcome.Refused(ErrorInfo error)
        && error.code() == ErrorCode.NOT_PROTECTED;
  }

  private boolean isListed(FlowVolumeModel volume, String archive, Cut cut)
      throws InterruptedException {
    return clean(operators.listPoints(volume, archive)).contains(cut.gid());
  }

  private static <T> T done(StoredRun run, Class<T> type) {
    if (run.outcome().orElseThrow() instanceof SimulatedRunOutcome.Done(Object result))
      return type.cast(result);
    throw new InvariantViolation("9", "%s ended as %s".formatted(run, run.outcome().get()));
  }

  /** An image that is correct once the log between two gids is applied. */
  private record BaseImage(long begin, long end) {
    /**
     * @param lost diffs that may be lost everywhere
     */
    boolean canReach(long gid, NavigableSet<Long> lost) {
      return end <= gid && lost.subSet(begin, false, Math.max(begin, gid), true).isEmpty();
    }
  }

  /**
   * Images of a session at an archive. Omits an image that arrived after a newer one, because the
   * archive may already have deleted the diffs between them.
   */
  private List<BaseImage> images(FlowVolumeModel volume, String archive, int session)
      throws IOException {
    List<BaseImage> bases = new ArrayList<>();
    Optional<JsonNode> meta =
        group.server(archive).host().metadata("metadata", "volumes", volume.name());
    if (meta.isEmpty()) return bases;
    long firstSerialOfNewer = Long.MAX_VALUE;
    for (JsonNode image : meta.get().path("images").valueStream().toList().reversed()) {
      if (image.get("serial").asLong() > firstSerialOfNewer) continue;
      firstSerialOfNewer = image.get("serial").asLong();
      JsonNode base = image.path("base");
      if (base.path("session").path("number").asInt(-1) == session)
        bases.add(new BaseImage(base.at("/begin/gid").asLong(), base.at("/end/gid").asLong()));
    }
    return bases;
  }

  private void judgeNewest(FlowVolumeModel volume, String archive, Cut last)
      throws IOException, InterruptedException {
    long newest = clean(operators.listPoints(volume, archive)).last();
    if (!volume.issuerOf(newest).equals(volume.target()))
      throw new InvariantViolation(
          "R8",
          "the newest point at %s is gid %d of %s from %s; %s is the target and has %s"
              .formatted(
                  archive,
                  newest,
                  volume.name(),
                  volume.issuerOf(newest).storage(),
                  volume.record().storage(),
                  last));
    if (!volume.hasAlwaysReceivedLog(archive)) return;
    // A proxy that was offline may send older diffs only now.
    await(
        "the promised points of %s are restorable at %s".formatted(volume.name(), archive),
        ARRIVES_WITHIN,
        () -> notYet(volume, archive, last.session()).isEmpty());
  }

  /**
   * Promised snapshots of the session that cannot be restored, although there is an image for them.
   */
  private List<Long> notYet(FlowVolumeModel volume, String archive, int session)
      throws IOException, InterruptedException {
    TreeSet<Long> listed = clean(operators.listPoints(volume, archive));
    List<BaseImage> images = images(volume, archive, session);
    NavigableSet<Long> lost = durabilityChecker.possiblyLostGids(volume, session);
    return volume.gidHistoryOf(session).promisedGids(session).stream()
        .filter(gid -> images.stream().anyMatch(base -> base.canReach(gid, lost)))
        .filter(gid -> !listed.contains(gid) && !volume.listings().mayBeGone(archive, gid))
        .toList();
  }

  private static TreeSet<Long> clean(List<Point> points) {
    TreeSet<Long> gids = new TreeSet<>();
    for (Point point : points) if (point.clean()) gids.add(point.gid());
    return gids;
  }

  private void restoreSome(FlowVolumeModel volume, String archive, int many)
      throws IOException, InterruptedException {
    List<Long> gids = new ArrayList<>(clean(operators.listPoints(volume, archive)));
    List<Long> some = new ArrayList<>(List.of(gids.removeLast()));
    while (!gids.isEmpty() && some.size() < many)
      some.add(gids.remove(random.nextInt(gids.size())));
    for (long gid : some) done(operators.restore(volume, archive, gid), WorkResult.Restored.class);
  }

  private void judgeTimes(FlowVolumeModel volume, String archive) throws InterruptedException {
    List<Point> points =
        operators.listPoints(volume, archive).stream().filter(Point::clean).toList();
    for (int i = 0; i < points.size(); i++) {
      // If two cuts have the same time, the later one shows the volume at that time.
      boolean isLast =
          i + 1 == points.size() || !points.get(i + 1).time().equals(points.get(i).time());
      SimulatedHost storage = group.server(volume.issuerOf(points.get(i).gid()).storage()).host();
      if (isLast) clocks.checkPointTime(volume, storage, archive, points.get(i));
    }
  }

  /** Exports some points of the volumes, and uses them. */
  void openExports(List<FlowVolumeModel> volumes) throws IOException, InterruptedException {
    for (FlowVolumeModel volume : volumes) {
      for (String archive : volume.record().allArchives()) {
        if (random.nextInt(length.volumesPerExport()) > 0) continue;
        List<Long> gids = new ArrayList<>(clean(operators.listPoints(volume, archive)));
        long gid = gids.get(random.nextInt(gids.size()));
        if (!operators.export(volume, archive, gid, EXPORT_DURATION))
          throw new InvariantViolation(
              "9", "gid %d of %s at %s is not served".formatted(gid, volume.name(), archive));
      }
    }
    await("the exports are compared", SERVES_WITHIN, exportWorkload::areCompared);
  }

  /** Checks that the exports are served again with their data, and closes them. */
  void checkAndCloseExports() throws IOException, InterruptedException {
    await("the exports are compared again", SERVES_WITHIN, exportWorkload::areCompared);
    exportWorkload.closeEarly();
    await("the exports are closed", SERVES_WITHIN, exportWorkload::areClosed);
    exportWorkload.closeOrphans();
    exportWorkload.requireNothingHeld();
  }

  /** Wdiffs that proxies still have. */
  private List<String> spooled(FlowVolumeModel volume) throws IOException {
    List<String> all = new ArrayList<>();
    for (String proxy : volume.firstRecord().shipping().orElseThrow().proxies()) {
      group.server(proxy).host().list("volumes", volume.name(), "spool").stream()
          .filter(name -> Diff.parseFileName(name).isPresent())
          .forEach(all::add);
    }
    return all;
  }

  private void nothingRuns(List<FlowVolumeModel> volumes) throws IOException, InterruptedException {
    for (FlowVolumeModel volume : volumes) {
      List<String> servers = new ArrayList<>(volume.record().allArchives());
      volume.storageCopies().forEach(copyModel -> servers.add(copyModel.storage()));
      for (String server : servers)
        await(
            "nothing runs on %s at %s".formatted(volume.name(), server),
            Duration.ofHours(2),
            () -> running(volume, server).isEmpty());
    }
  }

  private List<String> running(FlowVolumeModel volume, String server) throws IOException {
    List<String> running = new ArrayList<>();
    Optional<JsonNode> meta =
        group.server(server).host().metadata("metadata", "volumes", volume.name());
    if (meta.isEmpty()) return running;
    for (JsonNode entry : meta.get().get("ledger").get("entries"))
      if (entry.get("state").asText().equals("RUNNING")) running.add(entry.toString());
    return running;
  }
}
