package io.backstay.client.recovery;

import io.backstay.model.BackstayException;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import io.backstay.workflow.recovery.RecoverWorkflow;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/** Sends an operator's advance approval of data loss as soon as a recovery asks for it. */
final class DataLossApprovalSender implements AutoCloseable {
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  /** The calls that an approval takes: see {@link RecoveryClient}. */
  interface RecoveryApi {
    Optional<RecoverWorkflow.ApprovalRequest> findPendingApproval(String volume)
        throws BackstayException, IOException;

    void sendApproval(RecoverWorkflow.ApprovalRequest approvalRequest)
        throws BackstayException, IOException, InterruptedException;

    void issueGrant(RecoverWorkflow.ApprovalRequest approvalRequest)
        throws BackstayException, IOException, InterruptedException;
  }

  private final RecoveryApi recoveryApi;

  /**
   * By volume, the answered questions whose run may still need its grant. Recoveries do not ask
   * them again.
   */
  private final Map<String, RecoverWorkflow.ApprovalRequest> ungranted = new HashMap<>();

  private final PeriodicTask task;

  /**
   * @param agreed for each volume, the questions to approve
   */
  DataLossApprovalSender(
      Env env,
      RecoveryApi recoveryApi,
      Map<String, Predicate<RecoverWorkflow.ApprovalRequest>> agreed) {
    this.recoveryApi = recoveryApi;
    PeriodicTask.Body round =
        () -> {
          for (var entry : agreed.entrySet()) approve(entry.getKey(), entry.getValue());
        };
    task = new PeriodicTask(env, "send approvals", POLL_INTERVAL, round).start();
  }

  /** Questions that the operator has not approved in advance are left for a person to answer. */
  private void approve(String volume, Predicate<RecoverWorkflow.ApprovalRequest> isAgreed)
      throws InterruptedException {
    try {
      Optional<RecoverWorkflow.ApprovalRequest> asked = recoveryApi.findPendingApproval(volume);
      if (asked.isPresent()) ungranted.remove(volume);
      if (asked.filter(isAgreed).isPresent()) {
        // Noted first, because the answer may arrive although its call fails.
        ungranted.put(volume, asked.get());
        recoveryApi.sendApproval(asked.get());
      }
      if (ungranted.containsKey(volume)) recoveryApi.issueGrant(ungranted.get(volume));
      ungranted.remove(volume);
    } catch (IOException | BackstayException e) {
      // The recovery has not started, or a server is unreachable; the next round retries.
    }
  }

  @Override
  public void close() throws InterruptedException {
    task.cancel();
    task.stopAndWait();
  }
}
