package io.backstay.transfer;

import io.backstay.model.RefusedException;
import io.backstay.seam.BufferPool;
import io.backstay.seam.Time;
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
  private final Time time;
  private final BufferPool pool;
  private final RangeSource source;
  private final Transfer transfer;
  private final Pace pace;

  /**
   * @param bytesPerSecondMax 0 for no limit
   */
  public ImageSender(
      Time time, BufferPool pool, RangeSource source, Transfer transfer, long bytesPerSecondMax) {
    this.time = time;
    this.pool = pool;
    this.source = source;
    this.transfer = transfer;
    this.pace = new Pace(time, bytesPerSecondMax);
  }

  /** Creates the last message of the stream, after all ranges were sent. */
  public interface Ending {
    Message.ImageEnd end() throws RefusedException, IOException, InterruptedException;
  }

  /** Like the other {@code send}, for a receiver with no data from an earlier pass. */
  public Message.Committed send(Channel channel, long from, Ending ending)
      throws RefusedException, IOException, InterruptedException {
    return send(channel, new Message.ImageResume(from, Optional.empty()), ending);
  }

  /**
   * Sends the ranges from the {@code resume} position onward, skipping those that the receiver
   * already has (rule X5). Waits until the receiver has committed the image.
   *
   * @throws RefusedException if the receiver refuses or the operation is stopped
   */
  public Message.Committed send(Channel channel, Message.ImageResume resume, Ending ending)
      throws RefusedException, IOException, InterruptedException {
    long from = resume.offset();
    CompletableFuture<Message> outcome = new CompletableFuture<>();
    ReceiverHashes hashes = new ReceiverHashes();
    time.fork("acknowledgements", () -> receive(channel, hashes, outcome));
    try (Prefetch prefetch = new Prefetch(time, pool, source, from)) {
      Range.Zeroes zeroes =
          new Range.Zeroes(from, 0); // accumulated; sent before the next non-zero range
      for (Optional<Range> range; !outcome.isDone() && (range = prefetch.next()).isPresent(); ) {
        Range next = range.get();
        if (next instanceof Range.Zeroes) {
          zeroes = new Range.Zeroes(zeroes.offset(), next.end() - zeroes.offset());
          continue;
        }
        sendZeroes(channel, zeroes, hashes);
        zeroes = new Range.Zeroes(next.end(), 0);
        if (next instanceof Range.Kept kept) {
          hashes.skip(kept.end());
          keep(channel, kept);
        } else if (next instanceof Range.Chunk data) {
          sendChanged(channel, data, data.offset() < resume.compareBelow(), hashes);
        }
      }
      if (!outcome.isDone()) {
        sendZeroes(channel, zeroes, hashes);
        channel.send(Frame.of(ending.end()));
      }
    } catch (ChannelClosedException e) {
      // The receiver's last message says why it closed the connection, but the reading thread may
      // not have seen that message yet.
    }
    return committed(outcome);
  }

  private void sendZeroes(Channel channel, Range.Zeroes zeroes, ReceiverHashes hashes)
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
      Channel channel, Range.Chunk data, boolean compares, ReceiverHashes hashes)
      throws RefusedException, IOException, InterruptedException {
    Optional<ReceiverHashes.Has> has = compares ? there(data, hashes) : Optional.empty();
    if (has.isPresent() && has.get().isSame(data)) {
      try (var _ = data.payload()) {
        keep(channel, new Range.Kept(data.offset(), data.lengthBytes()));
      }
    } else {
      sendData(channel, data.without(has.map(one -> one.sameBlocks(data)).orElse(0)));
    }
  }

  private static Optional<ReceiverHashes.Has> there(Range.Chunk data, ReceiverHashes hashes)
      throws InterruptedException {
    try {
      return hashes.take(data.offset());
    } catch (InterruptedException e) {
      data.payload().close();
      throw e;
    }
  }

  private void keep(Channel channel, Range.Kept range)
      throws RefusedException, IOException, InterruptedException {
    transfer.checkpoint();
    channel.send(Frame.of(new Message.ImageKept(range.offset(), (int) range.lengthBytes())));
  }

  private void sendData(Channel channel, Range.Chunk data)
      throws RefusedException, IOException, InterruptedException {
    int bytes = data.payload().sizeBytes();
    ImageCopy.passOrClose(data, transfer, pace);
    channel.send(new Frame(data.chunk(), data.payload()));
    transfer.moved(data.end(), bytes);
  }

  private void receive(Channel channel, ReceiverHashes hashes, CompletableFuture<Message> outcome) {
    try {
      while (true) {
        Message message = channel.receive().message();
        if (message instanceof Message.ImageDurable durable) {
          transfer.durable(durable.upTo());
        } else if (message instanceof Message.ImageHashes more) {
          hashes.heard(more);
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
      hashes.end();
    }
  }

  private static Message.Committed committed(CompletableFuture<Message> outcome)
      throws RefusedException, IOException, InterruptedException {
    try {
      return switch (outcome.get()) {
        case Message.Committed committed -> committed;
        case Message.Answer(Reply.Refused refused) -> throw new RefusedException(refused.refusal());
        case Message other ->
            throw new IOException("unexpected reply from the image receiver: " + other.words());
      };
    } catch (ExecutionException e) {
      if (e.getCause() instanceof IOException io) throw io;
      throw new IOException("cannot read the receiver's replies", e.getCause());
    }
  }
}
