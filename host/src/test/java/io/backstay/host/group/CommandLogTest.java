package io.backstay.host.group;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.GivenCommand;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.Arrays;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CommandLogTest {
  /** Rule W11. */
  @Test
  void theLogIncludesTheEntriesOfWorkersButFollowsNoLinks(@TempDir Path directory)
      throws IOException {
    Layout layout = new Layout(directory);
    Files.createDirectories(layout.ownLogs("w1"));
    Files.createDirectories(layout.ownLogs("w2"));
    CommandLog own = new CommandLog(layout);
    own.add(new GivenCommand(Instant.ofEpochSecond(2), "root", "host", "typed", 0));
    CommandLog.ofServer(layout, "w0")
        .add(new GivenCommand(Instant.ofEpochSecond(3), "bob", "host", "last", 0));
    CommandLog.ofServer(layout, "w1")
        .add(new GivenCommand(Instant.ofEpochSecond(1), "bob", "host", "first", 0));
    Files.createSymbolicLink(CommandLog.ofServer(layout, "w2").file(), own.file());

    assertThat(CommandLog.ofServer(layout, "w1").file()).hasParentRaw(layout.ownLogs("w1"));
    assertThat(own.newest(10))
        .extracting(GivenCommand::command)
        .containsExactly("first", "typed", "last");
  }

  /** Rule G10. */
  @Test
  void theLogIsRotatedAndKeepsOneOlderFile(@TempDir Path directory) throws IOException {
    Layout layout = new Layout(directory);
    Path file = layout.log("commands");
    Files.createDirectories(file.getParent());
    CommandLog log = new CommandLog(layout);
    for (int round = 0; round < 4; round++) {
      log.add(new GivenCommand(Instant.EPOCH, "root", "host", "command " + round, 0));
      Files.writeString(
          file, "x".repeat((int) CommandLog.BYTES_MAX) + "\n", StandardOpenOption.APPEND);
    }
    File[] files = file.getParent().toFile().listFiles();
    assertThat(Arrays.stream(files).mapToLong(File::length).sum())
        .isLessThan(2 * CommandLog.BYTES_MAX + 1000);
    assertThat(log.newest(10))
        .extracting(GivenCommand::command)
        .containsExactly("command 2", "command 3");
  }
}
