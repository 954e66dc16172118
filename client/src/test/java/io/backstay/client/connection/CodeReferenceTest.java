package io.backstay.client.connection;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.diagnosis.Problem;
import io.backstay.model.ErrorCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/**
 * Generates the lists of error codes and findings in the manual. To update them, run this test with
 * {@code -Dbackstay.write=true}.
 */
class CodeReferenceTest {
  private static final Path ROOT = Path.of(System.getProperty("backstay.root", ".."));
  private static final Path ERRORS = ROOT.resolve("docs/reference/errors.md");
  private static final Path FINDINGS = ROOT.resolve("docs/reference/findings.md");
  private static final String GENERATED =
      "<!-- CodeReferenceTest generates the rest of this page. Do not edit it by hand. -->\n";

  @Test
  void theListOfErrorsIsUpToDate() throws IOException {
    String file = ErrorCode.class.getName().replace('.', '/') + ".java";
    String source = Files.readString(ROOT.resolve("wire-protocol/src/main/java").resolve(file));
    Set<String> rows = new TreeSet<>();
    for (ErrorCode code : ErrorCode.values()) {
      String retried = code.retryAdvice() == ErrorCode.RetryAdvice.RETRY ? "yes" : "no";
      rows.add(row(code.externalName(), comment(source, code), code.exitCode(), retried));
    }
    rows.add(
        row("failed", "An I/O error, such as an unreadable file.", CommandError.EXIT_FAILED, "no"));
    rows.add(
        row("internal", "A bug in Backstay. Please report it.", CommandError.EXIT_FAILED, "no"));
    rows.add(
        row(
            "detached",
            "You pressed Ctrl-C. The run continues.",
            CommandError.EXIT_DETACHED,
            "no"));

    String header = "\n| code | meaning | exit code | retried |\n|---|---|---|---|\n";
    assertPage(ERRORS, handWritten(ERRORS) + header + String.join("", rows));
  }

  @Test
  void theListOfFindingsAndTheirLevelsAreUpToDate() throws IOException {
    String advice = handWritten(FINDINGS);
    Set<String> rows = new TreeSet<>();
    for (Problem.Kind kind : Problem.Kind.values()) {
      String row =
          "| `%s` | %s |"
              .formatted(kind.externalName(), kind.isCritical() ? "critical" : "warning");
      rows.add(row + "\n");
      advice =
          advice.replaceAll(
              "\\| `%s` \\| (critical|warning) \\|".formatted(kind.externalName()), row);
    }

    assertPage(FINDINGS, advice + "\n| finding | level |\n|---|---|\n" + String.join("", rows));
  }

  @Test
  void eachFindingIsExplained() throws IOException {
    String advice = handWritten(FINDINGS);
    assertThat(Problem.Kind.values())
        .allMatch(kind -> advice.contains("`%s`".formatted(kind.externalName())));
  }

  private static String row(String code, String meaning, int exitCode, String retried) {
    return "| `%s` | %s | %d | %s |\n".formatted(code, meaning, exitCode, retried);
  }

  /** The constant's doc comment on one line, without citations of rules. */
  private static String comment(String source, ErrorCode code) {
    Matcher comment =
        Pattern.compile("/\\*\\*([^/]*)\\*/\\s*(@\\w+\\s+)?" + code.name() + "\\(").matcher(source);
    assertThat(comment.find()).as("%s has a doc comment without a slash", code).isTrue();
    return comment.group(1).replaceAll("[\\s*]+", " ").replaceAll(" \\(rule \\w+\\)", "").strip();
  }

  private static String handWritten(Path page) throws IOException {
    String text = Files.readString(page);
    assertThat(text).contains(GENERATED);
    return text.substring(0, text.indexOf(GENERATED)) + GENERATED;
  }

  private static void assertPage(Path page, String expected) throws IOException {
    if (Boolean.getBoolean("backstay.write")) Files.writeString(page, expected);
    assertThat(page).as("to update the page, use -Dbackstay.write=true").hasContent(expected);
  }
}
