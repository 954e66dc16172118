package io.backstay.client.point;

import io.backstay.client.connection.PreconditionErrors;
import io.backstay.client.connection.VolumeLookup;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Point;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.platform.DeviceInfo;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.Plan;
import io.backstay.policy.RestoreArchiveChoice;
import io.backstay.wire.Command.ExamineRestoreTarget;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.workflow.core.HostPath;
import io.backstay.workflow.core.PointSelector;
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
 * @param unreachable the primary archive, if it is unreachable and may have a later point
 */
public record RestorePreview(
    String volume,
    long gid,
    Instant time,
    Double gapSeconds,
    String archive,
    long sizeBytes,
    String host,
    String path,
    Optional<DeviceInfo.Kind> target,
    long targetBytes,
    boolean needsOverwrite,
    List<ErrorInfo> obstacles,
    Optional<RestoreArchiveChoice.NewerPoint> newer,
    Optional<String> unreachable) {

  /** Makes the same choices as the run, and queries the server that would write the target. */
  static RestorePreview of(
      ServerRpc servers, String volume, PointSelector which, String archive, HostPath to)
      throws BackstayException, IOException, InterruptedException {
    VolumeRecord record = VolumeLookup.require(servers, volume);
    LocatedPoint where = LocatedPoint.of(servers, record, which, archive);
    ChosenPoint chosen = where.chosen();
    RestorePlan plan =
        RestorePlan.choose(
            new Plan.Head(true),
            servers.fetchCatalog(),
            record,
            where.archive(),
            chosen,
            to.host(),
            to.path(),
            0);
    List<DeviceInfo> found = new ArrayList<>(1);
    PreconditionErrors obstacles = new PreconditionErrors();
    obstacles.runAndCollect(() -> found.add(inspectTarget(servers, plan)));
    Optional<DeviceInfo> target = found.stream().findFirst();
    Point point = chosen.point();
    return new RestorePreview(
        volume,
        point.gid(),
        point.time(),
        chosen.gap().map(ChosenPoint.GapToRequestedTime::seconds).orElse(null),
        plan.archive(),
        point.sizeBytes(),
        plan.host(),
        to.path(),
        target.map(DeviceInfo::kind),
        target.map(DeviceInfo::sizeBytes).orElse(0L),
        target.filter(info -> !info.empty()).isPresent(),
        obstacles.errors(),
        where.source().newer(),
        where.source().unreachable());
  }

  private static DeviceInfo inspectTarget(ServerRpc servers, RestorePlan plan)
      throws BackstayException, IOException, InterruptedException {
    String writer = plan.receiver().map(Work.RestoreReceiver::server).orElse(plan.archive());
    ExamineRestoreTarget command =
        new ExamineRestoreTarget(plan.volume(), plan.gid(), plan.sizeBytes(), plan.path());
    return servers.query(writer, command, Reply.DeviceFound.class).info();
  }
}
