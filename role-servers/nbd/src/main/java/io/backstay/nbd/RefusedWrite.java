package io.backstay.nbd;

import io.netty.buffer.ByteBuf;

/**
 * A refused write whose payload is skipped. The error is sent after the payload: some clients, such
 * as libnbd, do not accept a reply while they are still sending.
 */
final class RefusedWrite {
  /** If a refused payload is longer than this, the connection is closed. */
  private static final long BYTES_MAX = 2L * NbdLimits.REQUEST_BYTES_MAX;

  private long bytesLeft;
  private long cookie;
  private RequestCheck verdict = RequestCheck.GOOD;

  void begin(Request request, RequestCheck why) throws BadClientException {
    if (request.lengthBytes > BYTES_MAX) {
      throw new BadClientException("a write of " + request.lengthBytes + " bytes");
    }
    bytesLeft = request.lengthBytes;
    cookie = request.cookie;
    verdict = why;
  }

  boolean isUnderWay() {
    return bytesLeft > 0;
  }

  /** Discards received payload data, and sends the error after the last byte. */
  void take(ByteBuf in, Answers answers) {
    int bytes = (int) Math.min(in.readableBytes(), bytesLeft);
    in.skipBytes(bytes);
    bytesLeft -= bytes;
    if (bytesLeft == 0) answers.failed(cookie, verdict.errno, verdict.text);
  }
}
