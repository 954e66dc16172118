package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The first host is rolled back to a snapshot, including its catalog and all local copies of the
 * catalog (rule N1).
 */
@Tag("hosts")
class ResetHostIT {
  private static final String DIRECTORY = "~/.local/share/backstay";
  private static final String RESET =
      "find %1$s -mindepth 1 -delete; tar -C %1$s -xf /snapshot".formatted(DIRECTORY);

  /** The servers on h2 notice the rollback the next time they read the catalog. */
  private static final String AWAIT_FINDING =
      "for _ in $(seq 60); do backstay doctor >found || true; grep -q catalog-outdated found && break; sleep 1; done; cat found";

  @TempDir private Path scratch;

  @Test
  void theNewerCopyOfAnotherHostWins() throws Exception {
    try (RealHosts hosts = RealHosts.up(scratch, "h1", "h2")) {
      String line =
          hosts.succeed(
              "h1",
              List.of(
                  "backstay up --gateways 0 --address h1 >&2",
                  "echo 'a long passphrase' >pass",
                  "backstay kit write first.kit --passphrase-file pass >&2",
                  "backstay host invite h2 --storages 1 --archives 1 --workers 0"));
      hosts.succeed(
          "h2", List.of("backstay join " + line.strip(), "head -c 4M /dev/urandom >/srv/disk.img"));
      hosts.succeed(
          "h1",
          List.of(
              "backstay down",
              "tar -C %s --sparse -cf /snapshot .".formatted(DIRECTORY),
              "backstay up",
              "backstay volume add later --kind plain --device h2:/srv/disk.img --server s1 --archive a1",
              "backstay backup full later",
              "backstay down",
              RESET));
      assertThat(hosts.run("h1", "backstay up").err()).contains("older than the copies");

      // This time, h2 is unreachable at startup.
      hosts.succeed("cut", "h1", "h2");
      hosts.succeed("h1", List.of(RESET, "backstay up"));
      hosts.succeed("join", "h1", "h2");
      String found = hosts.succeed("h1", List.of(AWAIT_FINDING));
      assertThat(found).contains("c0: catalog-outdated").doesNotContain("volume adopt");
      assertThat(hosts.run("h1", "backstay recover run --yes").err())
          .contains("c0 is starting from a copy", "backstay replicate later --to a0");
      hosts.succeed(
          "h1",
          List.of("backstay backup hash later", "backstay restore later --to h2:/srv/back.img"));
      hosts.succeed("h2", List.of("cmp /srv/disk.img /srv/back.img"));
    }
  }
}
