package io.backstay.client.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.activity.FastForwardEnv;
import io.backstay.workflow.recovery.RecoverWorkflow;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** An approval takes two calls, and the recovery no longer asks after the first (rule P10). */
class DataLossApprovalSenderTest {
  private static final RecoverWorkflow.ApprovalRequest APPROVAL_REQUEST =
      new RecoverWorkflow.ApprovalRequest("q", "v", "lost", "writes", "RestoreSource");

  @ParameterizedTest
  @ValueSource(strings = {"answer", "grant"})
  void theRestoreIsGrantedAlthoughACallFailsOnce(String failing) throws Exception {
    CountDownLatch granted = new CountDownLatch(1);
    var calls =
        new DataLossApprovalSender.RecoveryApi() {
          private boolean isAnswered;
          private boolean hasFailed;

          @Override
          public Optional<RecoverWorkflow.ApprovalRequest> findPendingApproval(String volume) {
            return isAnswered ? Optional.empty() : Optional.of(APPROVAL_REQUEST);
          }

          @Override
          public void sendApproval(RecoverWorkflow.ApprovalRequest approvalRequest)
              throws IOException {
            isAnswered = true;
            failOnce("answer");
          }

          @Override
          public void issueGrant(RecoverWorkflow.ApprovalRequest approvalRequest)
              throws IOException {
            failOnce("grant");
            granted.countDown();
          }

          private void failOnce(String call) throws IOException {
            if (hasFailed || !call.equals(failing)) return;
            hasFailed = true;
            throw new IOException("timed out");
          }
        };

    try (var _ = new DataLossApprovalSender(new FastForwardEnv(), calls, Map.of("v", _ -> true))) {
      assertThat(granted.await(1, TimeUnit.MINUTES)).isTrue();
    }
  }
}
