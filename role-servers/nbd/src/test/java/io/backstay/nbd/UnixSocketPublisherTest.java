package io.backstay.nbd;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.Role;
import io.backstay.net.TlsGroupFixture;
import io.backstay.platform.Env;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class UnixSocketPublisherTest {
  @TempDir Path directory;

  /** The path of a Unix socket is limited to about 100 characters. */
  @Test
  void volumesWithLongNamesAreServedInALongDirectoryToo() throws IOException {
    Path deep = directory.resolve("x".repeat(80 - directory.toString().length()));
    try (TlsGroupFixture group =
            new TlsGroupFixture("group", Files.createDirectory(directory.resolve("ca")));
        UnixSocketPublisher endpoint =
            new UnixSocketPublisher(
                deep,
                NbdLimits.DEFAULT,
                group.credentials("s0", Role.STORAGE),
                _ -> true,
                Env.system(),
                new SimpleMeterRegistry())) {
      for (String last : new String[] {"a", "b"}) {
        String name = "v".repeat(62) + last;
        String uri = endpoint.open(new MemoryExport(name, 4096));
        assertThat(uri).startsWith("nbd+unix:///" + name + "?socket=" + deep);
        Path socket = Path.of(uri.substring(uri.indexOf('=') + 1));
        try (RawClient client = RawClient.openSimple(name, UnixDomainSocketAddress.of(socket))) {
          assertThat(client.read(0, 512)).hasSize(512);
        }
      }
      assertThat(endpoint.open(new MemoryExport("short", 4096))).endsWith("/short.sock");
    }
  }
}
