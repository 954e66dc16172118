package io.backstay.vm;

import io.backstay.model.Bytes;
import io.backstay.model.MachinePreview;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.nbd.Errno;
import io.backstay.nbd.Export;
import io.backstay.nbd.Export.Extents;
import io.backstay.seam.Time;
import io.backstay.wire.BorrowCommand;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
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
 * A point that is read from archives on any host, over the group's TLS connections (rule V13). If
 * an archive fails, the next one that has the same moment is used. While none is reachable, reads
 * wait, so that a guest sees a delay rather than an error.
 */
final class BorrowedDisk implements Export {
  private static final Logger LOG = LoggerFactory.getLogger(BorrowedDisk.class);
  private static final Duration RETRY_AFTER = Duration.ofSeconds(1);

  /** More concurrent requests would each open a new connection. */
  private static final int REQUESTS_MAX = 4;

  private static final int SECTOR_BYTES = 512;

  private final Servers servers;
  private final Signed access;
  private final MachinePreview.Disk disk;
  private final String name;
  private final Time time;
  private final Semaphore requests = new Semaphore(REQUESTS_MAX);
  private volatile int current;
  private volatile Reply.BorrowedExtent known = new Reply.BorrowedExtent(0, 0, false);
  private volatile Optional<String> trouble = Optional.empty();
  private volatile boolean isClosed;

  /**
   * @param name of the export
   */
  BorrowedDisk(Servers servers, Signed access, MachinePreview.Disk disk, String name, Time time) {
    this.servers = servers;
    this.access = access;
    this.disk = disk;
    this.name = name;
    this.time = time;
  }

  /** The bytes of a small point, without its final hole. Tries each archive once. */
  byte[] beginning() throws RefusedException, IOException, InterruptedException {
    ByteBuffer all = ByteBuffer.allocate(0);
    for (long at = 0; at < disk.sizeBytes(); ) {
      Reply.BorrowedExtent extent = map(at);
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
  long dataBytes(long deadlineNanos) throws RefusedException, IOException, InterruptedException {
    long data = 0;
    for (long at = 0; at < disk.sizeBytes() && time.nanos() - deadlineNanos <= 0; ) {
      Reply.BorrowedExtent extent = map(at);
      if (!extent.hole()) data += extent.to() - at;
      at = extent.to();
    }
    return data;
  }

  /** Whether the point has no data in this range, which may extend beyond its end. */
  boolean isHole(long from, long to) throws IOException {
    try {
      for (long at = from; at < Math.min(to, disk.sizeBytes()); ) {
        Reply.BorrowedExtent cached = known;
        Reply.BorrowedExtent extent = cached.from() <= at && at < cached.to() ? cached : map(at);
        if (!extent.hole()) return false;
        at = extent.to();
      }
      return true;
    } catch (RefusedException e) {
      throw new IOException(e.getMessage(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while reading " + disk.volume());
    }
  }

  private void read(long offset, ByteBuffer into)
      throws RefusedException, IOException, InterruptedException {
    for (long at = offset; into.hasRemaining(); ) {
      long from = at;
      int length = Math.min(into.remaining(), BorrowCommand.PART_BYTES);
      Bytes bytes =
          ask(
                  gid -> new BorrowCommand.ReadBorrowed(access, disk.volume(), gid, from, length),
                  Reply.BorrowedBytes.class)
              .bytes();
      if (bytes.size() != length) throw new IOException("the archive sent a wrong number of bytes");
      into.put(bytes.view());
      at += length;
    }
  }

  private Reply.BorrowedExtent map(long offset)
      throws RefusedException, IOException, InterruptedException {
    Reply.BorrowedExtent extent =
        ask(
            gid -> new BorrowCommand.MapBorrowed(access, disk.volume(), gid, offset),
            Reply.BorrowedExtent.class);
    if (extent.from() != offset || extent.to() <= offset)
      throw new IOException("the archive described a wrong range");
    known = extent;
    return extent;
  }

  /**
   * @throws RefusedException if all archives refuse for good
   * @throws IOException if one of them may answer later
   */
  private <T extends Reply> T ask(LongFunction<Command> command, Class<T> expected)
      throws RefusedException, IOException, InterruptedException {
    List<String> passing = new ArrayList<>();
    RefusedException refused = null;
    for (int tried = 0, first = current; tried < disk.copies().size(); tried++) {
      int index = (first + tried) % disk.copies().size();
      MachinePreview.Copy copy = disk.copies().get(index);
      try {
        T reply = servers.ask(copy.archive(), command.apply(copy.gid()), expected);
        current = index;
        trouble = Optional.empty();
        return reply;
      } catch (RefusedException e) {
        if (e.refusal().code().advice() == RefusalCode.Advice.RETRY) passing.add(e.getMessage());
        refused = e;
      } catch (IOException e) {
        passing.add(e.getMessage());
      }
    }
    trouble = Optional.of(passing.isEmpty() ? refused.getMessage() : String.join("; ", passing));
    if (passing.isEmpty()) throw refused;
    throw new UnreachableException(String.join("; ", passing), null);
  }

  /** Why the last request failed; empty if it succeeded. */
  Optional<String> trouble() {
    return trouble;
  }

  /**
   * Ends waiting requests. Disconnect QEMU first, so that it repeats them instead of seeing errors.
   */
  void close() {
    isClosed = true;
  }

  private interface Request {
    void run() throws RefusedException, IOException, InterruptedException;
  }

  private int later(Request request, Answer answer) {
    time.fork(name, () -> answer.done(untilAnswered(request)));
    return LATER;
  }

  private int untilAnswered(Request request) {
    requests.acquireUninterruptibly();
    try {
      while (!isClosed)
        try {
          request.run();
          return DONE;
        } catch (IOException e) {
          time.sleep(RETRY_AFTER);
        }
    } catch (RefusedException | InterruptedException | RuntimeException e) {
      LOG.error("{} cannot be read from any archive", disk.volume(), e);
    } finally {
      requests.release();
    }
    return Errno.EIO;
  }

  @Override
  public int read(long offset, ByteBuffer into, Answer answer) {
    return later(() -> read(offset, into.duplicate()), answer);
  }

  /**
   * A hole is reported as unallocated, but not as zeroes. QEMU then skips it when it copies the
   * disk; otherwise, it would read every zero of a thin disk.
   */
  @Override
  public int extents(long offset, long lengthBytes, Extents into, Answer answer) {
    Reply.BorrowedExtent extent = known;
    if (offset < extent.from() || offset >= extent.to())
      return later(
          () -> {
            Reply.BorrowedExtent found = map(offset);
            into.add(found.to() - offset, found.hole(), false);
          },
          answer);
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
  public boolean readOnly() {
    return true;
  }

  @Override
  public int blockBytesMin() {
    return SECTOR_BYTES;
  }

  @Override
  public int write(
      long offset, List<ByteBuffer> data, int lengthBytes, boolean durable, Answer answer) {
    return Errno.EPERM;
  }

  @Override
  public int flush(Answer answer) {
    return DONE;
  }

  @Override
  public int trim(long offset, long lengthBytes, boolean durable, Answer answer) {
    return Errno.EPERM;
  }

  @Override
  public int zeroes(
      long offset,
      long lengthBytes,
      boolean keepSpace,
      boolean onlyIfFast,
      boolean durable,
      Answer answer) {
    return Errno.EPERM;
  }
}
