package io.backstay.host.supervisor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupOptions;
import io.backstay.host.group.Launch;
import io.backstay.host.group.Layout;
import io.backstay.host.group.ServerUser;
import io.backstay.host.group.Setup;
import io.backstay.seam.Time;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TemporalDatabaseTest {
  /**
   * The server is tested on a copy of the database. On a full disk, the copy would be incomplete.
   */
  @Test
  void aDatabaseThatCannotBeCopiedIsNotReplaced(@TempDir Path directory) throws Exception {
    Layout layout = new Layout(directory.resolve("group"));
    GroupFile group;
    try (Setup setup = new Setup(layout, Time.system())) {
      group = setup.make(GroupOptions.DEFAULT);
    }
    Files.createDirectory(layout.temporalState()); // 'cp' refuses a directory
    TemporalDatabase database =
        new TemporalDatabase(
            layout,
            new Launch(List.of(), Map.of(), Optional.empty()),
            new ServerUser(layout, group, Set.of()),
            group.temporal(),
            "false",
            Time.system());
    assertThatThrownBy(database::replaceIfDamaged)
        .isInstanceOf(IOException.class)
        .hasMessageContaining("could not be copied");
    assertThat(layout.temporalState()).exists();
  }
}
