package io.backstay.client.run;

import io.backstay.client.connection.ServerAnswers;
import io.backstay.model.OperationReport;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.wire.Command.ListOperations;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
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
record KnownOperations(List<OperationReport> reports, Map<String, String> missing) {
  /**
   * @param temporal the reason that Temporal is unreachable
   * @throws RefusedException {@code unreachable} if no server responds either
   */
  static KnownOperations ask(Servers servers, Optional<String> volume, String temporal)
      throws RefusedException, IOException, InterruptedException {
    List<String> whom = ServerAnswers.names(servers, Role.STORAGE, Role.PROXY, Role.ARCHIVE);
    ServerAnswers<Reply.Operations> answered =
        ServerAnswers.ask(servers, whom, new ListOperations(volume), Reply.Operations.class)
            .orRefused(
                "list the operations known to the servers, because Temporal does not answer");
    Map<String, String> missing = new LinkedHashMap<>(Map.of("temporal", temporal));
    answered.notDone().forEach(one -> missing.put(one.server(), one.found()));
    return new KnownOperations(
        answered.answers().values().stream()
            .flatMap(answer -> answer.reports().stream())
            .sorted(Comparator.comparing(OperationReport::started).reversed())
            .toList(),
        missing);
  }
}
