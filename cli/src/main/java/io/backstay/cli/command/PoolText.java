package io.backstay.cli.command;

import io.backstay.cli.terminal.Quantity;
import io.backstay.client.status.ServerPool;
import io.backstay.diagnosis.Step;
import io.backstay.diagnosis.Step.Disk.Verb;
import io.backstay.model.ObjectReport;
import io.backstay.model.PoolNames;
import io.backstay.model.PoolWork;
import io.backstay.model.WorkResult;
import io.backstay.workflow.pool.ChangeDiskWorkflow;
import io.backstay.workflow.pool.CheckObjectsWorkflow;
import java.util.ArrayList;
import java.util.List;

/** The results of runs on an archive's pool, and phrases that {@code disk status} shares. */
public final class PoolText {
  private PoolText() {}

  static String of(ChangeDiskWorkflow.Result r) {
    WorkResult.DiskChanged pool = r.pool();
    List<String> lines = new ArrayList<>();
    String outcome =
        switch (r.change()) {
          case ADD -> "was added to the pool";
          case FAIL -> "was given up";
          case DRAIN ->
              r.isPartial() ? "still holds shards" : "has left the pool and can be unmounted";
        };
    lines.add("%s: %s %s".formatted(r.archive(), r.path(), outcome));
    lines.add(
        "%s; %s"
            .formatted(
                pool.healthy() ? "the pool is healthy" : pool.reason(),
                tolerance(pool.tolerance())));
    if (pool.waitingFiles() > 0) lines.add(waiting(pool.waitingFiles()));
    if (pool.lostFiles() > 0) lines.add(files(pool.lostFiles()) + " cannot be read completely");
    if (r.change() == PoolWork.Change.FAIL && pool.waitingFiles() + pool.lostFiles() > 0)
      lines.add("next: " + replacing(r.archive(), r.path()));
    else if (!pool.healthy() || r.isPartial())
      lines.add("next: backstay disk status " + r.archive());
    return String.join("\n", lines);
  }

  private static String tolerance(int disks) {
    if (disks < 0) return "too many disks are missing";
    if (disks == 0) return "no more disks may fail";
    return ServerPool.count(disks, "more disk") + " may fail";
  }

  public static String waiting(long files) {
    return "the missing shards of %s have no disk to go to".formatted(files(files));
  }

  public static String replacing(String archive, String path) {
    return "mount a new, blank disk there, then run: %s && %s"
        .formatted(command(Verb.INIT, archive, path), command(Verb.ADD, archive, path));
  }

  /** Quotes the path if a shell would misread it. */
  public static String command(Verb verb, String archive, String path) {
    return new Step.Disk(verb, archive, path).command();
  }

  public static String files(long count) {
    return ServerPool.count(count, "file");
  }

  static String of(CheckObjectsWorkflow.Result r) {
    WorkResult.ObjectsChecked found = r.found();
    List<String> lines = new ArrayList<>();
    for (ObjectReport report : found.reports()) lines.add(of(report) + "\n");
    long unlisted = found.damaged() + found.repaired() - found.reports().size();
    if (unlisted > 0) lines.add("... and %s more\n".formatted(files(unlisted)));
    lines.add(
        "%s on %s: %s checked (%s), %s%d damaged; recoverable: %s"
            .formatted(
                r.object(),
                r.archive(),
                files(found.files()),
                Quantity.bytes(found.bytes()),
                r.repair() ? found.repaired() + " repaired, " : "",
                found.damaged(),
                found.lost() == 0 ? "yes" : "no (%s)".formatted(files(found.lost()))));
    if (found.lost() > 0)
      lines.add(
          "next: mount any missing disks again (backstay disk status %s); if none are missing: backstay recover run %s"
              .formatted(r.archive(), PoolNames.volumeOf(r.object())));
    else if (found.damaged() > 0 && r.repair())
      lines.add("next: backstay disk status " + r.archive());
    else if (found.damaged() > 0)
      lines.add("next: backstay object repair %s --archive %s".formatted(r.object(), r.archive()));
    return String.join("\n", lines);
  }

  private static String of(ObjectReport report) {
    List<String> lines = new ArrayList<>();
    lines.add(
        "%s (%s)".formatted(PoolNames.objectAt(report.path()), Quantity.bytes(report.sizeBytes())));
    for (ObjectReport.Shard shard : report.shards()) lines.add("  " + of(shard));
    long intact = report.shards().stream().filter(shard -> shard.state().isIntact()).count();
    if (report.lostStripes() > 0)
      lines.add(
          "  recoverable: no (stripes with too few intact shards: %d)"
              .formatted(report.lostStripes()));
    else if (report.shards().isEmpty())
      lines.add("  recoverable: yes (a small file, of which every disk has a copy)");
    else
      lines.add(
          "  recoverable: yes (%d of %d shards intact)".formatted(intact, report.shards().size()));
    return String.join("\n", lines);
  }

  private static String of(ObjectReport.Shard shard) {
    List<String> details = new ArrayList<>();
    if (shard.state().isIntact()) details.add("crc: 0x%08X".formatted(shard.crc32c()));
    if (shard.badUnits() > 0) details.add("bad units: " + shard.badUnits());
    if (!shard.detail().isEmpty()) details.add(shard.detail());
    return "shard %d: %s%s%s"
        .formatted(
            shard.position() + 1,
            shard.state(),
            shard.disk().isEmpty() ? "" : " on " + shard.disk(),
            details.isEmpty() ? "" : " (%s)".formatted(String.join("; ", details)));
  }
}
