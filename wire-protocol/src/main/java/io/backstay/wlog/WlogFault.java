package io.backstay.wlog;

/**
 * An error that was found in a wlog.
 *
 * @param offsetBytes position in the stream
 * @param lsid lsid of the damaged block
 * @param found the check that failed
 */
public record WlogFault(long offsetBytes, long lsid, String found) {
  /**
   * Receives each error. The reader can continue after a data error; any other error ends the
   * stream.
   */
  public interface Sink {
    void onFault(WlogFault fault) throws MalformedLogException;

    /** Stops the reader at the first error. */
    static Sink failFast() {
      return fault -> {
        throw new MalformedLogException(fault.toString());
      };
    }
  }

  @Override
  public String toString() {
    return "wlog, byte %d, lsid %d: %s".formatted(offsetBytes, lsid, found);
  }
}
