package io.backstay.transfer;

import io.backstay.model.RefusedException;

/** The operation that owns an image transfer. It receives progress and can stop the transfer. */
public interface Transfer {
  /** Ignores progress. Use it when another part of the transfer already reports progress. */
  Transfer UNHEARD =
      new Transfer() {
        @Override
        public void moved(long upTo, long bytes) {}

        @Override
        public void durable(long upTo) {}

        @Override
        public void checkpoint() {}
      };

  /** Called when the range that ends at {@code upTo} has been sent or handed to the writer. */
  void moved(long upTo, long bytes);

  /** Called when everything below {@code upTo} is durable at the receiver. */
  void durable(long upTo);

  /**
   * @throws RefusedException if the operation was cancelled, superseded or parked, or if its server
   *     is stopping
   */
  void checkpoint() throws RefusedException;
}
