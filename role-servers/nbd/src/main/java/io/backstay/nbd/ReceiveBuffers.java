package io.backstay.nbd;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;

/**
 * An event loop's socket read buffers. The unused end of a buffer is used for the next read on any
 * connection, so a small write that is waiting for its reply needs little memory.
 */
final class ReceiveBuffers implements AutoCloseable {
  private static final int CHUNK_BYTES = 1024 * 1024;
  private static final int READ_BYTES_MIN = 64 * 1024;

  /** Big enough to receive a large write in a few parts, yet fair to other connections. */
  private static final int READ_BYTES_MAX = 256 * 1024;

  private final ByteBuf noChunk = io.netty.buffer.Unpooled.EMPTY_BUFFER;
  private final ByteBufAllocator allocator;
  private ByteBuf chunk = noChunk;

  ReceiveBuffers(ByteBufAllocator allocator) {
    this.allocator = allocator;
  }

  /** Returns memory for one read. Call {@link #onFilled} before calling this again. */
  ByteBuf nextBuffer() {
    // No request references the old data now, so reuse the memory while it is in the CPU cache.
    if (chunk.refCnt() == 1) chunk.clear();
    if (chunk.writableBytes() < READ_BYTES_MIN) {
      chunk.release();
      chunk = allocator.directBuffer(CHUNK_BYTES, CHUNK_BYTES);
    }
    int bytes = Math.min(chunk.writableBytes(), READ_BYTES_MAX);
    return chunk.retainedSlice(chunk.writerIndex(), bytes).clear();
  }

  void onFilled(int bytes) {
    chunk.writerIndex(chunk.writerIndex() + bytes);
  }

  @Override
  public void close() {
    chunk.release();
    chunk = noChunk;
  }
}
