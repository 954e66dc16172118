package io.backstay.server;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.platform.DeviceInUseException;
import io.backstay.platform.UnusablePathException;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.util.Optional;

/**
 * Converts an I/O error on a user-supplied path into a refusal. A retry would not help, so the run
 * fails at once with the reason. On Backstay's own files, the same errors can mean something else,
 * such as a disk that is not mounted yet.
 */
public final class PathErrors {
  private PathErrors() {}

  /**
   * Throws a refusal if the error is permanent. Otherwise returns the exception unchanged.
   *
   * @throws BackstayException {@code not-found}, {@code in-use} or {@code unusable-path}
   */
  public static IOException throwIfPermanent(IOException e, String attempted)
      throws BackstayException {
    Optional<ErrorInfo> error = permanentError(e);
    if (error.isEmpty()) return e;
    throw new BackstayException(error.get().attempted(attempted));
  }

  private static Optional<ErrorInfo> permanentError(IOException e) {
    return switch (e) {
      case NoSuchFileException missing ->
          Optional.of(
              ErrorInfo.of(ErrorCode.NOT_FOUND, "there is no such file or directory")
                  .found("nothing at " + missing.getFile())
                  .next("create the directory, or specify another path"));
      case AccessDeniedException denied ->
          Optional.of(
              ErrorInfo.of(ErrorCode.UNUSABLE_PATH, "the server's account cannot access that path")
                  .found("permission denied: " + denied.getFile())
                  .next(
                      "grant user %s access to the file and its parent directories, or specify another path"
                          .formatted(System.getProperty("user.name"))));
      case DeviceInUseException used ->
          Optional.of(
              ErrorInfo.of(ErrorCode.IN_USE, "another program is using that file or device")
                  .found(String.valueOf(used.getMessage()))
                  .next(
                      "stop that program, unmount or detach the device, or specify another path"));
      case UnusablePathException unusable ->
          Optional.of(
              ErrorInfo.of(ErrorCode.UNUSABLE_PATH, "that path or size cannot be used")
                  .found(unusable.getMessage())
                  .next("specify the path of a file or block device, and a size that fits on it"));
      default -> Optional.empty();
    };
  }
}
