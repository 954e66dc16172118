package io.backstay.nbd;

import java.time.Duration;

/**
 * Memory, connection and timeout limits of an NBD server.
 *
 * @param requestBytes maximum size of one read or write; a multiple of 4096
 * @param connectionBytes maximum size of the unanswered requests on one connection; at this limit,
 *     the server stops reading from its socket
 * @param totalBytes the corresponding limit across all connections, including large replies that
 *     have not been sent yet
 * @param connectionRequests maximum number of unanswered requests on one connection; reading also
 *     stops at this limit
 * @param unsentBytes maximum size of the replies that one client has not read; at this limit, the
 *     server stops reading from its socket
 * @param connections maximum concurrent connections to one export; as many more may be negotiating
 * @param options number of options that one client may send before it chooses an export
 * @param optionBytes maximum size of one option
 * @param negotiation timeout for the negotiation, including the TLS handshake
 * @param loops number of event loops; each export uses one of them
 */
public record NbdLimits(
    int requestBytes,
    long connectionBytes,
    long totalBytes,
    int connectionRequests,
    int unsentBytes,
    int connections,
    int options,
    int optionBytes,
    Duration negotiation,
    int loops) {
  private static final int MIB = 1 << 20;
  private static final int LOOPS_MAX = 2;

  /** Clients assume this maximum if the server does not state one. */
  static final int REQUEST_BYTES_MAX = 32 * MIB;

  public static final NbdLimits DEFAULT =
      new NbdLimits(
          REQUEST_BYTES_MAX,
          16 * MIB,
          64 * MIB,
          4096,
          2 * MIB,
          64,
          256,
          64 * 1024,
          Duration.ofSeconds(10),
          Math.min(LOOPS_MAX, Runtime.getRuntime().availableProcessors()));

  /** Limits for an archive, which also needs memory for reading chains. */
  public static final NbdLimits EXPORTS = DEFAULT.withTotalBytes(32 * MIB);

  public NbdLimits {
    if (requestBytes < 4096 || requestBytes % 4096 != 0 || requestBytes > REQUEST_BYTES_MAX) {
      throw new IllegalArgumentException(
          "invalid maximum request size of %d bytes: expected a multiple of 4096 up to %d"
              .formatted(requestBytes, REQUEST_BYTES_MAX));
    }
    if (connectionBytes < 1
        || totalBytes < 1
        || connectionRequests < 1
        || unsentBytes < 1
        || connections < 1
        || options < 1
        || optionBytes < 1
        || loops < 1) {
      throw new IllegalArgumentException("limits must be at least 1");
    }
    if (negotiation.toMillis() < 1) {
      throw new IllegalArgumentException("the negotiation timeout is too short: " + negotiation);
    }
  }

  private NbdLimits withTotalBytes(long bytes) {
    return new NbdLimits(
        requestBytes,
        connectionBytes,
        bytes,
        connectionRequests,
        unsentBytes,
        connections,
        options,
        optionBytes,
        negotiation,
        loops);
  }
}
