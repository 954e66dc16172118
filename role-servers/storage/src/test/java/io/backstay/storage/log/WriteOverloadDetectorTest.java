package io.backstay.storage.log;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.KillableEnv;
import io.backstay.fake.ManualEnv;
import io.backstay.fake.MemoryDisk;
import io.backstay.nbd.BlockingExportClient;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The log transfer yields to writes only during a burst, not to every write. */
class WriteOverloadDetectorTest {
  private static final int TAIL_BYTES = 256 << 10;

  private final MemoryDisk disk = new MemoryDisk();
  private final ManualEnv clock = new ManualEnv(Instant.parse("2026-11-29T10:00:00Z"), 1);
  private final KillableEnv time = new KillableEnv(clock);

  @AfterEach
  void endItsThreads() {
    disk.killProcess();
    time.killProcess();
  }

  @Test
  void aNonDurableQuarterOfTheTailCountsAsABurst() throws IOException {
    disk.addBlockDevice("/dev/log", 4 * TAIL_BYTES + 3 * 4096);
    disk.addBlockDevice("/dev/data", 1 << 20);
    LogContext context =
        FakeLogContexts.of(disk, time, new LogSettings(TAIL_BYTES, Duration.ofMillis(50)));
    LoggedVolume.formatLog(context, 1 << 20);
    LoggedVolume volume = LoggedVolume.open(context, false);
    BlockingExportClient client = new BlockingExportClient(volume);

    assertThat(client.write(0, new byte[4096], false)).isZero();
    assertThat(volume.isLogDeviceSaturated()).as("by 4 KiB").isFalse();
    assertThat(client.write(0, new byte[TAIL_BYTES / 2], false)).isZero();
    assertThat(volume.isLogDeviceSaturated()).as("by half of the tail").isTrue();
    clock.advance(Duration.ofMillis(49));
    assertThat(volume.isLogDeviceSaturated()).as("49 ms later").isTrue();
    clock.advance(Duration.ofMillis(1));
    assertThat(volume.isLogDeviceSaturated()).as("50 ms later").isFalse();
  }
}
