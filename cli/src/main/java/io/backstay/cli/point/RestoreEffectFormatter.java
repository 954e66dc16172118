package io.backstay.cli.point;

import io.backstay.cli.command.DryRunFormatter;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.point.InPlaceRestorePreview;
import io.backstay.client.point.RestorePreview;
import io.backstay.platform.DeviceInfo;
import io.backstay.policy.RestoreArchiveChoice;
import java.util.ArrayList;
import java.util.List;

/** The effects of a restore, shown in a dry run and in the confirmation prompt. */
final class RestoreEffectFormatter {
  private RestoreEffectFormatter() {}

  static String format(RestorePreview effect) {
    List<String> lines = new ArrayList<>();
    lines.add("restoring %s to %s:%s:".formatted(effect.volume(), effect.host(), effect.path()));
    lines.add(
        "  point:  gid %d (%s%s), %s from %s"
            .formatted(
                effect.gid(),
                UnitFormat.time(effect.time()),
                effect.gapSeconds() == null || effect.gapSeconds() == 0
                    ? ""
                    : ", %.3f s before the requested time".formatted(effect.gapSeconds()),
                UnitFormat.bytes(effect.sizeBytes()),
                effect.archive()));
    effect
        .newer()
        .ifPresent(
            newer -> lines.add("          " + UnitFormat.localizeTimes(newer.description())));
    effect
        .unreachable()
        .ifPresent(unreachable ->
            lines.add("          " + RestoreArchiveChoice.unreachableWarning(unreachable)));
    effect.target().ifPresent(kind -> lines.add("  target: " + now(effect, kind)));
    lines.addAll(DryRunFormatter.formatObstacles(effect.obstacles()));
    return String.join(System.lineSeparator(), lines);
  }

  private static String now(RestorePreview effect, DeviceInfo.Kind kind) {
    String what =
        switch (kind) {
          case ABSENT -> "nothing is there";
          case FILE -> "a file of " + UnitFormat.bytes(effect.targetBytes());
          case BLOCK_DEVICE -> "a block device of " + UnitFormat.bytes(effect.targetBytes());
        };
    if (kind == DeviceInfo.Kind.ABSENT) return what;
    return effect.needsOverwrite()
        ? what + " that contains data; restoring requires --overwrite, which DESTROYS that data"
        : what + " without data";
  }

  static String format(InPlaceRestorePreview effect) {
    boolean comesWhole = effect.isNewest() && effect.keepsPresent().orElse(false);
    List<String> lines = new ArrayList<>();
    lines.add("restoring %s in place:".formatted(effect.volume()));
    lines.add(
        "  point:   %sgid %d (%s) from %s"
            .formatted(
                comesWhole ? "everything written so far, at least up to " : "",
                effect.gid(),
                UnitFormat.time(effect.time()),
                effect.archive()));
    effect
        .unreachable()
        .ifPresent(unreachable ->
            lines.add("           " + RestoreArchiveChoice.unreachableWarning(unreachable)));
    lines.add("  data at %s:%s is REPLACED".formatted(effect.storage(), effect.device()));
    lines.add(present(effect));
    effect
        .remounted()
        .ifPresent(
            point -> lines.add("  mount:   %s is unmounted during the restore".formatted(point)));
    lines.addAll(DryRunFormatter.formatObstacles(effect.obstacles()));
    return String.join(System.lineSeparator(), lines);
  }

  private static String present(InPlaceRestorePreview effect) {
    if (effect.keepsPresent().isEmpty())
      return "  before:  %s does not answer, so Backstay cannot tell whether the current data will be saved as a point"
          .formatted(effect.storage());
    if (effect.keepsPresent().get())
      return "  before:  the current data is saved as a point, so you can undo the restore";
    String since = UnitFormat.time(effect.upToDate());
    return effect.discard()
        ? "  LOST:    writes after %s, which are not in any point".formatted(since)
        : "  before:  a copy of the current data is saved on %s if there is space. Otherwise, writes after %s are LOST"
            .formatted(effect.storage(), since);
  }
}
