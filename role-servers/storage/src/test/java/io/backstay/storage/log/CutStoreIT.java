package io.backstay.storage.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.ProcessDiedError;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.LogSession;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Sessions and cuts of a logged volume on a disk in memory. */
@Timeout(60)
class CutStoreIT extends CutsFixture {
  private static final int WRITES_PER_CUT = 100;

  /** Rule M2. */
  @Test
  void theLocalSessionHasNoCutsAndKeepsNothing() throws Exception {
    create(64 << 20);
    writeMiB(5);
    assertThat(errorCode(() -> volume.takeSnapshot(Optional.empty(), Optional.empty())))
        .isEqualTo(ErrorCode.NOT_PROTECTED);
    assertThat(client.flush()).isZero();
    while (volume.logWatermarks().oldest() < volume.logWatermarks().latest()) Thread.onSpinWait();
    assertThat(volume.sessionStatus().session().number()).isZero();
    assertThat(cuts()).isEmpty();
  }

  /** Rule M1. */
  @Test
  void aSnapshotHasAllEarlierAcknowledgedWritesAndNoLaterOnes() throws Exception {
    create(64 << 20);
    write(4096);
    LogSession session = volume.startShippingSession(1, UUID, 5);
    byte[] image = model.clone();
    Cut before = cuts().getFirst();
    assertThat(before.gid()).isEqualTo(5);
    assertThat(before.lsid()).isEqualTo(session.firstLsid());
    for (int i = 0; i < 5; i++) {
      for (int many = random.nextInt(20); many >= 0; many--) write(512 * (1 + random.nextInt(99)));
      byte[] then = model.clone();
      Cut cut = volume.takeSnapshot(Optional.of("s" + i), Optional.empty());
      write(4096);
      assertThat(volume.logWatermarks().durable()).isGreaterThanOrEqualTo(cut.lsid());
      assertThat(cut.gid()).isEqualTo(before.gid() + 1);
      assertThat(cut.firstWrite().orElseThrow()).isBetween(before.time(), cut.time());
      WlogReplayer.apply(volume.newLogReader(), before.lsid(), cut.lsid(), image);
      assertThat(Arrays.mismatch(image, then)).as("image at %s", cut).isEqualTo(-1);
      before = cut;
    }
    List<Cut> all = cuts();
    disk.powerLoss(random);
    open();
    assertThat(cuts()).as("none of them moved").isEqualTo(all);
  }

  /** Rule M1. */
  @Test
  void aCutLiesBetweenTwoPacksEvenWhileClientsWrite() throws Exception {
    create(64 << 20);
    volume.startShippingSession(1, UUID, 0);
    Semaphore space =
        new Semaphore(0); // with more writes than this, the log would be full (rule L6)
    CompletableFuture<Void> writer =
        CompletableFuture.runAsync(() -> {
          for (int i = 0; i < 20 * WRITES_PER_CUT; i++) {
            space.acquireUninterruptibly();
            write(512);
          }
        });
    long before = cuts().getFirst().lsid();
    for (int i = 0; i < 20; i++) {
      space.release(WRITES_PER_CUT);
      long lsid = volume.makeCut().lsid();
      if (lsid > before) volume.newLogReader().forEachPack(before, lsid, (_, _) -> {});
      before = lsid;
    }
    writer.join();
    assertThat(cuts()).hasSize(21);
  }

  /** Rule M1. */
  @Test
  void twoRequestsGetTwoGids() throws Exception {
    create(64 << 20);
    volume.startShippingSession(1, UUID, 0);
    Cut one = volume.takeSnapshot(Optional.empty(), Optional.empty());
    Cut two = volume.takeSnapshot(Optional.of("again"), Optional.empty());
    assertThat(two.gid()).isEqualTo(one.gid() + 1);
    assertThat(two.lsid()).isEqualTo(one.lsid());
  }

  /** Rule M1. */
  @Test
  @Tag("campaign")
  void aCutIsMadeAtAPackBoundaryAfterEach32MiBOfLog() throws Exception {
    create(200 << 20);
    volume.startShippingSession(1, UUID, 0);
    writeMiB(150);
    assertThat(client.flush()).isZero();
    while (cuts().size() < 5) Thread.onSpinWait();
    assertIntervals(cuts());
  }

