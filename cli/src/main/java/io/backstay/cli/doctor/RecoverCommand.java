package io.backstay.cli.doctor;

import io.backstay.cli.command.Confirmation;
import io.backstay.cli.command.DownloadNote;
import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.terminal.Quantity;
import io.backstay.client.connection.Failure;
import io.backstay.client.recovery.RecoveryClient;
import io.backstay.client.status.BucketClient;
import io.backstay.client.status.BucketStatus;
import io.backstay.client.status.Diagnosis;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Step;
import io.backstay.model.RefusedException;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.recovery.RecoverWorkflow;
import io.backstay.workflow.replication.ReplicateWorkflow;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeSet;
import java.util.function.Predicate;
import picocli.CommandLine.Command;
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
public final class RecoverCommand extends ShellCommand {
  /** Temporal itself limits an id to 1000 characters. */
  private static final int NAMES_MAX = 800;

  /** Longer than a server takes to start, and longer than a sender's retry delay. */
  private static final Duration SENDING_MAX = Duration.ofSeconds(20);

  private static final Duration LOOK_EVERY = Duration.ofMillis(500);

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
  private String patience;

  @Option(names = "--detach", description = "Start the run and return immediately.")
  private boolean detach;

  @Override
  public Integer call() throws Exception {
    ServerRepairs repairs = new ServerRepairs(shell, yes);
    Diagnosis found = shell.localGroup().diagnose(volume);
    List<String> repaired = new ArrayList<>(repairs.repair(found));
    // A replaced archive may have to fetch points, so it needs its buckets before anything else.
    if (shell.localGroup().shareBuckets() || !repaired.isEmpty()) found = afterRepair(found);
    if (checkBucketsBeforeFetch(found)) found = shell.localGroup().diagnose(volume);
    List<String> sent = repairs.sendAgain(found);
    repaired.addAll(sent);
    if (!sent.isEmpty()) found = afterSending();
    PoolRepairs pools = new PoolRepairs(shell);
    repaired.addAll(pools.start(found));
    List<Problem> problems = found.problems().stream().filter(Problem::isOfCopy).toList();
    List<Problem> left =
        found.problems().stream()
            .filter(
                one -> !one.isOfCopy() && !isEndedRun(one, repaired) && !PoolRepairs.solves(one))
            .toList();
    for (Problem one : left)
      shell.output().say("not repaired: %s: %s".formatted(one.about(), Quantity.times(one.line())));
    int exit = problems.isEmpty() ? 0 : recover(problems);
    if (exit != 0) return exit;
    if (!detach) pools.await();
    boolean isDone =
        !pools.hasFailed() && (detach || problems.isEmpty() ? left : stillThere(left)).isEmpty();
    if (problems.isEmpty())
      print(RecoveryClient.ServersRepaired.by(repaired), _ -> text(repaired, isDone));
    return isDone ? 0 : Failure.EXIT_FINDINGS;
  }

  /**
   * A recovery fetches from the bucket that has the newest point. A new archive knows which one
   * that is only after it has checked them all.
   *
   * @return whether any bucket was checked
   */
  private boolean checkBucketsBeforeFetch(Diagnosis found)
      throws RefusedException, IOException, InterruptedException {
    List<String> sources =
        found.problems().stream()
            .flatMap(one -> copies(one).stream())
            .map(ReplicateWorkflow.Input::archive)
            .filter(Objects::nonNull)
            .toList();
    if (sources.isEmpty()) return false;
    BucketClient client = shell.client().buckets();
    List<BucketStatus> all = client.status(Optional.empty()).value();
    List<BucketStatus> unchecked = all.stream().filter(one -> one.checked().isEmpty()).toList();
    boolean isFetch = all.stream().map(BucketStatus::name).anyMatch(sources::contains);
    if (!isFetch || all.size() < 2 || unchecked.isEmpty()) return false;
    for (BucketStatus bucket : unchecked) {
      shell.note("looking for points in " + bucket.name());
      for (String why : client.check(bucket.name(), false).value().getFirst().trouble())
        shell.note("any newer points in %s cannot be used: %s".formatted(bucket.name(), why));
    }
    return true;
  }

