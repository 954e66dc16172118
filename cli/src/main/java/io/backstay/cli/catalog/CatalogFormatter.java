package io.backstay.cli.catalog;

import io.backstay.catalog.RaftFiles;
import io.backstay.cli.terminal.Table;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.status.CatalogStatus;
import io.backstay.host.join.CatalogRecovery;
import io.backstay.model.CatalogVersion;
import java.util.List;

/** Formats the catalog's nodes and files. */
public final class CatalogFormatter {

  private CatalogFormatter() {}

  /** The summary in 'status'. */
  public static String summaryLine(CatalogStatus status) {
    long answering =
        status.nodes().stream().filter(node -> status.isNodeReachable(node.name())).count();
    return "catalog: %s, %d of %d nodes answer; active host %s"
        .formatted(
            status.leader().map(leader -> "leader " + leader).orElse("NO LEADER"),
            answering,
            status.nodes().size(),
            status.activeHost());
  }

  static String formatStatus(CatalogStatus status) {
    Table table = new Table("node", "host", "role", "state", "log_index", "behind");
    StringBuilder problems = new StringBuilder();
    for (CatalogStatus.Node node : status.nodes()) {
      String since = node.since().map(time -> " since " + UnitFormat.time(time)).orElse("");
      boolean isUnreachable = node.state() == CatalogStatus.NodeHealth.DOWN;
      table.addRow(
          node.name(),
          node.host(),
          node.role().externalName(),
          node.state().externalName() + (isUnreachable ? since : ""),
          node.logIndex().orElse(null),
          node.behind().map(count -> count + since).orElse(null));
      node.error().ifPresent(error -> problems.append("%n! %s: %s".formatted(node.name(), error)));
    }
    String leader =
        status
            .leader()
            .map(name -> status.term() == 0 ? name : "%s (term %d)".formatted(name, status.term()))
            .orElse("none; see: backstay doctor");
    if (status.isChanging())
      problems.append("%n! a change of the members is in progress".formatted());
    String advice =
        status.hasMultipleVoters()
            ? ""
            : "%n%nThe catalog has one voter. To survive the loss of its host: backstay catalog add HOST HOST"
                .formatted();
    return """
    RAFT CLUSTER STATUS
    Leader:      %s
    Committed:   log index %d
    Active host: %s (generation %d)
    First host:  %s

    %s%s%s\
    """
        .formatted(
            leader,
            status.committed(),
            status.activeHost(),
            status.generation(),
            status.firstHost(),
            table,
            problems,
            advice);
  }

  static String formatInspections(List<CatalogCommands.InspectResult> all) {
    Table table =
        new Table("directory", "node", "last term", "last index", "revision", "voters", "newest");
    StringBuilder damage = new StringBuilder();
    for (CatalogCommands.InspectResult result : all) {
      RaftFiles.Inspection files = result.files();
      table.addRow(
          files.directory(),
          files.id().orElse(null),
          files.lastTerm(),
          files.lastIndex(),
          files.mark().map(CatalogVersion::revision).orElse(null),
          files.voters().isEmpty() ? null : String.join(", ", files.voters()),
          result.isNewest() ? "yes" : null);
      files.damage().ifPresent(found -> damage.append("%n! damaged: %s".formatted(found)));
    }
    if (all.stream()
            .flatMap(result -> result.files().mark().stream())
            .map(mark -> mark.history().id())
            .distinct()
            .count()
        > 1)
      damage.append(
          "%n! the directories belong to different histories, so their terms cannot be compared"
              .formatted());
    return table + damage.toString();
  }

  static String formatPlan(CatalogRecovery.Plan plan) {
    String from =
        plan.source()
            .map(source -> "%s, from %s".formatted(plan.mark().orElseThrow(), source))
            .orElse("none; the catalog starts empty");
    return "newest state: %s%nmay be missing: %s%s"
        .formatted(
            from,
            plan.mayBeMissing(),
            plan.retired().isEmpty()
                ? ""
                : "%nnodes that are removed: those on %s"
                    .formatted(String.join(", ", plan.retired())));
  }
}
