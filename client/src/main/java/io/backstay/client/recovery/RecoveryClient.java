package io.backstay.client.recovery;

import io.backstay.client.connection.Connection;
import io.backstay.client.connection.VolumeRecords;
import io.backstay.client.run.Approval;
import io.backstay.client.run.GrantScope;
import io.backstay.client.run.RunHandle;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.wire.Command;
import io.backstay.wire.DqliteExchange;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.OperatorTask;
import io.backstay.worker.Recoveries;
import io.backstay.worker.Runs;
import io.backstay.worker.Started;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.core.RunStatus;
import io.backstay.workflow.dqlite.RecoverRaftWorkflow;
import io.backstay.workflow.recovery.OperatorActivities.Repairs;
import io.backstay.workflow.recovery.RecoverGroupWorkflow;
import io.backstay.workflow.recovery.RecoverWorkflow;
import io.backstay.workflow.restore.RestoreSourceWorkflow;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Recoveries that are running, and the operator's answers to their questions. */
public final class RecoveryClient {
  private static final Duration LOOK_EVERY = Duration.ofMillis(100);
  private static final int LOOKS_MAX = 600;
  private static final Pattern RECOVERY_ID = Pattern.compile("recover/([^/]+)");

  private final Connection connection;

  public RecoveryClient(Connection connection) {
    this.connection = connection;
  }

  /** The operator's part of a group recovery. */
  public interface OperatorSteps {
    Repairs take() throws RefusedException, IOException, InterruptedException;
  }

  /**
   * Takes the operator's steps as an activity of the run. If the run is already past that activity,
   * they are taken beside it, and the run finds their effect in its next diagnosis. If they fail, a
   * run that was started for them is cancelled.
   */
  public void attend(RunHandle<RecoverGroupWorkflow.Result> run, OperatorSteps steps)
      throws RefusedException, IOException, InterruptedException {
    if (run.how() == Started.How.ATTACHED) {
      steps.take();
      return;
    }
    Optional<OperatorTask> task = connection.runs().claimOperatorTask(run.key());
    try {
      Repairs repairs = steps.take();
      task.ifPresent(claimed -> claimed.complete(repairs));
    } catch (RefusedException | IOException e) {
      cancel(run, e);
      throw e;
    } finally {
      task.ifPresent(OperatorTask::close);
    }
  }

  /** Waits briefly for the end, so that repeating the command starts a new run. */
  private void cancel(RunHandle<?> run, Exception cause) {
    try {
      connection.runs().cancel(run.key(), cause.getMessage());
      run.endsWithin(Duration.ofSeconds(10));
    } catch (RefusedException | UnreachableException e) {
      cause.addSuppressed(e);
    }
  }

  /** All running recoveries. */
  public List<Recovery> list() throws UnreachableException {
    return recoveries().open().stream().map(Recovery::of).toList();
  }

  /** The pending question of a volume's recovery; empty if there is none. */
  public Optional<RecoverWorkflow.Question> question(String volume)
      throws RefusedException, UnreachableException {
    return recoveries().question(volume);
  }

  /**
   * Waits until a recovery asks a question; empty if it finishes without asking.
   *
   * @param steps receives the description of each step that the run reaches
   */
  public Optional<RecoverWorkflow.Question> awaitQuestion(
      RunHandle<?> run, String volume, Consumer<String> steps)
      throws RefusedException, UnreachableException {
    String step = "";
    while (!run.endsWithin(Duration.ofSeconds(1))) {
      Optional<RecoverWorkflow.Question> question = question(volume);
      if (question.isPresent()) return question;
      String now = connection.runs().status(run.key()).map(RunStatus::step).orElse(step);
      if (!now.equals(step)) steps.accept(now);
      step = now;
    }
    return Optional.empty();
  }

  /** Rejects the data loss that the question describes, which stops the recovery. */
  public Answered refuse(RecoverWorkflow.Question question)
      throws RefusedException, UnreachableException {
    recoveries().refuse(question);
    return new Answered(question.volume(), false);
  }

  /**
   * Approves questions as they come up, until the returned object is closed.
   *
   * @param agreed for each volume, the questions that the operator has approved in advance
   */
  public AutoCloseable approveWhenAsked(Map<String, Predicate<RecoverWorkflow.Question>> agreed) {
    var calls =
        new ApprovalSender.Calls() {
          @Override
          public Optional<RecoverWorkflow.Question> question(String volume)
              throws RefusedException, IOException {
            return RecoveryClient.this.question(volume);
          }

          @Override
          public void answer(RecoverWorkflow.Question question)
              throws RefusedException, IOException, InterruptedException {
            accept(question);
          }

          @Override
          public void grant(RecoverWorkflow.Question question)
              throws RefusedException, IOException, InterruptedException {
            approveRestore(question);
          }
        };
    return new ApprovalSender(connection.time(), calls, agreed);
  }

