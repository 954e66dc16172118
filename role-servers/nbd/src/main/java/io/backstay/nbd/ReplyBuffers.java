package io.backstay.nbd;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;

/**
 * Reply buffers shared by all connections of one event loop. Consecutive replies to one connection
 * are contiguous, so a single system call sends them. A <em>run</em> is a contiguous sequence of
 * unsent replies.
 */
final class ReplyBuffers implements AutoCloseable {
  private static final int CHUNK_BYTES = 256 * 1024;

  /** Larger replies get their own buffers. */
  static final int REPLY_BYTES_MAX = CHUNK_BYTES / 4;

  private final ByteBuf noChunk = io.netty.buffer.Unpooled.EMPTY_BUFFER;
  private final ByteBufAllocator allocator;
  private ByteBuf chunk = noChunk;
  private ReplyWriter owner;
  private int runStart;

  ReplyBuffers(ByteBufAllocator allocator) {
    this.allocator = allocator;
  }

  /** The current chunk, with at least this many free bytes after its writer index. */
  ByteBuf bufferFor(ReplyWriter connection, int bytes) {
    if (owner != connection) enqueuePending();
    if (chunk.writableBytes() < bytes) {
      enqueuePending();
      chunk.release();
      chunk = allocator.directBuffer(CHUNK_BYTES, CHUNK_BYTES);
      runStart = 0;
    }
    owner = connection;
    return chunk;
  }

  /** Reserves the next bytes of the chunk for a deferred reply. */
  ByteBuf reserve(int bytes) {
    enqueuePending();
    int start = chunk.writerIndex();
    ByteBuf reserved = chunk.retainedSlice(start, bytes);
    chunk.writerIndex(start + bytes);
    runStart = start + bytes;
    return reserved;
  }

  /** Appends the current run to its socket's queue, which may send it later. */
  void enqueuePending() {
    int end = chunk.writerIndex();
    if (owner != null && end > runStart) {
      owner.write(chunk.retainedSlice(runStart, end - runStart));
    }
    runStart = end;
    owner = null;
  }

  /** If all data has been sent, reuses the chunk while it is still in the CPU cache. */
  void onFlushed() {
    if (owner != null || chunk.refCnt() != 1) return;
    chunk.clear();
    runStart = 0;
  }

  @Override
  public void close() {
    chunk.release();
    chunk = noChunk;
  }
}
