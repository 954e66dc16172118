package io.backstay.client.run;

import io.backstay.client.connection.FanOutResult;
import io.backstay.model.BackstayException;
import io.backstay.model.OperationReport;
import io.backstay.model.Role;
import io.backstay.wire.Command.ListOperations;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The operations known to the servers, listed instead of runs while Temporal is unreachable.
 *
 * @param reports newest first
 * @param missing the reason for each unreachable server, starting with Temporal
 */
record ServerOperationList(List<OperationReport> reports, Map<String, String> missing) {
  /**
   * @param temporal the reason that Temporal is unreachable
   * @throws BackstayException {@code unreachable} if no server responds either
   */
  static ServerOperationList query(ServerRpc servers, Optional<String> volume, String temporal)
      throws BackstayException, IOException, InterruptedException {
    List<String> targets =
        FanOutResult.serversWithRoles(servers, Role.STORAGE, Role.PROXY, Role.ARCHIVE);
    FanOutResult<Reply.Operations> answered =
        FanOutResult.callAll(servers, targets, new ListOperations(volume), Reply.Operations.class)
            .requireAnySuccess(
                "list the operations known to the servers, because Temporal does not answer");
    Map<String, String> missing = new LinkedHashMap<>(Map.of("temporal", temporal));
    answered.failures().forEach(failure -> missing.put(failure.server(), failure.found()));
    return new ServerOperationList(
        answered.replies().values().stream()
            .flatMap(reply -> reply.reports().stream())
            .sorted(Comparator.comparing(OperationReport::started).reversed())
            .toList(),
        missing);
  }
}
