package io.backstay.host.group;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import java.io.IOException;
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

/** A copy of a group would use the files of the original (rule P1). */
class GroupRelocationCheckTest {
  @TempDir private Path parent;
  private GroupLayout made;
  private GroupLayout other;

  @BeforeEach
  void make() throws Exception {
    made = new GroupLayout(parent.resolve("made"));
    other = new GroupLayout(parent.resolve("other"));
    made.createDirectories();
    var temporal = new GroupConfigFile.TemporalEndpoint("t:1", "", "n", true);
    var catalog = new ServerRecord("c0", Role.CATALOG, "n0", "c0:1", "");
    new GroupConfigFile(
            GroupConfigFile.FORMAT,
            "g",
            "n0",
            Instant.EPOCH,
            temporal,
            List.of(catalog),
            Set.of(),
            false,
            Optional.empty(),
            Map.of())
        .write(made);
    Files.writeString(
        made.serverConfigFile("c0"),
        "{\"directory\": \"%s\"}".formatted(made.serverDirectory("c0")));
  }

  @Test
  void aGroupStartsWhereItWasCreated() throws IOException {
    assertThat(GroupRelocationCheck.check(made)).isEmpty();
    assertThat(GroupRelocationCheck.check(other)).as("no group yet").isEmpty();
  }

  @Test
  void aCopyIsNotStarted() throws Exception {
    other.createDirectories();
    Files.copy(made.groupFile(), other.groupFile());
    Files.copy(made.serverConfigFile("c0"), other.serverConfigFile("c0"));
    assertThat(GroupRelocationCheck.check(other).map(ErrorInfo::message).orElseThrow())
        .contains("is a copy of");
  }

  @Test
  void aMovedGroupStartsUnderItsOldName() throws IOException {
    Files.move(made.directory(), other.directory());
    assertThat(GroupRelocationCheck.check(other).map(ErrorInfo::next).orElseThrow().toString())
        .contains("ln -s " + other.directory());
    Files.createSymbolicLink(made.directory(), other.directory());
    assertThat(GroupRelocationCheck.check(other)).isEmpty();
    assertThat(GroupRelocationCheck.check(made)).isEmpty();
  }
}
