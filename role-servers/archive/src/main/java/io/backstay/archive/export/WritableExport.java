package io.backstay.archive.export;

import io.backstay.nbd.Errno;
import io.backstay.nbd.Export;
import io.backstay.seam.NoSpaceException;
import io.backstay.seam.Time;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A writable, copy-on-write export of a point. The point never changes; written data goes to a
 * {@link WriteLayer}.
 *
 * <pre>
 *   write, trim, zeroes   one thread, in the order of arrival, acknowledged once they would survive a process crash
 *   flush, or durable     another thread, once for all waiting requests
 *   read                  changed blocks from the layer, at once if they are in the page cache; the
 *                         others as in {@link PointExport}
 * </pre>
 */
final class WritableExport implements Export {
  private static final Logger LOG = LoggerFactory.getLogger(WritableExport.class);

  private final String name;
  private final String description;
  private final CachedPoint point;
  private final WriteLayer layer;
  private final ThreadPool writer;
  private final ThreadPool flusher;
  private final Flushes flushes;

  WritableExport(String name, String description, CachedPoint point, WriteLayer layer, Time time) {
    this.name = name;
    this.description = description;
    this.point = point;
    this.layer = layer;
    this.writer = new ThreadPool(time, name + "/write", 1);
    this.flusher = new ThreadPool(time, name + "/flush", 1);
    this.flushes = new Flushes(name, layer, flusher);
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
  public boolean readOnly() {
    return false;
  }

  @Override
  public int blockBytesMin() {
    return PointExport.blockBytesMin(sizeBytes());
  }

  // ---- changes

  private interface Change {
    void run() throws IOException;
  }

  @Override
  public int write(
      long offset, List<ByteBuffer> data, int lengthBytes, boolean durable, Answer answer) {
    return change(durable, answer, () -> layer.write(offset, data));
  }

  @Override
  public int trim(long offset, long lengthBytes, boolean durable, Answer answer) {
    return change(durable, answer, () -> layer.trim(offset, lengthBytes));
  }

  @Override
  public int zeroes(
      long offset,
      long lengthBytes,
      boolean keepSpace,
      boolean onlyIfFast,
      boolean durable,
      Answer answer) {
    if (!keepSpace) return trim(offset, lengthBytes, durable, answer);
    if (onlyIfFast) return Errno.ENOTSUP;
    return change(durable, answer, () -> layer.writeZeroes(offset, lengthBytes));
  }

  private int change(boolean durable, Answer answer, Change change) {
    writer.add(() -> {
      int error = errno(change);
      if (durable && error == DONE) flushes.add(answer);
      else answer.done(error);
    });
    return LATER;
  }

  private int errno(Change change) {
    try {
      change.run();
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
  public int flush(Answer answer) {
    flushes.add(answer);
    return LATER;
  }

  // ---- reading

  @Override
  public int read(long offset, ByteBuffer into, Answer answer) {
    long end = ChangeMap.blocksOf(offset + into.remaining());
    Optional<ChangedBlocks> known = layer.map().inMemory(offset / ChangeMap.CHANGED_BLOCK, end);
    if (known.isPresent()) return read(offset, into, known.get(), answer);
    point.crew().add(() -> readLater(offset, into, answer));
    return LATER;
  }

  /** For reads that must first load the map of changed blocks from disk. */
  private void readLater(long offset, ByteBuffer into, Answer answer) {
    int[] result = {LATER};
    int error =
        errno(() -> result[0] = read(offset, into, changed(offset, into.remaining()), answer));
    if (error != DONE) answer.done(error);
    else if (result[0] != LATER) answer.done(result[0]);
  }

  private ChangedBlocks changed(long offset, long lengthBytes) throws IOException {
    return layer
        .map()
        .in(offset / ChangeMap.CHANGED_BLOCK, ChangeMap.blocksOf(offset + lengthBytes));
  }

  private int read(long offset, ByteBuffer into, ChangedBlocks blocks, Answer answer) {
    SplitRequest gather = new SplitRequest(answer);
    pieces(
        offset,
        into.remaining(),
        blocks,
        (from, to, changed) -> {
          int at = into.position() + (int) (from - offset);
          ByteBuffer piece = into.slice(at, (int) (to - from));
          gather.said(
              changed
                  ? readChanged(from, piece, gather.part())
                  : point.read(from, piece, gather.part()));
        });
    return gather.result();
  }

  private int readChanged(long from, ByteBuffer into, Answer part) {
    try {
      if (layer.readNow(from, into)) return DONE;
    } catch (IOException e) {
      LOG.error("export {}: a read at offset {} failed", name, from, e);
      return Errno.EIO;
    }
    point.crew().add(() -> part.done(errno(() -> layer.read(from, into))));
    return LATER;
  }

  /** Receives the parts of a range in order. */
  private interface Pieces<E extends Exception> {
    void add(long from, long to, boolean changed) throws E;
  }

  private static <E extends Exception> void pieces(
      long offset, long lengthBytes, ChangedBlocks blocks, Pieces<E> into) throws E {
    long end = offset + lengthBytes;
    long endBlock = ChangeMap.blocksOf(end);
    for (long at = offset; at < end; ) {
      long block = at / ChangeMap.CHANGED_BLOCK;
      boolean changed = blocks.isChanged(block);
      long next =
          changed ? blocks.nextUnchanged(block, endBlock) : blocks.nextChanged(block, endBlock);
      long to = Math.min(end, next * ChangeMap.CHANGED_BLOCK);
      into.add(at, to, changed);
      at = to;
    }
  }

  @Override
  public int extents(long offset, long lengthBytes, Extents into, Answer answer) {
    long length = Math.min(lengthBytes, ExtentWalk.RANGE_BYTES_MAX);
    point.crew().add(() -> answer.done(errno(() -> tell(offset, length, into))));
    return LATER;
  }

  private void tell(long offset, long lengthBytes, Extents into) throws IOException {
    pieces(
        offset,
        lengthBytes,
        changed(offset, lengthBytes),
        (from, to, changed) -> {
          if (changed) ExtentWalk.tell(layer, from, to, into);
          else ExtentWalk.tell(point.reader(), from, to, into);
        });
  }

  /** Waits for running requests to finish. Call only after the last request has been submitted. */
  void finish() throws InterruptedException {
    writer.finish();
    flusher.finish();
  }
}
