package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.StreamObserver;
import io.temporal.api.workflowservice.v1.GetSystemInfoRequest;
import io.temporal.api.workflowservice.v1.GetSystemInfoResponse;
import io.temporal.api.workflowservice.v1.PatchScheduleRequest;
import io.temporal.api.workflowservice.v1.PatchScheduleResponse;
import io.temporal.api.workflowservice.v1.WorkflowServiceGrpc;
import io.temporal.serviceclient.WorkflowServiceStubs;
import io.temporal.serviceclient.WorkflowServiceStubsOptions;
import java.io.IOException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** On a loaded host, Temporal rejects requests for a schedule for many seconds. */
class BusyScheduleTest {
  private final Set<String> requestIds = ConcurrentHashMap.newKeySet();
  private final AtomicReference<Duration> waited = new AtomicReference<>(Duration.ZERO);
  private volatile Duration busyFor = Duration.ZERO;
  private Server server;
  private ManagedChannel channel;
  private TemporalScheduleStore schedules;

  private final class BusyTemporal extends WorkflowServiceGrpc.WorkflowServiceImplBase {
    @Override
    public void getSystemInfo(
        GetSystemInfoRequest request, StreamObserver<GetSystemInfoResponse> answer) {
      answer.onNext(GetSystemInfoResponse.getDefaultInstance());
      answer.onCompleted();
    }

    @Override
    public void patchSchedule(
        PatchScheduleRequest request, StreamObserver<PatchScheduleResponse> answer) {
      requestIds.add(request.getRequestId());
      if (waited.get().compareTo(busyFor) < 0) {
        answer.onError(Status.RESOURCE_EXHAUSTED.withDescription("Workflow is busy").asException());
        return;
      }
      answer.onNext(PatchScheduleResponse.getDefaultInstance());
      answer.onCompleted();
    }
  }

  @BeforeEach
  void start() throws IOException {
    String name = InProcessServerBuilder.generateName();
    server = InProcessServerBuilder.forName(name).addService(new BusyTemporal()).build().start();
    channel = InProcessChannelBuilder.forName(name).build();
    WorkflowServiceStubs stubs =
        WorkflowServiceStubs.newServiceStubs(
            WorkflowServiceStubsOptions.newBuilder().setChannel(channel).build());
    Env env =
        new ForwardingEnv(Env.system()) {
          @Override
          public void sleep(Duration duration) {
            waited.accumulateAndGet(duration, Duration::plus);
          }
        };
    schedules = new TemporalScheduleStore(new TemporalNamespace(stubs, "namespace", "group"), env);
  }

  @AfterEach
  void stop() {
    channel.shutdownNow();
    server.shutdownNow();
  }

  @Test
  void aTriggerWaitsAndStartsOnlyOneRound() throws Exception {
    busyFor = Duration.ofSeconds(25);
    schedules.trigger("nightly");
    assertThat(requestIds).hasSize(1);
  }

  @Test
  void theErrorSaysThatTemporalIsOverloaded() {
    busyFor = Duration.ofHours(1);
    assertThatThrownBy(() -> schedules.trigger("nightly"))
        .hasMessage(
            "trigger schedule nightly: Temporal is running but overloaded (Workflow is busy)");
  }
}
