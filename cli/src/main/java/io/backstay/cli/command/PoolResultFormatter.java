package io.backstay.cli.command;

import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.status.PoolStatus;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.diagnosis.RemedyStep.ChangePoolDisk.Action;
import io.backstay.model.PoolFileCheckReport;
import io.backstay.model.PoolPathSyntax;
import io.backstay.model.PoolWork;
import io.backstay.model.WorkResult;
import io.backstay.workflow.pool.ChangeDiskWorkflow;
import io.backstay.workflow.pool.CheckObjectsWorkflow;
import java.util.ArrayList;
import java.util.List;

/** The results of runs on an archive's pool, and phrases that {@code disk status} shares. */
public final class PoolResultFormatter {
  private PoolResultFormatter() {}

  static String format(ChangeDiskWorkflow.Result r) {
    WorkResult.DiskChanged pool = r.pool();
    List<String> lines = new ArrayList<>();
    String outcome =
        switch (r.change()) {
          case ADD -> "was added to the pool";
          case FAIL -> "was given up";
          case DRAIN ->
              r.isDrainIncomplete()
                  ? "still holds shards"
                  : "has left the pool and can be unmounted";
        };
    lines.add("%s: %s %s".formatted(r.archive(), r.path(), outcome));
    lines.add(
        "%s; %s"
            .formatted(
                pool.healthy() ? "the pool is healthy" : pool.reason(),
                toleranceText(pool.tolerance())));
    if (pool.waitingFiles() > 0) lines.add(noDiskForShardsText(pool.waitingFiles()));
    if (pool.lostFiles() > 0)
      lines.add(fileCountText(pool.lostFiles()) + " cannot be read completely");
    if (r.change() == PoolWork.DiskAction.FAIL && pool.waitingFiles() + pool.lostFiles() > 0)
      lines.add("next: " + replaceDiskHint(r.archive(), r.path()));
    else if (!pool.healthy() || r.isDrainIncomplete())
      lines.add("next: backstay disk status " + r.archive());
    return String.join("\n", lines);
  }

  private static String toleranceText(int disks) {
    if (disks < 0) return "too many disks are missing";
    if (disks == 0) return "no more disks may fail";
    return PoolStatus.pluralize(disks, "more disk") + " may fail";
  }

  public static String noDiskForShardsText(long files) {
    return "the missing shards of %s have no disk to go to".formatted(fileCountText(files));
  }

  public static String replaceDiskHint(String archive, String path) {
    return "mount a new, blank disk there, then run: %s && %s"
        .formatted(diskCommand(Action.INIT, archive, path), diskCommand(Action.ADD, archive, path));
  }

  /** Quotes the path if a shell would misread it. */
  public static String diskCommand(Action action, String archive, String path) {
    return new RemedyStep.ChangePoolDisk(action, archive, path).command();
  }

  public static String fileCountText(long count) {
    return PoolStatus.pluralize(count, "file");
  }

  static String format(CheckObjectsWorkflow.Result r) {
    WorkResult.ObjectsChecked found = r.found();
    List<String> lines = new ArrayList<>();
    for (PoolFileCheckReport report : found.reports()) lines.add(format(report) + "\n");
    long unlisted = found.damaged() + found.repaired() - found.reports().size();
    if (unlisted > 0) lines.add("... and %s more\n".formatted(fileCountText(unlisted)));
    lines.add(
        "%s on %s: %s checked (%s), %s%d damaged; recoverable: %s"
            .formatted(
                r.object(),
                r.archive(),
                fileCountText(found.files()),
                UnitFormat.bytes(found.bytes()),
                r.repair() ? found.repaired() + " repaired, " : "",
                found.damaged(),
                found.lost() == 0 ? "yes" : "no (%s)".formatted(fileCountText(found.lost()))));
    if (found.lost() > 0)
      lines.add(
          "next: mount any missing disks again (backstay disk status %s); if none are missing: backstay recover run %s"
              .formatted(r.archive(), PoolPathSyntax.volumeOf(r.object())));
    else if (found.damaged() > 0 && r.repair())
      lines.add("next: backstay disk status " + r.archive());
    else if (found.damaged() > 0)
      lines.add("next: backstay object repair %s --archive %s".formatted(r.object(), r.archive()));
    return String.join("\n", lines);
  }

  private static String format(PoolFileCheckReport report) {
    List<String> lines = new ArrayList<>();
    lines.add(
        "%s (%s)"
            .formatted(
                PoolPathSyntax.objectNameOf(report.path()), UnitFormat.bytes(report.sizeBytes())));
    for (PoolFileCheckReport.Shard shard : report.shards()) lines.add("  " + format(shard));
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

  private static String format(PoolFileCheckReport.Shard shard) {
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
