package io.backstay.cli.command;

import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.schedule.RetentionClient;
import io.backstay.diagnosis.CopyRetention;
import io.backstay.model.BackstayException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Describes the retention of volumes that were just added or given a policy. */
public final class RetentionPrinter {
  private RetentionPrinter() {}

  /** Prints one line per distinct retention policy; prints nothing with {@code -o json}. */
  public static void print(CliContext cliContext, Collection<String> volumes)
      throws InterruptedException {
    if (cliContext.output().format().isMachineReadable()) return;
    try {
      lines(cliContext.client().retention().listPolicies(volumes))
          .forEach(cliContext.output()::printMessage);
    } catch (IOException | BackstayException e) {
      cliContext
          .output()
          .printMessage(
              "retention: unknown (%s); see 'backstay volume show'".formatted(e.getMessage()));
    }
  }

  static List<String> lines(List<RetentionClient.CopyRetentionEntry> copies) {
    Map<String, List<String>> alike = new LinkedHashMap<>();
    for (RetentionClient.CopyRetentionEntry copy : copies) {
      String words = copy.retention().map(CopyRetention::description).orElse("does not answer");
      alike
          .computeIfAbsent(copy.archive() + " " + words, _ -> new ArrayList<>())
          .add(copy.volume());
    }
    List<String> lines = new ArrayList<>();
    alike.forEach((words, names) -> {
      String more = names.size() == 1 ? "" : " and %d more".formatted(names.size() - 1);
      lines.add(
          "retention of %s%s: %s"
              .formatted(names.getFirst(), more, UnitFormat.localizeTimes(words)));
    });
    if (!copies.isEmpty())
      lines.add(
          "to change the retention, for example: backstay retention set %s --keep-within 2d --keep-daily 14 --keep-monthly 12"
              .formatted(copies.getFirst().volume()));
    return lines;
  }
}
