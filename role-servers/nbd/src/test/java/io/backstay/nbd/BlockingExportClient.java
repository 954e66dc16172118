package io.backstay.nbd;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.ToIntFunction;

/** A client that waits for each answer. */
public final class BlockingExportClient {
  private final Export export;

  public BlockingExportClient(Export export) {
    this.export = export;
  }

  public int write(long offset, byte[] bytes, boolean durable) {
    ByteBuffer all = ByteBuffer.wrap(bytes);
    // Split into two buffers, as can happen with data from a network.
    int half = bytes.length / 3;
    List<ByteBuffer> parts = List.of(all.slice(0, half), all.slice(half, bytes.length - half));
    return call(callback -> export.write(offset, parts, bytes.length, durable, callback));
  }

  public int flush() {
    return call(export::flush);
  }

  public int trim(long offset, long length, boolean durable) {
    return call(callback -> export.trim(offset, length, durable, callback));
  }

  public int writeZeroes(long offset, long length, boolean keepSpace) {
    return call(callback -> export.writeZeroes(offset, length, keepSpace, false, false, callback));
  }

  public byte[] read(long offset, int length) {
    ByteBuffer into = ByteBuffer.allocateDirect(length);
    int error = call(callback -> export.read(offset, into, callback));
    if (error != 0) throw new IllegalStateException("errno " + error);
    byte[] bytes = new byte[length];
    into.get(0, bytes);
    return bytes;
  }

  private static int call(ToIntFunction<Export.ReplyCallback> request) {
    CompletableFuture<Integer> later = new CompletableFuture<>();
    int now = request.applyAsInt(later::complete);
    return now == Export.DEFERRED ? later.join() : now;
  }
}
