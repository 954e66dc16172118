package io.backstay.archive.export;

import io.backstay.nbd.Export;
import io.backstay.nbd.Export.ReplyCallback;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;

/** Reads a point with a few threads, and caches its pages. */
final class CachedPointReader {
  private final String name;
  private final PointReader reader;
  private final PageCache cache;
  private final ExportExecutor executor;

  /**
   * @param name name for use in messages
   * @param reader closed together with this object
   */
  CachedPointReader(String name, PointReader reader, PageCache cache, ExportExecutor executor) {
    this.name = name;
    this.reader = reader;
    this.cache = cache;
    this.executor = executor;
    cache.allocate();
  }

  String name() {
    return name;
  }

  long sizeBytes() {
    return reader.sizeBytes();
  }

  PointReader reader() {
    return reader;
  }

  ExportExecutor executor() {
    return executor;
  }

  /** See {@link Export#read}. Called on the event loop. */
  int read(long offset, ByteBuffer into, ReplyCallback callback) {
    return cache.read(this, offset, into, callback);
  }

  /**
   * Fills the buffer, blocking if necessary. Must not be called from a {@link #executor} thread.
   */
  void readBlocking(long offset, ByteBuffer into) throws IOException {
    CompletableFuture<Integer> later = new CompletableFuture<>();
    int result = read(offset, into, later::complete);
    if (result == Export.DEFERRED) result = later.join();
    if (result != Export.DONE)
      throw new IOException(
          "cannot read %d bytes at offset %d of %s".formatted(into.remaining(), offset, name));
    into.position(into.limit());
  }

  /** Called after the last read. */
  void close() throws IOException, InterruptedException {
    executor.awaitIdle();
    cache.invalidate(this);
    reader.close();
  }
}
