package io.backstay.host.supervisor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ProcessTableIT {
  private static final String FIELDS_BEFORE_THREADS = "1 1 1 0 -1 4194304 1 0 0 0 0 0 0 0 20 0";

  @TempDir Path proc;
  private ProcessTable table;

  @BeforeEach
  void boot() throws IOException {
    Files.createDirectories(proc.resolve("sys/kernel/random"));
    Files.writeString(proc.resolve("sys/kernel/random/boot_id"), "boot-1\n");
    table = new ProcessTable(proc);
  }

  private void process(long pid, String name, char state, long startTicks, String... arguments)
      throws IOException {
    process(pid, name, state, 1, startTicks, arguments);
  }

  private void process(
      long pid, String name, char state, int threads, long startTicks, String... arguments)
      throws IOException {
    Path entry = Files.createDirectories(proc.resolve(Long.toString(pid)));
    Files.writeString(
        entry.resolve("stat"),
        "%d (%s) %c %s %d 0 %d 1000 200"
            .formatted(pid, name, state, FIELDS_BEFORE_THREADS, threads, startTicks));
    Files.writeString(entry.resolve("cmdline"), String.join("\0", arguments) + "\0");
  }

  @Test
  void aProcessIsIdentifiedByItsIdStartTimeAndBoot() throws IOException {
    process(42, "java", 'S', 777);
    assertThat(table.find(42)).contains(new ProcessIdentity(42, 777, "boot-1"));
  }

  @Test
  void aRecycledProcessIdIsNotMistakenForTheEarlierProcess() throws IOException {
    process(42, "java", 'S', 777);
    ProcessIdentity before = table.find(42).orElseThrow();
    assertThat(table.isAlive(before)).isTrue();
    process(42, "sshd", 'S', 999);
    assertThat(table.isAlive(before)).isFalse();
  }

  @Test
  void theSameIdAndStartTimeAfterARebootIsADifferentProcess() throws IOException {
    process(42, "java", 'S', 777);
    ProcessIdentity before = table.find(42).orElseThrow();
    Files.writeString(proc.resolve("sys/kernel/random/boot_id"), "boot-2\n");
    assertThat(table.isAlive(before)).isFalse();
  }

  @Test
  void aZombieIsStuckOnlyWhileItHasOtherThreads() throws IOException {
    process(42, "java", 'Z', 3, 777);
    process(43, "java", 'Z', 1, 777);
    process(44, "java", 'D', 3, 777);
    assertThat(List.of(42L, 43L, 44L)).filteredOn(table::isStuckExiting).containsExactly(42L);
  }

  @Test
  void aZombieProcessIsNotAlive() throws IOException {
    process(42, "java", 'Z', 777);
    assertThat(table.find(42)).isEmpty();
  }

  /**
   * Rule K8. Regression test: a command assumed that the supervisor had exited, found its lock
   * still held, and did not start a new one.
   */
  @Test
  void aProcessIsAliveIfOnlyItsFirstThreadExited() throws IOException {
    process(42, "java", 'Z', 2, 777);
    assertThat(table.find(42)).contains(new ProcessIdentity(42, 777, "boot-1"));
    process(42, "java", 'Z', 1, 777);
    assertThat(table.find(42)).isEmpty();
  }

  @Test
  void aNameWithSpacesAndParenthesesIsParsedCorrectly() throws IOException {
    process(42, "a) S 1 (b", 'R', 777);
    assertThat(table.find(42)).contains(new ProcessIdentity(42, 777, "boot-1"));
  }

  @Test
  void processesAreMatchedByWholeWordsOnly() throws IOException {
    process(50, "java", 'S', 1, "java", "server", "run", "--config", "/d/configs/a0.json");
    process(51, "java", 'S', 2, "java", "server", "run", "--config", "/d/configs/a0.json.bak");
    process(49, "vi", 'S', 3, "vi", "/d/configs/a0.json");
    assertThat(table.findByArguments(List.of("server", "run", "--config", "/d/configs/a0.json")))
        .containsExactly(new ProcessIdentity(50, 1, "boot-1"));
  }

  /** Otherwise the supervisor would mistake the process for the server and not start one. */
  @Test
  void anotherUsersProcessIsNotAServerRuleK8() throws IOException {
    assumeTrue(System.getProperty("user.name").equals("root"), "not root");
    process(50, "sleep", 'S', 1, "server", "run", "--config", "/d/configs/a0.json");
    Files.setAttribute(proc.resolve("50"), "unix:uid", 61184);
    assertThat(table.findByArguments(List.of("--config", "/d/configs/a0.json"))).isEmpty();
  }

  /** The container has a group at the same path. */
  @Test
  void aProcessInAContainerIsNotAServerRuleK8() throws IOException {
    process(50, "java", 'S', 1, "--config", "/d/configs/a0.json");
    process(51, "java", 'S', 1, "--config", "/d/configs/a0.json");
    for (String pid : List.of("self", "50", "51"))
      Files.createSymbolicLink(
          Files.createDirectories(proc.resolve(pid).resolve("ns")).resolve("pid"),
          Path.of(pid.equals("50") ? "pid:[2]" : "pid:[1]"));
    assertThat(table.findByArguments(List.of("--config", "/d/configs/a0.json")))
        .extracting(ProcessIdentity::pid)
        .containsExactly(51L);
  }

  @Test
  void thisProcessIsFoundInTheRealTable() {
    long pid = ProcessHandle.current().pid();
    assertThat(ProcessTable.ofThisHost().find(pid).map(ProcessIdentity::pid)).contains(pid);
  }
}
