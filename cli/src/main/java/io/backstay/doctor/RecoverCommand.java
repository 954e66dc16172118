package io.backstay.doctor;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.command.CommandRunner;
import io.backstay.command.RunStarter;
import io.backstay.command.Shell;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Step;
import io.backstay.model.RefusedException;
import io.backstay.terminal.Failure;
import io.backstay.terminal.Quantity;
import io.backstay.workflow.ForEachVolume;
import io.backstay.workflow.Recover;
import io.backstay.workflow.RunInput;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code recover run}. */
@Command(
    name = "run",
    description = {
      "Repair what 'backstay doctor' finds: start servers again, then bring back the protection of "
          + "each volume, four at a time. If data would be lost, it asks you first.",
      "",
      "You can interrupt it at any time: the work continues, and the same command follows it again."
          + " At the end, the source is compared with what a restore would give.",
      "",
      "Exit code 10: something is left that only a person can do; see 'backstay doctor'."
    },
    footer = {"  backstay recover run", "  backstay recover run vol0 --max-wait 0s"})
public final class RecoverCommand implements Callable<Integer> {
  /** Temporal's own limit of an id is 1000 characters. */
  private static final int NAMES_MAX = 800;

  /** Longer than a server needs to start, and longer than a sender waits before it tries again. */
  private static final Duration SENDING_MAX = Duration.ofSeconds(20);

  private static final Duration LOOK_EVERY = Duration.ofMillis(500);

  private final Shell shell;
  private final CommandRunner commands;

  @Parameters(
      paramLabel = "NAME",
      arity = "0..1",
      description = "Only this volume and the servers. Default: the whole group.")
  private Optional<String> volume = Optional.empty();

  @Option(names = "--yes", description = "Agree to all losses that 'recover plan' shows.")
  private boolean yes;

  @Option(
      names = "--max-wait",
      paramLabel = "D",
      description =
          "How long to wait for a server that may have what is missing. Default: 15m. After that, "
              + "other ways are used that lose nothing in the volume.")
  private String patience;

  @Option(names = "--detach", description = "Start it and return at once.")
  private boolean detach;

  RecoverCommand(Shell shell, CommandRunner commands) {
    this.shell = shell;
    this.commands = commands;
  }

  @Override
  public Integer call() throws Exception {
    ServerRepairs repairs = new ServerRepairs(shell, commands, yes);
    Diagnosis found = Diagnosis.now(shell, volume);
    List<String> repaired = new ArrayList<>(repairs.repair(found));
    if (!repaired.isEmpty()) found = afterRepair(found);
    List<String> sent = repairs.sendAgain(found);
    repaired.addAll(sent);
    if (!sent.isEmpty()) found = afterSending();
    List<Problem> problems = found.problems().stream().filter(Problem::isOfCopy).toList();
    List<Problem> left =
        found.problems().stream()
            .filter(one -> !one.isOfCopy() && !isEndedRun(one, repaired))
            .toList();
    for (Problem one : left)
      shell.output().say("not repaired: %s: %s".formatted(one.about(), Quantity.times(one.line())));
    if (problems.isEmpty()) {
      shell.output().object(nothingElse(repaired), () -> text(repaired, left));
      return left.isEmpty() ? 0 : Failure.EXIT_FINDINGS;
    }
    int exit = recover(problems);
    if (exit != 0) return exit;
    return (detach ? left : stillThere(left)).isEmpty() ? 0 : Failure.EXIT_FINDINGS;
  }

  /** The worker needs up to a minute to notice that a run was ended. */
  private static boolean isEndedRun(Problem problem, List<String> repaired) {
    return problem.kind() == Problem.Kind.RUN_STUCK
        && problem.remedy().steps().stream().map(Step::command).allMatch(repaired::contains);
  }

  /**
   * If a proxy was lost, its changes are only missed when they could no longer be on their way to
   * an archive.
   */
  private Diagnosis afterRepair(Diagnosis before)
      throws RefusedException, IOException, InterruptedException {
    boolean hadProxy =
        before.problems().stream().anyMatch(one -> one.kind() == Problem.Kind.PROXY_LOST);
    return diagnose(
        hadProxy ? SENDING_MAX : Duration.ZERO,
        found -> found.problems().stream().anyMatch(Problem::isOfCopy));
  }

  /** Transfers begin immediately, but it takes some moments to see if they succeed. */
  private Diagnosis afterSending() throws RefusedException, IOException, InterruptedException {
    return diagnose(SENDING_MAX, found -> ServerRepairs.transfers(found).isEmpty());
  }

