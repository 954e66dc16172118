package io.backstay.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.backstay.cli.command.CliContext;
import io.backstay.diagnosis.CopyCondition;
import io.backstay.diagnosis.RemedyChoice;
import io.backstay.diagnosis.RemedyHostInfo;
import io.backstay.diagnosis.RemedyKind;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.diagnosis.VolumeCopy;
import io.backstay.diagnosis.VolumeDiagnoser;
import io.backstay.diagnosis.VolumeEvidence;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Env;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Instant;
import java.util.EnumSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** Every command that {@code doctor} suggests (rule P8) or a message mentions exists. */
class NamedCommandsTest {
  private static final List<String> ARCHIVES = List.of("a0", "a1");

  /** A command ends at punctuation, a closing quote, a comment, or the next command. */
  private static final String ARGUMENTS =
      "((?:(?!backstay )(?: '[^']*'|[,.:](?=\\w)| (?! )|[^ ,.:;'`\"()|&<]))*+)";

  private static final Pattern COMMAND =
      Pattern.compile("(?:^|[ '`\"(>]|bin/)backstay " + ARGUMENTS);
  private static final Pattern QUOTED = Pattern.compile("(?<!\\w)'([a-z-]+ [^']+)'");
  private static final Pattern OPTION = Pattern.compile("(?<= )--[a-z][a-z-]*+");

  /** Words that only look like a command. */
  private static final Pattern PROSE =
      Pattern.compile(
          "(command|process|is|console receipt|start runs|file systems|primary archive)\\b");

  private static final Pattern OTHER_PROGRAM =
      Pattern.compile(
          "temporal (workflow|schedule|operator)|--type Keyword|--input '|virsh|dumpxml|\\blvm\\b|supermin|exec tar|\\$nbd|fallocate");

  private static List<ShippedText> texts;
  private static CommandLine program;

  @BeforeAll
  static void readSources() throws IOException {
    texts = ShippedText.readAll(Path.of(System.getProperty("backstay.root", "..")));
    program = Backstay.buildCommandLine(shell()).setCaseInsensitiveEnumValuesAllowed(true);
  }

  private static CliContext shell() {
    PrintStream nowhere = new PrintStream(OutputStream.nullOutputStream());
    return new CliContext(InputStream.nullInputStream(), nowhere, nowhere, Map.of(), Env.system());
  }

  @Test
  void everyMentionedCommandExistsAndHasTheMentionedOptions() {
    assertThat(texts.stream().flatMap(text -> mentions(text.text())).count()).isGreaterThan(800);
    assertThat(texts)
        .extracting(ShippedText::file)
        .contains("api.js", "alerts.yml", "backstay.service");
    assertThat(
            texts.stream()
                .filter(text ->
                    !(text.file().equals("Backstay.java")
                        && Backstay.SUGGESTIONS.containsKey(text.text())))
                .flatMap(text ->
                    invalidMentions(text.text()).map(command -> text.file() + ": " + command)))
        .isEmpty();
  }

  /** Advice often names an option without its command, as in "add --yes to confirm". */
  @Test
  void everyMentionedOptionBelongsToSomeCommand() {
    Set<String> known =
        withSubcommands(program)
            .flatMap(command -> command.optionsMap().keySet().stream())
            .collect(Collectors.toSet());
    assertThat(texts)
        .filteredOn(text ->
            !OPTION
                .matcher(text.text())
                .results()
                .map(MatchResult::group)
                .allMatch(known::contains))
        .filteredOn(text -> !OTHER_PROGRAM.matcher(text.text()).find())
        .isEmpty();
  }

  @Test
  void mistakesAreFoundInConcatenatedAndQuotedMentions() {
    String source =
        """
        next("run 'backstay volume" + " explode' first");
        next("backstay restore " + input.volume() + " --size 1G, then retry");
        next("see 'recover undo' or 'recover plan'"); // "backstay comment"
        """;
    assertThat(ShippedText.javaStrings(source).stream().flatMap(NamedCommandsTest::invalidMentions))
        .containsExactly("volume explode", "restore %s --size 1G", "recover undo");
  }

  private static Stream<CommandSpec> withSubcommands(CommandLine command) {
    return Stream.concat(
        Stream.of(command.getCommandSpec()),
        command.getSubcommands().values().stream().flatMap(NamedCommandsTest::withSubcommands));
  }

