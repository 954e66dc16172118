package io.backstay.storage.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.KillableEnv;
import io.backstay.fake.MemoryDisk;
import io.backstay.nbd.BlockingExportClient;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A logged volume on a disk in memory: its data after different failures. */
class LoggedVolumeTest {
  private static final int BYTES = 1 << 20;
  private static final int TAIL_BYTES = 256 << 10;

  private final MemoryDisk disk = new MemoryDisk();
  private final KillableEnv time = new KillableEnv();
  private final byte[] model = new byte[BYTES];
  private Random random = new Random(1);
  private LoggedVolume volume;
  private BlockingExportClient client;

  @AfterEach
  void endItsThreads() {
    disk.killProcess();
    time.killProcess();
  }

  @BeforeEach
  void begin() throws IOException {
    disk.addBlockDevice("/dev/log", 4 * TAIL_BYTES + 3 * 4096 + 7 * 4096);
    disk.addBlockDevice("/dev/data", BYTES);
    LoggedVolume.formatLog(context(), BYTES);
    open();
  }

  private LogContext context() {
    return FakeLogContexts.of(disk, time, new LogSettings(TAIL_BYTES, Duration.ofMillis(50)));
  }

  private void open() throws IOException {
    volume = LoggedVolume.open(context(), false);
    client = new BlockingExportClient(volume);
  }

  private void write(long offset, int length) {
    assertThat(tryToWrite(offset, length)).isZero();
  }

  /** Writes random bytes, and returns the NBD error number: 0 on success. */
  private int tryToWrite(long offset, int length) {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    int errno = client.write(offset, bytes, false);
    if (errno == 0) System.arraycopy(bytes, 0, model, (int) offset, length);
    return errno;
  }

  /**
   * Makes the next checkpoint fail, and waits for it. The extra write ensures that there is
   * something to flush. It repeats existing bytes, so the model is right whether or not it
   * succeeds.
   */
  private void failCheckpoint() {
    disk.failNextFlush("/dev/data");
    client.write(0, Arrays.copyOf(model, 512), true);
    while (volume.failure().isEmpty()) Thread.onSpinWait();
  }

  private void change() {
    int sector = 512;
    int offset = random.nextInt(BYTES / sector - 1) * sector;
    int most = (BYTES - offset) / sector;
    int length = (1 + random.nextInt(Math.min(most, random.nextInt(8) == 0 ? 200 : 16))) * sector;
    switch (random.nextInt(8)) {
      case 0 -> {
        assertThat(client.trim(offset, length, false)).isZero();
        Arrays.fill(model, offset, offset + length, (byte) 0);
      }
      case 1 -> {
        assertThat(client.writeZeroes(offset, length, random.nextBoolean())).isZero();
        Arrays.fill(model, offset, offset + length, (byte) 0);
      }
      case 2 -> assertThat(client.flush()).isZero();
      default -> write(offset, length);
    }
  }

  private void assertContent() {
    for (int at = 0; at < BYTES; at += 64 << 10) {
      byte[] expected = Arrays.copyOfRange(model, at, at + (64 << 10));
      assertThat(Arrays.mismatch(client.read(at, 64 << 10), expected))
          .as("first wrong byte of the range at %d", at)
          .isEqualTo(-1);
    }
  }

  @Test
  void writtenDataIsReadBackWhereverItIsStored() {
    for (int i = 0; i < 2000; i++) {
      change();
      if (i % 100 == 0) assertContent();
    }
    assertContent();
  }

  @Test
  void everythingIsOnTheDataDeviceAfterACleanStop() throws Exception {
    for (int i = 0; i < 300; i++) change();
    volume.stop();
    assertThat(disk.sharedMemoryStore().openSegment("vol0")).isEmpty();
    disk.powerLoss(random);
    open();
    assertContent();
    volume.stop();
  }

  /** Rules L1 and L2, invariant 1: an acknowledged write survives the death of the process. */
  @Test
  void aProcessCrashLosesNoAcknowledgedWrite() throws IOException {
    for (int life = 0; life < 20; life++) {
      for (int i = random.nextInt(60); i >= 0; i--) change();
      disk.killProcess();
      open();
      assertContent();
    }
  }

  /** Rules L3 to L5, invariant 1: flushed data survives a loss of power. */
  @Test
  void aLossOfPowerLosesNothingThatWasFlushed() throws IOException {
    for (int life = 0; life < 20; life++) {
      for (int i = random.nextInt(60); i >= 0; i--) change();
      assertThat(client.flush()).isZero();
      disk.powerLoss(random);
      open();
      assertContent();
    }
  }

  /** Rule L2. */
  @Test
  void aVolumeWithoutItsTailIsServedOnlyAfterTheLossIsAccepted() throws IOException {
    write(0, 4096);
    assertThat(client.flush()).isZero();
    disk.killProcess();
    String tail = LogOpener.stateFile(context()).load().orElseThrow().tail();
    disk.sharedMemoryStore().deleteSegment(tail);
    assertThatThrownBy(this::open).isInstanceOf(TailMemoryMissingException.class);
    volume = LoggedVolume.open(context(), true);
    client = new BlockingExportClient(volume);
    assertContent();
  }

  /** Rule L3. */
  @Test
  void aFailedLogFlushStopsAcknowledgementsAndTheNextProcessRewritesTheLog() throws IOException {
    write(4096, 8192);
    assertThat(client.flush()).isZero();
    // Inject the failure first: a background thread flushes the log soon after the write.
    disk.failNextFlush("/dev/log");
    tryToWrite(65536, 4096);
    assertThat(client.flush()).as("EIO").isEqualTo(5);
    assertThat(client.write(0, new byte[512], false)).as("EIO").isEqualTo(5);
    assertThat(client.flush()).as("not retried into success").isEqualTo(5);
    disk.killProcess();
    open();
    assertContent();
    assertThat(client.flush()).isZero();
    disk.powerLoss(random);
    open();
    assertContent();
  }

  /** Rule L4. */
  @Test
  void theLogIsReappliedAfterAFailedFlushOfTheDataDevice() throws Exception {
    for (int i = 0; i < 50; i++) change();
    assertThat(client.flush()).isZero();
    failCheckpoint();
    disk.killProcess();
    open();
    assertContent();
    volume.stop();
    disk.powerLoss(random);
    open();
    assertContent();
  }

  /**
   * Rule L4. Regression test: the stop flushed again, and treated that success as if the failed
   * flush had succeeded.
   */
  @Test
  void aStopAfterAFailedFlushOfTheDataDeviceDoesNotCountAsClean() throws Exception {
    for (int life = 0; life < 10; life++) {
      for (int i = 0; i < 20; i++) change();
      assertThat(client.flush()).isZero();
      failCheckpoint();
      assertThatThrownBy(volume::stop).isInstanceOf(IOException.class);
      disk.killProcess();
      disk.powerLoss(random);
      open();
      assertContent();
    }
  }

  /**
   * Rule L3. Regression test: the next start found the same data in the cache, and a successful
   * flush hid its loss.
   */
  @Test
  void aLogFlushThatFailsWhileAVolumeOpensIsRememberedAtTheNextStart() throws IOException {
    for (int life = 0; life < 20; life++) {
      write(0, 4096);
      disk.killProcess();
      disk.failNextFlush("/dev/log");
      assertThatThrownBy(this::open).isInstanceOf(IOException.class);
      disk.killProcess();
      open();
      assertThat(client.flush()).isZero();
      disk.powerLoss(random);
      open();
      assertContent();
    }
  }
}
