package io.backstay.sim.flow;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationKind;
import io.backstay.model.Point;
import io.backstay.model.PointRemovalPreview;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.WorkResult;
import io.backstay.sim.FaultScheduler;
import io.backstay.sim.InvariantViolation;
import io.backstay.sim.SimulatedGroup;
import io.backstay.sim.SimulatedHost;
import io.backstay.sim.SimulatedRunOutcome;
import io.backstay.sim.StoredRun;
import java.time.Duration;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;

/**
 * Simulated operators who replicate points to other archives and remove old ones (rules R1, R2, T1
 * and T2).
 */
final class ArchiveWorkload {
  /** Longer than the period in which points are always kept, so that the policy matters. */
  private static final int DAYS = 9;

  private final SimulatedGroup group;
  private final OperatorWorkload operators;
  private final FaultScheduler faultScheduler;
  private final FlowWorkflowScripts scripts;
  private final ClockModel clocks;
  private final RandomGenerator random;

  ArchiveWorkload(
      SimulatedGroup group,
      OperatorWorkload operators,
      FaultScheduler faultScheduler,
      FlowWorkflowScripts scripts,
      ClockModel clocks) {
    this.group = group;
    this.operators = operators;
    this.faultScheduler = faultScheduler;
    this.scripts = scripts;
    this.clocks = clocks;
    this.random = group.scheduler().splitRandom();
  }

  void runRandomOperation(FlowVolumeModel volume) throws InterruptedException {
    List<String> copies = volume.record().allArchives();
    String one = any(copies);
    if (copies.size() > 1 && random.nextBoolean()) {
      String from = random.nextInt(4) > 0 ? volume.record().primary() : one;
      String to = any(copies.stream().filter(copy -> !copy.equals(from)).toList());
      replicate(volume, from, to, operators.randomRate(volume));
      return;
    }
    if (random.nextInt(6) == 0) advanceDays(volume);
    setRetention(volume, one, anyPolicy());
    retain(volume, one);
  }

  StoredRun replicate(FlowVolumeModel volume, String from, String to, long bytesPerSecondMax)
      throws InterruptedException {
    faultScheduler.beforeAtomicWork(random.nextBoolean() ? from : to);
    return operators.awaitEnd(
        operators.start(
            "replicate",
            volume,
            OperationKind.REPLICATE,
            scripts.replicate(from, to, bytesPerSecondMax)));
  }

  private StoredRun setRetention(FlowVolumeModel volume, String archive, RetentionPolicy policy)
      throws InterruptedException {
    return operators.awaitEnd(
        operators.start(
            "set-retention",
            volume,
            OperationKind.SET_RETENTION,
            scripts.setRetention(volume.name(), archive, policy)));
  }

  private StoredRun retain(FlowVolumeModel volume, String archive) throws InterruptedException {
    faultScheduler.beforeAtomicWork(archive);
    return operators.awaitEnd(
        operators.start("retain", volume, OperationKind.RETAIN, scripts.retain(archive)));
  }

  /** Lets enough days pass that only the policy decides about the oldest points. */
  private void advanceDays(FlowVolumeModel volume) throws InterruptedException {
    SimulatedHost storage = group.server(volume.record().storage()).host();
    for (int i = 0; i < DAYS && clocks.advanceDay(storage); i++) operators.snapshot(volume);
  }

  private RetentionPolicy anyPolicy() {
    return new RetentionPolicy(
        1 + random.nextInt(6),
        Duration.ofSeconds(random.nextBoolean() ? 0 : random.nextInt(300)),
        random.nextInt(3),
        random.nextInt(3),
        0,
        random.nextInt(2),
        0,
        ZoneId.of(random.nextBoolean() ? "Europe/Berlin" : "UTC"));
  }

  /**
   * All archives get the newest point, and one of them removes all points that its policy does not
   * keep.
   */
  void settle(FlowVolumeModel volume) throws InterruptedException {
    String primary = volume.record().primary();
    for (String copy : volume.record().allArchives()) {
      if (copy.equals(primary)) continue;
      operators.placementWorkload().addToArchive(volume, copy);
      WorkResult.Replicated done =
          done(replicate(volume, primary, copy, 0), WorkResult.Replicated.class);
      if (gids(volume, copy).contains(done.gid())) continue;
      throw new InvariantViolation(
          "9", "%s has no gid %d of %s".formatted(copy, done.gid(), volume.name()));
    }
    if (random.nextInt(3) == 0) requireRetained(volume, any(volume.record().allArchives()));
  }

  private void requireRetained(FlowVolumeModel volume, String archive) throws InterruptedException {
    done(setRetention(volume, archive, anyPolicy()), WorkResult.RetentionSet.class);
    PointRemovalPreview plan =
        done(
            operators.awaitEnd(
                operators.start(
                    "plan-retention",
                    volume,
                    OperationKind.VERIFY,
                    scripts.planRetention(volume.name(), archive))),
            PointRemovalPreview.class);
    // Points that arrived after the plan was made are not in its rows.
    List<Long> before = gids(volume, archive);
    Set<Long> staying =
        plan.rows().stream()
            .filter(PointRemovalPreview.Row::isRetained)
            .flatMap(row -> before.stream().filter(row::containsGid))
            .collect(Collectors.toSet());
    StoredRun run = retain(volume, archive);
    // While the clocks differ too much, no point expires (rule T3).
    if (run.outcome().orElseThrow() instanceof SimulatedRunOutcome.Refused(ErrorInfo error)
        && error.code() == ErrorCode.CLOCK_SKEW) return;
    WorkResult.Retained retained = done(run, WorkResult.Retained.class);
    // There may be newer points by now.
    long newest = staying.stream().reduce(0L, Math::max);
    Set<Long> left =
        gids(volume, archive).stream().filter(gid -> gid <= newest).collect(Collectors.toSet());
    // If the policy keeps the newest N points, one that arrives after the plan displaces another.
    boolean isPlanOutdated = retained.kept() + retained.removed() > plan.kept() + plan.removed();
    if (isPlanOutdated && staying.containsAll(left)) return;
    if (!left.equals(staying) || (plan.nextGid().isEmpty() && left.size() != plan.kept()))
      throw new InvariantViolation(
          "T2",
          "%s has points %s of %s, of %s should stay %s"
              .formatted(archive, sorted(left), volume.name(), plan, sorted(staying)));
  }

  private static List<Long> sorted(Set<Long> gids) {
    return gids.stream().sorted().toList();
  }

  private List<Long> gids(FlowVolumeModel volume, String archive) throws InterruptedException {
    List<Long> gids = new ArrayList<>();
    for (Point point : operators.listPoints(volume, archive))
      if (point.clean()) gids.add(point.gid());
    return gids;
  }

  private static <T> T done(StoredRun run, Class<T> type) {
    if (run.outcome().orElseThrow() instanceof SimulatedRunOutcome.Done(Object result))
      return type.cast(result);
    throw new InvariantViolation("9", "%s ended as %s".formatted(run, run.outcome().get()));
  }

  private <T> T any(List<T> some) {
    return some.get(random.nextInt(some.size()));
  }
}
