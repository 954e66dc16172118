package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.fake.FreePorts;
import io.backstay.model.Role;
import io.backstay.pki.CertificateAuthority;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A group moves to a Temporal server that it does not run itself (rule N10). */
@Tag("system")
class TemporalMoveIT {
  private static final int MEBIBYTES = 64;
  private static final String NAME = "temporal.example.com";

  /** In base64, as Temporal's command line shows it. */
  private static final String ENCRYPTED = "YmluYXJ5L2VuY3J5cHRlZA==";

  @TempDir private Path directory;

  /**
   * Configures the server with its own authority. The server also trusts the members of the group.
   */
  private String configure(Path group) throws IOException {
    CertificateAuthority.openOrCreate(directory, "cluster", Env.system())
        .issue("server", Role.OPERATOR, directory, NAME);
    Path trusted = directory.resolve("trusted.crt");
    Files.writeString(
        trusted, Files.readString(directory.resolve("ca.crt")) + "\n" + Files.readString(group));
    String address = "127.0.0.1:" + FreePorts.next();
    Map<String, String> settings =
        Map.of(
            "state", directory.resolve("temporal.db").toString(),
            "namespace", "default",
            "address", address,
            "name", NAME,
            "authority", trusted.toString(),
            "certificate", directory.resolve("server.crt").toString(),
            "key", directory.resolve("server.key").toString());
    Files.write(directory.resolve("server.json"), Cbor.jsonMapper().writeValueAsBytes(settings));
    return address;
  }

  private Process serve() throws IOException {
    return new ProcessBuilder(
            System.getenv("BACKSTAY_TEMPORAL"),
            "serve",
            directory.resolve("server.json").toString())
        .redirectErrorStream(true)
        .redirectOutput(ProcessBuilder.Redirect.appendTo(directory.resolve("server.log").toFile()))
        .start();
  }

  private static String[] line(List<String> options, String... words) {
    return Stream.concat(Stream.of(words), options.stream()).toArray(String[]::new);
  }

  @Test
  void aRunAndItsCommandFollowTheMoveAndLaterRunsSurviveACrashOfTheNewServer() throws Exception {
    try (LiveGroup group = LiveGroup.create(directory.resolve("group"))) {
      String address = configure(group.directory().resolve("ca/ca.crt"));
      Process server = serve();
      try {
        Path disk = SeededVolumes.create(directory.resolve("vol0.img"), MEBIBYTES, 10);
        group.runChecked("volume", "add", "vol0", "--kind", "plain", "--device", disk.toString());
        List<String> there =
            List.of(address, "--name", NAME, "--ca", directory.resolve("ca.crt").toString());
        JsonNode found = group.backstay(line(there, "temporal", "check")).json().path("findings");
        while (found.size() == 1) { // not serving yet
          Env.system().sleep(LiveGroup.QUERY_INTERVAL);
          found = group.backstay(line(there, "temporal", "check")).json().path("findings");
        }
        assertThat(found.path(2).path("next").asText())
            .contains("temporal operator namespace create --namespace backstay-g");

        LiveGroup.RunningCommand last =
            group.start("backup", "full", "vol0", "--rate-limit", "1MiB/s");
        TransferProbe.awaitBackedUp(group, "vol0", 1);
        group.runChecked(line(there, "temporal", "move", "--encrypt"));
        assertThat(last.await().exitCode()).isZero();
        assertThat(group.runChecked("temporal", "check").path("findings"))
            .hasSize(6)
            .noneMatch(finding -> finding.has("next"));

        LiveGroup.RunningCommand backup =
            group.start("backup", "full", "vol0", "--rate-limit", "8MiB/s");
        TransferProbe.awaitBackedUp(group, "vol0", 8 * SeededVolumes.MIB);
        server.destroyForcibly().waitFor();
        assertThat(group.backstay("doctor").out())
            .contains("temporal-unreachable", address, "backstay temporal check");
        server = serve();
        LiveGroup.CommandResult answer = backup.await();
        assertThat(answer.exitCode()).as(answer.toString()).isZero();

        JsonNode history =
            group.temporal("workflow", "show", "-w", "full-backup/vol0", "-o", "json").json();
        assertThat(history.findValues("payloads"))
            .isNotEmpty()
            .allSatisfy(
                all -> assertThat(all.findValuesAsText("encoding")).containsOnly(ENCRYPTED));
        String alice = directory.resolve("alice").toString();
        group.runChecked("group", "operator", "add", "alice", "--to", alice);
        assertThat(group.runChecked("--dir", alice, "run", "show", "full-backup/vol0").toString())
            .as("with the key that a new operator got")
            .contains("\"volume\":\"vol0\"");

        SeededVolumes.assertRestores(group, "vol0", disk);
      } finally {
        server.destroyForcibly().waitFor();
      }
    }
  }
}
