package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** A group on two hosts, from the first command to the loss of the first host. */
@Execution(ExecutionMode.CONCURRENT)
@Tag("hosts")
@Tag("gate")
class SeveralHostsIT {
  @TempDir private Path scratch;

  /** Rules N2, N3, N4 and N8. */
  @Test
  void anInvitedHostStoresCopiesAndTakesOverFromTheFirst() throws Exception {
    try (RealHosts hosts = RealHosts.up(scratch, "h1", "h2")) {
      hosts.succeed("h1", List.of("backstay up --gateways 0 --address h1"));
      assertThat(hosts.run("h1", "backstay host invite h2").err())
          .as("rule N5")
          .contains("there is no recovery kit");
      String line =
          hosts
              .succeed(
                  "h1",
                  List.of(
                      "echo 'a long passphrase' >pass",
                      "backstay kit write first.kit --passphrase-file pass >&2",
                      "head -c 32M /dev/urandom >disk.img",
                      "backstay volume add vol0 --kind plain --device $PWD/disk.img >&2",
                      "backstay backup full vol0 >&2",
                      "backstay host invite h2 --location rack=r2"))
              .strip();
      assertThat(hosts.succeed("h2", List.of("backstay join " + line)))
          .contains("h2 belongs to group", "archive a1 at h2:177", "worker w1 at h2:177");

      RealHosts.CommandResult other = hosts.run("h2", "backstay --dir $PWD/other join " + line);
      assertThat(other.exit()).as("another key: %s", other).isEqualTo(12);
      assertThat(other.err()).doesNotContain(line);

      hosts.succeed( // rule N9: the other worker does the work
          "h1",
          List.of(
              "kill -STOP $(pgrep -f '[s]erver supervise')",
              "kill -KILL $(pgrep -f 'configs/[w]0.json')",
              "backstay replicate vol0 --to a1",
              "kill -CONT $(pgrep -f '[s]erver supervise')"));
      RealHosts.CommandResult needed = hosts.run("h1", "backstay host remove h2");
      assertThat(needed.err()).contains("1 volumes depend on it: vol0", "server drain a1");
      hosts.succeed("kill", "h2");
      RealHosts.CommandResult lost = hosts.run("h1", "backstay doctor");
      assertThat(lost.out())
          .contains("a1: archive-unreachable", "ssh h2 backstay up", "h2: invitation-misused");

      hosts.succeed("up", "h2");
      assertThat(hosts.succeed("h2", List.of("backstay up", "backstay status")))
          .contains("administered from host h1", "vol0");
      hosts.succeed("h1", List.of("backstay replica promote vol0 a1"));
      String bytes = hosts.succeed("h1", List.of("sha256sum <disk.img"));

      String takeOver = "backstay kit restore --passphrase-file pass";
      assertThat(hosts.run("h2", "echo 'a long passphrase' >pass", takeOver).err())
          .contains("the first host of the group is still running");

      hosts.succeed("kill", "h1");
      hosts.succeed("h2", List.of(takeOver, "backstay recover run --yes"));
      assertThat(hosts.succeed("h2", List.of("sha256sum <disk.img"))).isEqualTo(bytes);

      hosts.succeed("up", "h1");
      RealHosts.CommandResult former = hosts.run("h1", "backstay up");
      assertThat(former.exit()).as("two catalogs: %s", former).isEqualTo(4);
      assertThat(former.err()).contains("another host has taken over");
    }
  }
}
