package io.backstay.net;

import io.backstay.wire.Frame;

/**
 * A received frame.
 *
 * @param headBytes size of head and checksums
 */
record ReceivedFrame(Frame frame, int headBytes) {
  /** The frame's size in memory while it is queued. */
  long sizeBytes() {
    return headBytes + (long) frame.payload().sizeBytes();
  }
}
