package io.backstay.transfer;

import io.backstay.model.BackstayException;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;

/**
 * The sending side of the conversation shown in {@link Message.ImageChunk}, beginning with the
 * receiver's {@link Message.ImageResume}. Reads several ranges in parallel and sends them in
 * address order. Meanwhile, the receiver reports its durable progress.
 */
public final class ImageSender {
  private final Env env;
  private final BufferPool pool;
  private final RangeSource source;
  private final TransferListener transfer;
  private final RateLimiter rateLimiter;

  /**
   * @param bytesPerSecondMax 0 for no limit
   */
  public ImageSender(
      Env env,
      BufferPool pool,
      RangeSource source,
      TransferListener transfer,
      long bytesPerSecondMax) {
    this.env = env;
    this.pool = pool;
    this.source = source;
    this.transfer = transfer;
    this.rateLimiter = new RateLimiter(env, bytesPerSecondMax);
  }

  /** Creates the last message of the stream, after all ranges were sent. */
  public interface EndMessageFactory {
    Message.ImageEnd create() throws BackstayException, IOException, InterruptedException;
  }

  /** Like the other {@code send}, for a receiver with no data from an earlier pass. */
  public Message.Committed send(Channel channel, long from, EndMessageFactory messageFactory)
      throws BackstayException, IOException, InterruptedException {
    return send(channel, new Message.ImageResume(from, Optional.empty()), messageFactory);
  }

  /**
   * Sends the ranges from the {@code resume} position onward, skipping those that the receiver
   * already has. Waits until the receiver has committed the image.
   *
   * @throws BackstayException if the receiver refuses or the operation is stopped
   */
  public Message.Committed send(
      Channel channel, Message.ImageResume resume, EndMessageFactory messageFactory)
      throws BackstayException, IOException, InterruptedException {
    long from = resume.offset();
    CompletableFuture<Message> outcome = new CompletableFuture<>();
    ReceiverHashes hashes = new ReceiverHashes();
    env.startVirtualThread("acknowledgements", () -> receive(channel, hashes, outcome));
    try (RangePrefetcher prefetch = new RangePrefetcher(env, pool, source, from)) {
      ImageRange.Zeroes zeroes =
          new ImageRange.Zeroes(from, 0); // accumulated; sent before the next non-zero range
      for (Optional<ImageRange> range;
          !outcome.isDone() && (range = prefetch.next()).isPresent(); ) {
        ImageRange next = range.get();
        if (next instanceof ImageRange.Zeroes) {
          zeroes = new ImageRange.Zeroes(zeroes.offset(), next.end() - zeroes.offset());
          continue;
        }
        sendZeroes(channel, zeroes, hashes);
        zeroes = new ImageRange.Zeroes(next.end(), 0);
        if (next instanceof ImageRange.Unchanged unchanged) {
          hashes.skip(unchanged.end());
          sendUnchanged(channel, unchanged);
        } else if (next instanceof ImageRange.Chunk data) {
          sendChanged(channel, data, data.offset() < resume.compareBelow(), hashes);
        }
      }
      if (!outcome.isDone()) {
        sendZeroes(channel, zeroes, hashes);
        channel.send(Frame.of(messageFactory.create()));
      }
    } catch (ChannelClosedException e) {
      // The receiver's last message says why it closed the connection, but the reading thread may
      // not have seen that message yet.
    }
    return awaitCommitted(outcome);
  }

  private void sendZeroes(Channel channel, ImageRange.Zeroes zeroes, ReceiverHashes hashes)
      throws IOException, InterruptedException {
    if (zeroes.lengthBytes() == 0) return;
    hashes.skip(zeroes.end());
    channel.send(Frame.of(new Message.ImageZeroes(zeroes.offset(), zeroes.lengthBytes())));
  }

  /**
   * Sends only the blocks that the receiver does not have.
   *
   * @param compares whether the receiver sends hashes for this range
   */
  private void sendChanged(
      Channel channel, ImageRange.Chunk data, boolean compares, ReceiverHashes hashes)
      throws BackstayException, IOException, InterruptedException {
    Optional<ReceiverHashes.RangeDigest> digest =
        compares ? receiverDigest(data, hashes) : Optional.empty();
    if (digest.isPresent() && digest.get().matches(data)) {
      try (var _ = data.payload()) {
        sendUnchanged(channel, new ImageRange.Unchanged(data.offset(), data.lengthBytes()));
      }
    } else {
      sendData(
          channel,
          data.withoutBlocks(
              digest.map(rangeDigest -> rangeDigest.matchingBlockMask(data)).orElse(0)));
    }
  }

  private static Optional<ReceiverHashes.RangeDigest> receiverDigest(
      ImageRange.Chunk data, ReceiverHashes hashes) throws InterruptedException {
    try {
      return hashes.take(data.offset());
    } catch (InterruptedException e) {
      data.payload().close();
      throw e;
    }
  }

  private void sendUnchanged(Channel channel, ImageRange.Unchanged range)
      throws BackstayException, IOException, InterruptedException {
    transfer.throwIfStopped();
    channel.send(Frame.of(new Message.ImageUnchanged(range.offset(), (int) range.lengthBytes())));
  }

  private void sendData(Channel channel, ImageRange.Chunk data)
      throws BackstayException, IOException, InterruptedException {
    int bytes = data.payload().sizeBytes();
    LocalImageCopier.throttleOrClose(data, transfer, rateLimiter);
    channel.send(new Frame(data.chunk(), data.payload()));
    transfer.onTransferred(data.end(), bytes);
  }

  private void receive(Channel channel, ReceiverHashes hashes, CompletableFuture<Message> outcome) {
    try {
      while (true) {
        Message message = channel.receive().message();
        if (message instanceof Message.ImageDurable durable) {
          transfer.onDurable(durable.upTo());
        } else if (message instanceof Message.ImageHashes more) {
          hashes.add(more);
        } else {
          outcome.complete(message);
          return;
        }
      }
    } catch (IOException | RuntimeException e) {
      outcome.completeExceptionally(e);
    } catch (InterruptedException e) {
      outcome.completeExceptionally(e);
      Thread.currentThread().interrupt();
    } finally {
      hashes.finish();
    }
  }

  private static Message.Committed awaitCommitted(CompletableFuture<Message> outcome)
      throws BackstayException, IOException, InterruptedException {
    try {
      return switch (outcome.get()) {
        case Message.Committed committed -> committed;
        case Message.Response(Reply.Refused refused) ->
            throw new BackstayException(refused.error());
        case Message other ->
            throw new IOException(
                "unexpected reply from the image receiver: " + other.description());
      };
    } catch (ExecutionException e) {
      if (e.getCause() instanceof IOException io) throw io;
      throw new IOException("cannot read the receiver's replies", e.getCause());
    }
  }
}
