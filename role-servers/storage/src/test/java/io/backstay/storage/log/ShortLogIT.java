package io.backstay.storage.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.fake.ProcessDiedError;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.model.LogSession;
import io.backstay.nbd.BlockingExportClient;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A log whose device has lost data that was durable at a cut. The volume must be usable again. */
class ShortLogIT extends CutsFixture {
  private static final long RING_BYTES = 64 << 20;
  private Cut snapshot;

  /** Redo does not find the first pack, and therefore finds none of the later ones. */
  @BeforeEach
  void loseALogThatWasFollowed() throws Exception {
    checkpointInterval = Duration.ofHours(1);
    create(RING_BYTES);
    LogSession session = volume.startShippingSession(1, UUID, 5);
    for (int i = 0; i < 20; i++) write(4096);
    snapshot = volume.takeSnapshot(Optional.of("kept"), Optional.empty());
    disk.powerLoss(random);
    LogLayout layout = LogLayout.forDevice(4096, RING_BYTES + 3 * 4096);
    disk.flipBit("/dev/log", layout.physicalOffsetBytes(session.firstLsid()), 5);
  }

  private void accept() throws IOException {
    volume = LoggedVolume.open(context(), true);
    client = new BlockingExportClient(volume);
  }

  @Test
  void aVolumeWithAShortLogIsNotServedAndSaysWhatToDo() {
    assertThatThrownBy(this::open)
        .isInstanceOf(LogTooShortException.class)
        .hasMessageContaining("was durable up to %d".formatted(snapshot.lsid()));
  }

  /** Rule M2: archives have data from these positions, so the positions are never reused. */
  @Test
  void acceptingTheLossStartsALocalSessionAfterAllEarlierOnes() throws Exception {
    accept();
    LogSession local = volume.sessionStatus().session();
    assertThat(local.isLocal()).isTrue();
    assertThat(local.number()).isEqualTo(2);
    assertThat(local.firstLsid()).isEqualTo(snapshot.lsid());
    assertThat(errorCode(() -> volume.takeSnapshot(Optional.empty(), Optional.empty())))
        .isEqualTo(ErrorCode.NOT_PROTECTED);
    SessionUuid next = new SessionUuid(3, 3);
    assertThat(errorCode(() -> volume.startShippingSession(3, next, snapshot.gid())))
        .isEqualTo(ErrorCode.VERSION_CONFLICT);
    volume.startShippingSession(3, next, snapshot.gid() + 1);
    assertIsServedOn();
  }

  private void assertIsServedOn() throws IOException {
    byte[] zeroes = new byte[BYTES];
    assertThat(client.write(0, zeroes, false)).isZero();
    System.arraycopy(zeroes, 0, model, 0, BYTES);
    write(4096);
    assertThat(client.flush()).isZero();
    disk.powerLoss(random);
    open();
    assertContent();
  }

  /** Each step is durable before the next. After a crash, the loss has to be accepted again. */
  @Test
  void theLossCanBeAcceptedAgainAfterACrash() throws Exception {
    boolean died = true;
    for (int at = 1; died; at++) {
      died = diesAt(at);
      disk.powerLoss(random);
      try {
        open();
      } catch (LogTooShortException e) {
        accept();
      }
      assertThat(volume.sessionStatus().session().isLocal()).isTrue();
      assertThat(volume.sessionStatus().session().firstLsid()).isEqualTo(snapshot.lsid());
      if (!died) assertIsServedOn();
      disk.powerLoss(random);
      loseItAgain();
    }
  }

  private boolean diesAt(long at) throws IOException {
    AtomicLong operations = new AtomicLong();
    MemoryDisk.Mount process = disk.current();
    disk.beforeEachOperation(_ -> {
      if (operations.incrementAndGet() == at) process.die();
    });
    try {
      accept();
      return false;
    } catch (ProcessDiedError e) {
      return true;
    } finally {
      disk.beforeEachOperation(_ -> {});
    }
  }

  private void loseItAgain() throws Exception {
    open();
    LogSession before = volume.sessionStatus().session();
    LogSession session =
        volume.startShippingSession(
            before.number() + 1, new SessionUuid(before.number(), 1), snapshot.gid() + 1);
    write(4096);
    snapshot = volume.takeSnapshot(Optional.empty(), Optional.empty());
    disk.powerLoss(random);
    LogLayout layout = LogLayout.forDevice(4096, RING_BYTES + 3 * 4096);
    disk.flipBit("/dev/log", layout.physicalOffsetBytes(session.firstLsid()), 5);
  }
}
