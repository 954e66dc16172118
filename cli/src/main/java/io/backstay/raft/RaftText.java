package io.backstay.raft;

import io.backstay.dqlite.Damage;
import io.backstay.dqlite.NodeRole;
import io.backstay.terminal.Table;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** The reports as text for people. */
final class RaftText {
  private RaftText() {}

  static String of(InspectReport report) {
    Table copies = new Table("copy", "node", "last term", "last index", "snapshot", "damage");
    for (InspectReport.Copy copy : report.copies()) {
      copies.row(
          copy.directory(),
          copy.node() == null ? null : copy.node().address(),
          copy.lastTerm(),
          copy.lastIndex(),
          copy.snapshotIndex(),
          copy.isDamaged() ? "see below" : null);
    }
    List<String> lines = new ArrayList<>(List.of(copies.toString(), ""));
    if (report.newest() == null) lines.add("No copy has data that can be used.");
    else {
      lines.add(state(report.newest()));
      lines.add("");
      lines.add("Nodes of the cluster:");
      for (InspectReport.Node node : report.newest().members()) lines.add("  " + text(node));
    }
    if (report.copies().stream().anyMatch(copy -> copy.node() == null)) {
      lines.add("");
      lines.add("A copy without info.yaml does not say whose it is. Name its directory after the");
      lines.add("address of the node, such as copies/10.0.0.1:8443, so that its vote counts.");
    }
    String damages = damages(report);
    if (!damages.isEmpty()) lines.addAll(List.of("", "Found in the copies:", damages));
    return String.join(System.lineSeparator(), lines);
  }

  /** One line for each damage. */
  static String damages(InspectReport report) {
    List<String> lines = new ArrayList<>();
    for (InspectReport.Copy copy : report.copies())
      for (Damage damage : copy.damages())
        lines.add(
            "  %s/%s: %s%s"
                .formatted(
                    copy.directory(),
                    damage.file(),
                    damage.found(),
                    damage.kind() == Damage.Kind.INTERRUPTED_WRITE
                        ? " (usual after a crash, nothing is missing)"
                        : ""));
    return String.join(System.lineSeparator(), lines);
  }

  private static String state(InspectReport.State state) {
    String where =
        state.directories().isEmpty()
            ? "Newest data: no copy alone, but parts of them together"
            : "Newest data: " + String.join(", ", state.directories());
    return "%s (term %d, index %d)%n%s"
        .formatted(where, state.term(), state.index(), acknowledged(state));
  }

  private static String acknowledged(InspectReport.State state) {
    long voters = state.members().stream().filter(node -> node.role() == NodeRole.VOTER).count();
    String counted =
        "%d of %d voters have a whole copy, %d are needed to be sure"
            .formatted(state.wholeVoters().size(), voters, state.votersNeeded());
    return switch (state.acknowledged()) {
      case ALL -> "All acknowledged changes are in it: " + counted + ".";
      case UNCONFIRMED ->
          "Nothing is known to be missing. One copy alone cannot prove that none of its newest files was deleted.";
      case UNKNOWN ->
          ("The last acknowledged changes MAY BE MISSING: %s.%n"
                  + "A copy of one more node can prove or fix that.")
              .formatted(counted);
      case SPLIT ->
          ("The copies are of TWO CLUSTERS: their logs differ from entry %d on.%n"
                  + "One cluster (the recovered one, if there was a recovery):%n  %s%n"
                  + "The other cluster:%n  %s%n"
                  + "Each may have changes that the others do not have. Leave out those that you do "
                  + "not want.")
              .formatted(
                  state.split().index(),
                  String.join(", ", state.split().recovered()),
                  String.join(", ", state.split().old()));
      case INCOMPLETE ->
          ("Acknowledged changes ARE MISSING: a part of the log is lost or unusable in all copies. %s.%n"
                  + "A copy of one more node may have it.")
              .formatted(counted);
    };
  }

  private static String text(InspectReport.Node node) {
    return "%s, ID %s, %s".formatted(node.address(), node.id(), role(node));
  }

  private static String role(InspectReport.Node node) {
    return node.role().name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  static String of(RecoverReport report) {
    Table made = new Table("node", "role", "directory", "other files");
    for (RecoverReport.Made node : report.made())
      made.row(node.node().address(), role(node.node()), node.directory(), others(node));
    return String.join(
        System.lineSeparator(),
        made.toString(),
        "",
        state(report.newest()),
        "",
        "Next:",
        "  1. Stop all old nodes, also those that seem to be lost.",
        "  2. On each machine, rename the old directory and put the new one in its place.",
        "  3. Only when this is done on all machines, start the nodes.");
  }

  private static String others(RecoverReport.Made node) {
    if (!node.hadCopy()) return "no copy: add certificates and the like";
    return node.otherFiles().isEmpty() ? null : String.join(", ", node.otherFiles());
  }
}
