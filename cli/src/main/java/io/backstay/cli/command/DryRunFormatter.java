package io.backstay.cli.command;

import io.backstay.cli.terminal.UnitFormat;
import io.backstay.model.ErrorInfo;
import java.util.List;

/** Code shared by the dry runs of all commands. */
public final class DryRunFormatter {
  private DryRunFormatter() {}

  /** One line for each reason why the real command would be refused. */
  public static List<String> formatObstacles(List<ErrorInfo> obstacles) {
    return obstacles.stream()
        .map(error ->
            "! refused now: %s (%s)%s"
                .formatted(
                    UnitFormat.localizeTimes(error.message()),
                    UnitFormat.localizeTimes(error.found()),
                    error.next().isEmpty() ? "" : "; next: " + error.next()))
        .toList();
  }
}
