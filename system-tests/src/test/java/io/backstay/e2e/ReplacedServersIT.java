package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * There are two servers of each kind, a client writes continuously, and each server is lost or
 * replaced in turn (rules R6, R8 and R9). Afterwards, all copies have the same bytes.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("kill")
class ReplacedServersIT {
  private Path directory;
  @AutoClose private LiveGroup group;
  @AutoClose private ContinuousVolume volume;

  @BeforeAll
  void start(@TempDir Path made) throws Exception {
    directory = made;
    group =
        LiveGroup.create(
            directory.resolve("group"), "--storages", "2", "--proxies", "2", "--archives", "2");
    volume = ContinuousVolume.add(group, "vol0", List.of("a0", "a1"), 3, "--server", "s0");
    group.runChecked("volume", "standby", "add", "vol0", "--server", "s1");
    volume.startWritingToStorage("s1");
    group.runChecked("backup", "full", "vol0");
  }

  /** Kills the process of a server, and removes its files. */
  private void lose(String server) throws IOException, InterruptedException {
    System.out.println("lost: " + server);
    volume.writer().removeStorage(server);
    Files.move(group.directory().resolve("servers/" + server), directory.resolve("lost-" + server));
    group.kill(server);
  }

  @Order(1)
  @Test
  void eachServerIsLostAndFullyRecovered() throws Exception {
    for (String server : List.of("p0", "a1", "s1", "a0", "p1", "s0")) {
      long begun = System.nanoTime();
      lose(server);
      List<String> treated =
          DoctorRemedyRunner.heal(group, "writes that your RAID did not send to s1");
      if (server.startsWith("s")) volume.startWritingToStorage(server);
      System.out.printf("%s: %s, %.0f s%n", server, treated, (System.nanoTime() - begun) / 1e9);
      assertThat(treated).isNotEmpty();
    }
    assertAllAreEqual("s0", "s1");
  }

  /** The old servers return late and change nothing. A process dies in the middle. */
  @Order(2)
  @Test
  void eachServerIsReplacedByANewOne() throws Exception {
    group.runChecked("up", "--storages", "3", "--proxies", "3", "--archives", "4");
    String target = volume.fetchStatus().path("storage").asText();
    group.runChecked("volume", "standby", "add", "vol0", "--server", "s2");
    volume.startWritingToStorage("s2");
    replaceUnreachable(
        "the target", target, "s2", "volume", "standby", "promote", "vol0", "s2", "--yes");
    group.runChecked("volume", "standby", "remove", "vol0", "--server", target);
    group.runChecked("server", "remove", target);
    String primary = volume.fetchStatus().path("primary").asText();
    replaceUnreachable(
        "the primary archive", primary, "a2", "server", "drain", primary, "--to", "a2");
    group.runChecked("server", "remove", primary);
    replaceUnreachable("a proxy", "p0", "p2", "server", "drain", "p0", "--to", "p2");
    group.runChecked("server", "remove", "p0");
    String second = primary.equals("a0") ? "a1" : "a0";
    replace("the second archive", second, "a3", "server", "drain", second, "--to", "a3");
    group.runChecked("server", "remove", second);
    assertAllAreEqual(target.equals("s0") ? "s1" : "s0", "s2");
    assertThat(volume.fetchStatus().path("archives")).hasSize(2);
  }

  /** Replaces a server that stays unreachable until the replacement is done. */
  private void replaceUnreachable(String what, String old, String next, String... command)
      throws Exception {
    long pid = group.pid(old);
    volume.writer().removeStorage(old);
    LiveGroup.signal("STOP", pid);
    replace(what, old, next, command);
    JsonNode before = volume.fetchStatus();
    LiveGroup.signal("CONT", pid);
    while (group.backstay("status").json().toString().contains("\"state\":\"DOWN\""))
      Env.system().sleep(LiveGroup.QUERY_INTERVAL);
    for (String field : List.of("storage", "primary", "archives", "proxies"))
      assertThat(volume.fetchStatus().path(field))
          .as("%s after %s is back", field, old)
          .isEqualTo(before.path(field));
  }

  private void replace(String what, String old, String next, String... command) throws Exception {
    long begun = System.nanoTime();
    LiveGroup.RunningCommand running = group.start(command);
    if (next.startsWith("p"))
      while (!volume.fetchStatus().path("proxies").toString().contains(next)
          && running.process().isAlive()) Env.system().sleep(LiveGroup.QUERY_INTERVAL);
    else
      TransferProbe.awaitSent(
          group, next + "/" + (next.startsWith("s") ? "storage" : "archive"), "vol0", 0, running);
    group.kill(next);
    LiveGroup.CommandResult answer = running.await();
    assertThat(answer.exitCode()).as("%s%n%s", answer, group.logs()).isZero();
    System.out.printf("%s: %s by %s, %.0f s%n", what, old, next, (System.nanoTime() - begun) / 1e9);
  }

  private void assertAllAreEqual(String... storages) throws Exception {
    assertThat(volume.writer().storages()).containsExactly(storages);
    volume.assertStoragesAreEqual();
    volume.restoreAndCompareArchives(System.out::println);
    volume.writes().start();
  }
}
