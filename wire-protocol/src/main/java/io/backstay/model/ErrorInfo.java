package io.backstay.model;

import java.util.Objects;

/**
 * An expected error. It is passed as a value, and becomes an exception only in a workflow or on the
 * command line.
 *
 * @param message the error in one sentence
 * @param attempted the attempted action and its target
 * @param found what prevented the action
 * @param next the next step for the user
 */
public record ErrorInfo(
    ErrorCode code, String message, String attempted, String found, String next) {
  public ErrorInfo {
    Objects.requireNonNull(code, "code");
    message = Objects.requireNonNullElse(message, code.externalName());
    attempted = Objects.requireNonNullElse(attempted, "");
    found = Objects.requireNonNullElse(found, "");
    next = Objects.requireNonNullElse(next, "");
  }

  public static ErrorInfo of(ErrorCode code, String message) {
    return new ErrorInfo(code, message, "", "", "");
  }

  public ErrorInfo attempted(String what) {
    return new ErrorInfo(code, message, what, found, next);
  }

  public ErrorInfo found(String what) {
    return new ErrorInfo(code, message, attempted, what, next);
  }

  public ErrorInfo next(String what) {
    return new ErrorInfo(code, message, attempted, found, what);
  }

  /** A copy of this refusal with each text truncated to a maximum length. */
  public ErrorInfo truncate(int max) {
    return new ErrorInfo(
        code, truncate(message, max), truncate(attempted, max), truncate(found, max), next);
  }

  private static String truncate(String text, int max) {
    return text.length() <= max ? text : text.substring(0, max) + " ...";
  }
}
