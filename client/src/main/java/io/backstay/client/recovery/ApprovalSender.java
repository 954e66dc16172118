package io.backstay.client.recovery;

import io.backstay.model.RefusedException;
import io.backstay.seam.Time;
import io.backstay.workflow.Recover;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/** Sends an operator's advance approval of data loss as soon as a recovery asks for it. */
final class ApprovalSender implements AutoCloseable {
  private static final Duration EVERY = Duration.ofSeconds(1);

  private final Thread thread;

  /**
   * @param agreed for each volume, the questions to approve
   */
  ApprovalSender(
      Time time, RecoveryClient approvals, Map<String, Predicate<Recover.Question>> agreed) {
    thread =
        time.fork(
            "approvals",
            () -> {
              try {
                while (!agreed.isEmpty()) {
                  time.sleep(EVERY);
                  for (var one : agreed.entrySet()) answer(approvals, one.getKey(), one.getValue());
                }
              } catch (InterruptedException e) {
                // The run has finished.
              }
            });
  }

  /** Questions that the operator has not approved in advance are left for a person to answer. */
  private static void answer(
      RecoveryClient approvals, String volume, Predicate<Recover.Question> isAgreed)
      throws InterruptedException {
    try {
      Optional<Recover.Question> question = approvals.question(volume);
      if (question.filter(isAgreed).isPresent()) approvals.approve(question.get());
    } catch (IOException | RefusedException e) {
      // The recovery has not started, or a server is unreachable; the next round retries.
    }
  }

  @Override
  public void close() throws InterruptedException {
    thread.interrupt();
    thread.join();
  }
}
