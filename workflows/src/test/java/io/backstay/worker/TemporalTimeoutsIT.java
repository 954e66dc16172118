package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.CaseSampler;
import io.backstay.fake.Prerequisites;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.temporal.api.workflowservice.v1.DescribeNamespaceRequest;
import io.temporal.serviceclient.WorkflowServiceStubs;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * On an overloaded host, requests time out while Temporal is querying its database. Version 1.34 of
 * the SQLite driver then leaked the query, and every later request failed until a restart.
 */
@Timeout(300)
class TemporalTimeoutsIT {
  private static final int TIMEOUTS = 1000;
  private static final Duration GENEROUS_DEADLINE = Duration.ofMinutes(1);

  private final Random random = new Random(CaseSampler.seed());

  @Test
  void theServerKeepsRespondingAfterRequestsTimeOut(@TempDir Path directory) throws Exception {
    try (TemporalProcess server =
        TemporalProcess.start(Prerequisites.requireTemporal(), directory)) {
      WorkflowServiceStubs temporal =
          WorkflowServiceStubs.newServiceStubs(server.access().stubOptions().build());
      try {
        // The deadline shrinks after a success and grows after a timeout. It therefore stays close
        // to the response time, and often expires during the database query.
        double deadlineNanos = 2e6;
        for (int timeouts = 0; timeouts < TIMEOUTS; ) {
          boolean succeeded = describe(temporal, Duration.ofNanos((long) deadlineNanos)).isOk();
          deadlineNanos *= succeeded ? 1 - random.nextDouble(0.2) : 1 + random.nextDouble(0.1);
          if (succeeded) continue;
          timeouts++;
          assertThat(describe(temporal, GENEROUS_DEADLINE))
              .as("the request after timeout %d, seed=%d", timeouts, CaseSampler.seed())
              .matches(Status::isOk);
        }
      } finally {
        temporal.shutdownNow();
      }
    }
  }

  private static Status describe(WorkflowServiceStubs temporal, Duration deadline) {
    try {
      temporal
          .blockingStub()
          .withDeadlineAfter(deadline.toNanos(), TimeUnit.NANOSECONDS)
          .describeNamespace(DescribeNamespaceRequest.newBuilder().setNamespace("default").build());
      return Status.OK;
    } catch (StatusRuntimeException e) {
      return e.getStatus();
    }
  }
}
