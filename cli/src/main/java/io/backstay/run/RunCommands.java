package io.backstay.run;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.command.Approval;
import io.backstay.command.Confirmation;
import io.backstay.command.GroupConnection;
import io.backstay.command.RunStarter;
import io.backstay.command.Shell;
import io.backstay.command.ShellCommand;
import io.backstay.group.GroupFile;
import io.backstay.model.OperationReport;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.StuckRun;
import io.backstay.terminal.MissingAnswers;
import io.backstay.terminal.NoOperatorKeyException;
import io.backstay.terminal.Quantity;
import io.backstay.terminal.Table;
import io.backstay.terminal.WaitingFor;
import io.backstay.wire.Command.Describe;
import io.backstay.wire.Command.MayResume;
import io.backstay.wire.Command.Watch;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.Outcome;
import io.backstay.worker.RunDescription;
import io.backstay.worker.RunKey;
import io.backstay.worker.RunRow;
import io.backstay.worker.Runs;
import io.backstay.worker.Started;
import io.backstay.workflow.RunInput;
import io.backstay.workflow.RunStatus;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code run list | show | wait | approve | cancel}. */
@Command(
    name = "run",
    description = "List, show, await, approve and cancel runs of workflows.",
    footer = "  backstay run list")
public final class RunCommands {
  private RunCommands() {}

  public static CommandLine of(Shell shell) {
    return new CommandLine(new RunCommands())
        .addSubcommand(new ListAll().in(shell))
        .addSubcommand(new Show().in(shell))
        .addSubcommand(new Wait().in(shell))
        .addSubcommand(new Approve().in(shell))
        .addSubcommand(new Cancel().in(shell));
  }

  /**
   * One line of {@code run list}.
   *
   * @param source "temporal", or "ledger" if Temporal does not answer: then operation and server
   *     are known, but not the ids of workflow and run (rule F4)
   */
  record Listed(
      String source,
      Optional<String> workflowId,
      Optional<String> runId,
      String type,
      Optional<String> volume,
      String state,
      Instant started,
      Optional<Instant> ended,
      Set<StuckRun.Cause> flags,
      Optional<String> operation,
      Optional<String> server) {
    static Listed of(RunRow row) {
      return new Listed(
          "temporal",
          Optional.of(row.run().workflowId()),
          Optional.of(row.run().runId()),
          row.workflowType(),
          row.volume(),
          row.state().name(),
          row.started(),
          row.ended(),
          row.flags(),
          Optional.empty(),
          Optional.empty());
    }

    static Listed of(OperationReport report) {
      return new Listed(
          "ledger",
          Optional.empty(),
          Optional.empty(),
          report.kind().word(),
          Optional.of(report.volume()),
          report.state().name(),
          report.started(),
          report.running() ? Optional.empty() : Optional.of(report.lastProgress()),
          Set.of(),
          Optional.of(report.operation()),
          Optional.of(report.server()));
    }
  }

  @Command(
      name = "list",
      description =
          "List runs, newest first. If Temporal does not answer, lists the operations "
              + "that the servers know.",
      footer = "  backstay run list --volume vol0")
  static final class ListAll extends ShellCommand {
    private static final int MOST = 100;

    @Option(names = "--volume", paramLabel = "NAME", description = "Only runs of this volume.")
    private String volume;

    @Option(names = "--open", description = "Only runs that are in progress.")
    private boolean open;

    @Option(
        names = "--limit",
        paramLabel = "N",
        defaultValue = "" + MOST,
        description = "Maximum number of runs. Default: ${DEFAULT-VALUE}.")
    private int limit;

    @Override
    public Integer call() throws Exception {
      GroupFile group = shell.group();
      try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
        return list(connection, group);
      }
    }

    private int list(GroupConnection connection, GroupFile group)
        throws IOException, InterruptedException, RefusedException {
      Runs.Which which = open ? Runs.Which.OPEN : Runs.Which.ALL;
      Optional<String> its = Optional.ofNullable(volume);
      try {
        return answer(
            connection.runs(group).list(its, which, limit).stream().map(Listed::of).toList(),
            Map.of());
      } catch (UnreachableException e) {
        if (e.getCause() instanceof NoOperatorKeyException) throw e;
        KnownOperations known =
            KnownOperations.ask(connection.servers(group), group, its, e.getMessage());
        return answer(
            known.reports().stream()
                .filter(report -> !open || report.running())
                .limit(limit)
                .map(Listed::of)
                .toList(),
            known.missing());
      }
    }

