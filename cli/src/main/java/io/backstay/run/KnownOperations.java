package io.backstay.run;

import io.backstay.command.ServerAnswers;
import io.backstay.group.GroupFile;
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
 * The operations that the servers know. They are listed instead of runs while Temporal does not
 * answer.
 *
 * @param reports the newest first
 * @param missing reasons by the name of each server that did not answer, Temporal first
 */
record KnownOperations(List<OperationReport> reports, Map<String, String> missing) {
  /**
   * @param temporal reason why Temporal does not answer
   * @throws RefusedException {@code unreachable} if no server answers, either
   */
  static KnownOperations ask(
      Servers servers, GroupFile group, Optional<String> volume, String temporal)
      throws RefusedException, IOException, InterruptedException {
    List<String> whom = ServerAnswers.names(servers, group, Role.STORAGE, Role.PROXY, Role.ARCHIVE);
    ServerAnswers<Reply.Operations> answered =
        ServerAnswers.ask(servers, whom, new ListOperations(volume), Reply.Operations.class)
            .orRefused(
                "list the operations that the servers know, because Temporal does not answer");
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
