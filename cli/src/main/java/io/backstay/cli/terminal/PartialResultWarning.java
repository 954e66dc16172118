package io.backstay.cli.terminal;

import io.backstay.client.connection.CommandError;
import io.backstay.client.connection.FanOutResult;
import io.backstay.client.connection.PartialResult;
import io.backstay.model.ErrorCode;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** Warns that a list may be incomplete because some servers did not respond. */
public final class PartialResultWarning {
  private PartialResultWarning() {}

  /**
   * Prints an error that names the unreachable servers, if any, and returns the exit code.
   *
   * @param missing why each server did not respond, by name
   */
  public static int reportFailedServers(
      Output output, Map<String, String> missing, String attempted) {
    return reportFailedServers(output, new PartialResult<>(List.of(), missing), attempted);
  }

  /** Prints an error that names the missing servers, if any, and returns the exit code. */
  public static int reportFailedServers(Output output, PartialResult<?> result, String attempted) {
    Map<String, String> missing = result.missing();
    if (missing.isEmpty()) return 0;
    CommandError commandError =
        new CommandError(
            result.code().externalName(),
            CommandError.EXIT_PARTIAL,
            "the result is incomplete: %s %s"
                .formatted(
                    String.join(", ", missing.keySet()),
                    result.code() == ErrorCode.UNREACHABLE
                        ? "did not answer"
                        : "refused or did not answer"),
            attempted,
            missing.entrySet().stream()
                .map(entry -> entry.getKey() + ": " + entry.getValue())
                .collect(Collectors.joining("; ")),
            "check the servers with 'backstay status', then try again");
    output.printError(commandError);
    return commandError.exit();
  }

  /** Prints an error that names the servers that failed, if any, and returns the exit code. */
  public static int reportFailedServers(
      Output output, List<FanOutResult.ServerFailure> notDone, String attempted) {
    if (notDone.isEmpty()) return 0;
    output.printError(
        new CommandError(
            notDone.getFirst().code().externalName(),
            CommandError.EXIT_PARTIAL,
            "some servers did not execute the command",
            attempted,
            notDone.stream().map(Object::toString).collect(Collectors.joining("; ")),
            "repeat the command when those servers are available"));
    return CommandError.EXIT_PARTIAL;
  }
}
