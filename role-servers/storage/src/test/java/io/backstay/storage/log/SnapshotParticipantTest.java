package io.backstay.storage.log;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.KillableEnv;
import io.backstay.fake.ManualEnv;
import io.backstay.model.BackstayException;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.nbd.Export;
import io.backstay.platform.ForwardingEnv;
import io.backstay.wire.MultiVolumeSnapshotCommand;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Rule S5: one volume's part in a multi-volume snapshot, with a clock that only sleeping and the
 * test advance.
 */
@Timeout(60)
class SnapshotParticipantTest extends CutsFixture {
  private static final Duration TICK = Duration.ofMillis(1);
  private static final Optional<String> LABEL = Optional.of("both");

  private final ManualEnv clock = new ManualEnv(Instant.parse("2026-11-21T08:00:00Z"), 1);
  private final KillableEnv mortal =
      new KillableEnv(
          new ForwardingEnv(clock) {
            @Override
            public void sleep(Duration duration) {
              clock.advance(duration);
            }
          });
  private SnapshotParticipant cut;
  private Thread keeper;

  @Override
  LogContext context() {
    return FakeLogContexts.of(
        disk, mortal, new LogSettings(8 << 20, checkpointInterval, cutInterval, onFull));
  }

  @BeforeEach
  void join() throws Exception {
    create(64 << 20);
    volume.startShippingSession(1, UUID, 0);
    CompletableFuture<SnapshotParticipant> ready = new CompletableFuture<>();
    keeper =
        mortal.startVirtualThread(
            "keeper",
            () -> {
              try {
                volume.joinMultiVolumeSnapshot(ready::complete);
              } catch (BackstayException | IOException | InterruptedException e) {
                ready.completeExceptionally(e);
              }
            });
    cut = ready.get();
  }

  @AfterEach
  void endTheThreadsOfThisClock() {
    disk.killProcess();
    mortal.killProcess();
  }

  /** Starts a write that must be held. */
  private CompletableFuture<Integer> heldWrite() {
    CompletableFuture<Integer> answer = new CompletableFuture<>();
    assertThat(volume.write(0, List.of(ByteBuffer.allocate(512)), 512, false, answer::complete))
        .isEqualTo(Export.DEFERRED);
    return answer;
  }

  private Instant holdAndRelease() throws Exception {
    Instant common = cut.holdWrites();
    clock.advance(TICK);
    cut.releaseWrites(common);
    return common;
  }

  /** Keeps advancing, because the keeper may be just about to start its wait. */
  private void advanceUntilEnd(Duration step) throws InterruptedException {
    do clock.advance(step);
    while (!keeper.join(TICK));
  }

  @Test
  void theSnapshotHasTheWritesBeforeTheHoldAndTheCommonTime() throws Exception {
    write(BYTES);
    byte[] before = model.clone();
    Instant common = cut.holdWrites().plus(TICK);
    CompletableFuture<Integer> held = heldWrite();
    clock.advance(TICK.multipliedBy(2));
    assertThat(client.flush()).as("flushes are not held").isZero();
    assertThat(held).isNotDone();

    cut.releaseWrites(common);
    assertThat(held.get()).isZero();
    write(4096);
    Cut point = cut.awaitPoint();
    cut.requestSnapshot(LABEL);
    Cut snapshot = cut.awaitSnapshot();

    assertThat(point.explicit()).isFalse();
    assertThat(snapshot.explicit()).isTrue();
    assertThat(snapshot.label()).isEqualTo(LABEL);
    assertThat(List.of(point.time(), snapshot.time())).containsOnly(common);
    byte[] image = new byte[BYTES];
    WlogReplayer.apply(volume.newLogReader(), cuts().getFirst().lsid(), snapshot.lsid(), image);
    assertThat(Arrays.mismatch(image, before)).isEqualTo(-1);
  }

  @Test
  void theHoldLastsUntilASlowClockHasPassedTheCommonTime() throws Exception {
    Instant common = cut.holdWrites().plusMillis(100);
    CompletableFuture<Instant> written = heldWrite().thenApply(_ -> clock.now());

    cut.releaseWrites(common);

    assertThat(written.get()).isAfter(common);
  }

  @Test
  void aClockThatIsFarBehindIsRefused() throws Exception {
    Instant common = cut.holdWrites().plusSeconds(1);

    assertThat(errorCode(() -> cut.releaseWrites(common))).isEqualTo(ErrorCode.CLOCK_SKEW);
  }

  @Test
  void aHoldThatNobodyReleasesEndsByItselfAndIsNotConfirmed() throws Exception {
    Instant common = cut.holdWrites();
    CompletableFuture<Integer> held = heldWrite();

    advanceUntilEnd(Duration.ofSeconds(1));

    assertThat(held.get()).isZero();
    assertThat(errorCode(() -> cut.releaseWrites(common))).isEqualTo(ErrorCode.UNKNOWN_OPERATION);
    assertThat(errorCode(() -> cut.requestSnapshot(LABEL))).isEqualTo(ErrorCode.UNKNOWN_OPERATION);
    assertThat(client.flush()).isZero();
    volume.makeCut();
    assertThat(cuts()).noneMatch(Cut::explicit);
  }

  @Test
  void noSnapshotIsMadeIfTheCallerFallsSilentAfterTheRelease() throws Exception {
    holdAndRelease();

    advanceUntilEnd(MultiVolumeSnapshotCommand.IDLE_TIMEOUT);

    assertThat(errorCode(() -> cut.requestSnapshot(LABEL))).isEqualTo(ErrorCode.UNKNOWN_OPERATION);
    volume.makeCut();
    assertThat(cuts()).noneMatch(Cut::explicit);
  }

  @Test
  void aSnapshotNeedsAConfirmedHold() throws Exception {
    cut.holdWrites();

    assertThat(errorCode(() -> cut.requestSnapshot(LABEL))).isEqualTo(ErrorCode.UNKNOWN_OPERATION);
  }

  @Test
  void aCutThatFallsDueMeanwhileIsRecordedAfterTheSnapshot() throws Exception {
    holdAndRelease();
    Cut point = cut.awaitPoint();
    writeMiB(33);
    assertThat(client.flush()).isZero();
    assertThat(cuts().getLast()).isEqualTo(point);

    cut.requestSnapshot(LABEL);

    assertThat(cut.awaitSnapshot().lsid()).isEqualTo(point.lsid());
    assertThat(volume.makeCut().gid())
        .as("after the snapshot and the cut at 32 MiB")
        .isEqualTo(point.gid() + 3);
  }

  @Test
  void thePointOfAConfirmedHoldSurvivesAPowerLossWithoutALabel() throws Exception {
    write(4096);
    Instant common = holdAndRelease();
    assertThat(client.flush()).isZero();
    Cut point = cut.awaitPoint();

    disk.powerLoss(random);
    open();

    assertThat(cuts().getLast()).isEqualTo(point);
    assertThat(point.time()).isEqualTo(common);
    assertThat(point.label()).isEmpty();
  }
}
