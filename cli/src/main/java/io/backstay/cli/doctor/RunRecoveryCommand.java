package io.backstay.cli.doctor;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.DetachOption;
import io.backstay.cli.command.ResultFormatter;
import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.connection.CommandError;
import io.backstay.client.run.CompletedRun;
import io.backstay.client.run.RunHandle;
import io.backstay.workflow.recovery.RecoverGroupWorkflow;
import io.backstay.workflow.recovery.RecoverGroupWorkflow.Result;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code recover run}. */
@Command(
    name = "run",
    description = {
      "Repair what 'backstay doctor' finds: restart servers, then restore the protection of"
          + " each volume, four at a time. Asks before any step that loses data. In a pool of disks, it adds initialized disks and speeds up the repair, but never gives up a disk.",
      "",
      "You can interrupt the command at any time: the work continues, and repeating the"
          + " command reattaches to the running recovery. At the end, the source is compared with"
          + " what a restore would produce.",
      "",
      "Exit code 10: manual steps remain; see 'backstay doctor'."
    },
    footer = {"  backstay recover run", "  backstay recover run vol0 --max-wait 0s"})
public final class RunRecoveryCommand extends CliCommand {

  @Parameters(
      paramLabel = "NAME",
      arity = "0..1",
      description = "Check only this volume and the servers. Default: the whole group.")
  private Optional<String> volume = Optional.empty();

  @Option(names = "--yes", description = "Accept all data loss listed by 'recover plan'.")
  private boolean yes;

  @Option(
      names = "--max-wait",
      paramLabel = "D",
      description =
          "How long to wait for a server that may have the missing data. Default: 15m. After"
              + " this timeout, the recovery falls back to other methods that preserve the data in"
              + " the volume.")
  private String timeout;

  @Mixin private DetachOption detach;

  @Override
  public Integer call() throws Exception {
    try (RecoverySession session = new RecoverySession(cliContext, volume, yes, detach.isSet())) {
      return recover(session);
    }
  }

  private int recover(RecoverySession session) throws Exception {
    Optional<RunHandle<Result>> run =
        session.start(new RecoverGroupWorkflow.Input(volume.orElse(null), timeout));
    List<String> remaining = session.untreatedFindings();
    remaining.forEach(finding ->
        cliContext.output().printMessage("not repaired: " + UnitFormat.localizeTimes(finding)));
    RunPrinter printer = new RunPrinter(cliContext);
    if (run.isEmpty()) {
      Result result =
          print(session.resultWithoutRun(), done -> ResultFormatter.format(done).orElseThrow());
      return result.needsOperator() ? CommandError.EXIT_FINDINGS : 0;
    }
    if (detach.isSet() && !session.hasApprovals()) {
      printer.print(run.get(), RunPrinter.WaitMode.DETACH);
      return remaining.isEmpty() ? 0 : CommandError.EXIT_FINDINGS;
    }
    try (var _ = session.approveOnRequest()) {
      CompletedRun<Result> done = printer.follow(run.get());
      return printer.print(
          new CompletedRun<>(
              done.workflowId(), done.runId(), session.recheckFindings(done.result())));
    }
  }
}
