package io.backstay.wire;

import java.io.IOException;
import java.util.Optional;

/**
 * A server could not be reached, or the connection was lost before the server replied. The message
 * includes the server, address and cause.
 */
public final class UnreachableException extends IOException {
  private static final long serialVersionUID = 1L;

  private final String server;
  private final String reason;

  public UnreachableException(String message, Throwable cause) {
    super(message, cause);
    this.server = null;
    this.reason = message;
  }

  /**
   * No connection to this server could be opened.
   *
   * @param reason the cause without the server's name and address, such as "connection refused"
   */
  public UnreachableException(String server, String reason, IOException cause) {
    super("%s cannot be reached: %s".formatted(server, cause.getMessage()), cause);
    this.server = server;
    this.reason = reason;
  }

  /** The name of the unreachable server; empty unless the failure occurred while connecting. */
  public static Optional<String> serverOf(Throwable failure) {
    return Optional.ofNullable(failure instanceof UnreachableException known ? known.server : null);
  }

  /** The failure's message, without the name and address of the unreachable server. */
  public static String reasonOf(Throwable failure) {
    return String.valueOf(
        failure instanceof UnreachableException known ? known.reason : failure.getMessage());
  }
}
