package io.backstay.net;

import java.time.Duration;

/**
 * Memory limits and timeouts of a network.
 *
 * @param connect TCP connect timeout
 * @param silence a peer that sends nothing for this long is considered dead; this side sends at
 *     least three frames in that period. A frame must complete within eight times this duration
 * @param connections maximum number of member connections per listener; the same limit applies
 *     separately to unauthenticated connections
 * @param accepted maximum number of authenticated connections waiting for {@code accept}
 * @param queuedBytes maximum size of the frames queued in one channel; at this limit, reading from
 *     the socket stops
 * @param sendingBytes maximum size of one channel's data that the socket has not accepted yet; at
 *     this limit, {@code send} blocks
 * @param payloadBytes maximum size of the received payloads that are still open, across all
 *     channels
 */
record Limits(
    Duration connect,
    Duration silence,
    int connections,
    int accepted,
    long queuedBytes,
    long sendingBytes,
    long payloadBytes) {

  /** A lost connection is detected after 24 s. */
  static final Limits DEFAULT =
      new Limits(
          Duration.ofSeconds(5), Duration.ofSeconds(24), 512, 64, 8L << 20, 2L << 20, 24L << 20);

  /** Enough for the largest frame over a slow link. */
  Duration frame() {
    return silence.multipliedBy(8);
  }

  Limits {
    if (connect.toMillis() < 1 || silence.toMillis() < 3) {
      throw new IllegalArgumentException("no time: " + connect + ", " + silence);
    }
    if (connections < 1
        || accepted < 1
        || queuedBytes < 1
        || sendingBytes < 1
        || payloadBytes < 1) {
      throw new IllegalArgumentException("limits must be at least 1");
    }
  }
}
