package io.backstay.net;

import java.time.Duration;

/**
 * Memory limits and timeouts of a network.
 *
 * @param connectTimeout TCP connect timeout
 * @param idleTimeout a peer that sends nothing for this long is considered dead; this side sends at
 *     least three frames in that period. A frame must complete within eight times this duration
 * @param connectionsMax maximum number of member connections per listener; the same limit applies
 *     separately to unauthenticated connections
 * @param acceptedMax maximum number of authenticated connections waiting for {@code accept}
 * @param queuedBytes maximum size of the frames queued in one channel; at this limit, reading from
 *     the socket stops
 * @param sendingBytes maximum size of one channel's data that the socket has not accepted yet; at
 *     this limit, {@code send} blocks
 * @param payloadBytes maximum size of the received payloads that are still open, across all
 *     channels
 */
record NetworkLimits(
    Duration connectTimeout,
    Duration idleTimeout,
    int connectionsMax,
    int acceptedMax,
    long queuedBytes,
    long sendingBytes,
    long payloadBytes) {

  /** A lost connection is detected after 24 s. */
  static final NetworkLimits DEFAULT =
      new NetworkLimits(
          Duration.ofSeconds(5), Duration.ofSeconds(24), 512, 64, 8L << 20, 2L << 20, 24L << 20);

  /** Enough for the largest frame over a slow link. */
  Duration frameTimeout() {
    return idleTimeout.multipliedBy(8);
  }

  NetworkLimits {
    if (connectTimeout.toMillis() < 1 || idleTimeout.toMillis() < 3) {
      throw new IllegalArgumentException("no time: " + connectTimeout + ", " + idleTimeout);
    }
    if (connectionsMax < 1
        || acceptedMax < 1
        || queuedBytes < 1
        || sendingBytes < 1
        || payloadBytes < 1) {
      throw new IllegalArgumentException("limits must be at least 1");
    }
  }
}
