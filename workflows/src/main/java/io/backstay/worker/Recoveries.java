package io.backstay.worker;

import io.backstay.activity.RefusalFailure;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.dqlite.RecoverRaftWorkflow;
import io.backstay.workflow.recovery.RecoverWorkflow;
import io.grpc.StatusRuntimeException;
import io.temporal.client.WorkflowException;
import io.temporal.client.WorkflowUpdateException;
import io.temporal.failure.ApplicationFailure;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Lists the recoveries that are waiting for an operator, and delivers the answers (rule P10). */
public final class Recoveries {
  private static final int MOST = 1000;

  /** Workflow types that ask an operator for approval. Both use the same id format. */
  private static final Set<String> ASKING = Set.of(RecoverWorkflow.TYPE, RecoverRaftWorkflow.TYPE);

  private final Runs runs;

  public Recoveries(Runs runs) {
    this.runs = runs;
  }

  /**
   * A running recovery.
   *
   * @param question the question that awaits an answer; empty if the recovery needs no input
   */
  public record Open(RunRow row, Optional<RecoverWorkflow.Question> question) {}

  /** All running recoveries. */
  public List<Open> open() throws UnreachableException {
    List<Open> open = new ArrayList<>();
    for (RunRow row : runs.list(Optional.empty(), Runs.Which.OPEN, MOST))
      if (ASKING.contains(row.workflowType())) open.add(new Open(row, question(row.run())));
    return open;
  }

  /** The pending question of a volume's recovery; empty if there is none. */
  public Optional<RecoverWorkflow.Question> question(String volume)
      throws RefusedException, UnreachableException {
    return question(find(volume));
  }

  /** The volume's open recovery, if any. */
  public Optional<Runs.Open> run(String volume) throws RefusedException, UnreachableException {
    return runs.open(find(volume).workflowId());
  }

  /** A recovery started directly in Temporal may have a different id. */
  private RunKey find(String volume) throws RefusedException, UnreachableException {
    for (RunRow row : runs.list(Optional.of(volume), Runs.Which.OPEN, MOST))
      if (ASKING.contains(row.workflowType())) return row.run();
    return runs.find(new RecoverWorkflow.Input(volume, null).workflowId());
  }

  private Optional<RecoverWorkflow.Question> question(RunKey run) {
    try {
      return Optional.ofNullable(runs.stub(run).query("question", RecoverWorkflow.Question.class));
    } catch (WorkflowException | StatusRuntimeException e) {
      return Optional.empty(); // No worker responded, or the run has finished.
    }
  }

  /**
   * @throws RefusedException if the recovery is no longer asking this question
   */
  public void approve(RecoverWorkflow.Question question)
      throws RefusedException, UnreachableException {
    answer(question, new RecoverWorkflow.Answer(question.id(), true));
  }

  /** Like {@link #approve}. */
  public void refuse(RecoverWorkflow.Question question)
      throws RefusedException, UnreachableException {
    answer(question, new RecoverWorkflow.Answer(question.id(), false));
  }

  private void answer(RecoverWorkflow.Question question, RecoverWorkflow.Answer answer)
      throws RefusedException, UnreachableException {
    RunKey run = find(question.volume());
    try {
      runs.stub(run).update("answer", Void.class, answer);
    } catch (WorkflowUpdateException e) {
      throw refused(e);
    } catch (WorkflowException | StatusRuntimeException e) {
      throw new UnreachableException(
          "answering " + run.workflowId() + ": " + CallFailure.reason(e), e);
    }
  }

  private static RefusedException refused(WorkflowUpdateException failure) {
    return new RefusedException(
        failure.getCause() instanceof ApplicationFailure application
            ? RefusalFailure.refusal(application)
                .orElse(Refusal.of(RefusalCode.OTHER, application.getOriginalMessage()))
            : Refusal.of(RefusalCode.OTHER, String.valueOf(failure.getMessage())));
  }
}
