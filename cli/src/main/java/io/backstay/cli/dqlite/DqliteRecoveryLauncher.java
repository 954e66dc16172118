package io.backstay.cli.dqlite;

import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ConfirmationPrompt;
import io.backstay.cli.command.RunPrinter;
import io.backstay.client.GroupClient;
import io.backstay.client.recovery.RecoveryClient;
import io.backstay.client.run.RunHandle;
import io.backstay.model.BackstayException;
import io.backstay.workflow.dqlite.RecoverDqliteWorkflow;
import io.backstay.workflow.recovery.RecoverWorkflow;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * {@code dqlite recover --in-place}: starts {@link RecoverDqliteWorkflow}, and answers its approval
 * request. If the command is interrupted, run it again to resume.
 */
public final class DqliteRecoveryLauncher {
  private final CliContext cliContext;

  public DqliteRecoveryLauncher(CliContext cliContext) {
    this.cliContext = cliContext;
  }

  int run(String cluster, List<String> nodes, boolean agreed)
      throws BackstayException, IOException, InterruptedException {
    RecoverDqliteWorkflow.Input input = new RecoverDqliteWorkflow.Input(cluster, nodes);
    GroupClient client = cliContext.client();
    RunHandle<RecoverDqliteWorkflow.Result> run = client.runs().start(input);
    Optional<RecoverWorkflow.ApprovalRequest> question =
        client.recoveries().awaitApprovalRequest(run, cluster, cliContext.output()::printMessage);
    if (question.isPresent()) respondToApproval(question.get(), client.recoveries(), agreed);
    RunPrinter printer = new RunPrinter(cliContext);
    return printer.print(printer.await(run));
  }

  private void respondToApproval(
      RecoverWorkflow.ApprovalRequest approvalRequest, RecoveryClient recoveries, boolean agreed)
      throws BackstayException, IOException, InterruptedException {
    cliContext.output().printMessage(approvalRequest.finding());
    if (!agreed && !cliContext.isInteractive()) {
      cliContext
          .output()
          .printMessage(
              "the recovery is waiting for your approval: backstay run approve recover/"
                  + approvalRequest.volume());
      return;
    }
    try {
      if (!agreed)
        new ConfirmationPrompt(cliContext)
            .confirmDestruction(approvalRequest.volume(), approvalRequest.loses());
    } catch (BackstayException e) {
      recoveries.reject(approvalRequest);
      throw e;
    }
    recoveries.approve(approvalRequest);
  }
}
