package io.backstay.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.command.CliContext;
import io.backstay.fake.SchemaValidator;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import org.junit.jupiter.api.io.TempDir;

/** Commands that work on files, without a group. */
abstract class OfflineCli {
  @TempDir Path directory;
  final ByteArrayOutputStream out = new ByteArrayOutputStream();
  final ByteArrayOutputStream err = new ByteArrayOutputStream();
  byte[] stdin = new byte[0];

  /** Returns the answer, which must match that schema of docs/reference/schemas. */
  final JsonNode json(int exit, String schema, String... args) throws IOException {
    String[] asked = Arrays.copyOf(args, args.length + 2);
    asked[args.length] = "-o";
    asked[args.length + 1] = "json";
    out.reset();
    assertThat(execute(asked)).as(err()).isEqualTo(exit);
    JsonNode answer = Cbor.jsonMapper().readTree(out());
    assertThat(SchemaValidator.of(schema).violations(answer)).isEmpty();
    return answer;
  }

  final int execute(String... args) {
    CliContext cliContext =
        new CliContext(
            new ByteArrayInputStream(stdin),
            new PrintStream(out, true, StandardCharsets.UTF_8),
            new PrintStream(err, true, StandardCharsets.UTF_8),
            Map.of("BACKSTAY_DIR", directory.toString()),
            Env.system());
    return Backstay.execute(cliContext, args);
  }

  final String out() {
    return out.toString(StandardCharsets.UTF_8);
  }

  final String err() {
    return err.toString(StandardCharsets.UTF_8);
  }

  /** A file that walb made. The README next to the files describes their origin. */
  static Path walbSample(String name) {
    return Path.of(System.getProperty("backstay.root", ".."))
        .resolve("wire-protocol/src/test/resources/walb")
        .resolve(name);
  }
}
