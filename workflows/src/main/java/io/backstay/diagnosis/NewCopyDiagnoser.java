package io.backstay.diagnosis;

import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.policy.DurationFormatter;
import io.backstay.wire.ReplicaReplacementInfo;
import io.backstay.wire.ReplicaReplacementInfo.DelayReason;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/** Says how the copies on a lost archive are being replaced, or why they are not. */
public final class NewCopyDiagnoser {
  private NewCopyDiagnoser() {}

  /**
   * Empty if neither a policy nor an operator has asked for new copies.
   *
   * @param isUp whether a server has answered since the worker's report, which may be 10 s old
   */
  public static Optional<Problem> diagnose(ReplicaReplacementInfo info, Predicate<String> isUp) {
    Optional<ReplicaReplacementInfo.DownServer> down =
        info.down().stream()
            .filter(server -> server.role() == Role.ARCHIVE && !isUp.test(server.server()))
            .findFirst();
    List<ReplicaReplacementInfo.WaitingVolumes> waiting =
        info.waiting().stream()
            .filter(volumes -> volumes.reason() != DelayReason.NO_POLICY)
            .toList();
    boolean isWorking = info.queued() + info.inFlight().size() > 0;
    if (down.isEmpty() || !isWorking && waiting.isEmpty() && info.completed() == 0)
      return Optional.empty();

    String archive = down.get().server();
    List<String> evidence = new ArrayList<>();
    if (isWorking)
      evidence.add(
          "new copies are being made: %d in flight, %d queued%s"
              .formatted(
                  info.inFlight().size(),
                  info.queued(),
                  info.secondsLeft()
                      .map(left -> ", about %s left".formatted(DurationFormatter.format(left)))
                      .orElse("")));
    waiting.forEach(volumes -> evidence.add(describeWaitingVolumes(volumes)));
    if (info.completed() > 0)
      evidence.add(
          "%s a new copy on another archive"
              .formatted(
                  info.completed() == 1 ? "1 volume has" : info.completed() + " volumes have"));
    String task =
        isWorking || !waiting.isEmpty()
            ? "to follow the repair: backstay repair status"
            : "if %1$s is permanently lost, run 'backstay server drain %1$s', so that no volume depends on it or has it as its primary archive"
                .formatted(archive);
    return Optional.of(
        new Problem(
            Problem.Kind.REPLICAS_REBUILDING,
            Problem.Subject.server(archive),
            down.get().lastSeen(),
            evidence,
            Remedy.manual(task),
            List.of(),
            List.of()));
  }

  /** For example, "no new copy of vol0, vol1 yet: ...". */
  public static String describeWaitingVolumes(ReplicaReplacementInfo.WaitingVolumes waiting) {
    List<String> names = waiting.volumes();
    String which =
        waiting.count() > names.size()
            ? "%s and %d more".formatted(names.getFirst(), waiting.count() - 1)
            : Names.formatFirstFew(names);
    return "no new copy of %s yet: %s".formatted(which, waiting.message());
  }
}
