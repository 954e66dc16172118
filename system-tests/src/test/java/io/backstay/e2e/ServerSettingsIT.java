package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.fake.FreePorts;
import io.backstay.host.LocalGroup;
import io.backstay.host.group.ServerSettings;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Settings with which a server cannot run must not leave it down. */
@Tag("system")
class ServerSettingsIT {
  @Test
  void unusableSettingsAreRefusedOrRolledBack(@TempDir Path directory) throws Exception {
    try (LiveGroup group = LiveGroup.create(directory.resolve("group"));
        LocalGroup local = LocalGroup.of(group.directory());
        ServerSocket competitor = new ServerSocket()) {
      JsonNode before = group.runChecked("config", "export");
      assertThat(group.run("server", "set", "s0", "--buffers", "1000000").exitCode()).isEqualTo(2);

      int port = FreePorts.next();
      var change = new ServerSettings("127.0.0.1:" + port, null, null, null, null);
      // Occupy the port from the progress callback: after it was checked, but before s0 restarts.
      assertThatThrownBy(() -> local.configureServer("s0", change, _ -> bind(competitor, port)))
          .hasMessageContaining("rolled back");

      // An export fails unless s0 is running.
      assertThat(group.runChecked("config", "export")).isEqualTo(before);
    }
  }

  private static void bind(ServerSocket socket, int port) {
    try {
      if (!socket.isBound()) socket.bind(new InetSocketAddress("127.0.0.1", port));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
