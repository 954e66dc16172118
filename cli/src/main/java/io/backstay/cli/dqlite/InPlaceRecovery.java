package io.backstay.cli.dqlite;

import io.backstay.cli.command.Confirmation;
import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.command.Shell;
import io.backstay.client.GroupClient;
import io.backstay.client.recovery.RecoveryClient;
import io.backstay.client.run.RunHandle;
import io.backstay.model.RefusedException;
import io.backstay.workflow.dqlite.RecoverRaftWorkflow;
import io.backstay.workflow.recovery.RecoverWorkflow;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * {@code dqlite recover --in-place}: starts {@link RecoverRaftWorkflow}, and answers its approval
 * request. If the command is interrupted, run it again to resume.
 */
public record InPlaceRecovery(Shell shell) {

  int run(String cluster, List<String> nodes, boolean agreed)
      throws RefusedException, IOException, InterruptedException {
    RecoverRaftWorkflow.Input input = new RecoverRaftWorkflow.Input(cluster, nodes);
    GroupClient client = shell.client();
    RunHandle<RecoverRaftWorkflow.Result> run = client.runs().start(input);
    Optional<RecoverWorkflow.Question> question =
        client.recoveries().awaitQuestion(run, cluster, shell.output()::say);
    if (question.isPresent()) answer(question.get(), client.recoveries(), agreed);
    RunPrinter printer = new RunPrinter(shell);
    return printer.print(printer.await(run));
  }

  private void answer(RecoverWorkflow.Question question, RecoveryClient recoveries, boolean agreed)
      throws RefusedException, IOException, InterruptedException {
    shell.output().say(question.finding());
    if (!agreed && !shell.answers()) {
      shell
          .output()
          .say(
              "the recovery is waiting for your approval: backstay run approve recover/"
                  + question.volume());
      return;
    }
    try {
      if (!agreed) new Confirmation(shell).ask(question.volume(), question.loses());
    } catch (RefusedException e) {
      recoveries.refuse(question);
      throw e;
    }
    recoveries.approve(question);
  }
}
