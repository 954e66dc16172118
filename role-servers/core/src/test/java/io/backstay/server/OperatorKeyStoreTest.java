package io.backstay.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.MemoryDisk;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Rule N4. SimulatedFailuresIT covers a server whose disk fails. */
class OperatorKeyStoreTest {
  @Test
  void aRemovedOperatorDoesNotComeBackIfTheFileIsLost() throws IOException {
    Directory directory = new MemoryDisk().directory("/server");
    new OperatorKeyStore(directory).write(List.of("*", "!removed"));
    OperatorKeyStore keys = new OperatorKeyStore(directory);
    directory.delete(OperatorKeyStore.FILE);
    assertThat(keys).accepts("another").rejects("removed");
  }
}
