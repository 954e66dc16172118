package io.backstay.cli.doctor;

import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ConfirmationPrompt;
import io.backstay.cli.terminal.Output;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.connection.CommandError;
import io.backstay.client.status.Diagnosis;
import io.backstay.client.volume.ServedVolumeClient;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.RemedyKind;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.io.IOException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** Performs the steps that restart servers. */
final class ServerRestartRunner {
  private final CliContext cliContext;
  private final boolean lossConfirmed;

  /**
   * @param lossConfirmed whether the operator agreed to continue without missing files
   */
  ServerRestartRunner(CliContext cliContext, boolean lossConfirmed) {
    this.cliContext = cliContext;
    this.lossConfirmed = lossConfirmed;
  }

  /**
   * The steps, in order. Asks for confirmation before a server is started without its files. 'up'
   * waits for all servers, so it runs only once, as the last step.
   */
  Set<RemedyStep> plan(Diagnosis found) throws BackstayException, IOException {
    Set<RemedyStep> steps = new LinkedHashSet<>();
    Set<String> replaced = new TreeSet<>();
    Set<String> tasks = new LinkedHashSet<>();
    boolean isUp = false;
    for (Problem problem : found.problems()) {
      boolean isOfGroup =
          problem.subject().volume().isEmpty()
              || problem.kind() == Problem.Kind.VOLUME_UNKNOWN
              || problem.kind() == Problem.Kind.FILE_DELETED;
      if (!isOfGroup) continue;
      if (problem.remedy().manualTask().isPresent()) {
        if (problem.blocksOtherRepairs()) throw manualStepError(problem);
        tasks.add(problem.remedy().manualTask().get());
        continue;
      }
      if (problem.remedy().steps().stream().anyMatch(RemedyStep.OnOtherHost.class::isInstance)) {
        cliContext.output().printMessage("to do there: " + problem.remedy().command());
        continue;
      }
      if (problem.kind().isPoolProblem()) continue; // The workflow repairs pools.
      if (problem.remedy().kind() == RemedyKind.REPLACE && !lossConfirmed) confirmLoss(problem);
      for (RemedyStep step : problem.remedy().steps()) {
        if (step instanceof RemedyStep.StartServers startServers)
          replaced.addAll(startServers.replaced());
        else steps.add(step);
        isUp |= step instanceof RemedyStep.StartServers;
      }
    }
    for (String task : tasks) cliContext.output().printMessage("to do by hand: " + task);
    if (isUp) steps.add(new RemedyStep.StartServers(List.copyOf(replaced)));
    return steps;
  }

  /** Takes planned steps, and returns their commands. */
  List<String> run(Set<RemedyStep> steps) throws BackstayException, InterruptedException {
    for (RemedyStep step : steps) run(step);
    return steps.stream().map(RemedyStep::command).toList();
  }

  /** Asks the user whether a server's files are really lost; its disk may just be disconnected. */
  private void confirmLoss(Problem problem) throws BackstayException, IOException {
    if (!cliContext.isInteractive()) throw manualStepError(problem);
    String server = problem.subjectName();
    cliContext
        .output()
        .printMessage(UnitFormat.localizeTimes(String.join("; ", problem.evidence())));
    if (!problem.remedy().loses().isEmpty())
      cliContext
          .output()
          .printMessage("lost: " + UnitFormat.localizeTimes(problem.remedy().loses()));
    cliContext
        .output()
        .printMessage(
            "if the files of %s are on a disconnected disk, stop now and connect that disk"
                .formatted(server));
    ConfirmationPrompt.requireTypedName(
        cliContext,
        "If the files are permanently lost, type %s to continue without them: ".formatted(server),
        server);
  }

  private void run(RemedyStep step) throws BackstayException, InterruptedException {
    cliContext.output().printMessage("$ " + step.command());
    Optional<String> error;
    try {
      error = execute(step);
    } catch (BackstayException | IOException e) {
      cliContext.output().printMessage(Output.formatFailure(CommandError.of(e, step.command())));
      error = Optional.of(String.valueOf(e.getMessage()));
    }
    if (error.isPresent())
      throw ErrorCode.WRONG_STATE
          .exception("a server could not be restarted")
          .attempted(step.command())
          .found(error.get())
          .next("backstay doctor");
  }

  /** Returns what is still wrong, if the step was only partly successful. */
  private Optional<String> execute(RemedyStep step)
      throws BackstayException, IOException, InterruptedException {
    switch (step) {
      case RemedyStep.StartServers startServers ->
          cliContext
              .localGroup()
              .up(GroupStartOptions.DEFAULT, startServers.replaced(), cliContext::printProgress);
      case RemedyStep.Kick kick -> {
        return cliContext.client().volumes().kick(kick.volume()).notDone().stream()
            .findFirst()
            .map(Object::toString);
      }
      case RemedyStep.Adopt adopt -> cliContext.client().volumes().adoptIntoCatalog(adopt.volume());
      case RemedyStep.StopVolume stop -> {
        ServedVolumeClient serving =
            cliContext.client().volumes().servedVolumeClient(stop.volume(), null);
        if (!lossConfirmed)
          new ConfirmationPrompt(cliContext)
              .confirmClientDisconnect(serving.previewStopImpact(), "stop " + stop.volume());
        return serving.stopServing().error();
      }
      case RemedyStep.StartVolume start -> {
        return cliContext
            .client()
            .volumes()
            .servedVolumeClient(start.volume(), null)
            .startServing()
            .error();
      }
      case RemedyStep.Rejoin rejoin ->
          cliContext.client().servers().rejoinDivergedServer(rejoin.server());
      case RemedyStep.EndSimulation _ -> cliContext.localGroup().endSimulatedFailures();
      case RemedyStep.TerminateRun run -> cliContext.client().runs().terminate(run.workflowId());
      case RemedyStep.SignalProcess signal -> {
        int exit =
            new ProcessBuilder("kill", "-" + signal.signal(), Long.toString(signal.pid()))
                .inheritIO()
                .start()
                .waitFor();
        if (exit != 0) return Optional.of("exit code " + exit);
      }
      case RemedyStep.StartWorkflow _,
          RemedyStep.ChangePoolDisk _,
          RemedyStep.ExpeditePoolRepair _,
          RemedyStep.AcceptLoss _,
          RemedyStep.Manual _,
          RemedyStep.OnOtherHost _ ->
          throw new IllegalStateException(step + " is not a server repair step");
    }
    return Optional.empty();
  }

  private static BackstayException manualStepError(Problem problem) {
    String server = problem.subjectName();
    boolean isTask = problem.remedy().manualTask().isPresent();
    return ErrorCode.GRANT_REQUIRED
        .exception(
            isTask
                ? "a manual step is required first"
                : "the files of %s are missing, but have not been confirmed as lost"
                    .formatted(server))
        .attempted("repair " + server)
        .found(String.join("; ", problem.evidence()))
        .next(
            problem
                .remedy()
                .manualTask()
                .orElse(
                    "if the files are on a disconnected disk, connect it and repeat the"
                        + " command. If they are permanently lost, add --yes: the server will"
                        + " start without them and recover what it can from other servers"));
  }
}
