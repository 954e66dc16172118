package io.backstay.policy;

import static io.backstay.policy.Turns.State.WAITING;
import static io.backstay.policy.Turns.State.WORKING;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.policy.ForEachPlan.Each;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Which volumes start when (rules G7, G9). */
class TurnsTest {
  private final List<Each> runs = new ArrayList<>();

  private void add(String volume, String machine, String... servers) {
    runs.add(new Each(volume, "id/" + volume, "", null, null, machine, List.of(servers)));
  }

  private void addAt(String storage, String... volumes) {
    for (String volume : volumes) add(volume, null, storage, "a0");
  }

  private ForEachPlan plan() {
    return new ForEachPlan(new Plan.Head(false), "*", "FullBackup", runs, null);
  }

  private Turns queued(int atOnce) {
    Turns turns = new Turns(plan(), atOnce);
    turns.enqueue(runs.stream().map(Each::volume).toList());
    return turns;
  }

  private static List<String> start(Turns turns) {
    return turns.start().stream().flatMap(turn -> turn.volumes().stream()).toList();
  }

  @Test
  void eachStorageHasItsOwnLimit() {
    addAt("s0", "a", "b", "c");
    addAt("s1", "x", "y", "z");
    Turns turns = queued(2);
    List<Turns.Turn> first = turns.start();

    assertThat(first).flatMap(Turns.Turn::volumes).containsExactly("a", "b", "x", "y");
    assertThat(start(turns)).isEmpty();
    turns.ended(first.getLast());
    assertThat(start(turns)).containsExactly("z");
  }

  @Test
  void aWaitingRunDoesNotCount() {
    addAt("s0", "a", "b", "c");
    Turns turns = queued(1);
    assertThat(start(turns)).containsExactly("a");

    turns.saw(Map.of("id/a", WORKING));
    assertThat(start(turns)).isEmpty();
    turns.saw(Map.of("id/a", WAITING));
    assertThat(start(turns)).containsExactly("b");
  }

  @Test
  void aWorkingRunOfAnEarlierRoundCountsAndItsVolumeIsSkipped() {
    addAt("s0", "a", "b", "c");
    Turns turns = queued(2);
    turns.saw(Map.of("id/a", WORKING, "id/of-another-schedule", WORKING));

    assertThat(turns.dropBusy()).containsExactly("a");
    assertThat(start(turns)).containsExactly("b");
  }

  @Test
  void anOutdatedListOfOpenRunsBlocksNothing() {
    addAt("s0", "a", "b");
    Turns turns = queued(1);
    turns.ended(turns.start().getFirst());
    turns.saw(Map.of("id/a", WORKING));

    assertThat(start(turns)).containsExactly("b");
  }

  @Test
  void theDisksOfAVmCountAsOneAndStartTogether() {
    add("a", "web", "s0", "a0");
    addAt("s0", "b", "c");
    add("d", "web", "s0", "a0");
    add("e", "web", "s0", "a0");

    assertThat(start(queued(2))).containsExactly("a", "d", "e", "b");

    Turns later = queued(2);
    later.saw(Map.of("id/d", WORKING));
    assertThat(later.dropBusy()).containsExactly("a", "d", "e");
  }

  @Test
  void aDeadArchiveCollectsFewWaitingRunsAndBlocksNoOtherVolume() {
    for (int i = 0; i < 200; i++) add("dead" + i, null, "s0", "a1");
    addAt("s0", "fine");
    Turns turns = queued(4);
    Map<String, Turns.State> open = new HashMap<>();
    for (List<String> next = start(turns); !next.isEmpty(); next = start(turns)) {
      next.forEach(volume -> open.put("id/" + volume, WAITING));
      turns.saw(open);
    }

    assertThat(open).containsKey("id/fine").hasSize(Turns.WAITING_MAX + 1);
  }

  @Test
  void volumesThatTheLastRoundDidNotReachComeFirst() {
    addAt("s0", "a", "b", "c");
    Turns turns = new Turns(plan(), 1);
    turns.enqueue(List.of("c", "cleared"));
    turns.enqueue(List.of("a", "b", "c"));

    assertThat(turns.queued()).containsExactly("c", "a", "b");
  }

  @Test
  void thePlanOfAFullGroupFitsIntoATemporalPayload() throws Exception {
    for (int i = 0; i < CatalogView.VOLUMES_MAX; i++) {
      String name = "%063d".formatted(i);
      List<String> servers = List.of("storage-in-rack-17", "archive-in-rack-18");
      runs.add(
          new Each(
              name,
              "full-backup/" + name,
              "full backup of " + name,
              null,
              "FullBackup",
              "u".repeat(50),
              servers));
    }

    assertThat(Cbor.json().writeValueAsBytes(plan())).hasSizeLessThan(2 << 20);
    assertThat(plan().words()).endsWith("and 3990 more");
  }
}
