package io.backstay.client.recovery;

import io.backstay.model.RefusedException;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.Time;
import io.backstay.workflow.recovery.RecoverWorkflow;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/** Sends an operator's advance approval of data loss as soon as a recovery asks for it. */
final class ApprovalSender implements AutoCloseable {
  private static final Duration EVERY = Duration.ofSeconds(1);

  /** The calls that an approval takes: see {@link RecoveryClient}. */
  interface Calls {
    Optional<RecoverWorkflow.Question> question(String volume) throws RefusedException, IOException;

    void answer(RecoverWorkflow.Question question)
        throws RefusedException, IOException, InterruptedException;

    void grant(RecoverWorkflow.Question question)
        throws RefusedException, IOException, InterruptedException;
  }

  private final Calls calls;

  /**
   * By volume, the answered questions whose run may still need its grant. Recoveries do not ask
   * them again.
   */
  private final Map<String, RecoverWorkflow.Question> ungranted = new HashMap<>();

  private final PeriodicTask task;

  /**
   * @param agreed for each volume, the questions to approve
   */
  ApprovalSender(Time time, Calls calls, Map<String, Predicate<RecoverWorkflow.Question>> agreed) {
    this.calls = calls;
    PeriodicTask.Body round =
        () -> {
          for (var one : agreed.entrySet()) approve(one.getKey(), one.getValue());
        };
    task = new PeriodicTask(time, "send approvals", EVERY, round).start();
  }

  /** Questions that the operator has not approved in advance are left for a person to answer. */
  private void approve(String volume, Predicate<RecoverWorkflow.Question> isAgreed)
      throws InterruptedException {
    try {
      Optional<RecoverWorkflow.Question> asked = calls.question(volume);
      if (asked.isPresent()) ungranted.remove(volume);
      if (asked.filter(isAgreed).isPresent()) {
        // Noted first, because the answer may arrive although its call fails.
        ungranted.put(volume, asked.get());
        calls.answer(asked.get());
      }
      if (ungranted.containsKey(volume)) calls.grant(ungranted.get(volume));
      ungranted.remove(volume);
    } catch (IOException | RefusedException e) {
      // The recovery has not started, or a server is unreachable; the next round retries.
    }
  }

  @Override
  public void close() throws InterruptedException {
    task.cancel();
    task.stopAndWait();
  }
}
