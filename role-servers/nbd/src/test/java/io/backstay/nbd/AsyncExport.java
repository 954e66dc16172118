package io.backstay.nbd;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.IntSupplier;

/** A volume in memory that answers every second request later, from its own thread. */
final class AsyncExport extends MemoryExport implements AutoCloseable {
  private final LinkedBlockingQueue<Runnable> work = new LinkedBlockingQueue<>();
  private final Thread worker = Thread.ofPlatform().daemon().start(this::work);
  private int requests;

  AsyncExport(String name, int sizeBytes) {
    super(name, sizeBytes);
  }

  private void work() {
    try {
      while (true) work.take().run();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private int atOnceOrLater(IntSupplier request, ReplyCallback callback) {
    // Queue behind waiting requests to keep the order: one client's requests may overlap.
    if (requests++ % 2 == 0 && work.isEmpty()) return request.getAsInt();
    work.add(() -> callback.complete(request.getAsInt()));
    return DEFERRED;
  }

  @Override
  public int read(long offset, ByteBuffer into, ReplyCallback callback) {
    return atOnceOrLater(() -> super.read(offset, into, callback), callback);
  }

  @Override
  public int write(
      long offset,
      List<ByteBuffer> data,
      int lengthBytes,
      boolean durable,
      ReplyCallback callback) {
    return atOnceOrLater(() -> super.write(offset, data, lengthBytes, durable, callback), callback);
  }

  @Override
  public int flush(ReplyCallback callback) {
    return atOnceOrLater(() -> DONE, callback);
  }

  @Override
  public int writeZeroes(
      long offset,
      long lengthBytes,
      boolean keepSpace,
      boolean onlyIfFast,
      boolean durable,
      ReplyCallback callback) {
    return atOnceOrLater(
        () -> super.writeZeroes(offset, lengthBytes, keepSpace, onlyIfFast, durable, callback),
        callback);
  }

  @Override
  public int extents(long offset, long lengthBytes, ExtentConsumer into, ReplyCallback callback) {
    return atOnceOrLater(() -> super.extents(offset, lengthBytes, into, callback), callback);
  }

  @Override
  public void close() {
    worker.interrupt();
  }
}