  private static Stream<String> invalidMentions(String text) {
    return mentions(text)
        .filter(mention -> !isValid(mention) && !PROSE.matcher(mention).lookingAt());
  }

  private static Stream<String> mentions(String text) {
    return Stream.concat(
        COMMAND.matcher(text).results().map(match -> match.group(1)),
        QUOTED
            .matcher(text)
            .results()
            .map(match -> match.group(1))
            .filter(quoted -> isCommandWord(quoted.split(" ", 2)[0])));
  }

  private static boolean isCommandWord(String word) {
    return program.getSubcommands().containsKey(word)
        || Backstay.SUGGESTIONS.containsKey("backstay " + word);
  }

  /** Checks command words and options. Messages leave out values, or have placeholders for them. */
  private static boolean isValid(String mention) {
    CommandSpec command = program.getCommandSpec();
    Iterator<String> words = List.of(mention.replaceAll("'[^']*'", "%s").split(" ")).iterator();
    while (words.hasNext()) {
      String word = words.next().replaceFirst("(?<=\\w)[%=].*", "");
      if (command.subcommands().containsKey(word))
        command = command.subcommands().get(word).getCommandSpec();
      else if (word.matches("--?[a-z][a-z-]*")) {
        OptionSpec option = command.optionsMap().get(word);
        if (option == null) return false;
        if (option.arity().min() > 0 && words.hasNext()) words.next();
      } else if (command.parser().stopAtPositional()) return true; // The rest is for Temporal.
      else if (!command.subcommands().isEmpty() && command.positionalParameters().isEmpty())
        return !word.matches("[a-z].*"); // A placeholder can stand for a subcommand.
    }
    return true;
  }

  private static VolumeRecord record(VolumeKind kind) {
    boolean isLogged = kind == VolumeKind.LOGGED;
    return VolumeRecord.builder()
        .version(1)
        .volume("vol0")
        .kind(kind)
        .sizeBytes(4096)
        .device("/dev/x")
        .storage("s0")
        .archives(ARCHIVES)
        .primary("a0")
        .log(
            isLogged
                ? Optional.of(RecordFixtures.writeLogConfig("/dev/l", 1 << 30, 1 << 26))
                : Optional.empty())
        .shipping(
            isLogged ? Optional.of(ShippingSettings.defaults(List.of("p0"))) : Optional.empty())
        .build();
  }

  /** Covers every remedy for every copy, with the server reachable and unreachable. */
  private static Set<String> commands() {
    Set<String> commands = new TreeSet<>();
    for (VolumeKind kind : VolumeKind.values())
      for (boolean answers : new boolean[] {false, true})
        for (RemedyKind remedyKind :
            EnumSet.complementOf(
                EnumSet.of(RemedyKind.REPLACE, RemedyKind.REBUILD, RemedyKind.MANUAL)))
          for (VolumeCopy.Kind copy : VolumeCopy.Kind.values())
            for (String server : ARCHIVES)
              commands.addAll(
                  commands(record(kind), answers, remedyKind, new VolumeCopy(copy, server)));
    return commands;
  }

  private static List<String> commands(
      VolumeRecord record, boolean answers, RemedyKind kind, VolumeCopy finding) {
    Reply.Volumes nothing = new Reply.Volumes(List.of());
    VolumeEvidence evidence =
        new VolumeEvidence(
            "c0",
            CopyCondition.HEALTHY,
            record,
            answers ? Map.of("a0", nothing, "a1", nothing, "s0", nothing) : Map.of(),
            Map.of(),
            Instant.EPOCH);
    RemedyChoice choice =
        new RemedyChoice(kind, new VolumeCopy(VolumeCopy.Kind.ARCHIVE, "a1"), List.of());
    return new VolumeDiagnoser(evidence, RemedyHostInfo.UNKNOWN)
        .remedy(finding, choice).steps().stream().map(RemedyStep::command).toList();
  }

  @Test
  void eachCommandCanBeTypedAsWritten() {
    Set<String> commands = commands();
    commands.remove("");
    assertThat(commands).hasSizeGreaterThan(10);
    for (String command : commands) {
      String[] words = command.replaceFirst("^backstay ", "").split(" ");
      assertThatCode(() ->
              Backstay.buildCommandLine(shell(), words)
                  .setCaseInsensitiveEnumValuesAllowed(true)
                  .parseArgs(words))
          .as(command)
          .doesNotThrowAnyException();
    }
  }
}
