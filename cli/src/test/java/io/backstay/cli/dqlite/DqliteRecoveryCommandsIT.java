package io.backstay.cli.dqlite;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.InProcessCli;
import io.backstay.cli.harness.CliResult;
import io.backstay.fake.SchemaValidator;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the commands with a directory that dqlite 1.11.1 wrote. */
class DqliteRecoveryCommandsIT {
  private static final String COPY =
      Path.of(System.getProperty("backstay.root", ".."))
          .resolve("dqlite/src/test/resources/dqlite/node1")
          .toString();

  @TempDir Path directory;

  @Test
  void oneCopyOutOfThreeCannotProveCompleteness() throws IOException {
    JsonNode shown = json(10, "dqlite-inspect", "inspect", COPY);
    assertThat(shown.path("newest").path("acknowledged").asText()).isEqualTo("UNKNOWN");
    assertThat(shown.path("newest").path("members")).hasSize(3);
    assertThat(shown.path("copies").path(0).path("lastIndex").asLong()).isEqualTo(1024);
    assertThat(run("inspect", COPY).out()).contains("MAY BE MISSING: 1 of 3 voters");
  }

  @Test
  void directoriesAreCreatedForTheNodesInTheFile() throws IOException {
    String target = directory.resolve("ready").toString();
    Path cluster = directory.resolve("cluster.yaml");
    Files.writeString(cluster, "- Address: 10.0.0.7:9001\n  ID: 7\n  Role: 0\n");
    String[] line = {"recover", COPY, "--cluster", cluster.toString(), "--to", target};
    JsonNode made = json(0, "dqlite-recover", line).path("made");
    assertThat(made).hasSize(1);
    assertThat(Path.of(made.path(0).path("directory").asText()).resolve("info.yaml"))
        .hasContent("Address: 10.0.0.7:9001\nID: 7\nRole: 0\n");
    assertThat(run(line).exitCode()).as("nothing is overwritten").isEqualTo(4);
  }

  @Test
  void anInvalidFileIsRefusedWithTheLineNumber() throws IOException {
    Path cluster = Files.writeString(directory.resolve("cluster.yaml"), "- Adress: 10.0.0.7:9001");
    Path target = directory.resolve("ready");
    CliResult ran =
        run("recover", COPY, "--cluster", cluster.toString(), "--to", target.toString());
    assertThat(ran.exitCode()).isEqualTo(2);
    assertThat(ran.err()).contains("line 1", "Adress", "ID: NUMBER");
    assertThat(target).doesNotExist();
  }

  private JsonNode json(int exit, String schema, String... args) throws IOException {
    List<String> line = new ArrayList<>(List.of(args));
    line.addAll(List.of("-o", "json"));
    CliResult ran = run(line.toArray(String[]::new));
    assertThat(ran.exitCode()).as(ran.err()).isEqualTo(exit);
    JsonNode answer = Cbor.jsonMapper().readTree(ran.out());
    assertThat(SchemaValidator.of(schema).violations(answer)).isEmpty();
    return answer;
  }

  private CliResult run(String... args) {
    List<String> line = new ArrayList<>(List.of("dqlite"));
    line.addAll(List.of(args));
    return InProcessCli.run(directory, line.toArray(String[]::new));
  }
}