  private void assertIntervals(List<Cut> cuts) throws IOException {
    List<Long> ends = new ArrayList<>(List.of(cuts.getFirst().lsid()));
    volume
        .newLogReader()
        .forEachPack(
            cuts.getFirst().lsid(),
            volume.logWatermarks().durable(),
            (pack, _) -> ends.add(pack.nextPackLsid()));
    for (int i = 1; i < cuts.size(); i++) {
      Cut cut = cuts.get(i);
      assertThat(cut.gid()).isEqualTo(cuts.get(i - 1).gid() + 1);
      assertThat(cut.lsid() - cuts.get(i - 1).lsid()).isBetween(32 * MIB_BLOCKS, 33 * MIB_BLOCKS);
      assertThat(ends).contains(cut.lsid());
    }
  }

  /**
   * Rule M1: redo creates the missing size-triggered cuts; the time of their first write is
   * unknown. Rule M4: the writes after the last of these cuts also predate the cuts' time, so one
   * more cut with that time is added.
   */
  @Test
  void cutsMissedByADeadProcessAreMadeBeforeTheFirstWrite() throws Exception {
    create(200 << 20);
    for (int number = 1; number < 3; number++) {
      volume.startShippingSession(number, new SessionUuid(number, 0), 100L * number);
      for (String file : List.of("cuts", "cuts.tmp"))
        disk.failWrites("/server/vol0/" + file, 0, Long.MAX_VALUE);
      writeMiB(100);
      assertThat(client.flush()).isZero();
      assertThat(cuts()).hasSize(1);
      disk.clearFaults();
      if (number == 1) disk.killProcess();
      else disk.powerLoss(random);
      open();
      assertThat(cuts()).hasSize(5);
      assertThat(cuts().getLast().firstWrite()).isEmpty();
      assertThat(cuts().getLast().lsid()).isEqualTo(volume.logWatermarks().latest());
      assertThat(cuts().stream().skip(1).map(Cut::time).distinct()).hasSize(1);
      assertIntervals(cuts().subList(0, 4));
      assertContent();
    }
  }

  /** Rule M1. */
  @Test
  void aTimerMakesCutsWhileThereAreWrites() throws Exception {
    cutInterval = Duration.ofSeconds(1);
    create(64 << 20);
    volume.startShippingSession(1, UUID, 0);
    write(512);
    while (cuts().size() < 2) Thread.onSpinWait();
    write(512);
    while (cuts().size() < 3) Thread.onSpinWait();
    assertThat(cuts().getLast().explicit()).isFalse();
    assertThat(cuts().getLast().lsid()).isEqualTo(volume.logWatermarks().latest());
    assertThatThrownBy(() ->
            new LogSettings(
                TAIL_BYTES, checkpointInterval, Duration.ofMillis(999), LogFullPolicy.BLOCK))
        .isInstanceOf(IllegalArgumentException.class);
  }

  /** Rule L4: the lsid {@code oldest} never exceeds the stored lsid {@code written}. */
  @Test
  void logIsKeptUntilItIsReleasedAndOnTheDataDevice() throws Exception {
    create(64 << 20);
    volume.startShippingSession(1, UUID, 0);
    long begin = volume.logWatermarks().latest();
    writeMiB(6);
    Cut cut = volume.makeCut();
    while (volume.logWatermarks().written() < cut.lsid()) Thread.onSpinWait();
    assertThat(volume.logWatermarks().oldest()).isEqualTo(begin);
    disk.powerLoss(random);
    open();
    assertThat(volume.logWatermarks().oldest()).isEqualTo(begin);
    volume.releaseLogBelow(cut.lsid());
    while (volume.logWatermarks().oldest() < cut.lsid()) Thread.onSpinWait();
    volume.releaseLogBelow(cut.lsid() + 1_000_000);
    write(4096);
    assertThat(client.flush()).isZero();
    while (volume.logWatermarks().written() < volume.logWatermarks().latest()) Thread.onSpinWait();
    assertThat(volume.logWatermarks().oldest())
        .isLessThanOrEqualTo(volume.logWatermarks().written());
    volume.stop();
    open();
    assertContent();
  }

  /**
   * Rule M1. Regression test: the sender restarted from cuts whose log had already been sent and
   * released.
   */
  @Test
  void cutsStartAtTheBeginningOfTheLogAfterARestart() throws Exception {
    create(64 << 20);
    volume.startShippingSession(1, UUID, 0);
    for (int i = 0; i < 3; i++) {
      write(4096);
      volume.makeCut();
    }
    Cut sent = cuts().get(2);
    write(4096);
    volume.makeCut();
    volume.releaseLogBelow(sent.lsid());
    while (volume.logWatermarks().oldest() < sent.lsid()) Thread.onSpinWait();
    checkpointInterval = Duration.ofHours(1);
    disk.killProcess();
    open();
    assertThat(volume.cutFeed().oldestUnsent()).contains(sent);
  }

