package io.backstay.workflow.placement;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.BackstayException;
import io.backstay.model.Cut;
import io.backstay.model.Point;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.Plan;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Whether an archive is sufficiently up to date to become the primary archive (rule R6). */
class ChangePrimaryPlanTest {
  private static final Instant NOON = Instant.parse("2026-12-21T12:00:00Z");
  private static final VolumeRecord RECORD =
      VolumeRecord.builder()
          .version(1)
          .volume("log0")
          .kind(VolumeKind.LOGGED)
          .sizeBytes(1 << 20)
          .device("/dev/x")
          .storage("s0")
          .archives(List.of("a0", "a1"))
          .primary("a0")
          .log(Optional.of(RecordFixtures.writeLogConfig("/own/log", 1 << 30, 1 << 26)))
          .shipping(Optional.of(ShippingSettings.defaults(List.of("p0"))))
          .build();

  private static ChangePrimaryPlan choose(int secondsBehind, boolean acceptGap)
      throws BackstayException {
    Cut cut =
        new Cut(
            1,
            9,
            9,
            NOON,
            Optional.empty(),
            false,
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty());
    var log =
        RecordFixtures.logInfo(
            "",
            0,
            1,
            0,
            0,
            0,
            Optional.empty(),
            1,
            true,
            Optional.empty(),
            1,
            Optional.of(cut),
            Optional.empty());
    Point point =
        new Point(
            5,
            NOON.minusSeconds(secondsBehind),
            Optional.empty(),
            true,
            1 << 20,
            0,
            Point.ConsistencyProof.FROZEN);
    return ChangePrimaryPlan.choose(
        new Plan.Head(false),
        RECORD,
        "a1",
        Map.of("s0", info(Optional.empty(), log), "a1", info(Optional.of(point), null)),
        acceptGap);
  }

  private static Reply.VolumeInfo info(Optional<Point> newest, Reply.LogInfo log) {
    return new Reply.VolumeInfo(
        "log0",
        VolumeKind.LOGGED,
        1 << 20,
        "READY",
        1,
        1,
        List.of(),
        List.of(),
        Optional.ofNullable(log),
        Optional.empty(),
        Optional.of(
            RecordFixtures.archiveInfo(
                newest, Optional.empty(), Optional.empty(), Optional.empty())));
  }

  @Test
  void anArchiveMayBeTwoIntervalsBehind() throws Exception {
    ChangePrimaryPlan plan = choose(10, false);
    assertThat(plan.record()).isEqualTo(RECORD.withPrimary("a1"));
    assertThat(plan.gapSeconds()).contains(10L);
  }

  @Test
  void anArchiveFurtherBehindIsRefusedUnlessTheGapIsAccepted() throws Exception {
    BackstayException refused =
        catchThrowableOfType(BackstayException.class, () -> choose(300, false));
    assertThat(refused.error().found()).contains("5m");
    assertThat(refused.error().next()).contains("replicate log0 --to a1", "--accept-gap");
    assertThat(choose(300, true).gapSeconds()).contains(300L);
  }
}
