package io.backstay.storage.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.KillableEnv;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.ProcessDiedError;
import io.backstay.model.BackstayException;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.nbd.BlockingExportClient;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.Random;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A logged volume on a file in memory grows while it is served (rule L9). */
class VolumeResizerTest {
  private static final int BYTES = 1 << 20;
  private static final int TAIL_BYTES = 256 << 10;

  private final MemoryDisk disk = new MemoryDisk();
  private final KillableEnv time = new KillableEnv();
  private final Random random = new Random(9);
  private byte[] model = new byte[BYTES];
  private String data = "/data/file";
  private LoggedVolume volume;
  private BlockingExportClient client;

  @AfterEach
  void endItsThreads() {
    disk.killProcess();
    time.killProcess();
  }

  @BeforeEach
  void begin() throws IOException {
    disk.addBlockDevice("/dev/log", 4 * TAIL_BYTES + 10 * 4096);
    disk.directory("/data").sync();
    disk.devices().create(data, BYTES).close();
    LoggedVolume.formatLog(context(), BYTES);
    open();
  }

  private LogContext context() {
    return FakeLogContexts.of(disk, time, new LogSettings(TAIL_BYTES, Duration.ofMillis(50)), data);
  }

  private void open() throws IOException {
    volume = LoggedVolume.open(context(), false);
    client = new BlockingExportClient(volume);
    model = Arrays.copyOf(model, (int) volume.sizeBytes());
  }

  private void write(int offset, int length) {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    assertThat(client.write(offset, bytes, false)).isZero();
    System.arraycopy(bytes, 0, model, offset, length);
  }

  private void writeAnywhere() {
    write(random.nextInt(model.length / 512 - 8) * 512, (1 + random.nextInt(8)) * 512);
  }

  private void assertContent() {
    for (int at = 0; at < model.length; at += 64 << 10) {
      int length = Math.min(64 << 10, model.length - at);
      assertThat(
              Arrays.mismatch(client.read(at, length), Arrays.copyOfRange(model, at, at + length)))
          .as("first wrong byte of the range at %d", at)
          .isEqualTo(-1);
    }
  }

  private void grow(long bytes) throws Exception {
    volume.extendDataDevice(bytes);
    volume.resize(bytes);
    model = Arrays.copyOf(model, (int) bytes);
  }

  private long dataBytes() throws IOException {
    return disk.devices().examine(data).sizeBytes();
  }

