package io.backstay.workflow.placement;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Point;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.Plan;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem.Kind;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

/** A primary archive that cannot list its points may still have the newest ones. */
class UnknownPointsTest {
  private static final int BYTES = 1 << 20;
  private static final Plan.Head HEAD = new Plan.Head(false);
  private static final VolumeRecord RECORD =
      VolumeRecord.builder()
          .version(1)
          .volume("vol0")
          .kind(VolumeKind.PLAIN)
          .sizeBytes(BYTES)
          .device("/dev/x")
          .storage("s0")
          .archives(List.of("a0"))
          .primary("a0")
          .build()
          .withReplica("a1");
  private static final Point POINT =
      new Point(5, Instant.EPOCH, Optional.empty(), true, BYTES, 0, Point.ConsistencyProof.FROZEN);
  private static final Reply.VolumeInfo REPLICA =
      new Reply.VolumeInfo(
          "vol0",
          VolumeKind.PLAIN,
          BYTES,
          "READY",
          1,
          1,
          List.of(),
          List.of(),
          Optional.empty(),
          Optional.empty(),
          Optional.of(
              RecordFixtures.archiveInfo(
                  Optional.of(POINT), Optional.empty(), Optional.empty(), Optional.empty())));

  @Test
  void aDrainWaitsForIndexing() {
    var request = new DrainPlan.Request("a0", Optional.empty(), false);
    var replies = Map.of("a0", Optional.of(primary(Kind.INDEXING)), "a1", Optional.of(REPLICA));

    assertRefused(
        ErrorCode.STARTING, () -> DrainPlan.chooseNextStep(HEAD, RECORD, request, replies));
  }

  @Test
  void aChangeOfPrimaryWaitsForIndexing() {
    assertRefused(ErrorCode.STARTING, () -> changePrimary(Kind.INDEXING, false));
  }

  @Test
  void anUnreadablePrimaryIsReplacedOnlyIfAGapIsAccepted() throws Exception {
    assertRefused(ErrorCode.WRONG_STATE, () -> changePrimary(Kind.UNREADABLE, false));
    assertThat(changePrimary(Kind.UNREADABLE, true).record().primary()).isEqualTo("a1");
  }

  private static ChangePrimaryPlan changePrimary(Kind problem, boolean acceptGap)
      throws BackstayException {
    return ChangePrimaryPlan.choose(
        HEAD, RECORD, "a1", Map.of("a0", primary(problem), "a1", REPLICA), acceptGap);
  }

  private static Reply.VolumeInfo primary(Kind problem) {
    return RecordFixtures.withUnknownPoints(REPLICA, problem);
  }

  private static void assertRefused(ErrorCode code, ThrowingCallable plan) {
    assertThat(catchThrowableOfType(BackstayException.class, plan).error().code()).isEqualTo(code);
  }
}
