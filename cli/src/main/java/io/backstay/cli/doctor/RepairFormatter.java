package io.backstay.cli.doctor;

import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.status.PoolStatus;
import io.backstay.client.status.RedundancyRepairStatus;
import io.backstay.diagnosis.NewCopyDiagnoser;
import io.backstay.model.Role;
import io.backstay.policy.DurationFormatter;
import io.backstay.wire.PoolInfo;
import io.backstay.wire.ReplicaReplacementInfo;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Formats the output of {@code repair status}. */
final class RepairFormatter {
  private RepairFormatter() {}

  static String format(RedundancyRepairStatus status) {
    List<String> parts = new ArrayList<>();
    parts.add(status.newCopies().map(RepairFormatter::copies).orElse("new copies: unknown"));
    status.pools().forEach(pool -> parts.add(pool(pool)));
    return String.join("\n\n", parts);
  }

  private static String copies(ReplicaReplacementInfo info) {
    List<String> down =
        info.down().stream()
            .filter(server -> server.role() == Role.ARCHIVE)
            .map(server ->
                server.server()
                    + " is down"
                    + server
                        .lastSeen()
                        .map(seen -> ", last seen " + UnitFormat.time(seen))
                        .orElse(""))
            .toList();
    List<String> inFlight =
        info.inFlight().stream()
            .map(copy -> "%s from %s to %s".formatted(copy.volume(), copy.from(), copy.to()))
            .toList();
    List<String> lines = new ArrayList<>();
    lines.add(
        "new copies: "
            + (down.isEmpty() ? "no archive has been silent for 30 s" : String.join("; ", down)));
    lines.add(
        figures(
            PoolStatus.pluralize(info.queued(), "volume"),
            PoolStatus.pluralize(inFlight.size(), "volume")
                + (inFlight.isEmpty() ? "" : ": " + String.join(", ", inFlight)),
            PoolStatus.pluralize(info.completed(), "volume"),
            info.queued() + inFlight.size() == 0
                ? "-"
                : remaining(info.bytesLeft(), info.secondsLeft())));
    info.waiting()
        .forEach(volumes -> lines.add("! " + NewCopyDiagnoser.describeWaitingVolumes(volumes)));
    return String.join("\n", lines);
  }

  private static String pool(PoolStatus pool) {
    PoolInfo.RepairProgress repair = pool.info().repair();
    List<String> lines = new ArrayList<>(List.of(pool.summary()));
    if (pool.info().state() == PoolInfo.State.UNAVAILABLE)
      return pool.summary() + "\n! nothing can be repaired: " + pool.info().reason();
    lines.add(
        figures(
            PoolStatus.pluralize(
                    Math.max(0, repair.queuedFiles() - repair.inFlight().stream().count()), "file")
                + (repair.counted() ? "" : " (still counting)"),
            repair.inFlight().map(path -> "1 file: " + path).orElse("0 files"),
            "%s (%s)"
                .formatted(
                    PoolStatus.pluralize(repair.doneFiles(), "file"),
                    UnitFormat.bytes(repair.doneBytes())),
            repair.queuedFiles() == 0
                ? "-"
                : remaining(repair.queuedBytes(), repair.secondsLeft())));
    pool.info().failures().forEach(failure -> lines.add("! " + failure));
    if (repair.waitingFiles() > 0)
      lines.add(
          "! no disk can take the missing shards of %s; see: backstay disk status %s"
              .formatted(PoolStatus.pluralize(repair.waitingFiles(), "file"), pool.archive()));
    if (repair.lostFiles() > 0)
      lines.add(
          "! too few shards are left to repair %s; see: backstay doctor"
              .formatted(PoolStatus.pluralize(repair.lostFiles(), "file")));
    return String.join("\n", lines);
  }

  private static String figures(String queue, String inFlight, String completed, String remaining) {
    return "  queue:      %s\n  in flight:  %s\n  completed:  %s\n  remaining:  %s"
        .formatted(queue, inFlight, completed, remaining);
  }

  private static String remaining(long bytes, Optional<Long> seconds) {
    return UnitFormat.bytes(bytes)
        + seconds
            .map(left -> ", about " + DurationFormatter.format(left))
            .orElse(", time not known yet");
  }
}
