package io.backstay.storage.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.KillableEnv;
import io.backstay.fake.MemoryDisk;
import io.backstay.model.BackstayException;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.model.LogFullPolicy;
import io.backstay.nbd.BlockingExportClient;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;

/** A logged volume on a disk in memory, with its expected data. */
abstract class CutsFixture {
  static final int BYTES = 1 << 20;
  static final int TAIL_BYTES = 1 << 20;
  static final long MIB_BLOCKS = 256;
  static final SessionUuid UUID = new SessionUuid(77, 78);

  final MemoryDisk disk = new MemoryDisk();
  final KillableEnv time = new KillableEnv();
  final byte[] model = new byte[BYTES];
  final Random random = new Random(4);
  int tailBytes = TAIL_BYTES;
  Duration cutInterval = Duration.ofHours(1);
  Duration checkpointInterval = Duration.ofMillis(20);
  LogFullPolicy onFull = LogFullPolicy.OVERFLOW;
  LoggedVolume volume;
  BlockingExportClient client;

  @AfterEach
  void killProcess() {
    disk.killProcess();
    time.killProcess();
  }

  void create(long ringBytes) throws IOException {
    disk.addBlockDevice("/dev/log", ringBytes + 3 * 4096);
    disk.addBlockDevice("/dev/data", BYTES);
    LoggedVolume.formatLog(context(), BYTES);
    open();
  }

  LogContext context() {
    return FakeLogContexts.of(
        disk, time, new LogSettings(tailBytes, checkpointInterval, cutInterval, onFull));
  }

  void open() throws IOException {
    volume = LoggedVolume.open(context(), false);
    client = new BlockingExportClient(volume);
  }

  void write(int length) {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    int offset = random.nextInt((BYTES - length) / 512 + 1) * 512;
    assertThat(client.write(offset, bytes, false)).isZero();
    System.arraycopy(bytes, 0, model, offset, length);
  }

  void writeMiB(int many) {
    for (int i = 0; i < many; i++) write(1 << 20);
  }

  void assertContent() {
    for (int at = 0; at < BYTES; at += 64 << 10) {
      byte[] expected = Arrays.copyOfRange(model, at, at + (64 << 10));
      assertThat(Arrays.mismatch(client.read(at, 64 << 10), expected)).isEqualTo(-1);
    }
  }

  List<Cut> cuts() {
    return volume.sessionStatus().cuts();
  }

  static ErrorCode errorCode(org.assertj.core.api.ThrowableAssert.ThrowingCallable call) {
    BackstayException[] found = new BackstayException[1];
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(BackstayException.class, refused -> found[0] = refused);
    return found[0].error().code();
  }
}
