package io.backstay.cli.run;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ConfirmationPrompt;
import io.backstay.cli.command.DetachOption;
import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.command.YesOption;
import io.backstay.cli.terminal.Table;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.recovery.RecoveryClient;
import io.backstay.client.run.RunClient;
import io.backstay.client.run.RunHandle;
import io.backstay.model.BackstayException;
import io.backstay.worker.RunKey;
import io.backstay.worker.TemporalRunClient;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.recovery.RecoverWorkflow;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code run list | show | wait | approve | reject | cancel}. */
@Command(
    name = "run",
    description = "List, show, wait for, approve, reject and cancel workflow runs.",
    footer = "  backstay run list")
public final class RunCommands {
  private RunCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new RunCommands())
        .addSubcommand(new ListAll().bindContext(cliContext))
        .addSubcommand(new Show().bindContext(cliContext))
        .addSubcommand(new Wait().bindContext(cliContext))
        .addSubcommand(new Approve().bindContext(cliContext))
        .addSubcommand(new Reject().bindContext(cliContext))
        .addSubcommand(new Cancel().bindContext(cliContext));
  }

  @Command(
      name = "list",
      description =
          "List runs, newest first. If Temporal does not answer, lists the operations known"
              + " to the servers.",
      footer = "  backstay run list --volume vol0")
  static final class ListAll extends CliCommand {
    private static final int RUNS_MAX = 100;

    @Option(
        names = "--volume",
        paramLabel = "NAME",
        description = "List only runs for this volume.")
    private String volume;

    @Option(names = "--open", description = "List only runs that are in progress.")
    private boolean open;

    @Option(
        names = "--waiting",
        description = "List the recoveries that wait for approval, and what each would lose.")
    private boolean waiting;

    @Option(
        names = "--limit",
        paramLabel = "N",
        defaultValue = "" + RUNS_MAX,
        description = "Maximum number of runs. Default: ${DEFAULT-VALUE}.")
    private int limit;

    @Override
    public Integer call() throws Exception {
      if (waiting) return listWaiting();
      return print(
          cliContext
              .client()
              .runs()
              .list(
                  Optional.ofNullable(volume),
                  open ? TemporalRunClient.ListFilter.OPEN : TemporalRunClient.ListFilter.ALL,
                  limit),
          ListAll::table,
          "list runs");
    }

    private int listWaiting() throws BackstayException, IOException {
      List<RecoveryClient.RecoverySummary> recoveries =
          cliContext.client().recoveries().listRunning().stream()
              .filter(recovery -> recovery.finding().isPresent())
              .filter(recovery -> volume == null || recovery.volume().equals(volume))
              .limit(limit)
              .toList();
      cliContext.output().printList(recoveries, () -> waitingTable(recoveries));
      return 0;
    }

    private static String waitingTable(List<RecoveryClient.RecoverySummary> recoveries) {
      if (recoveries.isEmpty()) return "no recovery is waiting for approval";
      Table table = new Table("id", "volume", "started", "would lose");
      for (RecoveryClient.RecoverySummary recovery : recoveries)
        table.addRow(
            recovery.id(),
            recovery.volume(),
            UnitFormat.time(recovery.started()),
            recovery.loses().orElse(null));
      return table + "\nto answer: backstay run approve ID, or backstay run reject ID";
    }

    private static String table(List<RunClient.RunSummary> rows) {
      if (rows.isEmpty()) return "no runs";
      Table table = new Table("id", "type", "volume", "state", "started", "ended", "flags");
      for (RunClient.RunSummary row : rows) {
        table.addRow(
            row.workflowId().or(row::operation).orElse("?"),
            row.type(),
            row.volume().orElse(null),
            row.state().toLowerCase(Locale.ROOT).replace('_', ' '),
            UnitFormat.time(row.started()),
            row.ended().map(UnitFormat::time).orElse(null),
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
          "Show the progress of a run, what it is waiting for, and its result; then list"
              + " earlier runs of that workflow id.",
      footer = "  backstay run show full-backup/vol0")
  static final class Show extends CliCommand {
    @Parameters(paramLabel = "ID", description = "Workflow id, as shown by 'run list'.")
    private String id;

    @Option(
        names = "--run",
        paramLabel = "RUNID",
        description = "Show this run instead of the latest one with that workflow id.")
    private UUID runId;

    @Override
    public Integer call() throws Exception {
      print(
          cliContext
              .client()
              .runs()
              .describe(new RunKey(id, runId == null ? "" : runId.toString())),
          RunFormatter::format);
      return 0;
    }
  }

  @Command(
      name = "wait",
      description = "Wait until a run ends and print its result or error.",
      footer = "  backstay run wait full-backup/vol0")
  static final class Wait extends CliCommand {
    @Parameters(paramLabel = "ID", description = "Workflow id, as shown by 'run list'.")
    private String id;

    @Override
    public Integer call() throws Exception {
      RunPrinter printer = new RunPrinter(cliContext);
      return printer.print(printer.await(cliContext.client().runs().attach(id)));
    }
  }

  @Command(
      name = "approve",
      description =
          "Allow a waiting run to continue. A recovery waits before any step that loses data. A"
              + " run started in Temporal waits before it destroys data or uses a new path. Asks"
              + " you to type the volume's name if data would be lost.",
      footer = {"  backstay run approve recover/vol0", "  backstay run approve delete-volume/vol0"})
  static final class Approve extends CliCommand {
    @Parameters(paramLabel = "ID", description = "Workflow id, as shown by 'run list'.")
    private String id;

    @Mixin private YesOption yes;

    @Override
    public Integer call() throws Exception {
      Optional<RecoverWorkflow.ApprovalRequest> question =
          cliContext.client().recoveries().findPendingApprovalOfRun(id);
      return question.isPresent() ? approveLoss(question.get()) : approveInput();
    }

    private int approveLoss(RecoverWorkflow.ApprovalRequest approvalRequest)
        throws BackstayException, IOException, InterruptedException {
      if (!yes.isSet()) {
        cliContext.output().printMessage(approvalRequest.finding());
        new ConfirmationPrompt(cliContext)
            .confirmDestruction(approvalRequest.volume(), approvalRequest.loses());
      }
      print(
          cliContext.client().recoveries().approve(approvalRequest),
          _ -> "the recovery is resuming; to follow it: backstay run wait " + id);
      return 0;
    }

    private int approveInput() throws BackstayException, IOException, InterruptedException {
      RunClient runs = cliContext.client().runs();
      RunClient.UnapprovedRun waiting = runs.previewApproval(id);
      RunInput<?> input = waiting.input();
      cliContext.output().printMessage(input.summary());
      if (input.needsGrant() && !yes.isSet())
        new ConfirmationPrompt(cliContext)
            .confirmDestruction(input.volume(), "data of " + input.volume());
      print(
          runs.approve(waiting),
          approved ->
              "approved: %s; to follow the run: backstay run wait %s"
                  .formatted(approved.run(), id));
      return 0;
    }
  }

  @Command(
      name = "reject",
      description =
          "Reject the data loss that a recovery would cause. This stops the recovery. To stop"
              + " any other run, use 'run cancel'.",
      footer = "  backstay run reject recover/vol0")
  static final class Reject extends CliCommand {
    @Parameters(paramLabel = "ID", description = "Workflow id, as shown by 'run list --waiting'.")
    private String id;

    @Override
    public Integer call() throws Exception {
      RecoveryClient recoveries = cliContext.client().recoveries();
      print(
          recoveries.reject(recoveries.requirePendingApproval(id)),
          answer -> "the recovery of %s is stopping; no data was lost".formatted(answer.volume()));
      return 0;
    }
  }

  @Command(
      name = "cancel",
      description =
          "Cancel a run. The data copied so far is kept, and the next run of the same kind"
              + " resumes from there. If the run's server is down, the command returns as soon as"
              + " the cancellation is stored; the cancellation takes effect before the server"
              + " resumes the work.",
      footer = "  backstay run cancel full-backup/vol0")
  static final class Cancel extends CliCommand {

    @Parameters(paramLabel = "ID", description = "Workflow id, as shown by 'run list'.")
    private String id;

    @Mixin private DetachOption detach;

    @Override
    public Integer call() throws Exception {
      RunClient runs = cliContext.client().runs();
      RunClient.CancelResult cancelled = runs.cancel(id, cliContext::printProgress);
      print(
          detach.isSet()
              ? cancelled
              : runs.awaitCancellation(
                  cancelled,
                  note -> cliContext.output().printMessage(UnitFormat.localizeTimes(note))),
          Cancel::text);
      return 0;
    }

    private static String text(RunClient.CancelResult cancelResult) {
      String state =
          cancelResult.workflowId() + ": " + cancelResult.state().toLowerCase(Locale.ROOT);
      return cancelResult.state().equals("CANCELLED")
          ? state + "; " + RunHandle.describeDataLeftByCancel(cancelResult.workflowId())
          : state;
    }
  }
}