  private static void assertRefused(ErrorCode code, ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            BackstayException.class, e -> assertThat(e.error().code()).isEqualTo(code));
  }

  /** Rule L9. */
  @Test
  void clientsContinueAndWritePastTheOldEnd() throws Exception {
    for (int i = 0; i < 50; i++) writeAnywhere();
    grow(3 * BYTES);
    assertThat(volume.sizeBytes()).isEqualTo(3 * BYTES);
    assertContent();
    write(BYTES - 4096, 8192);
    write(3 * BYTES - 512, 512);
    assertThat(client.flush()).isZero();
    disk.powerLoss(random);
    open();
    assertThat(volume.sizeBytes()).isEqualTo(3 * BYTES);
    assertContent();
    for (int i = 0; i < 50; i++) writeAnywhere();
    disk.killProcess();
    open();
    assertContent();
    volume.stop();
    open();
    assertContent();
  }

  /** Rule L9: the device is durable before any client sees the new size. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aCrashAtAnyStepLeavesTheOldOrNewSizeAndALargeEnoughDevice(boolean power) throws Exception {
    EnumSet<StateAfterCrash> seen = EnumSet.noneOf(StateAfterCrash.class);
    boolean died = true;
    for (int step = 1; died; step++) {
      long before = volume.sizeBytes();
      long after = before + (1 + random.nextInt(64)) * 4096L;
      for (int i = 0; i < 10; i++) writeAnywhere();
      assertThat(client.flush()).isZero();
      died = growDying(after, step, power);
      if (!died) disk.killProcess();
      open();
      assertThat(volume.sizeBytes()).isIn(before, after);
      assertThat(dataBytes()).isGreaterThanOrEqualTo(volume.sizeBytes());
      assertContent();
      if (volume.sizeBytes() == after) seen.add(StateAfterCrash.NEW);
      else
        seen.add(
            dataBytes() > before ? StateAfterCrash.OLD_WITH_A_LONGER_FILE : StateAfterCrash.OLD);
      grow(after);
      write((int) after - 512, 512);
      assertContent();
    }
    assertThat(seen).containsExactly(StateAfterCrash.values());
  }

  private enum StateAfterCrash {
    OLD,
    OLD_WITH_A_LONGER_FILE,
    NEW
  }

  /**
   * @param step the resize operation before which the process dies; if there are fewer operations,
   *     the resize completes
   */
  private boolean growDying(long bytes, int step, boolean power) throws Exception {
    Thread caller = Thread.currentThread();
    int[] left = {step};
    disk.beforeEachOperation(_ -> {
      if (!Thread.currentThread().equals(caller) || --left[0] != 0) return;
      if (power) disk.powerLoss(random);
      else disk.killProcess();
    });
    try {
      volume.extendDataDevice(bytes);
      volume.resize(bytes);
      return false;
    } catch (ProcessDiedError expected) {
      return true;
    } finally {
      disk.beforeEachOperation(_ -> {});
    }
  }

  /** Rule L9: a crash after the first step leaves a longer file, which is used as it is. */
  @Test
  void aLongerFileUnderAVolumeOfTheOldSizeIsAdopted() throws Exception {
    volume.extendDataDevice(4 * BYTES);
    disk.killProcess();
    open();
    assertThat(volume.sizeBytes()).isEqualTo(BYTES);
    grow(2 * BYTES);
    assertThat(volume.sizeBytes()).isEqualTo(2 * BYTES);
    assertThat(dataBytes()).isEqualTo(4 * BYTES);
  }

  @Test
  void aUserProvidedDeviceIsAdoptedOnceItIsLargeEnough() throws Exception {
    assertRefused(ErrorCode.TOO_SMALL, () -> volume.resize(2 * BYTES));
    assertThat(volume.sizeBytes()).isEqualTo(BYTES);
    try (BlockDevice administrator = disk.devices().openWritable(data)) {
      administrator.extend(2 * BYTES);
    }
    volume.resize(2 * BYTES);
    model = Arrays.copyOf(model, 2 * BYTES);
    write(2 * BYTES - 512, 512);
    disk.powerLoss(random);
    open();
    assertThat(volume.sizeBytes()).isEqualTo(2 * BYTES);
  }

  /** Rule L9 and invariant 3: the archives have zeroes there. */
  @Test
  void oldDataPastTheEndOfAUserProvidedDeviceReadsAsZeroes() throws Exception {
    try (BlockDevice administrator = disk.devices().openWritable(data)) {
      administrator.extend(2 * BYTES);
      ByteBuffer old = BufferPool.allocateAligned(8192);
      while (old.hasRemaining()) old.put((byte) 7);
      administrator.write(BYTES, old.flip());
      administrator.write(2 * BYTES - 8192, old.rewind());
      administrator.flush();
    }
    grow(BYTES + 4096);
    assertContent();
    grow(2 * BYTES);
    disk.powerLoss(random);
    open();
    assertContent();
  }

  @Test
  void aVolumeNeverShrinksAndResizingToTheSameSizeChangesNothing() throws Exception {
    assertRefused(ErrorCode.WOULD_SHRINK, () -> volume.resize(BYTES - 4096));
    volume.extendDataDevice(BYTES - 4096);
    assertThat(dataBytes()).isEqualTo(BYTES);
    disk.failNextFlush(data);
    volume.resize(BYTES);
    assertThat(volume.failure()).as("not even flushed for it").isEmpty();
    assertThatThrownBy(() -> volume.resize(BYTES + 512))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void aDeviceThatCannotBeEnlargedIsRefusedAndTheVolumeKeepsWorking() throws Exception {
    disk.addBlockDevice("/dev/data", BYTES);
    volume.stop();
    data = "/dev/data";
    open();
    assertRefused(ErrorCode.UNSUPPORTED, () -> volume.extendDataDevice(2 * BYTES));
    write(0, 4096);
    assertThat(client.flush()).isZero();
  }

  /**
   * Rules L3 and L9: the data of a failed flush may be lost, so the volume stops answering
   * requests.
   */
  @Test
  void aFailedFlushDuringGrowthFailsTheVolumeAndTheNextProcessRepairsIt() throws Exception {
    for (int i = 0; i < 20; i++) writeAnywhere();
    assertThat(client.flush()).isZero();
    volume.extendDataDevice(2 * BYTES);
    disk.failNextFlush(data);
    assertThatThrownBy(() -> volume.resize(2 * BYTES)).isInstanceOf(IOException.class);
    assertThat(volume.failure()).isPresent();
    assertThat(volume.sizeBytes()).isEqualTo(BYTES);
    assertThatThrownBy(() -> volume.resize(2 * BYTES)).isInstanceOf(IOException.class);
    disk.killProcess();
    open();
    assertContent();
    grow(2 * BYTES);
    volume.stop();
    disk.powerLoss(random);
    open();
    assertThat(volume.sizeBytes()).isEqualTo(2 * BYTES);
    assertContent();
  }

  /** Rule L9: the restorable points have the new size, too, even without writes. */
  @Test
  void aVolumeThatAnArchiveFollowsGetsACutWhenItHasGrown() throws Exception {
    volume.startShippingSession(1, new SessionUuid(1, 2), 7);
    grow(2 * BYTES);
    assertThat(volume.sessionStatus().cuts()).hasSize(2);
    Cut cut = volume.sessionStatus().cuts().getLast();
    assertThat(cut.volumeBytes()).contains(2L * BYTES);
    volume.resize(2 * BYTES);
    assertThat(volume.sessionStatus().cuts()).as("the size that it has").hasSize(2);
  }

  /** Rules L9 and M2: a new size and a new session do not undo each other. */
  @Test
  void aLaterSessionKeepsTheSize() throws Exception {
    grow(2 * BYTES);
    volume.resetToLocalSession();
    disk.powerLoss(random);
    open();
    assertThat(volume.sizeBytes()).isEqualTo(2 * BYTES);
  }
}
