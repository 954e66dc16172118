package io.backstay.drill;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.command.GroupConnection;
import io.backstay.command.RunStarter;
import io.backstay.command.ServerAnswers;
import io.backstay.command.Shell;
import io.backstay.group.GroupFile;
import io.backstay.model.OperationReport;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.WorkResult;
import io.backstay.policy.DurationText;
import io.backstay.terminal.Quantity;
import io.backstay.terminal.Table;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.workflow.RestoreDrill;
import java.io.IOException;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** {@code drill restore} and its results, which the archives store (rule P17). */
public final class RestoreDrills {
  static final String KIND = "restore";

  private RestoreDrills() {}

  /**
   * A line of {@code drill report} (docs/schemas/drill.json).
   *
   * @param ageSeconds age of the point; writes of this time would have been lost
   * @param recoverySeconds duration of the restore, including the comparison
   */
  record Result(
      String kind,
      Instant time,
      String volume,
      String archive,
      String machine,
      long gid,
      double ageSeconds,
      double recoverySeconds,
      long bytesCompared,
      String release) {
    static Optional<Result> of(OperationReport report) {
      return report.result().orElse(null) instanceof WorkResult.Drilled its
          ? Optional.of(
              new Result(
                  KIND,
                  report.started(),
                  report.volume(),
                  report.server(),
                  its.machine(),
                  its.gid(),
                  its.ageSeconds(),
                  its.seconds(),
                  its.bytesCompared(),
                  its.release()))
          : Optional.empty();
    }
  }

  static int run(Shell shell, String volume, String archive)
      throws IOException, InterruptedException, RefusedException {
    RestoreDrill.Input input = new RestoreDrill.Input(volume, archive);
    return RunStarter.start(shell, input, RunStarter.Stay.FOLLOW, RestoreDrills::text);
  }

  public static String text(ObjectNode result) {
    return String.format(
        Locale.ROOT,
        "%s: gid %d of %s (%s) was restored in %.1f s and is right, %s compared. "
            + "The point was %s old. The copy is deleted.",
        result.path("volume").asText(),
        result.path("gid").asLong(),
        result.path("archive").asText(),
        Quantity.times(result.path("time").asText()),
        result.path("seconds").asDouble(),
        Quantity.bytes(result.path("bytesCompared").asLong()),
        DurationText.text(result.path("ageSeconds").asLong()));
  }

  /** The results that the archives have; the newest is last. */
  static ServerAnswers<Reply.Operations> ask(Shell shell)
      throws IOException, InterruptedException, RefusedException {
    GroupFile group = shell.group();
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      Servers servers = connection.servers(group);
      return ServerAnswers.ask(
          servers,
          ServerAnswers.names(servers, group, Role.ARCHIVE),
          new Command.ListOperations(Command.ListOperations.Which.DRILLS),
          Reply.Operations.class);
    }
  }

  static List<Result> results(ServerAnswers<Reply.Operations> answers) {
    return answers.answers().values().stream()
        .flatMap(answer -> answer.reports().stream())
        .flatMap(report -> Result.of(report).stream())
        .sorted(Comparator.comparing(Result::time))
        .toList();
  }

  static String table(List<Result> results) {
    Table table =
        new Table(
            "restored volume",
            "time",
            "archive",
            "machine",
            "took",
            "point was",
            "compared",
            "release");
    for (Result one : results)
      table.row(
          one.volume,
          Quantity.time(one.time),
          one.archive,
          one.machine,
          String.format(Locale.ROOT, "%.1f s", one.recoverySeconds),
          DurationText.text((long) one.ageSeconds) + " old",
          Quantity.bytes(one.bytesCompared) + ", equal",
          one.release);
    return table.toString();
  }
}
