package io.backstay.cli;

import static org.assertj.core.api.Assertions.assertThatCode;

import io.backstay.cli.command.CliContext;
import io.backstay.platform.Env;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import picocli.CommandLine;

/** Commands in README and documents must be valid command lines. */
class DocumentedCommandsTest {
  private static final Pattern COMMAND =
      Pattern.compile(" *(?:\\$ )?(?:\\./)?backstay ([^#]*)(?:#.*)?");
  private static final Pattern WORD = Pattern.compile("'[^']*'|\\S+");

  /** Characters that mark a synopsis rather than a real command. */
  private static final Pattern SYNOPSIS = Pattern.compile("[\\[|]| {2}|\\bNAME\\b|\\b[A-Z]\\b");

  /** Commands of the launcher itself. */
  private static final Pattern NOT_OF_THE_PROGRAM =
      Pattern.compile("(test( --.*)?|simulate.*|bench.*|package)");

  static Stream<String> commands() throws IOException {
    Path root = Path.of(System.getProperty("backstay.root", ".."));
    List<String> lines = new ArrayList<>(commands(root.resolve("README.md")));
    for (String directory : List.of("docs", "docs/reference")) {
      try (Stream<Path> files = Files.list(root.resolve(directory))) {
        for (Path page : files.filter(file -> file.toString().endsWith(".md")).sorted().toList())
          lines.addAll(commands(page));
      }
    }
    return lines.stream();
  }

  private static List<String> commands(Path document) throws IOException {
    return Files.readString(document)
        .replaceAll("\\\\\n *", "")
        .lines()
        .map(COMMAND::matcher)
        .filter(line -> line.matches())
        .map(line -> line.group(1).strip())
        .filter(line -> !SYNOPSIS.matcher(line).find())
        .filter(line -> !NOT_OF_THE_PROGRAM.matcher(line).matches())
        .toList();
  }

  @ParameterizedTest
  @MethodSource("commands")
  void theCommandCanBeTypedAsDocumented(String line) {
    String[] words =
        WORD.matcher(line)
            .results()
            .map(word -> word.group().replace("'", ""))
            .toArray(String[]::new);
    PrintStream nowhere = new PrintStream(OutputStream.nullOutputStream());
    CliContext cliContext =
        new CliContext(InputStream.nullInputStream(), nowhere, nowhere, Map.of(), Env.system());
    CommandLine program =
        Backstay.buildCommandLine(cliContext, words).setCaseInsensitiveEnumValuesAllowed(true);
    assertThatCode(() -> program.parseArgs(words)).as(line).doesNotThrowAnyException();
  }
}
