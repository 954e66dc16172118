package io.backstay.cli.point;

import io.backstay.cli.command.DryRun;
import io.backstay.cli.terminal.Quantity;
import io.backstay.client.point.InPlaceEffect;
import io.backstay.client.point.RestoreEffect;
import io.backstay.policy.PointSource;
import io.backstay.seam.DeviceFacts;
import java.util.ArrayList;
import java.util.List;

/** The effects of a restore, shown in a dry run and in the confirmation prompt. */
final class RestoreText {
  private RestoreText() {}

  static String of(RestoreEffect effect) {
    List<String> lines = new ArrayList<>();
    lines.add("restoring %s to %s:%s:".formatted(effect.volume(), effect.node(), effect.path()));
    lines.add(
        "  point:  gid %d (%s%s), %s from %s"
            .formatted(
                effect.gid(),
                Quantity.time(effect.time()),
                effect.gapSeconds() == null || effect.gapSeconds() == 0
                    ? ""
                    : ", %.3f s before the requested time".formatted(effect.gapSeconds()),
                Quantity.bytes(effect.sizeBytes()),
                effect.archive()));
    effect.newer().ifPresent(newer -> lines.add("          " + Quantity.times(newer.words())));
    effect.away().ifPresent(away -> lines.add("          " + PointSource.words(away)));
    effect.target().ifPresent(kind -> lines.add("  target: " + now(effect, kind)));
    lines.addAll(DryRun.lines(effect.obstacles()));
    return String.join(System.lineSeparator(), lines);
  }

  private static String now(RestoreEffect effect, DeviceFacts.Kind kind) {
    String what =
        switch (kind) {
          case ABSENT -> "nothing is there";
          case FILE -> "a file of " + Quantity.bytes(effect.targetBytes());
          case BLOCK_DEVICE -> "a block device of " + Quantity.bytes(effect.targetBytes());
        };
    if (kind == DeviceFacts.Kind.ABSENT) return what;
    return effect.needsOverwrite()
        ? what + " that contains data; restoring requires --overwrite, which DESTROYS that data"
        : what + " without data";
  }

  static String of(InPlaceEffect effect) {
    boolean comesWhole = effect.isNewest() && effect.keepsPresent().orElse(false);
    List<String> lines = new ArrayList<>();
    lines.add("restoring %s in place:".formatted(effect.volume()));
    lines.add(
        "  point:   %sgid %d (%s) from %s"
            .formatted(
                comesWhole ? "everything written so far, at least up to " : "",
                effect.gid(),
                Quantity.time(effect.time()),
                effect.archive()));
    effect.away().ifPresent(away -> lines.add("           " + PointSource.words(away)));
    lines.add("  data at %s:%s is REPLACED".formatted(effect.storage(), effect.device()));
    lines.add(present(effect));
    effect
        .remounted()
        .ifPresent(
            point -> lines.add("  mount:   %s is unmounted during the restore".formatted(point)));
    lines.addAll(DryRun.lines(effect.obstacles()));
    return String.join(System.lineSeparator(), lines);
  }

  private static String present(InPlaceEffect effect) {
    if (effect.keepsPresent().isEmpty())
      return "  before:  %s does not answer, so Backstay cannot tell whether the current data will be saved as a point"
          .formatted(effect.storage());
    if (effect.keepsPresent().get())
      return "  before:  the current data is saved as a point, so you can undo the restore";
    String since = Quantity.time(effect.upToDate());
    return effect.discard()
        ? "  LOST:    writes after %s, which are not in any point".formatted(since)
        : "  before:  a copy of the current data is saved on %s if there is space. Otherwise, writes after %s are LOST"
            .formatted(effect.storage(), since);
  }
}
