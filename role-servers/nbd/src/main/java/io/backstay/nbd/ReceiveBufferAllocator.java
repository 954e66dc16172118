package io.backstay.nbd;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.ChannelConfig;
import io.netty.channel.RecvByteBufAllocator;
import io.netty.util.UncheckedBooleanSupplier;

/**
 * Allocates a socket's read buffers. Private buffers are used during the negotiation and for TLS,
 * because TLS may write past the end of the data. Otherwise, the event loop's shared buffers are
 * used.
 */
final class ReceiveBufferAllocator implements RecvByteBufAllocator {
  private final AdaptiveRecvByteBufAllocator own =
      new AdaptiveRecvByteBufAllocator(2 * 1024, 16 * 1024, 256 * 1024);
  private ReceiveBuffers shared;
  private long bytesRead;

  /** Switches to the shared buffers. Must be called on their event loop. */
  void useSharedBuffers(ReceiveBuffers memory) {
    shared = memory;
  }

  /** Number of bytes read from the socket so far. With TLS, these are encrypted bytes. */
  long bytesRead() {
    return bytesRead;
  }

  @Override
  public ExtendedHandle newHandle() {
    return new AllocatorHandle((ExtendedHandle) own.newHandle());
  }

  private final class AllocatorHandle implements ExtendedHandle {
    private final ExtendedHandle adaptive;

    AllocatorHandle(ExtendedHandle adaptive) {
      this.adaptive = adaptive;
    }

    @Override
    public ByteBuf allocate(ByteBufAllocator allocator) {
      return shared == null ? adaptive.allocate(allocator) : shared.nextBuffer();
    }

    @Override
    public void lastBytesRead(int bytes) {
      adaptive.lastBytesRead(bytes);
      if (bytes <= 0) return;
      ReceiveBufferAllocator.this.bytesRead += bytes;
      if (shared != null) shared.onFilled(bytes);
    }

    @Override
    public void reset(ChannelConfig config) {
      adaptive.reset(config);
    }

    @Override
    public void incMessagesRead(int count) {
      adaptive.incMessagesRead(count);
    }

    @Override
    public boolean continueReading() {
      return adaptive.continueReading();
    }

    @Override
    public boolean continueReading(UncheckedBooleanSupplier mayBeMore) {
      return adaptive.continueReading(mayBeMore);
    }

    @Override
    public int guess() {
      return adaptive.guess();
    }

    @Override
    public int lastBytesRead() {
      return adaptive.lastBytesRead();
    }

    @Override
    public void attemptedBytesRead(int bytes) {
      adaptive.attemptedBytesRead(bytes);
    }

    @Override
    public int attemptedBytesRead() {
      return adaptive.attemptedBytesRead();
    }

    @Override
    public void readComplete() {
      adaptive.readComplete();
    }
  }
}
