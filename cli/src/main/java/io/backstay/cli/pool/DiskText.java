package io.backstay.cli.pool;

import io.backstay.cli.command.PoolText;
import io.backstay.cli.terminal.Quantity;
import io.backstay.cli.terminal.Table;
import io.backstay.client.status.ServerPool;
import io.backstay.diagnosis.Step.Disk.Verb;
import io.backstay.model.PoolNames;
import io.backstay.policy.DurationText;
import io.backstay.wire.PoolFacts;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;

/** The text of {@code disk status}. */
final class DiskText {
  private DiskText() {}

  static String of(List<ServerPool> pools) {
    if (pools.isEmpty())
      return "no archive has a pool of disks; to create one, see: backstay up --help";
    return pools.stream().map(DiskText::of).collect(Collectors.joining("\n\n"));
  }

  private static String of(ServerPool server) {
    PoolFacts pool = server.facts();
    List<String> lines = new ArrayList<>();
    lines.add(server.line());
    if (!pool.reason().isEmpty()) lines.add(pool.reason());
    lines.add(table(pool));
    lines.addAll(repair(pool.repair()));
    pool.failures().forEach(failure -> lines.add("! " + failure));
    for (PoolFacts.Disk disk : pool.disks())
      next(server.archive(), disk, pool).ifPresent(step -> lines.add(disk.path() + ": " + step));
    return String.join("\n", lines);
  }

  private static String table(PoolFacts pool) {
    boolean isCounted = pool.state() != PoolFacts.State.UNAVAILABLE;
    Table table = new Table("disk", "status", "used", "size", "shards", "errors", "detail");
    for (PoolFacts.Disk disk : pool.disks()) {
      boolean isThere = disk.totalBytes() > 0;
      table.row(
          disk.path(),
          disk.state(),
          isThere ? Quantity.bytes(disk.usedBytes()) : null,
          isThere ? Quantity.bytes(disk.totalBytes()) : null,
          isCounted ? disk.shards() : null,
          disk.errors(),
          disk.detail());
    }
    return table.toString();
  }

  private static List<String> repair(PoolFacts.Repair repair) {
    List<String> lines = new ArrayList<>();
    if (repair.queuedFiles() > 0)
      lines.add(
          "rebuilding %s (%s)%s"
              .formatted(
                  PoolText.files(repair.queuedFiles()),
                  Quantity.bytes(repair.queuedBytes()),
                  repair
                      .secondsLeft()
                      .map(left -> ", ETA " + DurationText.text(Duration.ofSeconds(left)))
                      .orElse("")));
    if (repair.waitingFiles() > 0) lines.add(PoolText.waiting(repair.waitingFiles()));
    if (repair.lostFiles() > 0)
      lines.add(
          "%s cannot be read completely, including: %s"
              .formatted(
                  PoolText.files(repair.lostFiles()),
                  repair.lostPaths().stream()
                      .map(PoolNames::objectAt)
                      .collect(Collectors.joining(", "))));
    return lines;
  }

  private static Optional<String> next(String archive, PoolFacts.Disk disk, PoolFacts pool) {
    Function<Verb, String> command = verb -> PoolText.command(verb, archive, disk.path());
    return Optional.ofNullable(
        switch (disk.state()) {
          case HEALTHY, REBUILDING, DRAINING -> null;
          case SUSPECT ->
              "to replace it, add another disk, then run: %s; to keep it and clear its errors: %s"
                  .formatted(command.apply(Verb.DRAIN), command.apply(Verb.ADD));
          // Giving up a disk would make the loss permanent.
          case MISSING ->
              pool.tolerance() < 0
                  ? "mount it again; do not give it up if it may return"
                  : "mount it again, or give it up: " + command.apply(Verb.FAIL);
          case FAILED -> PoolText.replacing(archive, disk.path());
          case INITIALIZED -> "to use it: " + command.apply(Verb.ADD);
        });
  }
}
