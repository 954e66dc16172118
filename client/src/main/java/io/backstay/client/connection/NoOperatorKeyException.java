package io.backstay.client.connection;

/**
 * The cause of an {@link io.backstay.wire.UnreachableException} when no server is at fault: the
 * command was run on a host that is not allowed to use Temporal.
 */
public final class NoOperatorKeyException extends Exception {
  private static final long serialVersionUID = 1L;

  /**
   * @param firstHost the host on which the command would work
   */
  public NoOperatorKeyException(String firstHost) {
    super(
        "run the command on %1$s (ssh %1$s), or get a key there: backstay group operator add --help"
            .formatted(firstHost));
  }
}
