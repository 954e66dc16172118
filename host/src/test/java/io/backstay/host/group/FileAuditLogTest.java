package io.backstay.host.group;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.AuditEntry;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.Arrays;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FileAuditLogTest {
  /** Rule W11. */
  @Test
  void theLogIncludesTheEntriesOfWorkersButFollowsNoLinks(@TempDir Path directory)
      throws IOException {
    GroupLayout layout = new GroupLayout(directory);
    Files.createDirectories(layout.serverLogDirectory("w1"));
    Files.createDirectories(layout.serverLogDirectory("w2"));
    FileAuditLog own = new FileAuditLog(layout);
    own.add(new AuditEntry(Instant.ofEpochSecond(2), "root", "host", "typed", 0));
    FileAuditLog.ofServer(layout, "w0")
        .add(new AuditEntry(Instant.ofEpochSecond(3), "bob", "host", "last", 0));
    FileAuditLog.ofServer(layout, "w1")
        .add(new AuditEntry(Instant.ofEpochSecond(1), "bob", "host", "first", 0));
    Files.createSymbolicLink(FileAuditLog.ofServer(layout, "w2").file(), own.file());

    assertThat(FileAuditLog.ofServer(layout, "w1").file())
        .hasParentRaw(layout.serverLogDirectory("w1"));
    assertThat(own.newest(10))
        .extracting(AuditEntry::command)
        .containsExactly("first", "typed", "last");
  }

  /** Rule G10. */
  @Test
  void theLogIsRotatedAndKeepsOneOlderFile(@TempDir Path directory) throws IOException {
    GroupLayout layout = new GroupLayout(directory);
    Path file = layout.logFile("commands");
    Files.createDirectories(file.getParent());
    FileAuditLog log = new FileAuditLog(layout);
    for (int round = 0; round < 4; round++) {
      log.add(new AuditEntry(Instant.EPOCH, "root", "host", "command " + round, 0));
      Files.writeString(
          file, "x".repeat((int) FileAuditLog.BYTES_MAX) + "\n", StandardOpenOption.APPEND);
    }
    File[] files = file.getParent().toFile().listFiles();
    assertThat(Arrays.stream(files).mapToLong(File::length).sum())
        .isLessThan(2 * FileAuditLog.BYTES_MAX + 1000);
    assertThat(log.newest(10))
        .extracting(AuditEntry::command)
        .containsExactly("command 2", "command 3");
  }
}
