package io.backstay.transfer;

import io.backstay.model.BackstayException;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import io.backstay.server.ServerConfig;
import java.io.IOException;
import java.util.Optional;

/**
 * Copies an image from a source to a sink in the same process, as {@link ImageSender} and {@link
 * ImageReceiver} do over a channel.
 */
public final class LocalImageCopier {
  private final Env env;
  private final BufferPool pool;
  private final ServerConfig.TransferLimits limits;

  public LocalImageCopier(Env env, BufferPool pool, ServerConfig.TransferLimits limits) {
    this.env = env;
    this.pool = pool;
    this.limits = limits;
  }

  /**
   * Copies everything starting at {@code from}. All data is durable when this returns. After a
   * failure, the completed ranges are durable.
   */
  public void copy(
      RangeSource source,
      RangeSink sink,
      long from,
      TransferListener transfer,
      long bytesPerSecondMax)
      throws BackstayException, IOException, InterruptedException {
    RateLimiter rateLimiter = new RateLimiter(env, bytesPerSecondMax);
    RangeWriter writer = new RangeWriter(env, sink, limits, from, transfer::onDurable);
    try (RangePrefetcher prefetch = new RangePrefetcher(env, pool, source, from)) {
      for (Optional<ImageRange> range; (range = prefetch.next()).isPresent(); ) {
        if (range.get() instanceof ImageRange.Chunk data) {
          throttleOrClose(data, transfer, rateLimiter);
          transfer.onTransferred(data.end(), data.payload().sizeBytes());
        } else {
          transfer.throwIfStopped();
        }
        writer.accept(range.get());
      }
      writer.finish();
    } catch (BackstayException | IOException | InterruptedException | RuntimeException e) {
      writer.close();
      throw e;
    }
  }

  /** Waits until the rate limit allows the range. Releases the buffer if the operation stops. */
  static void throttleOrClose(
      ImageRange.Chunk data, TransferListener transfer, RateLimiter rateLimiter)
      throws BackstayException, InterruptedException {
    try {
      throttle(rateLimiter, data.payload().sizeBytes(), transfer);
    } catch (BackstayException | InterruptedException e) {
      data.payload().close();
      throw e;
    }
  }

  /**
   * Waits until the rate limit allows these bytes, or the transfer is stopped. Threads that share
   * the limit take turns.
   */
  public static void throttle(RateLimiter rateLimiter, long bytes, TransferListener transfer)
      throws BackstayException, InterruptedException {
    transfer.throwIfStopped();
    synchronized (rateLimiter) {
      rateLimiter.acquire(bytes, () -> isStopped(transfer));
    }
  }

  /** Checked while waiting: at a low rate limit, one range could delay a cancel or shutdown. */
  private static boolean isStopped(TransferListener transfer) {
    try {
      transfer.throwIfStopped();
      return false;
    } catch (BackstayException e) {
      return true;
    }
  }
}
