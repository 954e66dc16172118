package io.backstay.cli.terminal;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.cli.terminal.ProgressPrinter.DisplayMode;
import io.backstay.client.run.RunProgress;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** A label that clears the screen and forges a line of a table (rule U10). */
class TerminalEscaperTest {
  private static final String LABEL = "\u001b[2J\n99999 faked \u009b31m \u202eabc";
  private static final String SHOWN = "\\u001b[2J\\u000a99999 faked \\u009b31m \\u202eabc";

  private final ByteArrayOutputStream written = new ByteArrayOutputStream();
  private final PrintStream stream = new PrintStream(written, true, StandardCharsets.UTF_8);

  private String written() {
    return written.toString(StandardCharsets.UTF_8);
  }

  @Test
  void aTableHasOneLineForEachRow() {
    Table table = new Table("gid", "label").addRow(7, LABEL);
    new Output(stream, stream, OutputFormat.TEXT).printObject(table, table::toString);
    assertThat(written()).isEqualTo("GID  LABEL\n7    " + SHOWN + "\n");
  }

  @Test
  void messagesAndJsonContainNoTerminalControlSequences() {
    new Output(stream, stream, OutputFormat.TEXT).printMessage(LABEL);
    new Output(stream, stream, OutputFormat.JSON).printObject(Map.of("label", LABEL), () -> "");
    new Output(stream, stream, OutputFormat.JSONL).printObject(Map.of("label", LABEL), () -> "");
    assertThat(written()).doesNotContain("\u001b", "\u009b", "\u202e").contains("\\u009b31m");
  }

  @Test
  void theProgressLineShowsOnlyTheStep() {
    ProgressPrinter progress = new ProgressPrinter(stream, DisplayMode.TERMINAL);
    progress.show(new RunProgress("x", LABEL, 0, 0, Optional.empty()), 0);
    assertThat(written()).contains(SHOWN);
  }

  @Test
  void ordinaryTextIsUnchanged() {
    String text = "Größe\t10 µs → 日本 " + Instant.EPOCH + "\nnext";
    assertThat(TerminalEscaper.escapeText(text)).isSameAs(text);
  }
}
