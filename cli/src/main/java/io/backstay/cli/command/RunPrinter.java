package io.backstay.cli.command;

import io.backstay.cli.terminal.Progress;
import io.backstay.client.connection.Failure;
import io.backstay.client.run.Completed;
import io.backstay.client.run.Follower;
import io.backstay.client.run.RunHandle;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.worker.RunKey;
import io.backstay.workflow.placement.DrainWorkflow;
import io.backstay.workflow.placement.NewCopiesWorkflow;
import io.backstay.workflow.pool.ChangeDiskWorkflow;
import io.backstay.workflow.pool.CheckObjectsWorkflow;
import io.backstay.workflow.recovery.RecoverGroupWorkflow;
import io.backstay.workflow.verification.VerifySourceWorkflow;
import java.io.IOException;

/** Follows runs, shows their progress and prints their results. */
public record RunPrinter(Shell shell) implements Follower {

  /** Whether the command waits for the run to finish. */
  public enum Stay {
    FOLLOW,
    DETACH
  }

  /**
   * The result of a command with {@code --detach}.
   *
   * @param state always {@code RUNNING}
   * @param how {@code STARTED}, or {@code ATTACHED} if the same run was already in progress
   */
  record Detached(String workflowId, String runId, String state, String how) {}

  /** Prints a run's result, or only its id with {@link Stay#DETACH}. Returns the exit code. */
  public int print(RunHandle<?> run, Stay stay)
      throws RefusedException, IOException, InterruptedException {
    if (stay == Stay.FOLLOW) return print(follow(run));
    RunKey key = run.key();
    shell
        .output()
        .object(
            new Detached(key.workflowId(), key.runId(), "RUNNING", run.how().name()),
            () ->
                "%s; to follow the run: backstay run wait %s"
                    .formatted(announcement(run), key.workflowId()));
    return 0;
  }

  /** Returns the exit code. */
  public int print(Completed<?> run) {
    shell
        .output()
        .object(run, () -> ResultTexts.of(run.result()).orElse(run.workflowId() + " completed"));
    return exitCode(run);
  }

  /** A run can complete without achieving everything. */
  public static int exitCode(Completed<?> run) {
    return switch (run.result()) {
      case RecoverGroupWorkflow.Result result when result.needsOperator() -> Failure.EXIT_FINDINGS;
      case VerifySourceWorkflow.Result result when !result.proven() -> Failure.EXIT_PARTIAL;
      case NewCopiesWorkflow.Result result
          when !result.failed().isEmpty() || !result.waiting().isEmpty() ->
          Failure.EXIT_PARTIAL;
      case DrainWorkflow.Result result when !result.failed().isEmpty() -> Failure.EXIT_PARTIAL;
      case ChangeDiskWorkflow.Result result when result.pool().lostFiles() > 0 ->
          RefusalCode.CORRUPT.exitCode();
      case ChangeDiskWorkflow.Result result when result.isPartial() -> Failure.EXIT_PARTIAL;
      case CheckObjectsWorkflow.Result result when result.found().damaged() > 0 ->
          RefusalCode.CORRUPT.exitCode();
      default -> 0;
    };
  }

  @Override
  public <R> Completed<R> follow(RunHandle<R> run)
      throws RefusedException, IOException, InterruptedException {
    shell.note(announcement(run));
    return await(run);
  }

  private static String announcement(RunHandle<?> run) {
    String how =
        switch (run.how()) {
          case STARTED -> "started";
          case ATTACHED -> "is already running; attached to the existing run";
        };
    return "%s %s (run %s)".formatted(run.key().workflowId(), how, run.key().runId());
  }

  /** Like {@link #follow}, without announcing the run. */
  public <R> Completed<R> await(RunHandle<R> run)
      throws RefusedException, IOException, InterruptedException {
    boolean isWatched = shell.watched() && !shell.output().format().forMachines();
    Progress bar =
        new Progress(shell.err(), isWatched ? Progress.Device.TERMINAL : Progress.Device.FILE);
    try (AtExit _ = Detach.onInterrupt(shell.output(), run.key().workflowId())) {
      return run.await(bar.askEvery(), seen -> bar.show(seen, shell.time().nanos()));
    } finally {
      bar.end();
    }
  }
}
