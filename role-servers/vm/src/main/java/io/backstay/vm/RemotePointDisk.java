package io.backstay.vm;

import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.model.SignedContent;
import io.backstay.model.VmRestorePreview;
import io.backstay.nbd.Errno;
import io.backstay.nbd.Export;
import io.backstay.nbd.Export.ExtentConsumer;
import io.backstay.platform.Env;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.wire.VmRestoreReadCommand;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.function.LongFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A point that is read from archives on any host, over the group's TLS connections. If an archive
 * fails, the next one that has the same moment is used. While none is reachable, reads wait, so
 * that a guest sees a delay rather than an error.
 */
final class RemotePointDisk implements Export {
  private static final Logger LOG = LoggerFactory.getLogger(RemotePointDisk.class);
  private static final Duration RETRY_AFTER = Duration.ofSeconds(1);

  /** More concurrent requests would each open a new connection. */
  private static final int REQUESTS_MAX = 4;

  private static final int SECTOR_BYTES = 512;

  private final ServerRpc servers;
  private final SignedContent access;
  private final VmRestorePreview.Disk disk;
  private final String name;
  private final Env env;
  private final Semaphore requests = new Semaphore(REQUESTS_MAX);
  private volatile int current;
  private volatile Reply.RemoteExtent known = new Reply.RemoteExtent(0, 0, false);
  private volatile Optional<String> lastError = Optional.empty();
  private volatile boolean isClosed;

  /**
   * @param name of the export
   */
  RemotePointDisk(
      ServerRpc servers, SignedContent access, VmRestorePreview.Disk disk, String name, Env env) {
    this.servers = servers;
    this.access = access;
    this.disk = disk;
    this.name = name;
    this.env = env;
  }

  /** The bytes of a small point, without its final hole. Tries each archive once. */
  byte[] readUpToFinalHole() throws BackstayException, IOException, InterruptedException {
    ByteBuffer all = ByteBuffer.allocate(0);
    for (long at = 0; at < disk.sizeBytes(); ) {
      Reply.RemoteExtent extent = map(at);
      int end = Math.toIntExact(Math.min(extent.to(), disk.sizeBytes()));
      if (!extent.hole()) {
        all = ByteBuffer.wrap(Arrays.copyOf(all.array(), end)).position((int) at);
        read(at, all);
      }
      at = end;
    }
    return all.array();
  }

  /**
   * Counts the allocated bytes of the disk. Stops at the deadline, so the result may be too low.
   */
  long countAllocatedBytes(long deadlineNanos)
      throws BackstayException, IOException, InterruptedException {
    long data = 0;
    for (long at = 0; at < disk.sizeBytes() && env.nanoTime() - deadlineNanos <= 0; ) {
      Reply.RemoteExtent extent = map(at);
      if (!extent.hole()) data += extent.to() - at;
      at = extent.to();
    }
    return data;
  }

