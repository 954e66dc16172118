package io.backstay.wire;

import java.net.ConnectException;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * The host reported that no process is listening at the address. After any other connection
 * failure, the server may still be running: it may be hung, disconnected, or rejecting our
 * certificate.
 */
public final class NotListeningException extends ConnectException {
  private static final long serialVersionUID = 1;

  public NotListeningException(String message) {
    super(message);
  }

  /** Whether this exception is among the causes of the failure. */
  public static boolean isCauseOf(Throwable failure) {
    return Stream.iterate(failure, Objects::nonNull, Throwable::getCause)
        .anyMatch(NotListeningException.class::isInstance);
  }
}
