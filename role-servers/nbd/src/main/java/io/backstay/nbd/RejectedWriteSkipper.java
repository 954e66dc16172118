package io.backstay.nbd;

import io.netty.buffer.ByteBuf;

/**
 * A refused write whose payload is skipped. The error is sent after the payload: some clients, such
 * as libnbd, do not accept a reply while they are still sending.
 */
final class RejectedWriteSkipper {
  /** If a refused payload is longer than this, the connection is closed. */
  private static final long BYTES_MAX = 2L * NbdLimits.REQUEST_BYTES_MAX;

  private long bytesLeft;
  private long cookie;
  private RequestValidity verdict = RequestValidity.VALID;

  void begin(NbdRequest request, RequestValidity reason) throws NbdProtocolException {
    if (request.lengthBytes > BYTES_MAX) {
      throw new NbdProtocolException("a write of " + request.lengthBytes + " bytes");
    }
    bytesLeft = request.lengthBytes;
    cookie = request.cookie;
    verdict = reason;
  }

  boolean isInProgress() {
    return bytesLeft > 0;
  }

  /** Discards received payload data, and sends the error after the last byte. */
  void skipPayload(ByteBuf in, ReplyWriter replies) {
    int bytes = (int) Math.min(in.readableBytes(), bytesLeft);
    in.skipBytes(bytes);
    bytesLeft -= bytes;
    if (bytesLeft == 0) replies.writeError(cookie, verdict.errno, verdict.text);
  }
}
