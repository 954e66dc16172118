package io.backstay.cli.doctor;

import io.backstay.cli.command.Confirmation;
import io.backstay.cli.command.Shell;
import io.backstay.cli.terminal.Output;
import io.backstay.cli.terminal.Quantity;
import io.backstay.client.connection.Failure;
import io.backstay.client.status.Diagnosis;
import io.backstay.client.volume.Serving;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Step;
import io.backstay.diagnosis.Way;
import io.backstay.host.group.GroupOptions;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import java.io.IOException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * Performs the steps that restart servers.
 *
 * @param agreed whether the operator agreed to continue without missing files
 */
record ServerRepairs(Shell shell, boolean agreed) {

  /**
   * The steps, in order. Asks for confirmation before a server is started without its files. 'up'
   * waits for all servers, so it runs only once, as the last step.
   */
  Set<Step> plan(Diagnosis found) throws RefusedException, IOException {
    Set<Step> steps = new LinkedHashSet<>();
    Set<String> replaced = new TreeSet<>();
    Set<String> tasks = new LinkedHashSet<>();
    boolean isUp = false;
    for (Problem problem : found.problems()) {
      boolean isOfGroup =
          problem.on().volume().isEmpty()
              || problem.kind() == Problem.Kind.VOLUME_UNKNOWN
              || problem.kind() == Problem.Kind.FILE_DELETED;
      if (!isOfGroup) continue;
      if (problem.remedy().task().isPresent()) {
        if (problem.blocksOtherRepairs()) throw byHand(problem);
        tasks.add(problem.remedy().task().get());
        continue;
      }
      if (problem.remedy().steps().stream().anyMatch(Step.OnHost.class::isInstance)) {
        shell.output().say("to do there: " + problem.remedy().command());
        continue;
      }
      if (problem.kind().isOfPool()) continue; // The workflow repairs pools.
      if (problem.remedy().way() == Way.REPLACE && !agreed) agree(problem);
      for (Step step : problem.remedy().steps()) {
        if (step instanceof Step.Up up) replaced.addAll(up.replaced());
        else steps.add(step);
        isUp |= step instanceof Step.Up;
      }
    }
    for (String task : tasks) shell.output().say("to do by hand: " + task);
    if (isUp) steps.add(new Step.Up(List.copyOf(replaced)));
    return steps;
  }

  /** Takes planned steps, and returns their commands. */
  List<String> take(Set<Step> steps) throws RefusedException, InterruptedException {
    for (Step step : steps) take(step);
    return steps.stream().map(Step::command).toList();
  }

  /** Asks the user whether a server's files are really lost; its disk may just be disconnected. */
  private void agree(Problem problem) throws RefusedException, IOException {
    if (!shell.answers()) throw byHand(problem);
    String server = problem.about();
    shell.output().say(Quantity.times(String.join("; ", problem.evidence())));
    if (!problem.remedy().loses().isEmpty())
      shell.output().say("lost: " + Quantity.times(problem.remedy().loses()));
    shell
        .output()
        .say(
            "if the files of %s are on a disconnected disk, stop now and connect that disk"
                .formatted(server));
    Confirmation.type(
        shell,
        "If the files are permanently lost, type %s to continue without them: ".formatted(server),
        server);
  }

  private void take(Step step) throws RefusedException, InterruptedException {
    shell.output().say("$ " + step.command());
    Optional<String> trouble;
    try {
      trouble = execute(step);
    } catch (RefusedException | IOException e) {
      shell.output().say(Output.text(Failure.of(e, step.command())));
      trouble = Optional.of(String.valueOf(e.getMessage()));
    }
    if (trouble.isPresent())
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_STATE, "a server could not be restarted")
              .attempted(step.command())
              .found(trouble.get())
              .next("backstay doctor"));
  }

  /** Returns what is still wrong, if the step was only partly successful. */
  private Optional<String> execute(Step step)
      throws RefusedException, IOException, InterruptedException {
    switch (step) {
      case Step.Up up -> shell.localGroup().up(GroupOptions.DEFAULT, up.replaced(), shell::note);
      case Step.Kick kick -> {
        return shell.client().volumes().kick(kick.volume()).notDone().stream()
            .findFirst()
            .map(Object::toString);
      }
      case Step.Adopt adopt -> shell.client().volumes().adopt(adopt.volume());
      case Step.StopVolume stop -> {
        Serving serving = shell.client().volumes().serving(stop.volume(), null);
        if (!agreed) new Confirmation(shell).disconnect(serving.clients(), "stop " + stop.volume());
        return serving.stop().trouble();
      }
      case Step.StartVolume start -> {
        return shell.client().volumes().serving(start.volume(), null).start().trouble();
      }
      case Step.Rejoin rejoin -> shell.client().servers().rejoin(rejoin.server());
      case Step.EndTest _ -> shell.localGroup().endSimulatedFailures();
      case Step.EndRun run -> shell.client().runs().terminate(run.workflowId());
      case Step.Signal signal -> {
        int exit =
            new ProcessBuilder("kill", "-" + signal.signal(), Long.toString(signal.pid()))
                .inheritIO()
                .start()
                .waitFor();
        if (exit != 0) return Optional.of("exit code " + exit);
      }
      case Step.Run _,
          Step.Disk _,
          Step.StartRepair _,
          Step.AcceptLoss _,
          Step.ByHand _,
          Step.OnHost _ ->
          throw new IllegalStateException(step + " is not a server repair step");
    }
    return Optional.empty();
  }

  private static RefusedException byHand(Problem problem) {
    String server = problem.about();
    boolean isTask = problem.remedy().task().isPresent();
    return new RefusedException(
        Refusal.of(
                RefusalCode.GRANT_REQUIRED,
                isTask
                    ? "a manual step is required first"
                    : "the files of %s are missing, but have not been confirmed as lost"
                        .formatted(server))
            .attempted("repair " + server)
            .found(String.join("; ", problem.evidence()))
            .next(
                problem
                    .remedy()
                    .task()
                    .orElse(
                        "if the files are on a disconnected disk, connect it and repeat the"
                            + " command. If they are permanently lost, add --yes: the server will"
                            + " start without them and recover what it can from other servers")));
  }
}
