package io.backstay.client.connection;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.ErrorInfoProvider;
import io.backstay.platform.DeviceInUseException;
import io.backstay.platform.NoSpaceException;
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
public record CommandError(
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

  public static CommandError of(ErrorInfo error) {
    return new CommandError(
        error.code().externalName(),
        error.code().exitCode(),
        error.message(),
        error.attempted(),
        error.found(),
        error.next());
  }

  public static CommandError usage(String message, String attempted, String next) {
    return new CommandError(
        ErrorCode.BAD_INPUT.externalName(), EXIT_USAGE, message, attempted, "", next);
  }

  /** For a command that has its own exit codes. */
  public CommandError withExitCode(int other) {
    return new CommandError(code, other, message, attempted, found, next);
  }

  /** Converts an exception thrown by a command to a failure. */
  public static CommandError of(Throwable thrown, String attempted) {
    return switch (thrown) {
      case ErrorInfoProvider refused -> of(refused.error()).withDefaultAttempted(attempted);
      case UnreachableException unreachable
          when unreachable.getCause() instanceof NoOperatorKeyException key ->
          of(
              ErrorInfo.of(ErrorCode.NOT_AUTHORISED, "this host has no operator key")
                  .attempted(attempted)
                  .next(key.getMessage()));
      case UnreachableException unreachable ->
          of(
              ErrorInfo.of(ErrorCode.UNREACHABLE, "a server cannot be reached")
                  .attempted(attempted)
                  .found(String.valueOf(unreachable.getMessage()))
                  .next("check the servers with 'backstay status', then try again"));
      case MalformedLogException malformed -> malformed(malformed, attempted);
      case MalformedDiffException malformed -> malformed(malformed, attempted);
      case NoSpaceException full ->
          of(
              ErrorInfo.of(ErrorCode.NO_SPACE, "the disk is full")
                  .attempted(attempted)
                  .found(String.valueOf(full.getMessage()))
                  .next("free some space, or specify a path on another disk; then try again"));
      case AccessDeniedException denied ->
          new CommandError(
              "failed",
              EXIT_FAILED,
              "permission denied",
              attempted,
              "cannot access " + denied.getFile(),
              "change the file's permissions, or run the command as a user who has access");
      case DeviceInUseException used ->
          new CommandError(
              ErrorCode.IN_USE.externalName(),
              ErrorCode.IN_USE.exitCode(),
              "the resource is in use",
              attempted,
              String.valueOf(used.getMessage()),
              "");
      case IOException broken ->
          new CommandError("failed", EXIT_FAILED, "it failed", attempted, reason(broken), "");
      case IllegalArgumentException bad -> usage(String.valueOf(bad.getMessage()), attempted, "");
      default ->
          new CommandError(
              "internal",
              EXIT_FAILED,
              "this is a bug in Backstay",
              attempted,
              thrown.toString(),
              "run the command again with BACKSTAY_DEBUG=1 and report what it prints");
    };
  }

  private static CommandError malformed(IOException malformed, String attempted) {
    return new CommandError(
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
  public CommandError withHelpHint(String help) {
    return exit == EXIT_USAGE && next.isEmpty()
        ? new CommandError(code, exit, message, attempted, found, help)
        : this;
  }

  private CommandError withDefaultAttempted(String otherwise) {
    return attempted.isEmpty()
        ? new CommandError(code, exit, message, otherwise, found, next)
        : this;
  }

  /** What a command prints to stderr with {@code -o json}. */
  public record JsonEnvelope(CommandError error) {}
}
