package io.backstay.cli.dqlite;

import io.backstay.cli.terminal.Table;
import io.backstay.dqlite.NodeFileDamage;
import io.backstay.dqlite.NodeRole;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

final class DqliteReportFormatter {
  private DqliteReportFormatter() {}

  static String format(InspectReport report) {
    Table copies = new Table("copy", "node", "last term", "last index", "snapshot", "damage");
    for (InspectReport.NodeCopyInfo copy : report.copies()) {
      copies.addRow(
          copy.directory(),
          copy.node() == null ? null : copy.node().address(),
          copy.lastTerm(),
          copy.lastIndex(),
          copy.snapshotIndex(),
          copy.isDamaged() ? "see below" : null);
    }
    List<String> lines = new ArrayList<>(List.of(copies.toString(), ""));
    if (report.newest() == null) lines.add("None of the copies has usable data.");
    else {
      lines.add(state(report.newest()));
      lines.add("");
      lines.add("Nodes of the cluster:");
      for (InspectReport.Node node : report.newest().members()) lines.add("  " + text(node));
    }
    if (report.copies().stream().anyMatch(copy -> copy.node() == null)) {
      lines.add("");
      lines.add(
          "A copy without info.yaml does not identify its node. Name its directory" + " after the");
      lines.add(
          "address of the node, such as copies/10.0.0.1:8443, so that the node's vote is counted.");
    }
    String damages = formatDamages(report);
    if (!damages.isEmpty()) lines.addAll(List.of("", "Found in the copies:", damages));
    return String.join(System.lineSeparator(), lines);
  }

  static String formatDamages(InspectReport report) {
    List<String> lines = new ArrayList<>();
    for (InspectReport.NodeCopyInfo copy : report.copies())
      for (NodeFileDamage damage : copy.damages())
        lines.add(
            "  %s/%s: %s%s"
                .formatted(
                    copy.directory(),
                    damage.file(),
                    damage.found(),
                    damage.kind() == NodeFileDamage.Kind.INTERRUPTED_WRITE
                        ? " (normal after a crash; nothing is missing)"
                        : ""));
    return String.join(System.lineSeparator(), lines);
  }

  private static String state(InspectReport.NewestRecoverableState state) {
    String where =
        state.directories().isEmpty()
            ? "Newest data: combined from several copies, because no single copy has all of" + " it"
            : "Newest data: " + String.join(", ", state.directories());
    return "%s (term %d, index %d)%n%s"
        .formatted(where, state.term(), state.index(), acknowledged(state));
  }

  private static String acknowledged(InspectReport.NewestRecoverableState state) {
    long voters = state.members().stream().filter(node -> node.role() == NodeRole.VOTER).count();
    String counted =
        "%d of %d voters have a complete copy; %d are needed to rule out data loss"
            .formatted(state.wholeVoters().size(), voters, state.votersNeeded());
    return switch (state.acknowledged()) {
      case ALL -> "This data includes all acknowledged changes: " + counted + ".";
      case UNCONFIRMED ->
          "Nothing is known to be missing. However, with only one copy, there is no way to"
              + " tell whether its newest files were deleted.";
      case UNKNOWN ->
          ("The last acknowledged changes MAY BE MISSING: %s.%nA copy from one more node"
                  + " could rule this out or supply the missing changes.")
              .formatted(counted);
      case SPLIT ->
          ("The copies come from TWO CLUSTERS: their logs differ from entry %d on.%nOne"
                  + " cluster (the recovered one, if there was a recovery):%n  %s%nThe other"
                  + " cluster:%n  %s%nEach cluster may have changes that the other lacks. Omit the"
                  + " copies that you do not want.")
              .formatted(
                  state.split().index(),
                  String.join(", ", state.split().recovered()),
                  String.join(", ", state.split().old()));
      case INCOMPLETE ->
          ("Acknowledged changes ARE MISSING: part of the log is lost or unusable in all"
                  + " copies. %s.%nA copy from one more node may contain that part.")
              .formatted(counted);
    };
  }

  private static String text(InspectReport.Node node) {
    return "%s, ID %s, %s".formatted(node.address(), node.id(), role(node));
  }

  private static String role(InspectReport.Node node) {
    return node.role().name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  static String format(RecoverReport report) {
    Table made = new Table("node", "role", "directory", "other files");
    for (RecoverReport.RecoveredNode node : report.made())
      made.addRow(node.node().address(), role(node.node()), node.directory(), others(node));
    return String.join(
        System.lineSeparator(),
        made.toString(),
        "",
        state(report.newest()),
        "",
        "Next:",
        "  1. Stop all old nodes, including those that seem to be lost.",
        "  2. On each host, rename the old directory and put the new one in its place.",
        "  3. Start the nodes only after this is done on all hosts.");
  }

  private static String others(RecoverReport.RecoveredNode node) {
    if (!node.hadCopy()) return "no copy of this node: add certificates and other files manually";
    return node.otherFiles().isEmpty() ? null : String.join(", ", node.otherFiles());
  }
}
