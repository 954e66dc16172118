package io.backstay.cli.config;

import io.backstay.cli.terminal.Output;
import io.backstay.host.config.ConfigApplier;
import io.backstay.host.config.ConfigOperation;
import io.backstay.host.config.ConfigPlan;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** The text of {@code config diff} and {@code config apply}. */
final class ConfigFormatter {
  private static final int NAMES_MAX = 5;

  private ConfigFormatter() {}

  static String format(ConfigPlan plan) {
    return (plan.changes().isEmpty() ? nothing(plan) : "would change:\n" + format(plan.changes()))
        + notes(plan);
  }

  static String format(ConfigApplier.Result result) {
    int count = result.applied().size();
    StringBuilder text =
        new StringBuilder(
            count == 0 && result.failed().isEmpty()
                ? nothing(result.remaining())
                : "applied %d change%s".formatted(count, count == 1 ? "" : "s"));
    for (ConfigApplier.Failure failure : result.failed())
      text.append(
          "\n%s failed:\n%s"
              .formatted(
                  failure.change().subject(),
                  Output.formatFailure(failure.error()).indent(2).stripTrailing()));
    if (!result.remaining().changes().isEmpty())
      text.append("\nskipped after a failure:\n").append(format(result.remaining().changes()));
    text.append(notes(result.remaining()));
    Set<String> unprotected = new TreeSet<>();
    for (ConfigPlan.Change change : result.applied()) {
      if (change.operation() instanceof ConfigOperation.Run(AddVolumeWorkflow.Input added))
        unprotected.add(added.volume());
      if (change.operation() instanceof ConfigOperation.Run(FullBackupWorkflow.Input backup))
        unprotected.remove(backup.volume());
    }
    if (!unprotected.isEmpty())
      text.append(
              "\nnew volumes have no restore point until their first backup; to take it now: backstay backup ")
          .append(unprotected.size() > NAMES_MAX ? "'*'" : String.join(" ", unprotected));
    return text.toString();
  }

  static String format(List<ConfigPlan.Change> changes) {
    return changes.stream()
        .map(change -> "  %s: %s".formatted(change.subject(), change.description()))
        .collect(Collectors.joining("\n"));
  }

  private static String nothing(ConfigPlan plan) {
    return plan.pending().isEmpty() && plan.unchecked().isEmpty()
        ? "nothing to change"
        : "nothing to change on this host";
  }

  private static String notes(ConfigPlan plan) {
    return section("needs another step", plan.pending())
        + section("cannot be compared on this host", plan.unchecked())
        + (plan.kept().isEmpty()
            ? ""
            : "\nnot in the file, and kept:\n  " + String.join("\n  ", plan.kept()));
  }

  private static String section(String heading, List<ConfigPlan.Note> notes) {
    if (notes.isEmpty()) return "";
    StringBuilder text = new StringBuilder("\n" + heading + ":");
    notes.stream()
        .collect(
            Collectors.groupingBy(ConfigPlan.Note::next, LinkedHashMap::new, Collectors.toList()))
        .forEach((next, alike) -> {
          alike.forEach(
              note -> text.append("\n  %s: %s".formatted(note.subject(), note.description())));
          text.append("\n    next: ").append(next);
        });
    return text.toString();
  }
}
