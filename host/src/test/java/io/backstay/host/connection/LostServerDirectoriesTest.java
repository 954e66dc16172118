package io.backstay.host.connection;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.LostDirectoryCheck;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** No server starts empty while its files have merely been moved (rule P1). */
class LostServerDirectoriesTest {
  private static final GroupConfigFile GROUP =
      new GroupConfigFile(
          GroupConfigFile.FORMAT,
          "g",
          "n0",
          Instant.EPOCH,
          new GroupConfigFile.TemporalEndpoint("t:1", "", "n", false),
          List.of(
              new ServerRecord("c0", Role.CATALOG, "n0", "c0:1", ""),
              new ServerRecord("a0", Role.ARCHIVE, "n0", "a0:1", ""),
              new ServerRecord("a1", Role.ARCHIVE, "n0", "a1:1", "")),
          Set.of(),
          false,
          Optional.empty(),
          Map.of());

  @TempDir private Path directory;
  private GroupLayout layout;

  @BeforeEach
  void make() throws Exception {
    layout = new GroupLayout(directory);
    layout.createDirectories();
    for (ServerRecord server : GROUP.servers()) {
      new LostDirectoryCheck(layout, server.name()).verifyOrAssignIdentity();
      Files.createDirectories(layout.serverDirectory(server.name()).resolve("archive/volumes/v"));
    }
  }

  private void move(String from, String to) throws Exception {
    Files.move(layout.serverDirectory(from), layout.serverDirectory(to));
  }

  @Test
  void swappedDisksAreNotReplaced() throws Exception {
    move("a0", "x");
    move("a1", "a0");
    move("x", "a1");
    LostServerDirectories lost = LostServerDirectories.find(layout, GROUP);
    assertThat(lost.names()).isEmpty();
    assertThat(lost.missingDirectories().get("a0").isElsewhere()).isTrue();
    assertThat(lost.missingDirectories().get("a1").isElsewhere()).isTrue();
  }

  @Test
  void aCopyOfAnotherServerIsReplaced() throws Exception {
    move("a1", "x");
    Files.createDirectory(layout.serverDirectory("a1"));
    Files.copy(
        layout.serverDirectory("a0").resolve("identity"),
        layout.serverDirectory("a1").resolve("identity"));
    assertThat(LostServerDirectories.find(layout, GROUP).names()).containsExactly("a1");
  }
}
