package io.backstay.server;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ServerConfigTest {
  @TempDir Path directory;

  private void assertRefused(String json, String... says) throws IOException {
    Path file = Files.writeString(directory.resolve("a0.json"), json);
    assertThatThrownBy(() -> ServerConfig.read(file))
        .isInstanceOf(IOException.class)
        .hasMessageContainingAll(says)
        .hasMessageContaining("invalid configuration in " + file + ", line ")
        .hasMessageNotContaining("\n");
  }

  @Test
  void aConfigurationErrorIsReportedOnOneLine() throws IOException {
    assertRefused(
        "{\"group\": \"g\",\n \"role\": \"archive\"}", "line 2", "not a valid server name");
    assertRefused("{\"group\": ", "line 1", "end-of-input");
  }
}
