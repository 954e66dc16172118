package io.backstay.terminal;

/**
 * The cause of an {@link io.backstay.wire.UnreachableException} if no server is to blame: the
 * command was typed on a host that may not use Temporal.
 */
public final class NoOperatorKeyException extends Exception {
  private static final long serialVersionUID = 1L;

  /**
   * @param firstHost where the command would work
   */
  public NoOperatorKeyException(String firstHost) {
    super(
        "run the command on %1$s (ssh %1$s), or get a key there: backstay operator add --help"
            .formatted(firstHost));
  }
}