  /** Whether the point has no data in this range, which may extend beyond its end. */
  boolean isHole(long from, long to) throws IOException {
    try {
      for (long at = from; at < Math.min(to, disk.sizeBytes()); ) {
        Reply.RemoteExtent cached = known;
        Reply.RemoteExtent extent = cached.from() <= at && at < cached.to() ? cached : map(at);
        if (!extent.hole()) return false;
        at = extent.to();
      }
      return true;
    } catch (BackstayException e) {
      throw new IOException(e.getMessage(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while reading " + disk.volume());
    }
  }

  private void read(long offset, ByteBuffer into)
      throws BackstayException, IOException, InterruptedException {
    for (long at = offset; into.hasRemaining(); ) {
      long from = at;
      int length = Math.min(into.remaining(), VmRestoreReadCommand.PART_BYTES);
      Bytes bytes =
          call(
                  gid ->
                      new VmRestoreReadCommand.ReadRemoteBytes(
                          access, disk.volume(), gid, from, length),
                  Reply.RemoteBytes.class)
              .bytes();
      if (bytes.size() != length) throw new IOException("the archive sent a wrong number of bytes");
      into.put(bytes.view());
      at += length;
    }
  }

  private Reply.RemoteExtent map(long offset)
      throws BackstayException, IOException, InterruptedException {
    Reply.RemoteExtent extent =
        call(
            gid -> new VmRestoreReadCommand.FindRemoteExtent(access, disk.volume(), gid, offset),
            Reply.RemoteExtent.class);
    if (extent.from() != offset || extent.to() <= offset)
      throw new IOException("the archive described a wrong range");
    known = extent;
    return extent;
  }

  /**
   * @throws BackstayException if all archives refuse for good
   * @throws IOException if one of them may answer later
   */
  private <T extends Reply> T call(LongFunction<Command> command, Class<T> expected)
      throws BackstayException, IOException, InterruptedException {
    List<String> passing = new ArrayList<>();
    BackstayException refused = null;
    for (int tried = 0, first = current; tried < disk.copies().size(); tried++) {
      int index = (first + tried) % disk.copies().size();
      VmRestorePreview.SourcePoint sourcePoint = disk.copies().get(index);
      try {
        T reply = servers.query(sourcePoint.archive(), command.apply(sourcePoint.gid()), expected);
        current = index;
        lastError = Optional.empty();
        return reply;
      } catch (BackstayException e) {
        if (e.error().code().retryAdvice() == ErrorCode.RetryAdvice.RETRY)
          passing.add(e.getMessage());
        refused = e;
      } catch (IOException e) {
        passing.add(e.getMessage());
      }
    }
    lastError = Optional.of(passing.isEmpty() ? refused.getMessage() : String.join("; ", passing));
    if (passing.isEmpty()) throw refused;
    throw new UnreachableException(String.join("; ", passing), null);
  }

  /** Why the last request failed; empty if it succeeded. */
  Optional<String> lastError() {
    return lastError;
  }

  /**
   * Ends waiting requests. Disconnect QEMU first, so that it repeats them instead of seeing errors.
   */
  void close() {
    isClosed = true;
  }

  private interface ArchiveReadAction {
    void run() throws BackstayException, IOException, InterruptedException;
  }

  private int runAsync(ArchiveReadAction readAction, ReplyCallback callback) {
    env.startVirtualThread(name, () -> callback.complete(runWithRetry(readAction)));
    return DEFERRED;
  }

  private int runWithRetry(ArchiveReadAction readAction) {
    requests.acquireUninterruptibly();
    try {
      while (!isClosed)
        try {
          readAction.run();
          return DONE;
        } catch (IOException e) {
          env.sleep(RETRY_AFTER);
        }
    } catch (BackstayException | InterruptedException | RuntimeException e) {
      LOG.error("{} cannot be read from any archive", disk.volume(), e);
    } finally {
      requests.release();
    }
    return Errno.EIO;
  }

  @Override
  public int read(long offset, ByteBuffer into, ReplyCallback callback) {
    return runAsync(() -> read(offset, into.duplicate()), callback);
  }

  /**
   * A hole is reported as unallocated, but not as zeroes. QEMU then skips it when it copies the
   * disk; otherwise, it would read every zero of a thin disk.
   */
  @Override
  public int extents(long offset, long lengthBytes, ExtentConsumer into, ReplyCallback callback) {
    Reply.RemoteExtent extent = known;
    if (offset < extent.from() || offset >= extent.to())
      return runAsync(
          () -> {
            Reply.RemoteExtent found = map(offset);
            into.add(found.to() - offset, found.hole(), false);
          },
          callback);
    into.add(extent.to() - offset, extent.hole(), false);
    return DONE;
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public String description() {
    return "a point of " + disk.volume();
  }

  @Override
  public long sizeBytes() {
    return disk.sizeBytes();
  }

  @Override
  public boolean isReadOnly() {
    return true;
  }

  @Override
  public int blockBytesMin() {
    return SECTOR_BYTES;
  }

  @Override
  public int write(
      long offset,
      List<ByteBuffer> data,
      int lengthBytes,
      boolean durable,
      ReplyCallback callback) {
    return Errno.EPERM;
  }

  @Override
  public int flush(ReplyCallback callback) {
    return DONE;
  }

  @Override
  public int trim(long offset, long lengthBytes, boolean durable, ReplyCallback callback) {
    return Errno.EPERM;
  }

  @Override
  public int writeZeroes(
      long offset,
      long lengthBytes,
      boolean keepSpace,
      boolean onlyIfFast,
      boolean durable,
      ReplyCallback callback) {
    return Errno.EPERM;
  }
}