  /**
   * The pending question of a run; empty if it has none, or is not a recovery.
   *
   * @param workflowId {@code recover/NAME} also finds a recovery that was started under another id
   */
  public Optional<RecoverWorkflow.Question> questionOfRun(String workflowId)
      throws RefusedException, UnreachableException {
    Optional<String> volume =
        connection
            .runs()
            .open(workflowId)
            .flatMap(Runs.Open::input)
            .filter(input ->
                input instanceof RecoverWorkflow.Input
                    || input instanceof RecoverRaftWorkflow.Input)
            .map(RunInput::volume);
    if (volume.isPresent()) return question(volume.get());
    Matcher usualId = RECOVERY_ID.matcher(workflowId);
    return usualId.matches() ? question(usualId.group(1)) : Optional.empty();
  }

  /**
   * @throws RefusedException {@code not-found} if the run has no pending question
   */
  public RecoverWorkflow.Question asked(String workflowId) throws RefusedException, IOException {
    return questionOfRun(workflowId)
        .orElseThrow(() ->
            new RefusedException(
                Refusal.of(
                        RefusalCode.NOT_FOUND,
                        "no recovery '%s' is waiting for approval".formatted(workflowId))
                    .next("to see which recoveries are waiting: backstay run list --waiting")));
  }

  /**
   * Approves the question. Accepting the loss of the newest writes requires a direct operator
   * command; a run that replaces data requires a grant (rule U3).
   */
  public Answered approve(RecoverWorkflow.Question question)
      throws RefusedException, IOException, InterruptedException {
    accept(question);
    approveRestore(question);
    return new Answered(question.volume(), true);
  }

  private void accept(RecoverWorkflow.Question question)
      throws RefusedException, IOException, InterruptedException {
    String volume = question.volume();
    if (question.run().isEmpty()) {
      Servers servers = connection.servers();
      String storage = VolumeRecords.find(servers, volume).storage();
      servers.tell(storage, new Command.AcceptLoss(volume));
    } else if (question.run().equals(RecoverRaftWorkflow.TYPE)) {
      Optional<Runs.Open> run = recoveries().run(volume);
      GrantScope exchange = new GrantScope(DqliteExchange.GRANT, question.id(), Optional.empty());
      if (run.isPresent())
        new Approval(connection).give(run.get(), volume, Optional.empty(), exchange);
    }
    recoveries().approve(question);
  }

  /**
   * Approves the separate restore run, if any, which starts only if the question's facts still
   * hold.
   */
  private void approveRestore(RecoverWorkflow.Question question)
      throws RefusedException, IOException, InterruptedException {
    if (!question.run().equals(RestoreSourceWorkflow.TYPE)) return;
    String volume = question.volume();
    String restore = "recover/%s/%s".formatted(volume, question.run());
    for (int look = 0; look < LOOKS_MAX; look++) {
      Optional<Runs.Open> run = connection.runs().open(restore);
      Optional<RunInput<?>> input = run.flatMap(Runs.Open::input);
      if (input.isPresent()) {
        new Approval(connection).give(run.get(), input.get());
        return;
      }
      if (recoveries().run(volume).isEmpty() || recoveries().question(volume).isPresent()) return;
      connection.time().sleep(LOOK_EVERY);
    }
    throw new RefusedException(
        Refusal.of(RefusalCode.UNREACHABLE, "the recovery has not started the restore yet")
            .attempted("approve " + question.finding())
            .next("once the restore has started: backstay run approve " + restore));
  }

  private Recoveries recoveries() throws UnreachableException {
    return new Recoveries(connection.runs());
  }

  /** A running recovery. The finding and the loss are set only while a question is pending. */
  public record Recovery(
      String volume, String id, Instant started, Optional<String> finding, Optional<String> loses) {
    static Recovery of(Recoveries.Open open) {
      return new Recovery(
          open.row().volume().orElse(""),
          open.row().run().workflowId(),
          open.row().started(),
          open.question().map(RecoverWorkflow.Question::finding),
          open.question().map(RecoverWorkflow.Question::loses));
    }
  }

  /** An answer that the recovery has received. */
  public record Answered(String volume, boolean approved) {}
}
