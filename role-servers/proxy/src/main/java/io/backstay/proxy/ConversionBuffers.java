package io.backstay.proxy;

import io.backstay.diff.SortedDiffWriter;
import io.backstay.platform.BufferPool;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/** The memory for one conversion. Its size is independent of the log interval. */
final class ConversionBuffers implements AutoCloseable {
  private static final int WRITE_BUFFER_BYTES = 1 << 20;

  private final BufferPool.Lease lease;
  private final int compressors;

  /**
   * @param lease at least {@link #bytes} in size; this object takes ownership
   * @param compressors number of compression threads
   */
  ConversionBuffers(BufferPool.Lease lease, int compressors) {
    this.lease = lease;
    this.compressors = compressors;
  }

  static int bytes(int compressors) {
    int all = WRITE_BUFFER_BYTES + (compressors + 1) * SortedDiffWriter.MEMORY_BYTES;
    int alignment = BufferPool.ALIGNMENT_BYTES;
    return (all + alignment - 1) / alignment * alignment;
  }

  /** Buffer that collects the wdiff's data before it is written to disk. */
  ByteBuffer writeBuffer() {
    return lease.buffer().slice(0, WRITE_BUFFER_BYTES);
  }

  /** Memory for one pack per compressor, plus the pack that is being filled. */
  List<ByteBuffer> packBuffers() {
    List<ByteBuffer> packs = new ArrayList<>();
    for (int i = 0; i <= compressors; i++)
      packs.add(
          lease
              .buffer()
              .slice(
                  WRITE_BUFFER_BYTES + i * SortedDiffWriter.MEMORY_BYTES,
                  SortedDiffWriter.MEMORY_BYTES));
    return packs;
  }

  @Override
  public void close() {
    lease.close();
  }
}
