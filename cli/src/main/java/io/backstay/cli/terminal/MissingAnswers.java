package io.backstay.cli.terminal;

import io.backstay.client.connection.Failure;
import io.backstay.client.connection.Partial;
import io.backstay.client.connection.ServerAnswers;
import io.backstay.model.RefusalCode;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** Warns that a list may be incomplete because some servers did not respond. */
public final class MissingAnswers {
  private MissingAnswers() {}

  /**
   * Prints an error that names the unreachable servers, if any, and returns the exit code.
   *
   * @param missing why each server did not respond, by name
   */
  public static int end(Output output, Map<String, String> missing, String attempted) {
    return end(output, new Partial<>(List.of(), missing), attempted);
  }

  /** Prints an error that names the missing servers, if any, and returns the exit code. */
  public static int end(Output output, Partial<?> result, String attempted) {
    Map<String, String> missing = result.missing();
    if (missing.isEmpty()) return 0;
    Failure failure =
        new Failure(
            result.code().word(),
            Failure.EXIT_PARTIAL,
            "the result is incomplete: %s %s"
                .formatted(
                    String.join(", ", missing.keySet()),
                    result.code() == RefusalCode.UNREACHABLE
                        ? "did not answer"
                        : "refused or did not answer"),
            attempted,
            missing.entrySet().stream()
                .map(one -> one.getKey() + ": " + one.getValue())
                .collect(Collectors.joining("; ")),
            "check the servers with 'backstay status', then try again");
    output.error(failure);
    return failure.exit();
  }

  /** Prints an error that names the servers that failed, if any, and returns the exit code. */
  public static int end(Output output, List<ServerAnswers.NotDone> notDone, String attempted) {
    if (notDone.isEmpty()) return 0;
    output.error(
        new Failure(
            notDone.getFirst().code().word(),
            Failure.EXIT_PARTIAL,
            "some servers did not execute the command",
            attempted,
            notDone.stream().map(Object::toString).collect(Collectors.joining("; ")),
            "repeat the command when those servers are available"));
    return Failure.EXIT_PARTIAL;
  }
}