  private static List<ReplicateWorkflow.Input> copies(Problem problem) {
    List<ReplicateWorkflow.Input> copies = new ArrayList<>();
    for (Step step : problem.remedy().steps())
      if (step instanceof Step.Run(ReplicateWorkflow.Input copy)) copies.add(copy);
    return copies;
  }

  /** The worker takes up to a minute to notice that a run was ended. */
  private static boolean isEndedRun(Problem problem, List<String> repaired) {
    return problem.kind() == Problem.Kind.RUN_STUCK
        && problem.remedy().steps().stream().map(Step::command).allMatch(repaired::contains);
  }

  /** After a proxy loss, waits for transfers to finish; only then do changes count as missing. */
  private Diagnosis afterRepair(Diagnosis before)
      throws RefusedException, IOException, InterruptedException {
    boolean hadProxy =
        before.problems().stream().anyMatch(one -> one.kind() == Problem.Kind.PROXY_LOST);
    return diagnose(
        hadProxy ? SENDING_MAX : Duration.ZERO,
        found -> found.problems().stream().anyMatch(Problem::isOfCopy));
  }

  /** Transfers start immediately, but it takes a moment to see whether they succeed. */
  private Diagnosis afterSending() throws RefusedException, IOException, InterruptedException {
    return diagnose(SENDING_MAX, found -> ServerRepairs.transfers(found).isEmpty());
  }

  /**
   * The problems that remain after the volumes were recovered. Waits briefly, because some problems
   * resolve themselves, such as a log that filled up during the loss of an archive.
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

  /** Polls the servers until the diagnosis is conclusive or the timeout expires. */
  private Diagnosis diagnose(Duration atMost, Predicate<Diagnosis> isCertain)
      throws RefusedException, IOException, InterruptedException {
    Instant end = shell.time().now().plus(atMost);
    while (true) {
      Diagnosis found = shell.localGroup().diagnose(volume);
      if (isCertain.test(found) || !shell.time().now().isBefore(end)) return found;
      shell.time().sleep(LOOK_EVERY);
    }
  }

  static String text(List<String> repaired, boolean isDone) {
    if (!isDone) return "the remaining steps are manual; to see them: backstay doctor";
    return repaired.isEmpty()
        ? "nothing to do"
        : "the servers are working again, and no volumes need repair";
  }

  private int recover(List<Problem> problems) throws Exception {
    TreeSet<String> volumes = new TreeSet<>();
    TreeSet<String> waiting = new TreeSet<>();
    Map<String, Predicate<RecoverWorkflow.Question>> agreed = new HashMap<>();

    for (Problem problem : problems) {
      String name = problem.about();
      volumes.add(name);
      noteDownload(problem);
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
      new Confirmation(shell).ask(name, loses);
      agreed.put(name, question -> question.loses().equals(loses));
    }
    for (String name : waiting)
      shell
          .output()
          .say("the recovery will wait for your approval: backstay recover approve " + name);
    try (var _ = shell.client().recoveries().approveWhenAsked(agreed)) {
      return run(input(volumes), RunPrinter.Stay.of(detach && agreed.isEmpty()));
    }
  }

  /** One volume's missing point must not stop the recovery of the others. */
  private void noteDownload(Problem problem) throws IOException, InterruptedException {
    for (ReplicateWorkflow.Input copy : copies(problem)) {
      try {
        new DownloadNote(shell).before(copy.volume(), copy.archive(), copy.which());
      } catch (RefusedException e) {
        shell.note("%s: %s".formatted(copy.volume(), e.getMessage()));
      }
    }
  }

  private RunInput<?> input(TreeSet<String> volumes) {
    if (volumes.size() == 1) return new RecoverWorkflow.Input(volumes.getFirst(), patience);
    String names = String.join(",", volumes);
    return new ForEachVolumeWorkflow.Input(
        names.length() > NAMES_MAX ? "*" : names,
        RecoverWorkflow.TYPE,
        patience == null ? Map.of() : Map.of("patience", patience));
  }
}
