package io.backstay.cli.command;

import io.backstay.cli.terminal.Quantity;
import io.backstay.model.Refusal;
import java.util.List;

/** Code shared by the dry runs of all commands. */
public final class DryRun {
  private DryRun() {}

  /** One line for each reason why the real command would be refused. */
  public static List<String> lines(List<Refusal> obstacles) {
    return obstacles.stream()
        .map(one ->
            "! refused now: %s (%s)%s"
                .formatted(
                    Quantity.times(one.message()),
                    Quantity.times(one.found()),
                    one.next().isEmpty() ? "" : "; next: " + one.next()))
        .toList();
  }
}
