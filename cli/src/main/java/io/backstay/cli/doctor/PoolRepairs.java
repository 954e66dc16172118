package io.backstay.cli.doctor;

import io.backstay.cli.command.ResultTexts;
import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.command.Shell;
import io.backstay.cli.terminal.Output;
import io.backstay.client.connection.Failure;
import io.backstay.client.run.RunHandle;
import io.backstay.client.status.Diagnosis;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Step;
import io.backstay.model.RefusedException;
import io.backstay.workflow.recovery.HealWorkflow;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Performs the repairs of pools that only add: using an initialized disk, speeding up a rebuild,
 * and healing from another archive. They can take hours, so they run beside the other repairs.
 */
final class PoolRepairs {
  private final Shell shell;
  private final List<RunHandle<?>> runs = new ArrayList<>();
  private boolean hasFailed;

  PoolRepairs(Shell shell) {
    this.shell = shell;
  }

  /** Whether this class solves the problem. It never gives up, drains or initializes a disk. */
  static boolean solves(Problem problem) {
    List<Step> steps = problem.remedy().steps();
    return problem.kind().isOfPool()
        && !problem.isOfCopy()
        && !steps.isEmpty()
        && steps.stream().allMatch(PoolRepairs::isSafe);
  }

  private static boolean isSafe(Step step) {
    return step instanceof Step.StartRepair
        || step instanceof Step.Disk disk && disk.verb() == Step.Disk.Verb.ADD
        || step instanceof Step.Run run && run.input() instanceof HealWorkflow.Input;
  }

  /**
   * A step that fails does not hold up the others.
   *
   * @return the commands that were run
   */
  List<String> start(Diagnosis found) throws InterruptedException {
    List<String> commands = new ArrayList<>();
    for (Problem problem : found.problems()) {
      if (!solves(problem)) continue;
      for (Step step : problem.remedy().steps()) {
        shell.output().say("$ " + step.command());
        try {
          start(step);
          commands.add(step.command());
        } catch (RefusedException | IOException e) {
          failed(e, step.command());
        }
      }
    }
    return commands;
  }

  private void start(Step step) throws RefusedException, IOException, InterruptedException {
    if (step instanceof Step.StartRepair repair) {
      shell.client().pools().repairNow(repair.archive());
      shell
          .output()
          .say("the repair continues at full speed; to follow it: backstay repair status");
    }
    if (step instanceof Step.Disk disk)
      runs.add(shell.client().pools().add(disk.archive(), disk.path()));
    if (step instanceof Step.Run run) runs.add(shell.client().runs().start(run.input()));
  }

  /** Follows the runs that were started to their end. */
  void await() throws InterruptedException {
    for (RunHandle<?> run : runs)
      try {
        ResultTexts.of(new RunPrinter(shell).follow(run).result()).ifPresent(shell.output()::say);
      } catch (RefusedException | IOException e) {
        failed(e, run.key().workflowId());
      }
  }

  boolean hasFailed() {
    return hasFailed;
  }

  private void failed(Exception cause, String attempted) {
    hasFailed = true;
    shell.output().say(Output.text(Failure.of(cause, attempted)));
  }
}