  /** Rule G10. */
  @Test
  @Tag("campaign")
  void aLogThatHasWrappedAThousandTimesKeepsItsDataAndFewCuts() throws Exception {
    onFull = LogFullPolicy.BLOCK;
    tailBytes = 128 << 10;
    create(512 << 10);
    volume.startShippingSession(1, UUID, 0);
    while (volume.logWatermarks().latest() < 1000 * volume.logWatermarks().capacityBlocks()) {
      write(60 << 10);
      volume.releaseLogBelow(volume.makeCut().lsid());
    }
    disk.killProcess();
    open();
    assertContent();
    assertThat(volume.sessionStatus().isRetainingLog()).isTrue();
    assertThat(volume.sessionStatus().cutCount()).isLessThan(20);
    assertThat(context().directory().sizeBytes(CutsFile.NAME)).isLessThan(1 << 20);
  }

  /** Rule L6. */
  @Test
  void aFullLogIsDiscardedAndNoWriterWaits() throws Exception {
    create(16 << 20);
    volume.startShippingSession(1, UUID, 3);
    Cut begin = cuts().getFirst();
    writeMiB(2);
    Cut lost = volume.takeSnapshot(Optional.of("lost"), Optional.empty());
    writeMiB(60);
    assertContent();
    LogSessionStatus history = volume.sessionStatus();
    assertThat(history.isRetainingLog()).isFalse();
    assertThat(history.isCutDiscardedUnsent(lost)).isTrue();
    assertThat(history.isCutDiscardedUnsent(begin)).isFalse();
    assertThatThrownBy(
            () -> volume.newLogReader().forEachPack(begin.lsid(), lost.lsid(), (_, _) -> {}))
        .isInstanceOf(LogDiscardedException.class);
    assertThat(errorCode(() -> volume.takeSnapshot(Optional.empty(), Optional.empty())))
        .isEqualTo(ErrorCode.NOT_PROTECTED);
    disk.killProcess();
    open();
    assertThat(volume.sessionStatus().discarded()).isEqualTo(history.discarded());
    assertThat(volume.sessionStatus().isCutDiscardedUnsent(lost)).isTrue();
    volume.stop();
    open();
    assertContent();
  }

  /**
   * Rule L6: the mark and the new oldest lsid are durable before the first block is overwritten.
   */
  @Test
  void aLossOfPowerAroundAnOverflowNeverLeavesOverwrittenLogWithoutAMark() throws Exception {
    create(16 << 20);
    for (int life = 1; life < 12; life++) {
      volume.startShippingSession(life, new SessionUuid(life, life), 10L * life);
      Cut begin = cuts().getFirst();
      byte[] image = read();
      writeMiB(8 + random.nextInt(16));
      assertThat(client.flush()).isZero();
      byte[] then = model.clone();
      disk.powerLoss(random);
      open();
      assertContent();
      if (volume.sessionStatus().isRetainingLog()) {
        WlogReplayer.apply(
            volume.newLogReader(), begin.lsid(), volume.logWatermarks().durable(), image);
        assertThat(Arrays.mismatch(image, then)).as("life %d", life).isEqualTo(-1);
      }
    }
  }

  private byte[] read() {
    byte[] all = new byte[BYTES];
    for (int at = 0; at < BYTES; at += 64 << 10)
      System.arraycopy(client.read(at, 64 << 10), 0, all, at, 64 << 10);
    return all;
  }

  /** Rule L6. */
  @Test
  void writersInBlockingModeWaitUntilTheLogIsReleased() throws Exception {
    onFull = LogFullPolicy.BLOCK;
    create(16 << 20);
    volume.startShippingSession(1, UUID, 0);
    CompletableFuture<Boolean> ended =
        CompletableFuture.supplyAsync(() -> {
          writeMiB(20);
          return true;
        });
    while (!volume.logWatermarks().full()) Thread.onSpinWait();
    long durable = volume.logWatermarks().durable();
    while (volume.logWatermarks().written() < durable) Thread.onSpinWait();
    assertThat(ended).isNotDone();
    assertThat(volume.sessionStatus().isRetainingLog()).isTrue();
    while (!ended.isDone()) volume.releaseLogBelow(volume.logWatermarks().durable());
    assertThat(ended.join()).isTrue();
    assertContent();
  }

