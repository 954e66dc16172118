package io.backstay.point;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.backstay.command.GroupConnection;
import io.backstay.model.RefusedException;
import io.backstay.model.RemovalSummary;
import io.backstay.model.RemovalSummary.Mark;
import io.backstay.model.RemovalSummary.Row;
import io.backstay.terminal.Quantity;
import io.backstay.terminal.Table;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/**
 * The points that an archive would remove, and those that it would keep. The archive decides this
 * with the same code as for a real removal.
 */
record RemovalPreview(String volume, String archive, @JsonUnwrapped RemovalSummary summary) {
  static final String LIST_FROM =
      "With --dry-run: begin the list at this gid. A list has at most "
          + RemovalSummary.ROWS_MAX
          + " rows.";

  /** Number of rows of kept points that {@link #text} lists. */
  private static final int KEPT_TOLD_MAX = 20;

  /**
   * @param plan a {@link Command.PlanRetention} or {@link Command.PlanRemoval}
   */
  static RemovalPreview ask(Servers servers, String volume, String archive, Command plan)
      throws RefusedException, IOException, InterruptedException {
    Reply reply = GroupConnection.accepted(servers.call(archive, plan));
    if (!(reply instanceof Reply.Fates fates))
      throw new IOException("%s answered %s".formatted(archive, reply.words()));
    return new RemovalPreview(volume, archive, fates.summary());
  }

  /** The text for a merge or an apply, in a dry run and before the question. */
  String text() {
    List<String> lines = new ArrayList<>();
    lines.add("points of %s at %s:".formatted(volume, archive));
    lines.add("  " + destroyed());
    long untold = summary.kept();
    for (Row row : summary.rows().stream().filter(Row::stays).limit(KEPT_TOLD_MAX).toList()) {
      lines.add("  %s: %s".formatted(staying(row), reasons(row)));
      untold -= row.points();
    }
    if (untold > 0) lines.add("  and %d more stay".formatted(untold));
    return String.join(System.lineSeparator(), lines);
  }

  private String destroyed() {
    if (summary.removed() == 0) return "no point will be destroyed";
    String first = words(summary.firstRemoved().orElseThrow());
    if (summary.removed() == 1) return first + " will be DESTROYED";
    return "%d will be DESTROYED, from %s to %s"
        .formatted(summary.removed(), first, words(summary.lastRemoved().orElseThrow()));
  }

  private static String staying(Row row) {
    return row.points() == 1
        ? words(row.first()) + " stays"
        : "%d stay, from %s to %s".formatted(row.points(), words(row.first()), words(row.last()));
  }

  /** The text for a dry run of a retention policy. */
  String table() {
    Table table = new Table("gid", "from", "to", "points", "label", "stays", "why");
    for (Row row : summary.rows()) {
      boolean isOne = row.points() == 1;
      table.row(
          row.first().gid() + (isOne ? "" : "-" + row.last().gid()),
          Quantity.time(row.first().time()),
          isOne ? null : Quantity.time(row.last().time()),
          row.points(),
          row.label().orElse(null),
          row.stays() ? "yes" : "no",
          row.stays() ? reasons(row) : "the policy does not keep it");
    }
    List<String> lines = new ArrayList<>(List.of(table.toString().stripTrailing()));
    summary.nextGid().ifPresent(gid -> lines.add("the list continues with --list-from " + gid));
    lines.add("%s at %s: the policy %s".formatted(volume, archive, effect()));
    return String.join(System.lineSeparator(), lines);
  }

  /** Such as "would remove 3 of 10 points, from ... to ...". */
  String effect() {
    long all = summary.kept() + summary.removed();
    if (summary.removed() == 0) return "would remove no point (%d kept)".formatted(all);
    String first = words(summary.firstRemoved().orElseThrow());
    return "would remove %d of %d points, %s"
        .formatted(
            summary.removed(),
            all,
            summary.removed() == 1
                ? first
                : "from %s to %s".formatted(first, words(summary.lastRemoved().orElseThrow())));
  }

  /** A "held" point is used by an export, a restore or another archive. */
  private static String reasons(Row row) {
    return row.reasons().stream()
        .map(reason -> reason.equals("held") ? "in use" : Quantity.times(reason))
        .collect(Collectors.joining(", "));
  }

  private static String words(Mark point) {
    return "gid %d (%s)".formatted(point.gid(), Quantity.time(point.time()));
  }
}
