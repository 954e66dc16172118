package io.backstay.storage.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.nbd.BlockingExportClient;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The disk is replaced by an older copy, for example from a snapshot, without a reboot of the host.
 * The tail in memory is therefore newer than the log and the data (rule P3).
 */
class OlderCopyTest extends CutsFixture {
  private static final long RING_BYTES = 16 << 20;

  private LogContext rollBack(MemoryDisk older) {
    LogContext now = context();
    return new LogContext(
        now.volume(),
        1,
        older.directory("/server/vol0"),
        older.devices(),
        now.memories(),
        now.env(),
        now.dataPath(),
        now.logPath(),
        now.settings());
  }

  /** Even if the last checkpoint was made before the copy. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aNewerTailIsNotWrittenIntoAnOlderCopy(boolean checkpoints) throws Exception {
    checkpointInterval = checkpoints ? Duration.ofMillis(20) : Duration.ofHours(1);
    create(RING_BYTES);
    for (int i = 0; i < 20; i++) write(4096);
    assertThat(client.flush()).isZero();
    MemoryDisk older = disk.copy();
    byte[] then = model.clone();
    for (int i = 0; i < 40; i++) write(256 << 10);
    assertThat(client.flush()).isZero();
    disk.killProcess();

    LogContext context = rollBack(older);
    assertThatThrownBy(() -> LoggedVolume.open(context, false))
        .isInstanceOf(StaleLogException.class);
    assertServes(LoggedVolume.open(context, true), then);
  }

  private void assertServes(LoggedVolume opened, byte[] content) throws IOException {
    client = new BlockingExportClient(opened);
    System.arraycopy(content, 0, model, 0, content.length);
    assertContent();
  }

  @Test
  void aCrashedProcessResumesWithItsTail() throws Exception {
    create(RING_BYTES);
    for (int i = 0; i < 40; i++) write(256 << 10);
    disk.killProcess();
    open();
    assertContent();
  }
}
