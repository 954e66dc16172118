package io.backstay.point;

import io.backstay.command.DryRunObstacles;
import io.backstay.command.GroupConnection;
import io.backstay.command.VolumeRecords;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusedException;
import io.backstay.model.Work;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.Plan;
import io.backstay.policy.PointSource;
import io.backstay.policy.RestorePlan;
import io.backstay.seam.DeviceFacts;
import io.backstay.terminal.Quantity;
import io.backstay.wire.Command.ExamineTarget;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.workflow.Place;
import io.backstay.workflow.WhichPoint;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The effects of a restore.
 *
 * @param gapSeconds from the point to the requested time; null if no time was requested
 * @param sizeBytes of the volume at that point
 * @param target present content of the path; empty if the path itself would be refused
 * @param targetBytes its size
 * @param needsOverwrite whether a restore is refused without {@code --overwrite}
 * @param obstacles reasons why the restore would be refused now, even with {@code --overwrite}
 * @param newer a newer point, at another archive than the one that was named
 * @param away the primary archive, if it does not answer and may have a later point
 */
record RestoreEffect(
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

  /** Makes the same choices as the run, and asks the server that would write. */
  static RestoreEffect of(
      Servers servers, String volume, WhichPoint which, String archive, Place to)
      throws RefusedException, IOException, InterruptedException {
    ProtectionRecord record = VolumeRecords.find(servers, volume);
    PointSource source = ArchivePoints.source(servers, record, archive, which);
    ArchivePoints points = ArchivePoints.of(servers, record, source.archive());
    ChosenPoint chosen = points.choose(which.wanted(record));
    RestorePlan plan =
        RestorePlan.choose(
            Plan.Head.now(true),
            servers.catalog(),
            record,
            points.archive(),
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
        source.newer(),
        source.away());
  }

  private static DeviceFacts found(Servers servers, RestorePlan plan)
      throws RefusedException, IOException, InterruptedException {
    String writer = plan.receiver().map(Work.Receiver::server).orElse(plan.archive());
    ExamineTarget ask = new ExamineTarget(plan.volume(), plan.gid(), plan.sizeBytes(), plan.path());
    Reply reply = GroupConnection.accepted(servers.call(writer, ask));
    if (reply instanceof Reply.DeviceFound found) return found.facts();
    throw new IOException("%s answered %s".formatted(writer, reply.words()));
  }

  /** The text for a dry run, and for the question before the real restore. */
  String text() {
    List<String> lines = new ArrayList<>();
    lines.add("restoring %s to %s:%s:".formatted(volume, node, path));
    lines.add(
        "  point:  gid %d (%s%s), %s from %s"
            .formatted(
                gid,
                Quantity.time(time),
                gapSeconds == null || gapSeconds == 0
                    ? ""
                    : ", %.3f s before the requested time".formatted(gapSeconds),
                Quantity.bytes(sizeBytes),
                archive));
    newer.ifPresent(its -> lines.add("          " + Quantity.times(its.words())));
    away.ifPresent(its -> lines.add("          " + PointSource.words(its)));
    target.ifPresent(kind -> lines.add("  target: " + now(kind)));
    lines.addAll(DryRunObstacles.lines(obstacles));
    return String.join(System.lineSeparator(), lines);
  }

  private String now(DeviceFacts.Kind kind) {
    String what =
        switch (kind) {
          case ABSENT -> "nothing is there";
          case FILE -> "a file of " + Quantity.bytes(targetBytes);
          case BLOCK_DEVICE -> "a block device of " + Quantity.bytes(targetBytes);
        };
    if (kind == DeviceFacts.Kind.ABSENT) return what;
    return needsOverwrite
        ? what + " with data; this needs --overwrite, which DESTROYS them"
        : what + " without data";
  }
}
