package io.backstay.terminal;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.InUseException;
import io.backstay.seam.NoSpaceException;
import io.backstay.wdiff.MalformedDiffException;
import io.backstay.wire.UnreachableException;
import io.backstay.wlog.MalformedLogException;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.util.List;
import java.util.Map;

/**
 * The error of a command. Section "Errors and exit codes" of docs/reference/command-line.md
 * describes the format.
 *
 * @param code stable word for scripts
 * @param exit exit code of the process
 */
public record Failure(
    String code, int exit, String message, String attempted, String found, String next) {
  /** Indents further lines of a detail below the first one. */
  private static final String CONTINUED = System.lineSeparator() + " ".repeat(13);

  public static final int EXIT_FAILED = 1;
  public static final int EXIT_USAGE = 2;
  public static final int EXIT_PARTIAL = 3;
  public static final int EXIT_FINDINGS = 10;
  public static final int EXIT_DETACHED = 130;

  /**
   * The exit code if the program that reads the output has ended, as in {@code backstay run list |
   * head}. Shells report the same code for other programs, which end by SIGPIPE.
   */
  public static final int EXIT_CLOSED_PIPE = 141;

  public static Failure of(Refusal refusal) {
    return new Failure(
        refusal.code().word(),
        refusal.code().exitCode(),
        refusal.message(),
        refusal.attempted(),
        refusal.found(),
        refusal.next());
  }

  public static Failure usage(String message, String attempted, String next) {
    return new Failure(RefusalCode.BAD_INPUT.word(), EXIT_USAGE, message, attempted, "", next);
  }

  /** For a command that has its own exit codes. */
  public Failure withExit(int other) {
    return new Failure(code, other, message, attempted, found, next);
  }

  /** Converts an exception of a command to an error. */
  public static Failure of(Throwable thrown, String attempted) {
    return switch (thrown) {
      case RefusedException refused -> of(refused.refusal()).orAttempted(attempted);
      case UnreachableException away when away.getCause() instanceof NoOperatorKeyException key ->
          of(
              Refusal.of(RefusalCode.NOT_AUTHORISED, "this host has no operator's key")
                  .attempted(attempted)
                  .next(key.getMessage()));
      case UnreachableException away ->
          of(
              Refusal.of(RefusalCode.UNREACHABLE, "a server cannot be reached")
                  .attempted(attempted)
                  .found(String.valueOf(away.getMessage()))
                  .next("see which servers answer: backstay status; then try again"));
      case MalformedLogException malformed -> malformed(malformed, attempted);
      case MalformedDiffException malformed -> malformed(malformed, attempted);
      case NoSpaceException full ->
          of(
              Refusal.of(RefusalCode.NO_SPACE, "the disk is full")
                  .attempted(attempted)
                  .found(String.valueOf(full.getMessage()))
                  .next("free some space, or give a path on another disk; then try again"));
      case AccessDeniedException denied ->
          new Failure(
              "failed",
              EXIT_FAILED,
              "this user may not do that",
              attempted,
              "no permission for " + denied.getFile(),
              "change the file's permissions, or run it as a user who has them");
      case InUseException used ->
          new Failure(
              RefusalCode.IN_USE.word(),
              RefusalCode.IN_USE.exitCode(),
              "it is in use",
              attempted,
              String.valueOf(used.getMessage()),
              "");
      case IOException broken ->
          new Failure("failed", EXIT_FAILED, "it failed", attempted, reason(broken), "");
      case IllegalArgumentException bad -> usage(String.valueOf(bad.getMessage()), attempted, "");
      default ->
          new Failure(
              "internal",
              EXIT_FAILED,
              "this is a bug of Backstay",
              attempted,
              thrown.toString(),
              "run it again with BACKSTAY_DEBUG=1 and report what it prints");
    };
  }

  private static Failure malformed(IOException malformed, String attempted) {
    return new Failure(
        "failed",
        EXIT_FAILED,
        "the file does not have this format",
        attempted,
        String.valueOf(malformed.getMessage()),
        "docs/reference/formats.md describes the formats");
  }

  /** Many IOExceptions of the JDK contain only a file name, so add the reason. */
  private static String reason(IOException e) {
    boolean known = e.getClass() == IOException.class;
    return known
        ? String.valueOf(e.getMessage())
        : e.getClass().getSimpleName() + ": " + e.getMessage();
  }

  /**
   * Adds a reference to the command's help, if the command line was wrong and the error has no next
   * step.
   */
  public Failure orHelp(String help) {
    return exit == EXIT_USAGE && next.isEmpty()
        ? new Failure(code, exit, message, attempted, found, help)
        : this;
  }

  private Failure orAttempted(String otherwise) {
    return attempted.isEmpty() ? new Failure(code, exit, message, otherwise, found, next) : this;
  }

  /** The error as a JSON object. */
  Map<String, Failure> report() {
    return Map.of("error", this);
  }

  /**
   * At most four lines: what the error is, what was attempted, what was found, what to do next.
   * Only one line if it already says what to do.
   */
  public String text() {
    StringBuilder lines = new StringBuilder("backstay: ").append(Quantity.times(message));
    lines.append(" [").append(code).append(", exit ").append(exit).append(']');
    if (!next.isEmpty() && message.endsWith(next)) return lines.toString();
    List<Map.Entry<String, String>> details =
        List.of(
            Map.entry("  attempted: ", attempted),
            Map.entry("  found:     ", Quantity.times(found)),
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