  /** Rules M1 and L6: the settings of a volume can change while it is in use. */
  @Test
  void logSettingsCanChangeWhileWritersWait() throws Exception {
    onFull = LogFullPolicy.BLOCK;
    create(16 << 20);
    volume.startShippingSession(1, UUID, 0);
    write(4096);
    assertThat(cuts()).hasSize(1);
    volume.updateLogSettings(LogSettings.CUT_INTERVAL_MIN, LogFullPolicy.BLOCK);
    while (cuts().size() < 2) Thread.onSpinWait();
    CompletableFuture<Void> ended = CompletableFuture.runAsync(() -> writeMiB(20));
    while (!volume.logWatermarks().full()) Thread.onSpinWait();
    assertThat(ended).isNotDone();
    volume.updateLogSettings(cutInterval, LogFullPolicy.OVERFLOW);
    ended.join();
    assertThat(volume.sessionStatus().isRetainingLog()).isFalse();
    assertContent();
  }

  private int salt() throws IOException {
    try (LogDevice log = LogDevice.open(disk.devices().openReadOnly("/dev/log"))) {
      return log.superSector().salt();
    }
  }

  /** Rule M2. */
  @Test
  void aResetStartsASessionWithANewUuidAndSaltAndLsidsContinue() throws Exception {
    create(16 << 20);
    volume.startShippingSession(1, UUID, 0);
    LogRangeReader old = volume.newLogReader();
    writeMiB(20);
    int salt = salt();
    long latest = volume.logWatermarks().latest();
    LogSession session = volume.resetToLocalSession();
    assertThat(session.number()).isEqualTo(2);
    assertThat(session.uuid()).isNotEqualTo(UUID);
    assertThat(session.firstLsid()).isGreaterThanOrEqualTo(latest);
    assertThat(session.isLocal()).isTrue();
    assertThat(salt()).isNotEqualTo(salt);
    write(4096);
    assertThat(client.flush()).isZero();
    assertThatThrownBy(() ->
            old.forEachPack(session.firstLsid(), volume.logWatermarks().durable(), (_, _) -> {}))
        .isInstanceOf(LogDiscardedException.class);
    disk.powerLoss(random);
    open();
    assertThat(volume.sessionStatus().session()).isEqualTo(session);
    assertContent();
    assertThat(errorCode(() -> volume.startShippingSession(2, UUID, 9)))
        .isEqualTo(ErrorCode.VERSION_CONFLICT);
    assertThat(errorCode(() -> volume.startShippingSession(3, UUID, 0)))
        .isEqualTo(ErrorCode.VERSION_CONFLICT);
    assertThat(volume.startShippingSession(3, UUID, 1).firstLsid())
        .isEqualTo(volume.startShippingSession(3, UUID, 1).firstLsid());
  }

  /**
   * Rule M2: after a crash at any step of the switch, the volume has either the old or the new
   * session.
   */
  @Test
  void aCrashWhileASessionStartsLeavesTheOldOrTheNewSession() throws Exception {
    create(16 << 20);
    for (int step = 1, number = 1; ; step++) {
      boolean power = random.nextBoolean();
      LogSession before = volume.sessionStatus().session();
      SessionUuid uuid = new SessionUuid(step, 1);
      for (int i = 0; i < 10; i++) write(512 * (1 + random.nextInt(99)));
      assertThat(client.flush()).isZero();
      int[] left = {step};
      int next = number;
      Thread caller = Thread.currentThread();
      disk.beforeEachOperation(_ -> {
        if (!Thread.currentThread().equals(caller) || --left[0] > 0) return;
        if (power) disk.powerLoss(random);
        else disk.killProcess();
      });
      boolean died = false;
      try {
        volume.startShippingSession(next, uuid, next);
      } catch (ProcessDiedError e) {
        died = true;
      }
      disk.beforeEachOperation(_ -> {});
      if (!died) {
        assertThat(step).as("steps at which it died").isGreaterThan(20);
        return;
      }
      open();
      LogSession after = volume.sessionStatus().session();
      if (!after.equals(before)) {
        assertThat(after.uuid()).isEqualTo(uuid);
        assertThat(cuts()).hasSize(1);
        number++;
      }
      assertContent();
      write(4096);
      assertThat(client.flush()).isZero();
      disk.powerLoss(random);
      open();
      assertThat(volume.sessionStatus().session()).isEqualTo(after);
      assertContent();
    }
  }
}
