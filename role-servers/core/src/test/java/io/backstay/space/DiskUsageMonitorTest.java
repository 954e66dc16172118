package io.backstay.space;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.ManualEnv;
import io.backstay.fake.MemoryDisk;
import io.backstay.platform.Directory;
import io.backstay.wire.DiskSpaceInfo;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class DiskUsageMonitorTest {
  /** Rule G3. A busy volume uses less than one inode per second, which must not be rounded away. */
  @Test
  void theForecastCountsInodes() throws IOException {
    MemoryDisk disk = new MemoryDisk();
    disk.capacity(1L << 30);
    disk.inodes(1000);
    Directory directory = disk.directory("/server");
    ManualEnv time = new ManualEnv(Instant.EPOCH, 1);
    SimpleMeterRegistry registry = new SimpleMeterRegistry();
    DiskUsageMonitor use =
        DiskUsageMonitor.start(() -> Optional.of(directory), time, registry, Tags.empty());
    for (int hour = 0; hour < 48; hour++) {
      for (int i = 0; i < 10; i++) directory.openForAppend("file-%d-%d".formatted(hour, i)).close();
      time.advance(Duration.ofHours(1));
      use.measureSpace();
    }
    DiskSpaceInfo info = use.measureSpace().orElseThrow();
    assertThat(info.secondsToFull()).isEmpty();
    assertThat(Duration.ofSeconds(info.secondsUntilExhausted().orElseThrow()).toHours())
        .isBetween(49L, 50L);
    assertThat(registry.get("backstay.disk.inodes.free").gauge().value()).isEqualTo(519);
    assertThat(registry.get("backstay.disk.time.to.full").gauge().value()).isFinite();
  }
}
