package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.ManualEnv;
import io.backstay.model.CaptureStatus;
import io.backstay.model.CaptureStatus.State;
import io.backstay.model.VmVolumes;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Rules V21 and V23. */
class VmGapSchedulerTest {
  private final ManualEnv env = new ManualEnv(Instant.EPOCH, 1);
  private final List<String> started = new ArrayList<>();
  private final Set<String> open = new HashSet<>();
  private final Map<VmVolumes, CaptureStatus> statuses = new LinkedHashMap<>();
  private final VmGapScheduler scheduler =
      new VmGapScheduler(
          null,
          run -> {
            started.add(run.volume());
            open.add(run.workflowId());
          },
          open::contains,
          env);

  @Test
  void comparisonsTakeTurnsAndAFailingOneComesLast() throws Exception {
    report("a", State.NEEDS_COMPARISON);
    report("b", State.NEEDS_COMPARISON);
    report("busy", State.NEEDS_BACKUP);
    pollAfter(0);
    pollAfter(600);
    assertThat(started).containsExactly("vm:a", "vm:busy");

    report("busy", State.CAPTURING);
    open.clear();
    pollAfter(3);

    assertThat(started).containsExactly("vm:a", "vm:busy", "vm:b");
  }

  @Test
  void aFailingBackupIsRetriedLessAndLessOften() throws Exception {
    report("a", State.NEEDS_COMPARISON);
    for (int second = 0; second < 120; second++) {
      open.clear();
      pollAfter(1);
    }

    assertThat(started).as("after 0, 15, 45 and 105 s").hasSize(4);
  }

  @Test
  void aReplicaThatStaysBehindIsReplicatedTo() throws Exception {
    report("a", State.CAPTURING, new CaptureStatus.DeliveryProblem("a-definition", "a1", true, ""));
    report(
        "b", State.CAPTURING, new CaptureStatus.DeliveryProblem("b-definition", "a1", false, ""));
    pollAfter(0);
    assertThat(started).isEmpty();

    pollAfter(15);

    assertThat(started).containsExactly("a-definition");
  }

  private void pollAfter(int seconds) throws IOException {
    env.advance(Duration.ofSeconds(seconds));
    scheduler.startDue(statuses);
  }

  private void report(String vm, State state, CaptureStatus.DeliveryProblem... problems) {
    VolumeRecord definition =
        VolumeRecord.builder()
            .version(1)
            .volume(vm + "-definition")
            .kind(VolumeKind.PLAIN)
            .sizeBytes(4096)
            .device("/vm")
            .storage("s0")
            .archives(List.of("a0"))
            .replicas(List.of("a1"))
            .primary("a0")
            .build();
    statuses.put(
        new VmVolumes(definition, Map.of()),
        new CaptureStatus(state, Optional.empty(), List.of(problems)));
  }
}
