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
  private final IntFunction<Optional<PayloadMemory.Lease>> memory;
  private final ByteBuffer header = ByteBuffer.allocate(FrameCodec.HEADER_BYTES);
  private Step step = new Header();

  private sealed interface Step {}

  private record Header() implements Step {}

  /** The header has arrived, but there is no memory for the head yet. */
  private record Announced(FrameCodec.Header header) implements Step {}

  private record Prefix(FrameCodec.Header header, ByteBuffer bytes) implements Step {}

  /** Only the payload is missing. {@code bytes} is a view of its buffer. */
  private record Body(ReceivedFrame arrival, ByteBuffer bytes) implements Step {}

  private sealed interface Progress {}

  private record Needs() implements Progress {}

  private record Went(Step on) implements Progress {}

  private record Complete(ReceivedFrame arrival) implements Progress {}

  /**
   * @param heads tests whether memory is available for a head of a given size
   * @param memory returns a buffer for a payload of a given size, or empty if no memory is
   *     available
   */
  FrameReader(IntPredicate heads, IntFunction<Optional<PayloadMemory.Lease>> memory) {
    this.heads = heads;
    this.memory = memory;
  }

  /**
   * Reads until a frame is complete, the input runs out, or there is no memory for the frame. Skips
   * keep-alive frames.
   */
  Optional<ReceivedFrame> read(ByteBuf in) throws IOException {
    while (true) {
      Progress progress =
          switch (step) {
            case Header start -> readHeader(in);
            case Announced announced -> begin(announced.header);
            case Prefix prefix -> readPrefix(prefix, in);
            case Body body -> readBody(body, in);
          };
      switch (progress) {
        case Needs more -> {
          return Optional.empty();
        }
        case Went went -> step = went.on;
        case Complete complete -> {
          step = new Header();
          return Optional.of(complete.arrival);
        }
      }
    }
  }

  private Progress readHeader(ByteBuf in) throws MalformedFrameException {
    if (!fill(header, in)) return new Needs();
    FrameCodec.Header found = FrameCodec.decodeHeader(header.flip());
    header.clear();
    if (found.isKeepAlive()) return new Went(new Header());
    return new Went(new Announced(found));
  }

  private Progress begin(FrameCodec.Header found) {
    if (!heads.test(found.prefixBytes())) return new Needs();
    return new Went(new Prefix(found, ByteBuffer.allocate(found.prefixBytes())));
  }

  private Progress readPrefix(Prefix prefix, ByteBuf in) throws IOException {
    if (!fill(prefix.bytes, in)) return new Needs();
    ByteBuffer bytes = prefix.bytes.duplicate().flip();
    int payloadBytes = prefix.header.payloadBytes();
    if (payloadBytes == 0) {
      Frame frame = FrameCodec.decode(prefix.header, bytes, ByteBuffer.allocate(0), () -> {});
      return new Complete(new ReceivedFrame(frame, prefix.header.prefixBytes()));
    }
    Optional<PayloadMemory.Lease> taken = memory.apply(payloadBytes);
    if (taken.isEmpty()) return new Needs();
    PayloadMemory.Lease lease = taken.get();
    boolean decoded = false;
    try {
      Frame frame = FrameCodec.decode(prefix.header, bytes, lease.buffer(), lease.release());
      decoded = true;
      return new Went(
          new Body(new ReceivedFrame(frame, prefix.header.prefixBytes()), lease.buffer()));
    } finally {
      if (!decoded) lease.release().run();
    }
  }

  private static Progress readBody(Body body, ByteBuf in) {
    return fill(body.bytes, in) ? new Complete(body.arrival) : new Needs();
  }

  private static boolean fill(ByteBuffer buffer, ByteBuf in) {
    int limit = buffer.limit();
    buffer.limit(buffer.position() + Math.min(in.readableBytes(), buffer.remaining()));
    in.readBytes(buffer);
    buffer.limit(limit);
    return !buffer.hasRemaining();
  }

  /** Whether the reader is between frames, where the connection may close cleanly. */
  boolean betweenFrames() {
    return step instanceof Header && header.position() == 0;
  }

  /** Releases the buffers of an incomplete frame. */
  void close() {
    if (step instanceof Body body) body.arrival.frame().payload().close();
    step = new Header();
  }
}
