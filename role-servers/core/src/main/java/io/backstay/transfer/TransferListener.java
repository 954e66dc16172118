package io.backstay.transfer;

import io.backstay.model.BackstayException;

/** The operation that owns an image transfer. It receives progress and can stop the transfer. */
public interface TransferListener {
  /** Ignores progress. Use it when another part of the transfer already reports progress. */
  TransferListener NONE =
      new TransferListener() {
        @Override
        public void onTransferred(long upTo, long bytes) {}

        @Override
        public void onDurable(long upTo) {}

        @Override
        public void throwIfStopped() {}
      };

  /** Called when the range that ends at {@code upTo} has been sent or handed to the writer. */
  void onTransferred(long upTo, long bytes);

  /** Called when everything below {@code upTo} is durable at the receiver. */
  void onDurable(long upTo);

  /**
   * @throws BackstayException if the operation was cancelled, superseded or parked, or if its
   *     server is stopping
   */
  void throwIfStopped() throws BackstayException;
}
