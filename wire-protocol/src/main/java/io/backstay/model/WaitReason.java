package io.backstay.model;

import java.time.Instant;
import java.util.Optional;

/**
 * Why an operation makes no progress.
 *
 * @param server the server that is unreachable; empty for any other cause
 * @param since time of the first failure with this cause, in whole seconds
 * @param cause human-readable, such as "connection refused"
 */
public record WaitReason(Optional<String> server, Instant since, String cause) {
  @Override
  public String toString() {
    return "%ssince %s: %s".formatted(server.map(name -> name + " ").orElse(""), since, cause);
  }
}
