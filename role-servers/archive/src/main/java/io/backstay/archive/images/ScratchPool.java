package io.backstay.archive.images;

import io.backstay.archive.diffs.SharedCache;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.wire.Message.ImageChunk;
import java.nio.ByteBuffer;
import java.util.Deque;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.Semaphore;

/** A bounded pool of direct working memory, which is allocated on first use. */
final class ScratchPool {
  /** Room to align both ends of a read, and for a frame that grows when it is compressed. */
  private static final int SLACK_BYTES = 2 * Pages.BYTES;

  private static final int CACHED_FRAMES = 8;

  private final SharedCache<FrameKey, Optional<ByteBuffer>> frames =
      new SharedCache<>(CACHED_FRAMES, _ -> 1);
  private final Semaphore free;
  private final Deque<Scratch> idle = new ConcurrentLinkedDeque<>();

  /** The key includes the open device, so reopening a file bypasses the cache. */
  record FrameKey(BlockDevice device, long position) {}

  ScratchPool(int size) {
    this.free = new Semaphore(size, true);
  }

  /** Waits while all memory is in use, so a thread must not acquire twice. */
  Scratch acquire() {
    free.acquireUninterruptibly();
    return Objects.requireNonNullElseGet(idle.poll(), Scratch::new);
  }

  /** Each call returns a new, aligned view of a reused buffer, whose content is undefined. */
  final class Scratch implements AutoCloseable {
    private final ByteBuffer[] buffers = new ByteBuffer[4];

    ByteBuffer range() {
      return buffer(0, ImageChunk.RANGE_BYTES);
    }

    /** For the data that {@link #range} is compared with. */
    ByteBuffer secondRange() {
      return buffer(1, ImageChunk.RANGE_BYTES);
    }

    /** For bytes as they are in a file. Any read or write of a section overwrites it. */
    ByteBuffer io() {
      return buffer(2, ImageChunk.RANGE_BYTES + SLACK_BYTES);
    }

    ByteBuffer frame() {
      return buffer(3, Pages.FRAME_BYTES);
    }

    /**
     * Recently decompressed frames, on the heap. A damaged frame is cached as an empty Optional.
     */
    SharedCache<FrameKey, Optional<ByteBuffer>> frameCache() {
      return frames;
    }

    private ByteBuffer buffer(int index, int bytes) {
      if (buffers[index] == null) buffers[index] = BufferPool.allocateAligned(bytes);
      return buffers[index].duplicate();
    }

    @Override
    public void close() {
      idle.push(this);
      free.release();
    }
  }
}
