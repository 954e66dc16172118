package io.backstay.client.connection;

import io.backstay.model.Explained;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.seam.InUseException;
import io.backstay.seam.NoSpaceException;
import io.backstay.wdiff.MalformedDiffException;
import io.backstay.wire.UnreachableException;
import io.backstay.wlog.MalformedLogException;
import java.io.IOException;
import java.nio.file.AccessDeniedException;

/**
 * A command error. For the format, see "Errors and exit codes" in docs/reference/command-line.md.
 *
 * @param code stable identifier for scripts
 * @param exit exit code of the process
 */
public record Failure(
    String code, int exit, String message, String attempted, String found, String next) {

  public static final int EXIT_FAILED = 1;
  public static final int EXIT_USAGE = 2;
  public static final int EXIT_PARTIAL = 3;
  public static final int EXIT_FINDINGS = 10;
  public static final int EXIT_DETACHED = 130;

  /**
   * The exit code for a broken pipe, as in {@code backstay run list | head}. Shells report the same
   * code for programs killed by SIGPIPE.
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

  /** Converts an exception thrown by a command to a failure. */
  public static Failure of(Throwable thrown, String attempted) {
    return switch (thrown) {
      case Explained refused -> of(refused.refusal()).orAttempted(attempted);
      case UnreachableException unreachable
          when unreachable.getCause() instanceof NoOperatorKeyException key ->
          of(
              Refusal.of(RefusalCode.NOT_AUTHORISED, "this host has no operator key")
                  .attempted(attempted)
                  .next(key.getMessage()));
      case UnreachableException unreachable ->
          of(
              Refusal.of(RefusalCode.UNREACHABLE, "a server cannot be reached")
                  .attempted(attempted)
                  .found(String.valueOf(unreachable.getMessage()))
                  .next("check the servers with 'backstay status', then try again"));
      case MalformedLogException malformed -> malformed(malformed, attempted);
      case MalformedDiffException malformed -> malformed(malformed, attempted);
      case NoSpaceException full ->
          of(
              Refusal.of(RefusalCode.NO_SPACE, "the disk is full")
                  .attempted(attempted)
                  .found(String.valueOf(full.getMessage()))
                  .next("free some space, or specify a path on another disk; then try again"));
      case AccessDeniedException denied ->
          new Failure(
              "failed",
              EXIT_FAILED,
              "permission denied",
              attempted,
              "cannot access " + denied.getFile(),
              "change the file's permissions, or run the command as a user who has access");
      case InUseException used ->
          new Failure(
              RefusalCode.IN_USE.word(),
              RefusalCode.IN_USE.exitCode(),
              "the resource is in use",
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
              "this is a bug in Backstay",
              attempted,
              thrown.toString(),
              "run the command again with BACKSTAY_DEBUG=1 and report what it prints");
    };
  }

  private static Failure malformed(IOException malformed, String attempted) {
    return new Failure(
        "failed",
        EXIT_FAILED,
        "the file is not in the expected format",
        attempted,
        String.valueOf(malformed.getMessage()),
        "see docs/reference/formats.md for the file formats");
  }

  /** The JDK's IOException messages often contain only a file name, so add the reason. */
  private static String reason(IOException e) {
    boolean known = e.getClass() == IOException.class;
    return known
        ? String.valueOf(e.getMessage())
        : e.getClass().getSimpleName() + ": " + e.getMessage();
  }

  /** Points the user to the help if this is a usage error that suggests no next step. */
  public Failure orHelp(String help) {
    return exit == EXIT_USAGE && next.isEmpty()
        ? new Failure(code, exit, message, attempted, found, help)
        : this;
  }

  private Failure orAttempted(String otherwise) {
    return attempted.isEmpty() ? new Failure(code, exit, message, otherwise, found, next) : this;
  }

  /** What a command prints to stderr with {@code -o json}. */
  public record Report(Failure error) {}
}
