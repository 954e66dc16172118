package io.backstay.doctor;

import io.backstay.command.CommandRunner;
import io.backstay.command.Confirmation;
import io.backstay.command.Shell;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Step;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.recovery.Way;
import io.backstay.terminal.Quantity;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Carries out the steps that start servers again. */
final class ServerRepairs {
  private final Shell shell;
  private final CommandRunner commands;
  private final boolean agreed;

  /**
   * @param agreed whether the operator agreed to continue without missing files
   */
  ServerRepairs(Shell shell, CommandRunner commands, boolean agreed) {
    this.shell = shell;
    this.commands = commands;
    this.agreed = agreed;
  }

  /**
   * Repairs servers. 'up' comes last and only once, because it waits for all servers: by then, none
   * of them hangs, and it gets the names of all that start without their files.
   *
   * @return the commands that were run
   */
  List<String> repair(Diagnosis found) throws RefusedException, IOException, InterruptedException {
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
      if (problem.remedy().way() == Way.REPLACE && !agreed) agree(problem);
      for (Step step : problem.remedy().steps()) {
        if (step instanceof Step.Up up) replaced.addAll(up.replaced());
        else steps.add(step);
        isUp |= step instanceof Step.Up;
      }
    }
    for (String task : tasks) shell.output().say("to do by hand: " + task);
    if (isUp) steps.add(new Step.Up(List.copyOf(replaced)));
    for (Step step : steps) take(step);
    return steps.stream().map(Step::command).toList();
  }

  /**
   * Retries what failed while a server was away.
   *
   * @return the commands that were run
   */
  List<String> sendAgain(Diagnosis found)
      throws RefusedException, IOException, InterruptedException {
    Set<Step> steps = transfers(found);
    for (Step step : steps) take(step);
    return steps.stream().map(Step::command).toList();
  }

  /** The steps that only repeat failed transfers. */
  static Set<Step> transfers(Diagnosis found) {
    return found.problems().stream()
        .map(one -> one.remedy().steps())
        .filter(steps -> !steps.isEmpty() && steps.stream().allMatch(Step.Kick.class::isInstance))
        .flatMap(List::stream)
        .collect(Collectors.toCollection(LinkedHashSet::new));
  }

  /** Asks if the files of a server are really lost, because its disk may only be disconnected. */
  private void agree(Problem problem) throws RefusedException, IOException {
    if (!shell.answers()) throw byHand(problem);
    String server = problem.about();
    shell.output().say(Quantity.times(String.join("; ", problem.evidence())));
    if (!problem.remedy().loses().isEmpty())
      shell.output().say("lost: " + Quantity.times(problem.remedy().loses()));
    shell
        .output()
        .say(
            "if the files of %s are on a disk that is not connected, stop here and connect it"
                .formatted(server));
    Confirmation.type(
        shell,
        "If they are gone for good, type %s to continue without them: ".formatted(server),
        server);
  }

  private void take(Step step) throws RefusedException, IOException, InterruptedException {
    shell.output().say("$ " + step.command());
    int exit =
        switch (step) {
          case Step.Up up -> run(up(up));
          case Step.Kick kick -> run(List.of("kick", kick.volume()));
          case Step.Adopt adopt -> run(List.of("volume", "adopt", adopt.volume()));
          case Step.StopVolume stop ->
              run(
                  agreed
                      ? List.of("volume", "stop", stop.volume(), "--yes")
                      : List.of("volume", "stop", stop.volume()));
          case Step.StartVolume start -> run(List.of("volume", "start", start.volume()));
          case Step.Rejoin rejoin -> run(List.of("server", "rejoin", rejoin.server()));
          case Step.EndTest _ -> run(List.of("test", "end"));
          case Step.EndRun ended ->
              run(
                  List.of(
                      "temporal", "workflow", "terminate", "--workflow-id", ended.workflowId()));
          case Step.Signal its ->
              new ProcessBuilder("kill", "-" + its.signal(), Long.toString(its.pid()))
                  .inheritIO()
                  .start()
                  .waitFor();
          case Step.Run _, Step.AcceptLoss _, Step.ByHand _, Step.OnHost _ ->
              throw new IllegalStateException(step + " is not for a server");
        };
    if (exit != 0)
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_STATE, "a server could not be started again")
              .attempted(step.command())
              .found("exit code " + exit)
              .next("backstay doctor"));
  }

  private static List<String> up(Step.Up up) {
    List<String> words = new ArrayList<>(List.of("up"));
    if (!up.replaced().isEmpty())
      words.addAll(List.of("--replace", String.join(",", up.replaced())));
    return words;
  }

  private int run(List<String> words) {
    return commands.run(shell.forStep(), words.toArray(String[]::new));
  }

  private static RefusedException byHand(Problem problem) {
    String server = problem.about();
    boolean isTask = problem.remedy().task().isPresent();
    return new RefusedException(
        Refusal.of(
                RefusalCode.GRANT_REQUIRED,
                isTask
                    ? "this has to be done by hand first"
                    : "the files of %s are missing, and nobody has confirmed that they are lost"
                        .formatted(server))
            .attempted("repair " + server)
            .found(String.join("; ", problem.evidence()))
            .next(
                problem
                    .remedy()
                    .task()
                    .orElse(
                        "if they are on a disk that is not connected, connect it and repeat the"
                            + " command. If they are lost for good, add --yes: the server starts"
                            + " without them, and gets back what other servers have")));
  }
}
