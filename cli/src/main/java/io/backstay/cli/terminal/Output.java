package io.backstay.cli.terminal;

import com.fasterxml.jackson.core.JacksonException;
import io.backstay.client.connection.CommandError;
import io.backstay.wire.Cbor;
import java.io.PrintStream;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Supplier;

/** Prints a command's result to stdout and all messages to stderr, so a pipe gets only data. */
public final class Output {
  private final PrintStream out;
  private final PrintStream err;
  private final OutputFormat format;

  public Output(PrintStream out, PrintStream err, OutputFormat format) {
    this.out = Objects.requireNonNull(out, "out");
    this.err = Objects.requireNonNull(err, "err");
    this.format = Objects.requireNonNull(format, "format");
  }

  public OutputFormat format() {
    return format;
  }

  /** Prints a result that is a single object. */
  public void printObject(Object value, Supplier<String> text) {
    switch (format) {
      case TEXT -> print(text.get());
      case JSON -> out.println(prettyJson(value));
      case JSONL -> out.println(compactJson(value));
    }
    out.flush();
  }

  /** Prints a list result. */
  public void printList(List<?> values, Supplier<String> text) {
    switch (format) {
      case TEXT -> print(text.get());
      case JSON -> out.println(prettyJson(values));
      case JSONL -> values.forEach(value -> out.println(compactJson(value)));
    }
    out.flush();
  }

  /** Prints a list one page at a time, so that the list need not fit in memory. */
  public final class PagePrinter<T> {
    private final Function<List<T>, String> table;
    private String heading = "";
    private boolean empty = true;

    /**
     * @param table formats a page. The first line is the heading, which is repeated only if it
     *     changes
     */
    public PagePrinter(Function<List<T>, String> table) {
      this.table = table;
    }

    /** Only the first page may be empty. */
    public void printPage(List<T> page) {
      switch (format) {
        case TEXT -> {
          String[] text = table.apply(page).split("\\R", 2);
          if (!heading.equals(text[0])) print(text[0]);
          if (text.length > 1) print(text[1]);
          heading = text[0];
        }
        case JSON -> {
          for (T value : page) {
            out.print((empty ? "[ " : ", ") + prettyJson(value));
            empty = false;
          }
        }
        case JSONL -> page.forEach(value -> out.println(compactJson(value)));
      }
    }

    /**
     * @param note human-readable note printed after the table
     */
    public void finish(String note) {
      if (format == OutputFormat.JSON) out.println(empty ? "[ ]" : " ]");
      if (format == OutputFormat.TEXT) print(note);
      out.flush();
    }
  }

  private void print(String text) {
    if (!text.isEmpty()) out.println(TerminalEscaper.escapeText(text));
  }

  /** Prints a human-readable message to stderr. */
  public void printMessage(String message) {
    err.println(format.isMachineReadable() ? message : TerminalEscaper.escapeText(message));
    err.flush();
  }

  /** Prints the error but does not exit. The caller must return {@link CommandError#exit}. */
  public void printError(CommandError commandError) {
    printMessage(
        format.isMachineReadable()
            ? compactJson(new CommandError.JsonEnvelope(commandError))
            : formatFailure(commandError));
  }

  public static String compactJson(Object value) {
    try {
      // Unprintable characters can occur only inside strings, where these escapes are valid JSON.
      return TerminalEscaper.escapeText(Cbor.jsonMapper().writeValueAsString(value));
    } catch (JacksonException e) {
      throw new IllegalStateException("no JSON for a " + value.getClass().getSimpleName(), e);
    }
  }

  private static String prettyJson(Object value) {
    try {
      return TerminalEscaper.escapeText(
          Cbor.jsonMapper().writerWithDefaultPrettyPrinter().writeValueAsString(value));
    } catch (JacksonException e) {
      throw new IllegalStateException("no JSON for a " + value.getClass().getSimpleName(), e);
    }
  }

  /** Aligns the continuation lines of a detail with its first line. */
  private static final String CONTINUED = System.lineSeparator() + " ".repeat(13);

  /**
   * Formats a failure in up to four lines: the error, what was attempted, what was found, and what
   * to do next. Uses one line if the message already says what to do.
   */
  public static String formatFailure(CommandError commandError) {
    String message = commandError.message();
    String next = commandError.next();
    StringBuilder lines = new StringBuilder("backstay: ").append(UnitFormat.localizeTimes(message));
    lines
        .append(" [")
        .append(commandError.code())
        .append(", exit ")
        .append(commandError.exit())
        .append(']');
    if (!next.isEmpty() && message.endsWith(next)) return lines.toString();
    List<Map.Entry<String, String>> details =
        List.of(
            Map.entry("  attempted: ", commandError.attempted()),
            Map.entry("  found:     ", UnitFormat.localizeTimes(commandError.found())),
            Map.entry("  next:      ", next));
    for (Map.Entry<String, String> detail : details) {
      if (!detail.getValue().isEmpty()) {
        String value = detail.getValue().strip().replaceAll("\\R", CONTINUED);
        lines.append(System.lineSeparator()).append(detail.getKey()).append(value);
      }
    }
    return lines.toString();
  }
}
