package io.backstay.archive.export;

import io.backstay.nbd.Errno;
import io.backstay.nbd.Export;
import io.backstay.platform.Env;
import io.backstay.platform.NoSpaceException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A writable, copy-on-write export of a point. The point never changes; written data goes to a
 * {@link CopyOnWriteLayer}.
 *
 * <pre>
 *   write, trim, zeroes   one thread, in the order of arrival, acknowledged once they would survive a process crash
 *   flush, or durable     another thread, once for all waiting requests
 *   read                  changed blocks from the layer, at once if they are in the page cache; the
 *                         others as in {@link ReadOnlyExport}
 * </pre>
 */
final class WritableExport implements Export {
  private static final Logger LOG = LoggerFactory.getLogger(WritableExport.class);

  private final String name;
  private final String description;
  private final CachedPointReader point;
  private final CopyOnWriteLayer layer;
  private final ExportExecutor writer;
  private final ExportExecutor flusher;
  private final FlushCoalescer flushes;

  WritableExport(
      String name, String description, CachedPointReader point, CopyOnWriteLayer layer, Env env) {
    this.name = name;
    this.description = description;
    this.point = point;
    this.layer = layer;
    this.writer = new ExportExecutor(env, name + "/write", 1);
    this.flusher = new ExportExecutor(env, name + "/flush", 1);
    this.flushes = new FlushCoalescer(name, layer, flusher);
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public String description() {
    return description;
  }

  @Override
  public long sizeBytes() {
    return point.sizeBytes();
  }

  @Override
  public boolean isReadOnly() {
    return false;
  }

  @Override
  public int blockBytesMin() {
    return ReadOnlyExport.blockBytesMin(sizeBytes());
  }

  // ---- changes

  private interface WriteAction {
    void run() throws IOException;
  }

  @Override
  public int write(
      long offset,
      List<ByteBuffer> data,
      int lengthBytes,
      boolean durable,
      ReplyCallback callback) {
    return submitChange(durable, callback, () -> layer.write(offset, data));
  }

  @Override
  public int trim(long offset, long lengthBytes, boolean durable, ReplyCallback callback) {
    return submitChange(durable, callback, () -> layer.trim(offset, lengthBytes));
  }

  @Override
  public int writeZeroes(
      long offset,
      long lengthBytes,
      boolean keepSpace,
      boolean onlyIfFast,
      boolean durable,
      ReplyCallback callback) {
    if (!keepSpace) return trim(offset, lengthBytes, durable, callback);
    if (onlyIfFast) return Errno.ENOTSUP;
    return submitChange(durable, callback, () -> layer.writeZeroes(offset, lengthBytes));
  }

  private int submitChange(boolean durable, ReplyCallback callback, WriteAction writeAction) {
    writer.submit(() -> {
      int error = errno(writeAction);
      if (durable && error == DONE) flushes.submit(callback);
      else callback.complete(error);
    });
    return DEFERRED;
  }

  private int errno(WriteAction writeAction) {
    try {
      writeAction.run();
      return DONE;
    } catch (NoSpaceException e) {
      LOG.warn("export {}: a write failed", name, e);
      return Errno.ENOSPC;
    } catch (IOException | RuntimeException e) {
      LOG.error("export {}: a write failed", name, e);
      return Errno.EIO;
    }
  }

  @Override
  public int flush(ReplyCallback callback) {
    flushes.submit(callback);
    return DEFERRED;
  }

  // ---- reading

  @Override
  public int read(long offset, ByteBuffer into, ReplyCallback callback) {
    long end = ChangeMap.blockCount(offset + into.remaining());
    Optional<ChangedBlocks> known =
        layer.map().changedBlocksIfCached(offset / ChangeMap.BLOCK_BYTES, end);
    if (known.isPresent()) return read(offset, into, known.get(), callback);
    point.executor().submit(() -> readAsync(offset, into, callback));
    return DEFERRED;
  }

  /** For reads that must first load the map of changed blocks from disk. */
  private void readAsync(long offset, ByteBuffer into, ReplyCallback callback) {
    int[] result = {DEFERRED};
    int error =
        errno(() -> result[0] = read(offset, into, changed(offset, into.remaining()), callback));
    if (error != DONE) callback.complete(error);
    else if (result[0] != DEFERRED) callback.complete(result[0]);
  }

  private ChangedBlocks changed(long offset, long lengthBytes) throws IOException {
    return layer
        .map()
        .changedBlocks(offset / ChangeMap.BLOCK_BYTES, ChangeMap.blockCount(offset + lengthBytes));
  }

  private int read(long offset, ByteBuffer into, ChangedBlocks blocks, ReplyCallback callback) {
    SplitRequestCollector gather = new SplitRequestCollector(callback);
    forEachPiece(
        offset,
        into.remaining(),
        blocks,
        (from, to, changed) -> {
          int at = into.position() + (int) (from - offset);
          ByteBuffer piece = into.slice(at, (int) (to - from));
          gather.onPartReturned(
              changed
                  ? readChanged(from, piece, gather.addPart())
                  : point.read(from, piece, gather.addPart()));
        });
    return gather.result();
  }

  private int readChanged(long from, ByteBuffer into, ReplyCallback part) {
    try {
      if (layer.readCached(from, into)) return DONE;
    } catch (IOException e) {
      LOG.error("export {}: a read at offset {} failed", name, from, e);
      return Errno.EIO;
    }
    point.executor().submit(() -> part.complete(errno(() -> layer.read(from, into))));
    return DEFERRED;
  }

  /** Receives the parts of a range in order. */
  private interface SubrangeConsumer<E extends Exception> {
    void accept(long from, long to, boolean changed) throws E;
  }

  private static <E extends Exception> void forEachPiece(
      long offset, long lengthBytes, ChangedBlocks blocks, SubrangeConsumer<E> into) throws E {
    long end = offset + lengthBytes;
    long endBlock = ChangeMap.blockCount(end);
    for (long at = offset; at < end; ) {
      long block = at / ChangeMap.BLOCK_BYTES;
      boolean changed = blocks.isChanged(block);
      long next =
          changed ? blocks.nextUnchanged(block, endBlock) : blocks.nextChanged(block, endBlock);
      long to = Math.min(end, next * ChangeMap.BLOCK_BYTES);
      into.accept(at, to, changed);
      at = to;
    }
  }

  @Override
  public int extents(long offset, long lengthBytes, ExtentConsumer into, ReplyCallback callback) {
    long length = Math.min(lengthBytes, ExtentWalker.RANGE_BYTES_MAX);
    point
        .executor()
        .submit(() -> callback.complete(errno(() -> reportExtents(offset, length, into))));
    return DEFERRED;
  }

  private void reportExtents(long offset, long lengthBytes, ExtentConsumer into)
      throws IOException {
    forEachPiece(
        offset,
        lengthBytes,
        changed(offset, lengthBytes),
        (from, to, changed) -> {
          if (changed) ExtentWalker.reportExtents(layer, from, to, into);
          else ExtentWalker.reportExtents(point.reader(), from, to, into);
        });
  }

  /** Waits for running requests to finish. Call only after the last request has been submitted. */
  void awaitIdle() throws InterruptedException {
    writer.awaitIdle();
    flusher.awaitIdle();
  }
}
