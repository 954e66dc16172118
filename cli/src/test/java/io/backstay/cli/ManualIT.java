package io.backstay.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.backstay.cli.command.CliContext;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests completion, manual pages and the file of default options with the real commands. */
class ManualIT {
  /** Requests of man(7) at the start of a line. */
  private static final Set<String> REQUESTS = Set.of(".TH", ".SH", ".TP", ".nf", ".fi");

  @TempDir private Path directory;

  @Test
  void bashCompletesCommandsAndOptions() throws Exception {
    Path script = directory.resolve("completion");
    Files.writeString(script, InProcessCli.run(directory, "tool", "completion").out());
    assertThat(completed(script, "backstay", "vol")).containsExactly("volume");
    assertThat(completed(script, "backstay", "backup", "full", "--ra"))
        .containsExactly("--rate-limit");
  }

  private List<String> completed(Path script, String... words) throws Exception {
    String line =
        "source %s; COMP_WORDS=(%s); COMP_CWORD=%d; _complete_backstay; echo ${COMPREPLY[@]}"
            .formatted(script, String.join(" ", words), words.length - 1);
    Path out = directory.resolve("completed");
    Process bash =
        new ProcessBuilder("bash", "-c", line)
            .redirectError(ProcessBuilder.Redirect.DISCARD)
            .redirectOutput(out.toFile())
            .start();
    bash.onExit().get();
    return List.of(Files.readString(out).strip().split(" "));
  }

  @Test
  void eachCommandHasAManualPage() throws Exception {
    assertThat(InProcessCli.run(directory, "manual", "--to", directory.toString()).exitCode())
        .isZero();
    assertThat(Files.readString(directory.resolve("backstay-volume-add.1")))
        .startsWith(".TH \"BACKSTAY-VOLUME-ADD\" 1")
        .contains("\n.SH SYNOPSIS\n", "\\-\\-device", "\n.SH EXAMPLES\n");
    try (Stream<Path> pages = Files.list(directory)) {
      for (Path page : pages.toList())
        assertThat(Files.readAllLines(page).stream().filter(line -> line.startsWith(".")))
            .as("%s", page)
            .allMatch(line -> REQUESTS.contains(line.split(" ")[0]));
    }
  }

  // ---- defaults

  private String ran(String defaults, int exit, String... words) throws IOException {
    Path file = directory.resolve("defaults.properties");
    Files.writeString(file, defaults);
    return ran(file, exit, words);
  }

  private String ran(Path file, int exit, String... words) throws IOException {
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    CliContext cliContext =
        new CliContext(
            new ByteArrayInputStream(new byte[0]),
            new PrintStream(new ByteArrayOutputStream(), true, StandardCharsets.UTF_8),
            new PrintStream(err, true, StandardCharsets.UTF_8),
            Map.of("BACKSTAY_DIR", directory.resolve("group").toString()),
            Env.system());
    assertThat(Backstay.execute(cliContext, file, words)).as("%s", err).isEqualTo(exit);
    return err.toString(StandardCharsets.UTF_8);
  }

  @Test
  void theCommandLineOverridesTheDefaultsFile() throws IOException {
    String error = ran("output=json\n", 6, "volume", "list");
    assertThat(Cbor.jsonMapper().readTree(error).path("error").path("code").asText())
        .isEqualTo("not-found");
    assertThat(ran("output=json\n", 6, "volume", "list", "-o", "text")).startsWith("backstay: ");
    assertThat(ran("backstay.restore.rate-limit=fast\n", 2, "restore", "vol0", "--to", "/x"))
        .contains("not a valid rate limit");
    assertThat(ran("backstay.restore.rate-limit=fast\n", 6, "verify", "vol0"))
        .doesNotContain("rate limit");
  }

  @ParameterizedTest
  @CsvSource({
    "outputt=json,no command has the option 'outputt'",
    "backstay.volume.list.output=json,no command has the option",
    "yes=true,cannot be set as a default",
    "backstay.restore.overwrite=true,cannot be set as a default"
  })
  void optionsThatCannotHaveADefaultAreRefused(String line, String words) throws IOException {
    assertThat(ran(line, 2, "volume", "list")).contains(words, "defaults.properties");
  }

  /** With sudo, HOME may belong to an ordinary user. */
  @Test
  void anotherUserCannotSetTheDefaultOptions() throws IOException {
    assumeTrue(System.getProperty("user.name").equals("root"), "not root");
    Path file = Files.writeString(directory.resolve("theirs"), "output=json\n");
    Files.setAttribute(file, "unix:uid", 61184);
    assertThat(ran(file, 2, "volume", "list")).contains("belongs to 61184");
  }
}
