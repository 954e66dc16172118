package io.backstay.point;

import io.backstay.activity.ServerCalls;
import io.backstay.command.DryRunObstacles;
import io.backstay.command.GroupConnection;
import io.backstay.command.VolumeRecords;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusedException;
import io.backstay.model.RestoreInPlace;
import io.backstay.model.VolumeKind;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.PointChoice;
import io.backstay.policy.PointSource;
import io.backstay.terminal.Quantity;
import io.backstay.wire.Command;
import io.backstay.wire.Command.ListVolumes;
import io.backstay.wire.ConnectedClients;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.WhichPoint;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The effects of a restore in place.
 *
 * @param device path of the volume's data on the storage's node
 * @param keepsPresent whether the present content becomes a point first; empty if the storage does
 *     not answer
 * @param isNewest whether no point was named: then all writes that are still in the volume's log
 *     are restored, too
 * @param discard whether no copy of the present content is made if it does not become a point
 * @param upToDate writes after that time are in no point now; null if there are none
 * @param obstacles reasons why the restore would be refused now
 * @param away the primary archive, if it does not answer and may have a later point
 */
record InPlaceEffect(
    String volume,
    long gid,
    Instant time,
    String archive,
    String storage,
    String device,
    Optional<Boolean> keepsPresent,
    boolean isNewest,
    Instant upToDate,
    boolean discard,
    List<Refusal> obstacles,
    Optional<String> away) {
  /** Asks servers and changes nothing. */
  static InPlaceEffect of(
      Servers servers, String volume, WhichPoint which, String archive, boolean discard)
      throws RefusedException, IOException, InterruptedException {
    ProtectionRecord record = VolumeRecords.find(servers, volume);
    DryRunObstacles obstacles = new DryRunObstacles();
    obstacles.check(
        () -> RestoreInPlace.requireNoStandby(record, standby -> isLost(servers, standby, volume)));
    obstacles.check(() -> ConnectedClients.requireNone(servers, record.storage(), volume));
    PointSource source = ArchivePoints.source(servers, record, archive, which);
    ArchivePoints points = ArchivePoints.of(servers, record, source.archive());
    ChosenPoint chosen = points.choose(which.wanted(record));
    return new InPlaceEffect(
        volume,
        chosen.point().gid(),
        chosen.point().time(),
        points.archive(),
        record.storage(),
        record.device(),
        keepsPresent(servers, record),
        which.isNewest(),
        points.choose(new PointChoice.Wanted.Newest()).point().unchangedUntil(),
        discard,
        obstacles.found(),
        source.away());
  }

  private static Optional<Boolean> keepsPresent(Servers servers, ProtectionRecord record)
      throws RefusedException, IOException, InterruptedException {
    if (record.kind() == VolumeKind.PLAIN) return Optional.of(false);
    try {
      return Optional.of(isFollowed(servers, record));
    } catch (UnreachableException e) {
      return Optional.empty();
    }
  }

  private static boolean isFollowed(Servers servers, ProtectionRecord record)
      throws RefusedException, IOException, InterruptedException {
    Reply reply = GroupConnection.accepted(servers.call(record.storage(), new ListVolumes()));
    if (!(reply instanceof Reply.Volumes volumes))
      throw new IOException("%s answered %s".formatted(record.storage(), reply.words()));
    return volumes
        .find(record.volume())
        .filter(its ->
            its.log()
                .map(Reply.LogFacts::protectedNow)
                .orElseGet(() -> its.state().startsWith("TARGET")))
        .isPresent();
  }

  /** The text for a dry run, and for the question before the real restore. */
  String text() {
    boolean comesWhole = isNewest && keepsPresent.orElse(false);
    List<String> lines = new ArrayList<>();
    lines.add("restoring %s in place:".formatted(volume));
    lines.add(
        "  point:   %sgid %d (%s) from %s"
            .formatted(
                comesWhole ? "all that was written, at least " : "",
                gid,
                Quantity.time(time),
                archive));
    away.ifPresent(its -> lines.add("           " + PointSource.words(its)));
    lines.add("  data at %s:%s are REPLACED".formatted(storage, device));
    lines.add(present());
    lines.addAll(DryRunObstacles.lines(obstacles));
    return String.join(System.lineSeparator(), lines);
  }

  private String present() {
    if (keepsPresent.isEmpty())
      return "  before:  %s does not answer, so it is not known whether the present data become a point"
          .formatted(storage);
    if (keepsPresent.get())
      return "  before:  the present data become a point, so you can undo this";
    String since = Quantity.time(upToDate);
    return discard
        ? "  LOST:    writes after %s, which are in no point".formatted(since)
        : "  before:  a copy of the present data stays at %s, if there is room. If not, LOST: writes after %s"
            .formatted(storage, since);
  }

  /** Whether a standby answers that it no longer knows the volume. */
  private static boolean isLost(Servers servers, String standby, String volume) {
    try {
      return servers.call(standby, new Command.ListVolumes()) instanceof Reply.Volumes found
          && ServerCalls.known(found, volume).isEmpty();
    } catch (IOException e) {
      return false;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }
}
