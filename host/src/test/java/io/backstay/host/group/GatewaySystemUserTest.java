package io.backstay.host.group;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.AuditEntry;
import io.backstay.server.CatalogCopy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Root ignores the files that a compromised gateway plants in its own directories (rule W15). */
class GatewaySystemUserTest {
  @TempDir private Path directory;
  private GroupLayout layout;

  @BeforeEach
  void adoptGateway() throws IOException {
    layout = new GroupLayout(directory);
    Files.createDirectories(layout.serverLogDirectory("g0").getParent());
    Files.createSymbolicLink(
        layout.serverLogDirectory("g0"),
        new GatewaySystemUser(layout).copiedFilesLayout().serverLogDirectory("g0"));
  }

  private Path plant(String server, String file) throws IOException {
    return Files.createFile(Files.createDirectories(layout.serverDirectory(server)).resolve(file));
  }

  @Test
  void aRecoveryKitOfAGatewayIsNeverRead() throws IOException {
    plant("g0", KitCopyStore.FILE);
    Path real = plant("a0", KitCopyStore.FILE);

    assertThat(KitCopyStore.files(layout)).containsExactly(real);
  }

  @Test
  void itsCopyOfTheCatalogCountsOnlyOnAHostWithoutOtherServers() throws IOException {
    Path copy = plant("g0", CatalogCopy.FILE);
    assertThat(new CatalogCopyFinder(layout, "g").files()).containsExactly(copy);

    Files.createDirectories(layout.serverDirectory("a0"));
    assertThat(new CatalogCopyFinder(layout, "g").files()).isEmpty();
  }

  @Test
  void aGatewayCannotAddToTheLogOfCommands() throws IOException {
    Files.createSymbolicLink(
        layout.serverLogDirectory("g1"), Files.createDirectory(directory.resolve("own")));
    FileAuditLog.ofServer(layout, "g1")
        .add(new AuditEntry(Instant.EPOCH, "root", "h", "forged", 0));

    assertThat(new FileAuditLog(layout).newest(10)).isEmpty();
  }
}
