package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.platform.Env;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Hosts and operators that are added, changed and removed while a group is running. */
@Tag("hosts")
class ChangedHostsIT {
  private static final String DIRECTORY = "~/.local/share/backstay";
  private static final Duration WITHIN = Duration.ofMinutes(1);

  @TempDir private Path scratch;
  private RealHosts hosts;

  @BeforeEach
  void twoHosts() throws Exception {
    hosts = RealHosts.up(scratch, "h1", "h2", "h3");
    String line =
        hosts
            .succeed(
                "h1",
                List.of(
                    "backstay up --gateways 0 --address h1 >&2",
                    "echo 'a long passphrase' >pass",
                    "backstay kit write first.kit --passphrase-file pass >&2",
                    "backstay group operator add alice --to ~/alice >&2",
                    "backstay host invite h2"))
            .strip();
    assertThat(hosts.succeed("h2", List.of("backstay join " + line)))
        .as("rule N9: a worker on two hosts")
        .contains("archive a1 at h2", "worker w1 at h2");
  }

  @AfterEach
  void stop() throws Exception {
    if (hosts != null) hosts.close();
  }

  private void move(String from, String directory, String to, String parent) throws Exception {
    String packed =
        hosts.succeed(
            from, List.of("tar -C %s -cz --exclude=*.lock . | base64 -w0".formatted(directory)));
    Path file = java.nio.file.Files.writeString(scratch.resolve("packed"), packed);
    hosts.succeed("copy", file.toString(), to + ":/packed");
    hosts.succeed(
        to, List.of("mkdir -p -m 700 %1$s; base64 -d /packed | tar -C %1$s -xz".formatted(parent)));
  }

  /**
   * Retries the lines on the host until they succeed, or until they fail if failure is expected.
   */
  private RealHosts.CommandResult await(String host, boolean succeeds, String... lines)
      throws Exception {
    long end = System.nanoTime() + WITHIN.toNanos();
    while (true) {
      RealHosts.CommandResult commandResult = hosts.run(host, lines);
      if (commandResult.exit() == 0 == succeeds) return commandResult;
      if (System.nanoTime() > end) throw new AssertionError(commandResult.toString());
      Env.system().sleep(Duration.ofSeconds(1));
    }
  }

  /** Rules N4, N6 and N7. */
  @Test
  void operatorsClonedHostsAndAddressChangesAreHandled() throws Exception {
    move("h1", "~/alice", "h3", "~/alice");
    hosts.succeed("h1", List.of("head -c 1M /dev/urandom >/srv/disk.img"));
    hosts.succeed(
        "h3",
        List.of(
            "export BACKSTAY_DIR=~/alice",
            "backstay volume add vol0 --kind plain --device h1:/srv/disk.img",
            "backstay backup full vol0",
            "backstay volume delete vol0 --yes"));
    assertThat(hosts.succeed("h2", List.of("backstay group log")))
        .contains("group operator add alice", "join LINE", "volume delete vol0 --yes")
        .containsPattern("root +alice +done +backstay backup full vol0");
    hosts.succeed("h1", List.of("backstay group operator remove alice"));
    assertThat(await("h3", false, "backstay --dir ~/alice volume list").err())
        .contains("does not belong to the group");

    String more = hosts.succeed("h1", List.of("backstay host invite h2 --workers 2 --archives 1"));
    assertThat(hosts.succeed("h2", List.of("backstay join " + more.strip())))
        .as("one more server for a host that has some")
        .contains("worker w2 at h2")
        .doesNotContain("a2");

    move("h2", DIRECTORY, "h3", DIRECTORY);
    // Clones are detected by their heartbeats, which are 10 s apart. This clone is so recent that
    // its first start may succeed, so repeat the command until it has been detected and stopped.
    RealHosts.CommandResult clone = await("h3", false, "backstay up");
    assertThat(clone.err()).contains("a1 is a copy of a server that is running on another host");
    assertThat(hosts.run("h1", "backstay doctor").out()).contains("a1: server-cloned", "10.77.0.3");
    assertThat(hosts.succeed("h2", List.of("backstay server list"))).contains("a1");

    hosts.succeed(
        "h1",
        List.of(
            "ip addr del 10.77.0.1/24 dev host0",
            "ip addr add 10.77.0.11/24 dev host0",
            "backstay host set h1 --address 10.77.0.11"));
    assertThat(
            await(
                    "h2",
                    true,
                    "backstay server list && grep -q 10.77.0.11: " + DIRECTORY + "/group.json")
                .out())
        .contains("10.77.0.11:17");

    // The workers restart to connect to Temporal's new address, and a host can be removed only
    // while all its servers are reachable.
    for (String worker : List.of("w1", "w2"))
      await(
          "h2",
          true,
          "sed -n '/Temporal is now at 10.77.0.11/,$p' %s/logs/%s.log | grep -q 'is listening on'"
              .formatted(DIRECTORY, worker));
    hosts.succeed("h1", List.of("backstay host remove h2"));
    await("h2", true, "grep -q 'does not belong to the group' " + DIRECTORY + "/logs/a1.log");
  }
}
