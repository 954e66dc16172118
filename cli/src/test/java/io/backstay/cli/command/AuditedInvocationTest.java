package io.backstay.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.host.group.FileAuditLog;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.model.AuditEntry;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import java.io.InputStream;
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

/** Rule N7: who did what, and when. */
class AuditedInvocationTest {
  @TempDir private Path directory;
  private GroupLayout layout;

  @BeforeEach
  void aGroup() throws Exception {
    layout = new GroupLayout(directory);
    layout.createDirectories();
    new GroupConfigFile(
            GroupConfigFile.FORMAT,
            "g",
            "h1",
            Instant.EPOCH,
            new GroupConfigFile.TemporalEndpoint("t:1", "", "n", false),
            List.of(new ServerRecord("a0", Role.ARCHIVE, "h1", "a0:1", "")),
            Set.of(),
            false,
            Optional.empty(),
            Map.of())
        .write(layout);
  }

  private List<AuditEntry> after(int exit, String line) throws Exception {
    CliContext cliContext =
        new CliContext(
            InputStream.nullInputStream(),
            System.out,
            System.err,
            Map.of("BACKSTAY_DIR", directory.toString(), "SUDO_USER", "alice"),
            Env.system());
    assertThat(
            new AuditedInvocation(cliContext, "backstay " + line, List.of(line.split(" ")))
                .runAndAudit(() -> exit))
        .isEqualTo(exit);
    return new FileAuditLog(layout).newest(10);
  }

  @Test
  void theLogRecordsModifyingCommandsWithoutSecrets() throws Exception {
    for (String question :
        List.of(
            "-o json status",
            "volume list",
            "--dir /srv/x run show full-backup/vol0",
            "volume list --deleted",
            "group log",
            "group operator list",
            "export list",
            "drill run all",
            "volume delete vol0 --dry-run")) assertThat(after(0, question)).isEmpty();
    assertThat(after(2, "volume delete")).as("wrong usage").isEmpty();
    after(4, "-o json volume delete show");
    after(0, "notify set --webhook https://chat.example/secret");
    assertThat(after(0, "volume undelete vol0"))
        .extracting(AuditEntry::user, AuditEntry::host, AuditEntry::exit, AuditEntry::command)
        .containsExactly(
            org.assertj.core.groups.Tuple.tuple(
                "alice", "h1", 4, "backstay -o json volume delete show"),
            org.assertj.core.groups.Tuple.tuple("alice", "h1", 0, "backstay notify set"),
            org.assertj.core.groups.Tuple.tuple("alice", "h1", 0, "backstay volume undelete vol0"));
  }

  @Test
  void nestedCommandsAndSimulatedFailuresAreLogged() throws Exception {
    List<String> lines =
        List.of("group token add", "drill fail-server a0", "volume set db --compression none");
    for (String line : lines)
      assertThat(after(0, line)).extracting(AuditEntry::command).contains("backstay " + line);
  }

  @Test
  void aDamagedLineDoesNotHideTheOthers() throws Exception {
    after(0, "down");
    Files.writeString(
        layout.logFile("commands"), "{\"at\":", java.nio.file.StandardOpenOption.APPEND);
    Files.writeString(layout.logFile("commands"), "\n", java.nio.file.StandardOpenOption.APPEND);
    assertThat(after(0, "up")).hasSize(2);
  }

  /** Servers on all hosts can read the log. */
  @Test
  void theLogOmitsHookCommands() throws Exception {
    assertThat(after(0, "volume set --before-cut PASSWORD=a db --after-cut=PASSWORD=b"))
        .extracting(AuditEntry::command)
        .containsExactly("backstay volume set db");
  }
}
