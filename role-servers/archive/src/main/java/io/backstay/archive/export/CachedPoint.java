package io.backstay.archive.export;

import io.backstay.nbd.Export;
import io.backstay.nbd.Export.Answer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;

/** Reads a point with a few threads, and caches its pages. */
final class CachedPoint {
  private final String name;
  private final PointReader reader;
  private final PageCache cache;
  private final ThreadPool crew;

  /**
   * @param name name for use in messages
   * @param reader closed together with this object
   */
  CachedPoint(String name, PointReader reader, PageCache cache, ThreadPool crew) {
    this.name = name;
    this.reader = reader;
    this.cache = cache;
    this.crew = crew;
    cache.reserve();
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

  ThreadPool crew() {
    return crew;
  }

  /** See {@link Export#read}. Called on the event loop. */
  int read(long offset, ByteBuffer into, Answer answer) {
    return cache.read(this, offset, into, answer);
  }

  /** Fills the buffer, blocking if necessary. Must not be called from a {@link #crew} thread. */
  void readWaiting(long offset, ByteBuffer into) throws IOException {
    CompletableFuture<Integer> later = new CompletableFuture<>();
    int result = read(offset, into, later::complete);
    if (result == Export.LATER) result = later.join();
    if (result != Export.DONE)
      throw new IOException(
          "cannot read %d bytes at offset %d of %s".formatted(into.remaining(), offset, name));
    into.position(into.limit());
  }

  /** Called after the last read. */
  void close() throws IOException, InterruptedException {
    crew.finish();
    cache.forget(this);
    reader.close();
  }
}
