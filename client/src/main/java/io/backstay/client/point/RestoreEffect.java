package io.backstay.client.point;

import io.backstay.client.connection.DryRunObstacles;
import io.backstay.client.connection.VolumeRecords;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusedException;
import io.backstay.model.Work;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.Plan;
import io.backstay.policy.PointSource;
import io.backstay.seam.DeviceFacts;
import io.backstay.wire.Command.ExamineTarget;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.workflow.core.Place;
import io.backstay.workflow.core.WhichPoint;
import io.backstay.workflow.restore.RestorePlan;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The effects of a restore.
 *
 * @param gapSeconds time from the point to the requested time; null if no time was requested
 * @param sizeBytes size of the volume at that point
 * @param target what is at the path now; empty if the path is not allowed
 * @param targetBytes current size of the target
 * @param needsOverwrite whether a restore is refused without {@code --overwrite}
 * @param obstacles reasons why the restore would be refused now, even with {@code --overwrite}
 * @param newer a newer point at another archive
 * @param away the primary archive, if it is unreachable and may have a later point
 */
public record RestoreEffect(
    String volume,
    long gid,
    Instant time,
    Double gapSeconds,
    String archive,
    long sizeBytes,
    String node,
    String path,
    Optional<DeviceFacts.Kind> target,
    long targetBytes,
    boolean needsOverwrite,
    List<Refusal> obstacles,
    Optional<PointSource.Newer> newer,
    Optional<String> away) {

  /** Makes the same choices as the run, and queries the server that would write the target. */
  static RestoreEffect of(
      Servers servers, String volume, WhichPoint which, String archive, Place to)
      throws RefusedException, IOException, InterruptedException {
    ProtectionRecord record = VolumeRecords.find(servers, volume);
    FoundPoint where = FoundPoint.of(servers, record, which, archive);
    ChosenPoint chosen = where.chosen();
    RestorePlan plan =
        RestorePlan.choose(
            new Plan.Head(true),
            servers.catalog(),
            record,
            where.archive(),
            chosen,
            to.node(),
            to.path(),
            0);
    List<DeviceFacts> found = new ArrayList<>(1);
    DryRunObstacles obstacles = new DryRunObstacles();
    obstacles.check(() -> found.add(found(servers, plan)));
    Optional<DeviceFacts> target = found.stream().findFirst();
    Point point = chosen.point();
    return new RestoreEffect(
        volume,
        point.gid(),
        point.time(),
        chosen.gap().map(ChosenPoint.Gap::seconds).orElse(null),
        plan.archive(),
        point.sizeBytes(),
        plan.node(),
        to.path(),
        target.map(DeviceFacts::kind),
        target.map(DeviceFacts::sizeBytes).orElse(0L),
        target.filter(facts -> !facts.empty()).isPresent(),
        obstacles.found(),
        where.source().newer(),
        where.source().away());
  }

  private static DeviceFacts found(Servers servers, RestorePlan plan)
      throws RefusedException, IOException, InterruptedException {
    String writer = plan.receiver().map(Work.Receiver::server).orElse(plan.archive());
    ExamineTarget ask = new ExamineTarget(plan.volume(), plan.gid(), plan.sizeBytes(), plan.path());
    return servers.ask(writer, ask, Reply.DeviceFound.class).facts();
  }
}