    private int answer(List<Listed> rows, Map<String, String> missing) {
      shell.output().list(rows, () -> table(rows));
      return MissingAnswers.end(shell.output(), missing, "list runs");
    }

    private static String table(List<Listed> rows) {
      if (rows.isEmpty()) return "no runs";
      Table table = new Table("id", "type", "volume", "state", "started", "ended", "flags");
      for (Listed row : rows) {
        table.row(
            row.workflowId().or(row::operation).orElse("?"),
            row.type(),
            row.volume().orElse(null),
            row.state().toLowerCase(Locale.ROOT).replace('_', ' '),
            Quantity.time(row.started()),
            row.ended().map(Quantity::time).orElse(null),
            row.flags().isEmpty()
                ? null
                : row.flags().stream()
                    .map(flag -> flag.name().toLowerCase(Locale.ROOT))
                    .collect(Collectors.joining(" ")));
      }
      return table.toString();
    }
  }

  @Command(
      name = "show",
      description =
          "Show the progress of a run, what it waits for, and its result; then the runs before it "
              + "under the same id.",
      footer = "  backstay run show full-backup/vol0")
  static final class Show extends ShellCommand {
    @Parameters(paramLabel = "ID", description = "Workflow id, as 'run list' shows it.")
    private String id;

    @Option(
        names = "--run",
        paramLabel = "RUNID",
        description = "Show this run instead of the latest one under the id.")
    private UUID runId;

    @Override
    public Integer call() throws Exception {
      GroupFile group = shell.group();
      try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
        Runs runs = connection.runs(group);
        RunDescription run = runs.describe(new RunKey(id, runId == null ? "" : runId.toString()));
        List<WaitingFor> waiting = new ArrayList<>();
        Optional<OperationReport> operation = Optional.empty();
        if (run.status().isPresent() && run.status().get().operation() != null) {
          operation = operation(connection.servers(group), run.status().get(), waiting);
        }
        RunReport shown =
            RunReport.of(
                run, operation, waiting, EarlierRun.before(run.row(), runs), shell.time().now());
        shell.output().object(shown, shown::text);
      }
      return 0;
    }

    private static Optional<OperationReport> operation(
        Servers servers, RunStatus status, List<WaitingFor> waiting) throws InterruptedException {
      try {
        Reply reply = servers.call(status.server(), new Watch(status.operation(), status.volume()));
        if (reply instanceof Reply.Operation known) return Optional.of(known.report());
      } catch (IOException e) {
        waiting.add(WaitingFor.answerOf(status.server(), e.getMessage()));
      }
      return Optional.empty();
    }
  }

  @Command(
      name = "wait",
      description = "Wait until a run ends and print its result or error.",
      footer = "  backstay run wait full-backup/vol0")
  static final class Wait extends ShellCommand {
    @Parameters(paramLabel = "ID", description = "Workflow id, as 'run list' shows it.")
    private String id;

    @Override
    public Integer call() throws Exception {
      GroupFile group = shell.group();
      try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
        Runs runs = connection.runs(group);
        return new RunStarter(shell, connection, group)
            .follow(started(runs, id), result -> text(runs, result));
      }
    }

    /** Prints the same text as the command that started the run. */
    private String text(Runs runs, ObjectNode result) {
      try {
        RunDescription run = runs.describe(id);
        return RunTexts.of(run.row().workflowType(), run.input(), result);
      } catch (RefusedException | UnreachableException e) {
        return id + " completed";
      }
    }
  }

  private static Started started(Runs runs, String id)
      throws RefusedException, UnreachableException {
    return new Started(runs.find(id), Started.How.ATTACHED, "");
  }

  /**
   * The result of {@code run approve}.
   *
   * @param run description such as "clear volume vol0, destroy its points, keep its data"
   */
  record Approved(String workflowId, String runId, String run) {}

  @Command(
      name = "approve",
      description =
          "Let a run destroy data, or use a new path. A run that you start with backstay has your "
              + "approval. One that somebody started in Temporal waits for it. Asks for the "
              + "volume's name if data are destroyed.",
      footer = "  backstay run approve clear-volume/vol0")
  static final class Approve extends ShellCommand {
    @Parameters(paramLabel = "ID", description = "Workflow id, as 'run list' shows it.")
    private String id;

    @Option(names = "--yes", description = "Do not ask for confirmation.")
    private boolean yes;

    @Override
    public Integer call() throws Exception {
      GroupFile group = shell.group();
      try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
        Optional<Runs.Open> open = connection.runs(group).open(id);
        RunInput input =
            open.flatMap(Runs.Open::input)
                .filter(its -> its.needsGrant() || Approval.namesPaths(its))
                .orElseThrow(() -> notWaiting(id));
        shell.output().say(input.summary());
        Approval approval = new Approval(shell, group, connection);
        approval.permitPaths(input);
        if (input.needsGrant()) {
          if (!yes) new Confirmation(shell).ask(input.volume(), "data of " + input.volume());
          approval.give(open.get(), input);
        }
        Approved approved = new Approved(id, open.get().run().runId(), input.summary());
        shell
            .output()
            .object(
                approved, () -> "approved: %s; backstay run wait %s".formatted(approved.run, id));
      }
      return 0;
    }

    private static RefusedException notWaiting(String id) {
      return new RefusedException(
          Refusal.of(RefusalCode.NOT_FOUND, "no run '%s' waits for an approval".formatted(id))
              .next("backstay run list --open shows the runs that are open"));
    }
  }

  /** The result of {@code run cancel}. */
  record Ended(String workflowId, String runId, String state) {}

  @Command(
      name = "cancel",
      description =
          "Cancel a run. What it has copied so far is kept, and the next run of the same "
              + "kind continues there. If the run's server is down, the command returns as soon as "
              + "the cancellation is stored; it takes effect before the server resumes the work.",
      footer = "  backstay run cancel full-backup/vol0")
  static final class Cancel extends ShellCommand {
    private static final Duration LOOK_EVERY = Duration.ofSeconds(1);

    @Parameters(paramLabel = "ID", description = "Workflow id, as 'run list' shows it.")
    private String id;

    @Option(names = "--detach", description = "Return at once.")
    private boolean detach;

    @Override
    public Integer call() throws Exception {
      GroupFile group = shell.group();
      try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
        Runs runs = connection.runs(group);
        RunKey run = runs.find(id);
        runs.cancel(run, "backstay run cancel");
        Ended ended =
            detach ? ended(run, "CANCELLING") : ended(runs, connection.servers(group), run);
        shell.output().object(ended, () -> text(ended));
      }
      return 0;
    }

    private static String text(Ended ended) {
      String state = ended.workflowId() + ": " + ended.state().toLowerCase(Locale.ROOT);
      return ended.state().equals("CANCELLED")
          ? state + "; " + RunStarter.left(ended.workflowId())
          : state;
    }

    private Ended ended(Runs runs, Servers servers, RunKey run)
        throws UnreachableException, InterruptedException {
      Optional<Outcome> outcome;
      boolean told = false;
      while ((outcome = runs.await(run, LOOK_EVERY)).isEmpty()) {
        List<RunDescription.Waiting> waiting = runs.waiting(run);
        if (waiting.isEmpty()) continue;
        Optional<RunStatus> step = runs.status(run).filter(its -> its.operation() != null);
        // A failure may be from before the server's restart.
        if (step.isPresent() && answers(servers, step.get().server())) continue;
        if (step.isPresent() && isLeft(servers, step.get().operation(), run)) {
          shell
              .output()
              .say(
                  "backstay: %s does not answer. It will cancel the operation instead of resuming it, and the run ends then: backstay run wait %s"
                      .formatted(step.get().server(), id));
          return ended(run, "CANCELLING");
        }
        String reason = WaitingFor.of(waiting.getFirst(), shell.time().now()).text();
        if (!told) shell.output().say("backstay: cancelling; the run waits for " + reason);
        told = true;
      }
      return switch (outcome.get()) {
        case Outcome.Completed completed -> ended(completed.run(), "COMPLETED");
        case Outcome.Failed failed -> ended(failed.run(), "FAILED");
        case Outcome.Cancelled cancelled -> ended(cancelled.run(), "CANCELLED");
        case Outcome.Terminated terminated -> ended(terminated.run(), "TERMINATED");
      };
    }

    private static boolean answers(Servers servers, String server) throws InterruptedException {
      try {
        return servers.call(server, new Describe()) instanceof Reply.ServerFacts;
      } catch (IOException e) {
        return false;
      }
    }

    /** Whether the catalog keeps the cancellation for a server that is down (rule G6). */
    private static boolean isLeft(Servers servers, String operation, RunKey run)
        throws InterruptedException {
      try {
        String catalog = servers.catalog().servers(Role.CATALOG).getFirst().name();
        return servers.call(catalog, new MayResume(operation, run.runId()))
                instanceof Reply.Refused refused
            && refused.refusal().code() == RefusalCode.CANCELLED;
      } catch (IOException e) {
        return false;
      }
    }

    private static Ended ended(RunKey run, String state) {
      return new Ended(run.workflowId(), run.runId(), state);
    }
  }
}
