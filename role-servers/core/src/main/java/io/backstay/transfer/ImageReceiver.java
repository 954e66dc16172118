package io.backstay.transfer;

import io.backstay.model.BackstayException;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import io.backstay.server.ServerConfig;
import io.backstay.wire.Channel;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Payload;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.function.LongConsumer;

/**
 * The receiving side of the conversation shown in {@link Message.ImageChunk}, from {@link
 * Message.ImageResume} to {@link Message.ImageEnd}. Data is written only after its checksums are
 * verified, and is not copied in memory.
 */
public final class ImageReceiver {
  private final Env env;
  private final BufferPool pool;
  private final ServerConfig.TransferLimits limits;

  public ImageReceiver(Env env, BufferPool pool, ServerConfig.TransferLimits limits) {
    this.env = env;
    this.pool = pool;
    this.limits = limits;
  }

  /** Like the other {@code receive}, for an image with no data from an earlier pass. */
  public Message.ImageEnd receive(Channel channel, RangeSink sink, long from, long sizeBytes)
      throws BackstayException, IOException, InterruptedException {
    return receive(channel, sink, new Message.ImageResume(from, Optional.empty()), sizeBytes);
  }

  /**
   * Responds to the opening message with {@code resume}, receives all ranges up to {@code
   * sizeBytes} and makes them durable. If this throws, everything received before the failure is
   * durable.
   *
   * @return the sender's last message; the caller commits the image and responds
   */
  public Message.ImageEnd receive(
      Channel channel, RangeSink sink, Message.ImageResume resume, long sizeBytes)
      throws BackstayException, IOException, InterruptedException {
    channel.send(Frame.of(resume));
    return receiveAfterResume(channel, sink, resume, sizeBytes, _ -> {});
  }

  /**
   * Like {@link #receive}, but {@code resume} has already been sent.
   *
   * @param reached called after each message with the offset received so far
   * @throws BackstayException if the sender cannot send the rest
   */
  public Message.ImageEnd receiveAfterResume(
      Channel channel,
      RangeSink sink,
      Message.ImageResume resume,
      long sizeBytes,
      LongConsumer reached)
      throws BackstayException, IOException, InterruptedException {
    RangeWriter writer =
        new RangeWriter(env, sink, limits, resume.offset(), upTo -> sendDurable(channel, upTo));
    try {
      while (true) {
        Frame frame = channel.receive();
        switch (frame.message()) {
          case Message.ImageChunk chunk -> {
            if (chunk.sameBlocks() != 0 && !sink.hasUnchangedBlocks())
              throw new IOException("an incomplete range arrived at %d".formatted(chunk.offset()));
            writer.accept(toChunk(chunk, frame.payload(), sizeBytes));
          }
          case Message.ImageZeroes zeroes -> writer.accept(toZeroes(zeroes, sizeBytes));
          case Message.ImageUnchanged unchanged ->
              writer.accept(toUnchanged(unchanged, resume.compareBelow()));
          case Message.ImageEnd end -> {
            if (writer.position() != sizeBytes) {
              throw new IOException(
                  "an image of %d bytes ended at %d".formatted(sizeBytes, writer.position()));
            }
            writer.finish();
            return end;
          }
          case Message.Response(Reply.Refused refused) ->
              throw new BackstayException(refused.error());
          case Message other ->
              throw new IOException(
                  "unexpected message in an image transfer: " + other.description());
        }
        reached.accept(writer.position());
      }
    } catch (BackstayException | IOException | InterruptedException | RuntimeException e) {
      writer.close();
      throw e;
    }
  }

  private static void sendDurable(Channel channel, long upTo) {
    try {
      channel.send(Frame.of(new Message.ImageDurable(upTo)));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static ImageRange.Zeroes toZeroes(Message.ImageZeroes zeroes, long sizeBytes)
      throws IOException {
    // Compared by subtraction, because the sum may overflow.
    if (zeroes.lengthBytes() > sizeBytes - zeroes.offset()) {
      throw new IOException(
          "the zeroes at offset %d extend beyond the end of the image (%d bytes)"
              .formatted(zeroes.offset(), sizeBytes));
    }
    return new ImageRange.Zeroes(zeroes.offset(), zeroes.lengthBytes());
  }

  private static ImageRange.Unchanged toUnchanged(Message.ImageUnchanged unchanged, long below)
      throws IOException {
    if (unchanged.offset() < 0 || unchanged.lengthBytes() > below - unchanged.offset())
      throw new IOException(
          "the kept range at offset %d must end at or before %d"
              .formatted(unchanged.offset(), below));
    return new ImageRange.Unchanged(unchanged.offset(), unchanged.lengthBytes());
  }

  /** Takes ownership of the payload. */
  private ImageRange.Chunk toChunk(Message.ImageChunk chunk, Payload payload, long sizeBytes)
      throws IOException, InterruptedException {
    Payload taken = payload;
    boolean unchanged = false;
    try {
      requireFit(chunk, payload, sizeBytes);
      taken = inAlignedMemory(payload);
      requireUndamaged(chunk, taken);
      unchanged = true;
      return new ImageRange.Chunk(chunk, taken);
    } finally {
      if (!unchanged) taken.close();
    }
  }

  private static void requireFit(Message.ImageChunk chunk, Payload payload, long sizeBytes)
      throws IOException {
    if (chunk.offset() + chunk.lengthBytes() <= sizeBytes
        && payload.sizeBytes() == chunk.payloadBytes()) return;
    throw new IOException(
        "the chunk at offset %d (%d bytes, payload %d bytes) does not fit an image of %d bytes"
            .formatted(chunk.offset(), chunk.lengthBytes(), payload.sizeBytes(), sizeBytes));
  }

  /** Replaces the payload with an aligned copy, unless it is already aligned for direct I/O. */
  private Payload inAlignedMemory(Payload payload) throws InterruptedException {
    if (BufferPool.isAligned(payload.bytes())) return payload;
    BufferPool.Lease lease = pool.acquire();
    ByteBuffer aligned = lease.buffer().clear().limit(payload.sizeBytes());
    aligned.put(payload.bytes()).flip();
    Payload copy = Payload.wrap(aligned, payload.checksums(), lease::close);
    payload.close();
    return copy;
  }

  private static void requireUndamaged(Message.ImageChunk chunk, Payload payload)
      throws IOException {
    int damaged = payload.firstDamagedBlock();
    if (damaged < 0) return;
    throw new IOException(
        "block %d of the chunk at offset %d was corrupted in transit"
            .formatted(damaged, chunk.offset()));
  }
}
