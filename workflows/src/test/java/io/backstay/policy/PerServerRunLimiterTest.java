package io.backstay.policy;

import static io.backstay.policy.PerServerRunLimiter.RunState.WAITING;
import static io.backstay.policy.PerServerRunLimiter.RunState.WORKING;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.policy.ForEachPlan.ChildSpec;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Which volumes start when (rules G7, G9). */
class PerServerRunLimiterTest {
  private final List<ChildSpec> runs = new ArrayList<>();

  private void add(String volume, String host, String... servers) {
    runs.add(new ChildSpec(volume, "id/" + volume, "", null, null, host, List.of(servers)));
  }

  private void addAt(String storage, String... volumes) {
    for (String volume : volumes) add(volume, null, storage, "a0");
  }

  private ForEachPlan plan() {
    return new ForEachPlan(new Plan.Head(false), "*", "FullBackup", runs, null);
  }

  private PerServerRunLimiter queued(int atOnce) {
    PerServerRunLimiter runLimiter = new PerServerRunLimiter(plan(), atOnce);
    runLimiter.enqueue(runs.stream().map(ChildSpec::volume).toList());
    return runLimiter;
  }

  private static List<String> start(PerServerRunLimiter runLimiter) {
    return runLimiter.dequeueReady().stream()
        .flatMap(runGroup -> runGroup.volumes().stream())
        .toList();
  }

  @Test
  void eachStorageHasItsOwnLimit() {
    addAt("s0", "a", "b", "c");
    addAt("s1", "x", "y", "z");
    PerServerRunLimiter runLimiter = queued(2);
    List<PerServerRunLimiter.RunGroup> first = runLimiter.dequeueReady();

    assertThat(first)
        .flatMap(PerServerRunLimiter.RunGroup::volumes)
        .containsExactly("a", "b", "x", "y");
    assertThat(start(runLimiter)).isEmpty();
    runLimiter.onRunGroupEnded(first.getLast());
    assertThat(start(runLimiter)).containsExactly("z");
  }

  @Test
  void aWaitingRunDoesNotCount() {
    addAt("s0", "a", "b", "c");
    PerServerRunLimiter runLimiter = queued(1);
    assertThat(start(runLimiter)).containsExactly("a");

    runLimiter.updateOpenRuns(Map.of("id/a", WORKING));
    assertThat(start(runLimiter)).isEmpty();
    runLimiter.updateOpenRuns(Map.of("id/a", WAITING));
    assertThat(start(runLimiter)).containsExactly("b");
  }

  @Test
  void aWorkingRunOfAnEarlierRoundCountsAndItsVolumeIsSkipped() {
    addAt("s0", "a", "b", "c");
    PerServerRunLimiter runLimiter = queued(2);
    runLimiter.updateOpenRuns(Map.of("id/a", WORKING, "id/of-another-schedule", WORKING));

    assertThat(runLimiter.dropVolumesWithOpenRun()).containsExactly("a");
    assertThat(start(runLimiter)).containsExactly("b");
  }

  @Test
  void anOutdatedListOfOpenRunsBlocksNothing() {
    addAt("s0", "a", "b");
    PerServerRunLimiter runLimiter = queued(1);
    runLimiter.onRunGroupEnded(runLimiter.dequeueReady().getFirst());
    runLimiter.updateOpenRuns(Map.of("id/a", WORKING));

    assertThat(start(runLimiter)).containsExactly("b");
  }

  @Test
  void theDisksOfAVmCountAsOneAndStartTogether() {
    add("a", "web", "s0", "a0");
    addAt("s0", "b", "c");
    add("d", "web", "s0", "a0");
    add("e", "web", "s0", "a0");

    assertThat(start(queued(2))).containsExactly("a", "d", "e", "b");

    PerServerRunLimiter later = queued(2);
    later.updateOpenRuns(Map.of("id/d", WORKING));
    assertThat(later.dropVolumesWithOpenRun()).containsExactly("a", "d", "e");
  }

  @Test
  void aDeadArchiveCollectsFewWaitingRunsAndBlocksNoOtherVolume() {
    for (int i = 0; i < 200; i++) add("dead" + i, null, "s0", "a1");
    addAt("s0", "fine");
    PerServerRunLimiter runLimiter = queued(4);
    Map<String, PerServerRunLimiter.RunState> open = new HashMap<>();
    for (List<String> next = start(runLimiter); !next.isEmpty(); next = start(runLimiter)) {
      next.forEach(volume -> open.put("id/" + volume, WAITING));
      runLimiter.updateOpenRuns(open);
    }

    assertThat(open).containsKey("id/fine").hasSize(PerServerRunLimiter.WAITING_MAX + 1);
  }

  @Test
  void volumesThatTheLastRoundDidNotReachComeFirst() {
    addAt("s0", "a", "b", "c");
    PerServerRunLimiter runLimiter = new PerServerRunLimiter(plan(), 1);
    runLimiter.enqueue(List.of("c", "cleared"));
    runLimiter.enqueue(List.of("a", "b", "c"));

    assertThat(runLimiter.queued()).containsExactly("c", "a", "b");
  }

  @Test
  void thePlanOfAFullGroupFitsIntoATemporalPayload() throws Exception {
    for (int i = 0; i < CatalogView.VOLUMES_MAX; i++) {
      String name = "%063d".formatted(i);
      List<String> servers = List.of("storage-in-rack-17", "archive-in-rack-18");
      runs.add(
          new ChildSpec(
              name,
              "full-backup/" + name,
              "full backup of " + name,
              null,
              "FullBackup",
              "u".repeat(50),
              servers));
    }

    assertThat(Cbor.jsonMapper().writeValueAsBytes(plan())).hasSizeLessThan(2 << 20);
    assertThat(plan().description()).endsWith("and 3990 more");
  }
}