  /**
   * What the recovery of the volumes did not solve, too. For example, a log fills only because an
   * archive was lost.
   */
  private List<Problem> stillThere(List<Problem> left)
      throws RefusedException, IOException, InterruptedException {
    if (left.isEmpty()) return left;
    Diagnosis after =
        diagnose(SENDING_MAX, found -> left.stream().noneMatch(one -> isIn(found, one)));
    return left.stream().filter(one -> isIn(after, one)).toList();
  }

  private static boolean isIn(Diagnosis found, Problem problem) {
    return found.problems().stream()
        .anyMatch(one -> one.kind() == problem.kind() && one.about().equals(problem.about()));
  }

  /** Asks the servers until the answer is certain, or until the time is over. */
  private Diagnosis diagnose(Duration atMost, Predicate<Diagnosis> isCertain)
      throws RefusedException, IOException, InterruptedException {
    Instant end = shell.time().now().plus(atMost);
    while (true) {
      Diagnosis found = Diagnosis.now(shell, volume);
      if (isCertain.test(found) || !shell.time().now().isBefore(end)) return found;
      shell.time().sleep(LOOK_EVERY);
    }
  }

  /** The result if no volume needs a recovery. */
  private static Map<String, Object> nothingElse(List<String> repaired) {
    Map<String, Object> result = new LinkedHashMap<>();
    result.put("run", "Recover");
    result.put("steps", repaired);
    result.put("done", List.of());
    result.put("nothingToDo", List.of());
    return result;
  }

  static String text(List<String> repaired, List<Problem> left) {
    if (!left.isEmpty()) return "a person has to do the rest: backstay doctor";
    return repaired.isEmpty()
        ? "nothing to do"
        : "the servers work again, and no volume needs anything";
  }

  private int recover(List<Problem> problems)
      throws RefusedException, IOException, InterruptedException {
    TreeSet<String> volumes = new TreeSet<>();
    TreeSet<String> waiting = new TreeSet<>();
    Map<String, Predicate<Recover.Question>> agreed = new HashMap<>();
    try (Approvals approvals = new Approvals(shell)) {
      for (Problem problem : problems) {
        String name = problem.about();
        volumes.add(name);
        if (yes) agreed.put(name, _ -> true);
        String loses = problem.remedy().loses();
        if (!problem.remedy().needsApproval() || agreed.containsKey(name)) {
          if (!loses.isEmpty())
            shell.output().say("%s loses %s".formatted(name, Quantity.times(loses)));
          continue;
        }
        if (!shell.answers() || detach) {
          waiting.add(name);
          continue;
        }
        shell.output().say(Quantity.times(String.join("; ", problem.evidence())));
        approvals.consent().ask(name, loses);
        agreed.put(name, question -> question.loses().equals(loses));
      }
      for (String name : waiting)
        shell.output().say("it will wait for you: backstay recover approve " + name);
      RunInput input = input(volumes);
      try (ApprovalSender _ = new ApprovalSender(shell, approvals, agreed)) {
        return RunStarter.start(
            shell, input, RunStarter.Stay.of(detach && agreed.isEmpty()), RecoverCommand::text);
      }
    }
  }

  private RunInput input(TreeSet<String> volumes) {
    if (volumes.size() == 1) return new Recover.Input(volumes.getFirst(), patience);
    String names = String.join(",", volumes);
    return new ForEachVolume.Input(
        names.length() > NAMES_MAX ? "*" : names,
        Recover.class.getSimpleName(),
        patience == null ? Map.of() : Map.of("patience", patience));
  }

  /** The text for a recovery of one or several volumes. */
  public static String text(ObjectNode result) {
    if (!result.has("steps")) {
      List<String> done = new ArrayList<>();
      result.path("done").forEach(name -> done.add(name.asText()));
      return "recovered: %s; 'backstay doctor' says if anything is still wrong"
          .formatted(String.join(", ", done));
    }
    List<String> lines = new ArrayList<>();
    result.path("steps").forEach(step -> lines.add("- " + Quantity.times(step.asText())));
    result.path("lost").forEach(lost -> lines.add("lost: " + Quantity.times(lost.asText())));
    result.path("left").forEach(left -> lines.add("! " + Quantity.times(left.asText())));
    String name = result.path("volume").asText();
    lines.add(
        lines.isEmpty()
            ? "nothing is wrong with " + name
            : result.path("proven").asBoolean()
                ? "%s is protected again; gid %d was compared with the source: equal"
                    .formatted(name, result.path("gid").asLong())
                : name + " is protected again");
    return String.join("\n", lines);
  }
}
