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
public record Refusal(
    RefusalCode code, String message, String attempted, String found, String next) {
  public Refusal {
    Objects.requireNonNull(code, "code");
    message = Objects.requireNonNullElse(message, code.word());
    attempted = Objects.requireNonNullElse(attempted, "");
    found = Objects.requireNonNullElse(found, "");
    next = Objects.requireNonNullElse(next, "");
  }

  public static Refusal of(RefusalCode code, String message) {
    return new Refusal(code, message, "", "", "");
  }

  public Refusal attempted(String what) {
    return new Refusal(code, message, what, found, next);
  }

  public Refusal found(String what) {
    return new Refusal(code, message, attempted, what, next);
  }

  public Refusal next(String what) {
    return new Refusal(code, message, attempted, found, what);
  }

  /** A copy of this refusal with each text truncated to a maximum length. */
  public Refusal cut(int max) {
    return new Refusal(code, cut(message, max), cut(attempted, max), cut(found, max), next);
  }

  private static String cut(String text, int max) {
    return text.length() <= max ? text : text.substring(0, max) + " ...";
  }
}
