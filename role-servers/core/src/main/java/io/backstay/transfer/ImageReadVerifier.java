package io.backstay.transfer;

import io.backstay.model.BackstayException;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import java.io.IOException;
import java.util.Optional;

/** Verifies a whole image by reading it, without storing the data. */
public final class ImageReadVerifier {
  private final Env env;
  private final BufferPool pool;
  private final TransferListener transfer;
  private final RateLimiter rateLimiter;

  public ImageReadVerifier(
      Env env, BufferPool pool, TransferListener transfer, long bytesPerSecondMax) {
    this.env = env;
    this.pool = pool;
    this.transfer = transfer;
    this.rateLimiter = new RateLimiter(env, bytesPerSecondMax);
  }

  /**
   * Reads everything starting at {@code from} and returns the end offset. Source errors are thrown
   * in address order.
   */
  public long scan(RangeSource source, long from)
      throws BackstayException, IOException, InterruptedException {
    try (RangePrefetcher prefetch = new RangePrefetcher(env, pool, source, from)) {
      for (Optional<ImageRange> range; (range = prefetch.next()).isPresent(); ) {
        if (range.get() instanceof ImageRange.Chunk data) {
          LocalImageCopier.throttleOrClose(data, transfer, rateLimiter);
          transfer.onTransferred(data.end(), data.payload().sizeBytes());
          data.payload().close();
        }
        transfer.onDurable(range.get().end());
      }
    }
    return source.sizeBytes();
  }
}
