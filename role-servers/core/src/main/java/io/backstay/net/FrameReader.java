package io.backstay.net;

import io.backstay.wire.Frame;
import io.backstay.wire.FrameCodec;
import io.backstay.wire.MalformedFrameException;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;

/**
 * Decodes the bytes received on one connection into frames. The header is checked before any of the
 * body is stored. A payload is received directly into one buffer of its final size. Use only on the
 * event loop.
 */
final class FrameReader {
  private final IntPredicate heads;
  private final IntFunction<Optional<PayloadAllocator.Lease>> memory;
  private final ByteBuffer header = ByteBuffer.allocate(FrameCodec.HEADER_BYTES);
  private State state = new ReadingHeader();

  private sealed interface State {}

  private record ReadingHeader() implements State {}

  /** The header has arrived, but there is no memory for the head yet. */
  private record AwaitingMemory(FrameCodec.Header header) implements State {}

  private record ReadingHeadAndChecksums(FrameCodec.Header header, ByteBuffer bytes)
      implements State {}

  /** Only the payload is missing. {@code bytes} is a view of its buffer. */
  private record ReadingPayload(ReceivedFrame received, ByteBuffer bytes) implements State {}

  private sealed interface StepResult {}

  private record Blocked() implements StepResult {}

  private record Advanced(State next) implements StepResult {}

  private record Complete(ReceivedFrame received) implements StepResult {}

  /**
   * @param heads tests whether memory is available for a head of a given size
   * @param memory returns a buffer for a payload of a given size, or empty if no memory is
   *     available
   */
  FrameReader(IntPredicate heads, IntFunction<Optional<PayloadAllocator.Lease>> memory) {
    this.heads = heads;
    this.memory = memory;
  }

  /**
   * Reads until a frame is complete, the input runs out, or there is no memory for the frame. Skips
   * keep-alive frames.
   */
  Optional<ReceivedFrame> read(ByteBuf in) throws IOException {
    while (true) {
      StepResult stepResult =
          switch (state) {
            case ReadingHeader start -> readHeader(in);
            case AwaitingMemory awaitingMemory -> begin(awaitingMemory.header);
            case ReadingHeadAndChecksums prefix -> readPrefix(prefix, in);
            case ReadingPayload readingPayload -> readBody(readingPayload, in);
          };
      switch (stepResult) {
        case Blocked more -> {
          return Optional.empty();
        }
        case Advanced advanced -> state = advanced.next;
        case Complete complete -> {
          state = new ReadingHeader();
          return Optional.of(complete.received);
        }
      }
    }
  }

  private StepResult readHeader(ByteBuf in) throws MalformedFrameException {
    if (!fill(header, in)) return new Blocked();
    FrameCodec.Header found = FrameCodec.decodeHeader(header.flip());
    header.clear();
    if (found.isKeepAlive()) return new Advanced(new ReadingHeader());
    return new Advanced(new AwaitingMemory(found));
  }

  private StepResult begin(FrameCodec.Header found) {
    if (!heads.test(found.headAndChecksumBytes())) return new Blocked();
    return new Advanced(
        new ReadingHeadAndChecksums(found, ByteBuffer.allocate(found.headAndChecksumBytes())));
  }

  private StepResult readPrefix(ReadingHeadAndChecksums prefix, ByteBuf in) throws IOException {
    if (!fill(prefix.bytes, in)) return new Blocked();
    ByteBuffer bytes = prefix.bytes.duplicate().flip();
    int payloadBytes = prefix.header.payloadBytes();
    if (payloadBytes == 0) {
      Frame frame = FrameCodec.decode(prefix.header, bytes, ByteBuffer.allocate(0), () -> {});
      return new Complete(new ReceivedFrame(frame, prefix.header.headAndChecksumBytes()));
    }
    Optional<PayloadAllocator.Lease> taken = memory.apply(payloadBytes);
    if (taken.isEmpty()) return new Blocked();
    PayloadAllocator.Lease lease = taken.get();
    boolean decoded = false;
    try {
      Frame frame = FrameCodec.decode(prefix.header, bytes, lease.buffer(), lease.release());
      decoded = true;
      return new Advanced(
          new ReadingPayload(
              new ReceivedFrame(frame, prefix.header.headAndChecksumBytes()), lease.buffer()));
    } finally {
      if (!decoded) lease.release().run();
    }
  }

  private static StepResult readBody(ReadingPayload readingPayload, ByteBuf in) {
    return fill(readingPayload.bytes, in) ? new Complete(readingPayload.received) : new Blocked();
  }

  private static boolean fill(ByteBuffer buffer, ByteBuf in) {
    int limit = buffer.limit();
    buffer.limit(buffer.position() + Math.min(in.readableBytes(), buffer.remaining()));
    in.readBytes(buffer);
    buffer.limit(limit);
    return !buffer.hasRemaining();
  }

  /** Whether the reader is between frames, where the connection may close cleanly. */
  boolean isBetweenFrames() {
    return state instanceof ReadingHeader && header.position() == 0;
  }

  /** Releases the buffers of an incomplete frame. */
  void close() {
    if (state instanceof ReadingPayload readingPayload)
      readingPayload.received.frame().payload().close();
    state = new ReadingHeader();
  }
}
