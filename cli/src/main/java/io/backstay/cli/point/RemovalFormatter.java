package io.backstay.cli.point;

import io.backstay.cli.terminal.Table;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.point.RemovalPreview;
import io.backstay.model.PointRemovalPreview;
import io.backstay.model.PointRemovalPreview.PointId;
import io.backstay.model.PointRemovalPreview.Row;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/** A human-readable list of the points that an archive would remove and keep. */
record RemovalFormatter(String volume, String archive, PointRemovalPreview summary) {
  RemovalFormatter(RemovalPreview preview) {
    this(preview.volume(), preview.archive(), preview.summary());
  }

  static final String LIST_FROM =
      "With --dry-run: start the list at this gid. A list has at most "
          + PointRemovalPreview.ROWS_MAX
          + " rows.";

  /** Maximum number of kept points that {@link #format} lists. */
  private static final int RETAINED_LISTED_MAX = 20;

  String format() {
    List<String> lines = new ArrayList<>();
    lines.add("points of %s on %s:".formatted(volume, archive));
    lines.add("  " + removedText());
    long unlisted = summary.kept();
    for (Row row :
        summary.rows().stream().filter(Row::isRetained).limit(RETAINED_LISTED_MAX).toList()) {
      lines.add("  %s: %s".formatted(retainedText(row), reasons(row)));
      unlisted -= row.points();
    }
    if (unlisted > 0) lines.add("  and %d more stay".formatted(unlisted));
    return String.join(System.lineSeparator(), lines);
  }

  private String removedText() {
    if (summary.removed() == 0) return "no points will be destroyed";
    String first = describe(summary.firstRemoved().orElseThrow());
    if (summary.removed() == 1) return first + " will be DESTROYED";
    return "%d will be DESTROYED, from %s to %s"
        .formatted(summary.removed(), first, describe(summary.lastRemoved().orElseThrow()));
  }

  private static String retainedText(Row row) {
    return row.points() == 1
        ? describe(row.first()) + " stays"
        : "%d stay, from %s to %s"
            .formatted(row.points(), describe(row.first()), describe(row.last()));
  }

  String table() {
    Table table = new Table("gid", "from", "to", "points", "label", "stays", "why");
    for (Row row : summary.rows()) {
      boolean isOne = row.points() == 1;
      table.addRow(
          row.first().gid() + (isOne ? "" : "-" + row.last().gid()),
          UnitFormat.time(row.first().time()),
          isOne ? null : UnitFormat.time(row.last().time()),
          row.points(),
          row.label().orElse(null),
          row.isRetained() ? "yes" : "no",
          row.isRetained() ? reasons(row) : "not kept by the policy");
    }
    List<String> lines = new ArrayList<>(List.of(table.toString().stripTrailing()));
    summary.nextGid().ifPresent(gid -> lines.add("to see more, add --list-from " + gid));
    lines.add("%s on %s: the policy %s".formatted(volume, archive, summaryLine()));
    return String.join(System.lineSeparator(), lines);
  }

  /** Such as "would remove 3 of 10 points, from ... to ...". */
  String summaryLine() {
    long all = summary.kept() + summary.removed();
    if (summary.removed() == 0) return "would remove no points (%d kept)".formatted(all);
    String first = describe(summary.firstRemoved().orElseThrow());
    return "would remove %d of %d points, %s"
        .formatted(
            summary.removed(),
            all,
            summary.removed() == 1
                ? first
                : "from %s to %s".formatted(first, describe(summary.lastRemoved().orElseThrow())));
  }

  /** A "held" point is in use by an export, a restore or another archive. */
  private static String reasons(Row row) {
    return row.reasons().stream()
        .map(reason -> reason.equals("held") ? "in use" : UnitFormat.localizeTimes(reason))
        .collect(Collectors.joining(", "));
  }

  private static String describe(PointId point) {
    return "gid %d (%s)".formatted(point.gid(), UnitFormat.time(point.time()));
  }
}
