package io.backstay.device;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.backstay.platform.SharedMemoryStore;
import io.backstay.platform.SharedMemoryStoreContract;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class LinuxSharedMemoryStoreIT extends SharedMemoryStoreContract {
  private static final int OTHER_USER = 61184;

  @Override
  protected SharedMemoryStore memories() {
    return LinuxSharedMemoryStore.ofThisHost();
  }

  @Test
  void aFileOfAnotherUserIsNotUsedRuleU5() throws IOException {
    assumeTrue(System.getProperty("user.name").equals("root"), "not root");
    String name = "stranger-" + ProcessHandle.current().pid();
    SharedMemoryStore memories = memories();
    memories.createSegment(name, 4096).close();
    try {
      assertThat(memories.openSegment(name)).isPresent();
      Files.setAttribute(Path.of("/dev/shm/backstay-" + name), "unix:uid", OTHER_USER);
      assertThat(memories.openSegment(name)).isEmpty();
    } finally {
      memories.deleteSegment(name);
    }
  }
}
