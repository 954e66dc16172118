package io.backstay.transfer;

import io.backstay.model.RefusedException;
import io.backstay.seam.BufferPool;
import io.backstay.seam.Time;
import io.backstay.server.ServerConfig;
import java.io.IOException;
import java.util.Optional;

/**
 * Copies an image from a source to a sink in the same process, as {@link ImageSender} and {@link
 * ImageReceiver} do over a channel.
 */
public final class ImageCopy {
  private final Time time;
  private final BufferPool pool;
  private final ServerConfig.Transfers limits;

  public ImageCopy(Time time, BufferPool pool, ServerConfig.Transfers limits) {
    this.time = time;
    this.pool = pool;
    this.limits = limits;
  }

  /**
   * Copies everything starting at {@code from}. All data is durable when this returns. After a
   * failure, the completed ranges are durable.
   */
  public void copy(
      RangeSource source, RangeSink sink, long from, Transfer transfer, long bytesPerSecondMax)
      throws RefusedException, IOException, InterruptedException {
    Pace pace = new Pace(time, bytesPerSecondMax);
    RangeWriter writer = new RangeWriter(time, sink, limits, from, transfer::durable);
    try (Prefetch prefetch = new Prefetch(time, pool, source, from)) {
      for (Optional<Range> range; (range = prefetch.next()).isPresent(); ) {
        if (range.get() instanceof Range.Chunk data) {
          passOrClose(data, transfer, pace);
          transfer.moved(data.end(), data.payload().sizeBytes());
        } else {
          transfer.checkpoint();
        }
        writer.accept(range.get());
      }
      writer.finish();
    } catch (RefusedException | IOException | InterruptedException | RuntimeException e) {
      writer.close();
      throw e;
    }
  }

  /** Waits until the rate limit allows the range. Releases the buffer if the operation stops. */
  static void passOrClose(Range.Chunk data, Transfer transfer, Pace pace)
      throws RefusedException, InterruptedException {
    try {
      await(pace, data.payload().sizeBytes(), transfer);
    } catch (RefusedException | InterruptedException e) {
      data.payload().close();
      throw e;
    }
  }

  /**
   * Waits until the rate limit allows these bytes, or the transfer is stopped. Threads that share
   * the limit take turns.
   */
  public static void await(Pace pace, long bytes, Transfer transfer)
      throws RefusedException, InterruptedException {
    transfer.checkpoint();
    synchronized (pace) {
      pace.await(bytes, () -> isStopped(transfer));
    }
  }

  /** Checked while waiting: at a low rate limit, one range could delay a cancel or shutdown. */
  private static boolean isStopped(Transfer transfer) {
    try {
      transfer.checkpoint();
      return false;
    } catch (RefusedException e) {
      return true;
    }
  }
}
