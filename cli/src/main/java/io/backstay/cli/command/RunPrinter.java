package io.backstay.cli.command;

import io.backstay.cli.terminal.ProgressPrinter;
import io.backstay.client.connection.CommandError;
import io.backstay.client.run.CompletedRun;
import io.backstay.client.run.RunAwaiter;
import io.backstay.client.run.RunHandle;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.worker.RunKey;
import io.backstay.workflow.placement.DrainWorkflow;
import io.backstay.workflow.placement.NewCopiesWorkflow;
import io.backstay.workflow.pool.ChangeDiskWorkflow;
import io.backstay.workflow.pool.CheckObjectsWorkflow;
import io.backstay.workflow.recovery.RecoverGroupWorkflow;
import io.backstay.workflow.verification.VerifySourceWorkflow;
import java.io.IOException;

/** Follows runs, shows their progress and prints their results. */
public final class RunPrinter implements RunAwaiter {
  private final CliContext cliContext;

  public RunPrinter(CliContext cliContext) {
    this.cliContext = cliContext;
  }

  /** Whether the command waits for the run to finish. */
  public enum WaitMode {
    FOLLOW,
    DETACH
  }

  /**
   * The result of a command with {@code --detach}.
   *
   * @param state always {@code RUNNING}
   * @param how {@code STARTED}, or {@code ATTACHED} if the same run was already in progress
   */
  record DetachedResult(String workflowId, String runId, String state, String how) {}

  /** Prints a run's result, or only its id with {@link WaitMode#DETACH}. Returns the exit code. */
  public int print(RunHandle<?> run, WaitMode waitMode)
      throws BackstayException, IOException, InterruptedException {
    if (waitMode == WaitMode.FOLLOW) return print(follow(run));
    RunKey key = run.key();
    cliContext
        .output()
        .printObject(
            new DetachedResult(key.workflowId(), key.runId(), "RUNNING", run.startMode().name()),
            () ->
                "%s; to follow the run: backstay run wait %s"
                    .formatted(announcement(run), key.workflowId()));
    return 0;
  }

  /** Returns the exit code. */
  public int print(CompletedRun<?> run) {
    cliContext
        .output()
        .printObject(
            run,
            () -> ResultFormatter.format(run.result()).orElse(run.workflowId() + " completed"));
    return exitCode(run);
  }

  /** A run can complete without achieving everything. */
  public static int exitCode(CompletedRun<?> run) {
    return switch (run.result()) {
      case RecoverGroupWorkflow.Result result when result.needsOperator() ->
          CommandError.EXIT_FINDINGS;
      case VerifySourceWorkflow.Result result when !result.proven() -> CommandError.EXIT_PARTIAL;
      case NewCopiesWorkflow.Result result
          when !result.failed().isEmpty() || !result.waiting().isEmpty() ->
          CommandError.EXIT_PARTIAL;
      case DrainWorkflow.Result result when !result.failed().isEmpty() -> CommandError.EXIT_PARTIAL;
      case ChangeDiskWorkflow.Result result when result.pool().lostFiles() > 0 ->
          ErrorCode.CORRUPT.exitCode();
      case ChangeDiskWorkflow.Result result when result.isDrainIncomplete() ->
          CommandError.EXIT_PARTIAL;
      case CheckObjectsWorkflow.Result result when result.found().damaged() > 0 ->
          ErrorCode.CORRUPT.exitCode();
      default -> 0;
    };
  }

  @Override
  public <R> CompletedRun<R> follow(RunHandle<R> run)
      throws BackstayException, IOException, InterruptedException {
    cliContext.printProgress(announcement(run));
    return await(run);
  }

  private static String announcement(RunHandle<?> run) {
    String how =
        switch (run.startMode()) {
          case STARTED -> "started";
          case ATTACHED -> "is already running; attached to the existing run";
        };
    return "%s %s (run %s)".formatted(run.key().workflowId(), how, run.key().runId());
  }

  /** Like {@link #follow}, without announcing the run. */
  public <R> CompletedRun<R> await(RunHandle<R> run)
      throws BackstayException, IOException, InterruptedException {
    boolean isWatched =
        cliContext.isStderrTerminal() && !cliContext.output().format().isMachineReadable();
    ProgressPrinter bar =
        new ProgressPrinter(
            cliContext.err(),
            isWatched ? ProgressPrinter.DisplayMode.TERMINAL : ProgressPrinter.DisplayMode.FILE);
    try (ShutdownHook _ = CtrlCNotice.onInterrupt(cliContext.output(), run.key().workflowId())) {
      return run.await(bar.pollInterval(), seen -> bar.show(seen, cliContext.env().nanoTime()));
    } finally {
      bar.finish();
    }
  }
}
