package io.backstay.terminal;

import com.fasterxml.jackson.core.JacksonException;
import io.backstay.wire.Cbor;
import java.io.PrintStream;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Prints the result of a command to stdout and all messages to stderr, so that a pipe gets only
 * data.
 */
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

  /** Prints a result that is one object. */
  public void object(Object value, Supplier<String> text) {
    switch (format) {
      case TEXT -> print(text.get());
      case JSON -> out.println(pretty(value));
      case JSONL -> out.println(line(value));
    }
    out.flush();
  }

  /** Prints a result that is a list. */
  public void list(List<?> values, Supplier<String> text) {
    switch (format) {
      case TEXT -> print(text.get());
      case JSON -> out.println(pretty(values));
      case JSONL -> values.forEach(value -> out.println(line(value)));
    }
    out.flush();
  }

  /** Prints a list page by page, so that it may be longer than fits into memory. */
  public final class Pages<T> {
    private final Function<List<T>, String> table;
    private String heading = "";
    private boolean empty = true;

    /**
     * @param table formats a page. Its first line is the heading, which is printed when it changes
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
     * @param note for people, after the table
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

  /** Prints a message for people to stderr. */
  public void say(String message) {
    err.println(format.forMachines() ? message : Printable.text(message));
    err.flush();
  }

  /** Only prints the error. The caller must return {@link Failure#exit}. */
  public void error(Failure failure) {
    say(format.forMachines() ? line(failure.report()) : failure.text());
  }

  public static String line(Object value) {
    try {
      // Only strings can have such characters, and there JSON has the same escapes.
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
}
