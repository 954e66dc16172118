package io.backstay.transfer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import io.backstay.wire.Message.ImageChunk;
import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class RangePrefetcherTest {
  private final BufferPool pool = new BufferPool(RangePrefetcher.AHEAD + 2, ImageChunk.RANGE_BYTES);

  /** Eight ranges. The search for the fourth one fails. */
  private record FailingSource(Throwable cause) implements RangeSource {
    @Override
    public long sizeBytes() {
      return 8L * ImageChunk.RANGE_BYTES;
    }

    @Override
    public long nextDataOffset(long offset) throws IOException {
      if (offset < 3L * ImageChunk.RANGE_BYTES) return offset;
      if (cause instanceof Error error) throw error;
      if (cause instanceof RuntimeException unexpected) throw unexpected;
      throw (IOException) cause;
    }

    @Override
    public ImageRange read(long offset, BufferPool.Lease lease) {
      lease.close();
      return new ImageRange.Zeroes(offset, ImageChunk.RANGE_BYTES);
    }
  }

  /**
   * The next range must fail. It must not look like the end of the image, and must not go missing:
   * a backup once waited for it forever.
   */
  @Test
  @Timeout(20)
  void aReadFailureReachesTheCallerWaitingForTheNextRange() throws Exception {
    for (Throwable cause :
        new Throwable[] {
          new IOException("bad sector"),
          new IllegalStateException("a bug"),
          new OutOfMemoryError("direct buffer memory")
        }) {
      try (RangePrefetcher prefetch =
          new RangePrefetcher(Env.system(), pool, new FailingSource(cause), 0)) {
        for (int i = 0; i < 3; i++) assertThat(prefetch.next()).isPresent();
        assertThatThrownBy(prefetch::next).hasMessageContaining(cause.getMessage());
      }
    }
  }
}
