package io.backstay.command;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.group.GroupFile;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.terminal.Output;
import io.backstay.terminal.Progress;
import io.backstay.wire.Cbor;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.Outcome;
import io.backstay.worker.RunKey;
import io.backstay.worker.Runs;
import io.backstay.worker.Started;
import io.backstay.workflow.Restore;
import io.backstay.workflow.RunInput;
import java.io.IOException;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Starts a run or attaches to a running one, follows it and prints its result. All commands that
 * start runs use it.
 */
public final class RunStarter {
  private final Shell shell;
  private final GroupConnection connection;
  private final GroupFile group;
  private final Output output;

  public RunStarter(Shell shell, GroupConnection connection, GroupFile group) {
    this.shell = shell;
    this.connection = connection;
    this.group = group;
    this.output = shell.output();
  }

  /** Connects to the group, then does the same as {@link #run}. Most commands use this. */
  public static int start(Shell shell, RunInput input, Stay stay, Function<ObjectNode, String> text)
      throws IOException, InterruptedException, RefusedException {
    GroupFile group = shell.group();
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      return new RunStarter(shell, connection, group).run(input, stay, text);
    }
  }

  /** Whether the command stays until the run is over. */
  public enum Stay {
    FOLLOW,
    DETACH;

    /** Decides by the option {@code --detach}. */
    public static Stay of(boolean detach) {
      return detach ? DETACH : FOLLOW;
    }
  }

  /** The result of a command with {@code --detach}. */
  record Detached(String workflowId, String runId, String state, String how) {}

  /**
   * Starts a run, or attaches to a running one with the same input.
   *
   * @param text makes the text for people from a JSON object with the fields of the run's result
   * @return exit code
   */
  public int run(RunInput input, Stay stay, Function<ObjectNode, String> text)
      throws IOException, InterruptedException, RefusedException {
    Started started = begin(input);
    RunKey run = started.run();
    if (stay == Stay.DETACH) {
      output.object(
          new Detached(run.workflowId(), run.runId(), "RUNNING", started.how().name()),
          () ->
              "%s %s (run %s); follow it: backstay run wait %s"
                  .formatted(run.workflowId(), how(started), run.runId(), run.workflowId()));
      return 0;
    }
    announce(started);
    return follow(started, text);
  }

  /** Like {@link #run}, but returns the result instead of printing it. */
  public ObjectNode complete(RunInput input)
      throws IOException, InterruptedException, RefusedException {
    Started started = begin(input);
    announce(started);
    return result(started);
  }

  private Started begin(RunInput input) throws IOException, InterruptedException, RefusedException {
    new Approval(shell, group, connection).permitPaths(input);
    Started started = connection.runs(group).start(input);
    if (input.needsGrant()) approve(started.run(), input);
    return started;
  }

  private void announce(Started started) {
    RunKey run = started.run();
    output.say("backstay: %s %s (run %s)".formatted(run.workflowId(), how(started), run.runId()));
  }

  private static String how(Started started) {
    return switch (started.how()) {
      case STARTED -> "started";
      case ATTACHED -> "is running already; attached to it";
    };
  }

  /** A person who starts a run that destroys data has already agreed to that. */
  private void approve(RunKey run, RunInput input)
      throws IOException, InterruptedException, RefusedException {
    Optional<Runs.Open> open = connection.runs(group).open(run.workflowId());
    if (open.isEmpty()) return; // The run has already ended, and its result says why.
    try {
      new Approval(shell, group, connection).give(open.get(), input);
    } catch (UnreachableException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.UNREACHABLE, "the run has started, but could not be approved")
              .attempted(input.summary())
              .found(e.getMessage())
              .next("when the catalog is back: backstay run approve " + run.workflowId()));
    }
  }

  /** Follows a run to its end and prints its result. */
  public int follow(Started started, Function<ObjectNode, String> text)
      throws IOException, InterruptedException, RefusedException {
    ObjectNode answer = result(started);
    output.object(answer, () -> text.apply(answer));
    return 0;
  }

  private ObjectNode result(Started started)
      throws IOException, InterruptedException, RefusedException {
    Outcome outcome = outcome(started);
    if (outcome instanceof Outcome.Completed completed) return answer(completed);
    throw new RefusedException(refusal(outcome));
  }

  /** Follows a run to its end and shows its progress. */
  public Outcome outcome(Started started) throws IOException, InterruptedException {
    Progress bar =
        new Progress(
            shell.err(),
            shell.watched() && !output.format().forMachines()
                ? Progress.Device.TERMINAL
                : Progress.Device.FILE);
    Consumer<Progress.Snapshot> show = seen -> bar.show(seen, shell.time().nanos());
    try (AtExit detach = Detach.onInterrupt(output, started.run().workflowId())) {
      return new RunFollower(
              connection.runs(group),
              connection.serversWhenNeeded(group),
              shell.time(),
              bar.askEvery(),
              show)
          .follow(started);
    } finally {
      bar.end();
    }
  }

  /** The run's ids, then the fields of its result. */
  public static ObjectNode answer(Outcome.Completed completed) {
    ObjectNode answer = Cbor.json().createObjectNode();
    answer.put("workflowId", completed.run().workflowId());
    answer.put("runId", completed.run().runId());
    if (completed.result() instanceof ObjectNode fields) answer.setAll(fields);
    return answer;
  }

  /** Explains why the run did not complete. */
  public static Refusal refusal(Outcome outcome) {
    return switch (outcome) {
      case Outcome.Failed failed -> failed.refusal();
      case Outcome.Cancelled cancelled ->
          Refusal.of(RefusalCode.CANCELLED, "the run was cancelled")
              .found(cancelled.reason())
              .next(left(cancelled.run().workflowId()));
      case Outcome.Terminated terminated ->
          Refusal.of(RefusalCode.CANCELLED, "the run was terminated")
              .found(terminated.reason())
              .next("repeat the command to continue");
      case Outcome.Completed completed ->
          throw new IllegalStateException(completed.run() + " was not refused");
    };
  }

  /** Explains which data stay on disk after a run is cancelled. */
  public static String left(String workflowId) {
    return Restore.Input.target(workflowId)
        .map(
            "the data that were written stay in %1$s.partial, or in %1$s if it existed before; repeat the command to continue"
                ::formatted)
        .orElse("the copied data are kept; repeat the command to continue");
  }
}
