package io.backstay.wire;

import java.util.Objects;

/** One message on a connection, with its bulk data, if any. {@link FrameCodec} shows the format. */
public record Frame(Message message, Payload payload) {
  public Frame {
    Objects.requireNonNull(message, "message");
    Objects.requireNonNull(payload, "payload");
  }

  public static Frame of(Message message) {
    return new Frame(message, Payload.none());
  }
}
