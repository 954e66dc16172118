package io.backstay.cli.pool;

import io.backstay.cli.command.PoolResultFormatter;
import io.backstay.cli.terminal.Table;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.status.PoolStatus;
import io.backstay.diagnosis.RemedyStep.ChangePoolDisk.Action;
import io.backstay.model.PoolPathSyntax;
import io.backstay.policy.DurationFormatter;
import io.backstay.wire.PoolInfo;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;

/** Formats the output of {@code disk status}. */
final class DiskStatusFormatter {
  private DiskStatusFormatter() {}

  static String format(List<PoolStatus> pools) {
    if (pools.isEmpty())
      return "no archive has a pool of disks; to create one, see: backstay up --help";
    return pools.stream().map(DiskStatusFormatter::format).collect(Collectors.joining("\n\n"));
  }

  private static String format(PoolStatus server) {
    PoolInfo pool = server.info();
    List<String> lines = new ArrayList<>();
    lines.add(server.summary());
    if (!pool.reason().isEmpty()) lines.add(pool.reason());
    lines.add(table(pool));
    lines.addAll(repairLines(pool.repair()));
    pool.failures().forEach(failure -> lines.add("! " + failure));
    for (PoolInfo.Disk disk : pool.disks())
      nextStepHint(server.archive(), disk, pool)
          .ifPresent(step -> lines.add(disk.path() + ": " + step));
    return String.join("\n", lines);
  }

  private static String table(PoolInfo pool) {
    boolean isCounted = pool.state() != PoolInfo.State.UNAVAILABLE;
    Table table = new Table("disk", "status", "used", "size", "shards", "errors", "detail");
    for (PoolInfo.Disk disk : pool.disks()) {
      boolean exists = disk.totalBytes() > 0;
      table.addRow(
          disk.path(),
          disk.state(),
          exists ? UnitFormat.bytes(disk.usedBytes()) : null,
          exists ? UnitFormat.bytes(disk.totalBytes()) : null,
          isCounted ? disk.shards() : null,
          disk.errors(),
          disk.detail());
    }
    return table.toString();
  }

  private static List<String> repairLines(PoolInfo.RepairProgress repair) {
    List<String> lines = new ArrayList<>();
    if (repair.queuedFiles() > 0)
      lines.add(
          "rebuilding %s (%s)%s"
              .formatted(
                  PoolResultFormatter.fileCountText(repair.queuedFiles()),
                  UnitFormat.bytes(repair.queuedBytes()),
                  repair
                      .secondsLeft()
                      .map(left -> ", ETA " + DurationFormatter.format(Duration.ofSeconds(left)))
                      .orElse("")));
    if (repair.waitingFiles() > 0)
      lines.add(PoolResultFormatter.noDiskForShardsText(repair.waitingFiles()));
    if (repair.lostFiles() > 0)
      lines.add(
          "%s cannot be read completely, including: %s"
              .formatted(
                  PoolResultFormatter.fileCountText(repair.lostFiles()),
                  repair.lostPaths().stream()
                      .map(PoolPathSyntax::objectNameOf)
                      .collect(Collectors.joining(", "))));
    return lines;
  }

  private static Optional<String> nextStepHint(String archive, PoolInfo.Disk disk, PoolInfo pool) {
    Function<Action, String> command =
        action -> PoolResultFormatter.diskCommand(action, archive, disk.path());
    return Optional.ofNullable(
        switch (disk.state()) {
          case HEALTHY, REBUILDING, DRAINING -> null;
          case SUSPECT ->
              "to replace it, add another disk, then run: %s; to keep it and clear its errors: %s"
                  .formatted(command.apply(Action.DRAIN), command.apply(Action.ADD));
          // Giving up a disk would make the loss permanent.
          case MISSING ->
              pool.tolerance() < 0
                  ? "mount it again; do not give it up if it may return"
                  : "mount it again, or give it up: " + command.apply(Action.FAIL);
          case FAILED -> PoolResultFormatter.replaceDiskHint(archive, disk.path());
          case INITIALIZED -> "to use it: " + command.apply(Action.ADD);
        });
  }
}
