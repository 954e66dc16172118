package io.backstay.fake;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.platform.SharedMemoryStore;
import io.backstay.platform.SharedMemoryStoreContract;
import java.io.IOException;
import java.util.Random;
import org.junit.jupiter.api.Test;

class FakeSharedMemoryStoreTest extends SharedMemoryStoreContract {
  private final MemoryDisk disk = new MemoryDisk();

  @Override
  protected SharedMemoryStore memories() {
    return disk.sharedMemoryStore();
  }

  @Test
  void sharedMemorySurvivesAProcessCrashButNotAPowerLoss() throws IOException {
    memories().createSegment("tail", 4096).writeLong(8, 7);
    String boot = memories().bootId();
    disk.killProcess();
    assertThat(memories().openSegment("tail").orElseThrow().readLong(8)).isEqualTo(7);
    assertThat(memories().bootId()).isEqualTo(boot);
    disk.powerLoss(new Random(1));
    assertThat(memories().openSegment("tail")).isEmpty();
    assertThat(memories().bootId()).isNotEqualTo(boot);
  }
}
