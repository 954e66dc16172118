package io.backstay.catalog;

import static io.backstay.catalog.CatalogFixtures.*;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.catalog.CatalogCommandEvaluator.Decision;
import io.backstay.model.ErrorCode;
import io.backstay.model.ScheduleRecord;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ScheduleCommandEvaluatorTest {
  /** Rule S1: schedules are in the catalog and change only by compare-and-set. */
  @Test
  void aScheduleWriteRequiresTheVersionThatTheWriterSaw() {
    Command.ForCatalogLeader write = new Command.WriteSchedule(schedule("nightly", 0, false));
    CatalogState one = stateAfter(CatalogFixtures.EMPTY, write);
    assertThat(decide(one, write).reply()).as("again").isEqualTo(new Reply.Written(1));
    assertThat(
            errorCode(decide(one, new Command.WriteSchedule(schedule("nightly", 0, true))).reply()))
        .isEqualTo(ErrorCode.VERSION_CONFLICT);
    CatalogState two = stateAfter(one, new Command.WriteSchedule(schedule("nightly", 1, true)));
    assertThat(decide(two, new Command.ListSchedules()).reply())
        .isEqualTo(new Reply.Schedules(List.of(schedule("nightly", 2, true)), Map.of()));
    CatalogState resumedAgain =
        stateAfter(two, new Command.WriteSchedule(schedule("nightly", 2, true)));
    assertThat(resumedAgain.schedules().get("nightly").version()).as("a new version").isEqualTo(3);
    CatalogState gone = stateAfter(two, new Command.RemoveSchedule("nightly"));
    assertThat(gone.schedules()).isEmpty();
  }

  /** Rule S1: all schedules together must fit into one reply. */
  @Test
  void aFullCatalogAcceptsNoMoreSchedules() {
    CatalogState state = CatalogFixtures.EMPTY;
    for (int i = 0; i < 100; i++) {
      ScheduleRecord one = schedule("s" + i, 0, false);
      ScheduleRecord large =
          new ScheduleRecord(
              one.name(),
              0,
              "v".repeat(10_000),
              "Retain",
              Map.of(),
              one.when(),
              false,
              one.since());
      Decision decision = decide(state, new Command.WriteSchedule(large));
      if (decision.reply() instanceof Reply.Refused refused) {
        assertThat(refused.error().code()).isEqualTo(ErrorCode.NO_SPACE);
        assertThat(decision.next()).isSameAs(state);
        return;
      }
      state = decision.next();
    }
    throw new AssertionError("a hundred large ones were taken");
  }
}
