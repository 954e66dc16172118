package io.backstay.cli.terminal;

import com.fasterxml.jackson.core.JacksonException;
import io.backstay.client.connection.Failure;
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
  public void object(Object value, Supplier<String> text) {
    switch (format) {
      case TEXT -> print(text.get());
      case JSON -> out.println(pretty(value));
      case JSONL -> out.println(line(value));
    }
    out.flush();
  }

  /** Prints a list result. */
  public void list(List<?> values, Supplier<String> text) {
    switch (format) {
      case TEXT -> print(text.get());
      case JSON -> out.println(pretty(values));
      case JSONL -> values.forEach(value -> out.println(line(value)));
    }
    out.flush();
  }

  /** Prints a list one page at a time, so that the list need not fit in memory. */
  public final class Pages<T> {
    private final Function<List<T>, String> table;
    private String heading = "";
    private boolean empty = true;

    /**
     * @param table formats a page. The first line is the heading, which is repeated only if it
     *     changes
     */
    public Pages(Function<List<T>, String> table) {
      this.table = table;
    }

    /** Only the first page may be empty. */
    public void add(List<T> page) {
      switch (format) {
        case TEXT -> {
          String[] text = table.apply(page).split("\\R", 2);
          if (!heading.equals(text[0])) print(text[0]);
          if (text.length > 1) print(text[1]);
          heading = text[0];
        }
        case JSON -> {
          for (T value : page) {
            out.print((empty ? "[ " : ", ") + pretty(value));
            empty = false;
          }
        }
        case JSONL -> page.forEach(value -> out.println(line(value)));
      }
    }

    /**
     * @param note human-readable note printed after the table
     */
    public void end(String note) {
      if (format == OutputFormat.JSON) out.println(empty ? "[ ]" : " ]");
      if (format == OutputFormat.TEXT) print(note);
      out.flush();
    }
  }

  private void print(String text) {
    if (!text.isEmpty()) out.println(Printable.text(text));
  }

  /** Prints a human-readable message to stderr. */
  public void say(String message) {
    err.println(format.forMachines() ? message : Printable.text(message));
    err.flush();
  }

  /** Prints the error but does not exit. The caller must return {@link Failure#exit}. */
  public void error(Failure failure) {
    say(format.forMachines() ? line(new Failure.Report(failure)) : text(failure));
  }

  public static String line(Object value) {
    try {
      // Unprintable characters can occur only inside strings, where these escapes are valid JSON.
      return Printable.text(Cbor.json().writeValueAsString(value));
    } catch (JacksonException e) {
      throw new IllegalStateException("no JSON for a " + value.getClass().getSimpleName(), e);
    }
  }

  private static String pretty(Object value) {
    try {
      return Printable.text(Cbor.json().writerWithDefaultPrettyPrinter().writeValueAsString(value));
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
  public static String text(Failure failure) {
    String message = failure.message();
    String next = failure.next();
    StringBuilder lines = new StringBuilder("backstay: ").append(Quantity.times(message));
    lines.append(" [").append(failure.code()).append(", exit ").append(failure.exit()).append(']');
    if (!next.isEmpty() && message.endsWith(next)) return lines.toString();
    List<Map.Entry<String, String>> details =
        List.of(
            Map.entry("  attempted: ", failure.attempted()),
            Map.entry("  found:     ", Quantity.times(failure.found())),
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
