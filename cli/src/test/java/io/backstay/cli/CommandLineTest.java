package io.backstay.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ServerPathConverter;
import io.backstay.cli.terminal.HelpPage;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

class CommandLineTest {
  @TempDir Path directory;
  private final ByteArrayOutputStream out = new ByteArrayOutputStream();
  private final ByteArrayOutputStream err = new ByteArrayOutputStream();

  private CliContext shell() {
    return new CliContext(
        new ByteArrayInputStream(new byte[0]),
        new PrintStream(out, true, StandardCharsets.UTF_8),
        new PrintStream(err, true, StandardCharsets.UTF_8),
        Map.of("BACKSTAY_DIR", directory.toString()),
        Env.system());
  }

  private int execute(String... args) {
    return Backstay.execute(shell(), args);
  }

  private String err() {
    return err.toString(StandardCharsets.UTF_8);
  }

  private JsonNode error() throws IOException {
    return Cbor.jsonMapper().readTree(err()).path("error");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "frobnicate",
        "backup full",
        "backup full vol0 --bogus",
        "backup full vol0 --rate-limit fast",
        "backup full -vol0-",
        "backup",
        "restore vol0",
        "restore vol0 --to n0:relative/path",
        "restore vol0 --to /x --gid 1 --label l",
        "restore vol0 --to /x --in-place",
        "restore vol0 --to /x --max-gap 5m",
        "restore vol0 --to /x --at yesterday",
        "volume add vol0 --device /x",
        "volume add vol0 --kind tape --device /x",
        "snapshot take vol0 --label",
        "snapshot enable vol0",
        "point list vol0 --last 0",
        "apply vol0",
        "apply vol0 --gid 1 --at now",
        "merge vol0 --between 3",
        "merge vol0 --between 3 3",
        "export",
        "export close e",
        "export list vol0 --gid 3",
        "export vol0",
        "export close vol0 e --writable",
        "export open vol0 --max-gap 5m",
        "backup vol0 --rate-limit fast",
        "backup --detach full vol0",
        "backup vol0 full vol1",
        "merge vol0 --between 1 2 --between 3 4",
        "replicate vol0 --to a1 --start-at 3",
        "repair start --archive a0",
        "repair start vol0 --from a1 --pool a0",
        "volume set vol0 --before-cut true --compression none",
        "volume set vol0 --before-cut true --remove-hooks",
        "volume undelete",
        "point undelete vol0",
        "drill restore",
        "drill run nothing",
        "kick",
        "run show full-backup/vol0 --run newest",
        "schedule add s --run retain --volumes * --every 1h --window 22:00",
        "schedule add s --run retain --volumes * --every 1h --window 22:00-22:00",
        "schedule add s --run retain --volumes * --every 9h --window 22:00-06:00",
        "schedule add s --run retain --volumes * --at 06:00 --window 22:00-06:00",
        "schedule add s --run retain --volumes * --every 1h --rate-limit 1MiB/s",
        "schedule add s --run backup --volumes * --every 1h --rate-limit fast",
        "schedule add s --run backup --volumes * --every 1h --merge",
        "status -o xml"
      })
  void aUsageErrorExitsWith2(String line) {
    assertThat(execute(line.split(" "))).isEqualTo(2);
    assertThat(out.size()).isZero();
    assertThat(err())
        .startsWith("backstay: ")
        .contains("[bad-input, exit 2]", "attempted: ", "next: ");
  }

  @Test
  void theAttemptedCommandCanBePastedIntoAShell() {
    assertThat(execute("export", "open", "vol0", "--at", "2026-11-21 08:00", "--bogus"))
        .isEqualTo(2);
    assertThat(err()).contains("backstay export open vol0 --at '2026-11-21 08:00' --bogus");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "-o json backup full",
        "backup full -o json",
        "backup full --output=json",
        "backup full -ojsonl",
        "backup full vol0 --bogus -o json"
      })
  void aUsageErrorIsReportedInJsonIfJsonWasRequested(String line) throws IOException {
    assertThat(execute(line.split(" "))).isEqualTo(2);
    assertThat(error().path("code").asText()).isEqualTo("bad-input");
    assertThat(error().path("exit").asInt()).isEqualTo(2);
    assertThat(error().path("attempted").asText()).isEqualTo("backstay " + line);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "status",
        "down",
        "volume list",
        "run list",
        "point list vol0",
        "export list",
        "backup vol0",
        "backup full vol0",
        "backup --dir /nonexistent hash vol0",
        "volume set vol0 --remove-hooks"
      })
  void commandsExitWith6IfTheDirectoryHasNoGroup(String line) throws IOException {
    assertThat(execute((line + " -o json").split(" "))).isEqualTo(6);
    assertThat(error().path("code").asText()).isEqualTo("not-found");
    assertThat(error().path("next").asText()).contains("backstay up");
  }

  @ParameterizedTest
  @CsvSource({
    "restor,did you mean 'backstay restore'",
    "restor vol0 --to /x,did you mean 'backstay restore'",
    "volume ad vol0,did you mean 'backstay volume add'",
    "restore vol0 --to /x --overwrit,did you mean '--overwrite'",
    "frobnicate,backstay --help",
    "volume remove vol0,did you mean 'backstay volume delete'",
    "export vol0,'available subcommands: open, list, close'",
    "heal vol0,did you mean 'backstay repair start'",
    "console token,did you mean 'backstay group token add'",
    "volume clear vol0 --yes,did you mean 'backstay volume delete'",
    "schedule add s --run verify_,'one of snapshot, backup, backup-hash, replicate'",
    "volume set vol0,at least one of --proxy"
  })
  void aMistypedWordGetsTheClosestSuggestion(String line, String words) {
    assertThat(execute(line.split(" "))).isEqualTo(2);
    assertThat(err()).contains(words);
  }

  @Test
  void aRelativePathStartsAtTheCallersDirectory() {
    String here = Path.of("").toAbsolutePath().toString();
    ServerPathConverter paths = new ServerPathConverter();
    assertThat(paths.convert("./x.img")).isEqualTo(here + "/x.img");
    assertThat(paths.convert("a/../x.img")).isEqualTo(here + "/x.img");
    assertThat(paths.convert("/srv/x.img")).isEqualTo("/srv/x.img");
    assertThat(paths.convert("n1:/srv/x.img")).isEqualTo("n1:/srv/x.img");
  }

  /** Exit code 2 would be an alarm about the backups. */
  @Test
  void anInconclusiveCheckExitsWith3AndSaysWhy() {
    assertThat(execute("check")).isEqualTo(3);
    assertThat(out.toString(StandardCharsets.UTF_8))
        .startsWith("UNKNOWN: group: there is no group here");
    assertThat(execute("check", "--warning", "soon")).isEqualTo(3);
    assertThat(execute("check", "--bogus")).isEqualTo(3);
    assertThat(err()).contains("exit 3]");
  }

  @Test
  void helpDoesNotBreakExamplesOrSentences() {
    assertThat(execute("restore", "--help")).isZero();
    assertThat(execute("--help")).isZero();
    String help = out.toString(StandardCharsets.UTF_8);
    assertThat(help)
        .contains("--max-gap 1h --to n0:/dev/vg/lv0 --overwrite\n")
        .containsPattern("\n  repair +Restore redundancy: [^\n]+\n {15}\\w");
  }

  @Test
  void helpListsEveryCommandUnderExactlyOneHeading() {
    assertThat(HelpPage.SECTIONS.stream().flatMap(section -> section.commands().stream()))
        .containsExactlyInAnyOrderElementsOf(
            Backstay.buildCommandLine(shell()).getHelp().subcommands().keySet());
    assertThat(execute("--help")).isZero();
    assertThat(out.toString(StandardCharsets.UTF_8))
        .containsSubsequence("\nEveryday:\n  status ", "\nData:\n  volume ", "\nTools:");
  }

  @ParameterizedTest
  @ValueSource(strings = {"restore --help", "help restore"})
  void helpGoesToStdoutAndExitsWith0(String line) {
    assertThat(execute(line.split(" "))).isZero();
    assertThat(out.toString(StandardCharsets.UTF_8)).contains("Usage: backstay restore");
    assertThat(err.size()).isZero();
  }

  @TestFactory
  Stream<DynamicTest> everyCommandHasADescriptionAndAnExample() {
    return commands(Backstay.buildCommandLine(shell())).stream()
        .map(command ->
            DynamicTest.dynamicTest(
                command.getCommandSpec().qualifiedName(), () -> assertExplained(command)));
  }

  private static void assertExplained(CommandLine command) {
    var usage = command.getCommandSpec().usageMessage();
    assertThat(usage.description()).isNotEmpty();
    assertThat(String.join("\n", usage.footer()))
        .contains(command.getCommandSpec().qualifiedName());
    assertThat(command.getCommandSpec().args())
        .allSatisfy(arg -> assertThat(arg.description()).isNotEmpty());
  }

  private static List<CommandLine> commands(CommandLine top) {
    List<CommandLine> all = new ArrayList<>();
    for (CommandLine command : top.getSubcommands().values()) {
      if (command.getCommandSpec().usageMessage().hidden()) continue;
      all.add(command);
      all.addAll(commands(command));
    }
    return all;
  }
}
