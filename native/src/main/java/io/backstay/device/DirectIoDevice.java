package io.backstay.device;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.DeviceProvider.CacheMode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A file or block device that is read and written with direct IO if possible.
 *
 * <p><b>Two paths to the same data.</b> Complete aligned blocks use an {@link InterruptSafeChannel}
 * with O_DIRECT. The JDK's channel is as fast as a raw system call, and a virtual thread that
 * blocks in it does not stall other threads. Direct IO cannot access a partial block at the end, so
 * that block uses the page cache and the {@link LinuxFile}. The two paths never access the same
 * page, except for the last page of a growing device, which the kernel keeps consistent. The
 * LinuxFile also does all other work (flush, holes, size).
 *
 * <p><b>Alignment.</b> The JDK requires alignment to the file system's fragment size, and a block
 * device requires at least sector alignment. The result is 4096 nearly everywhere. If direct IO is
 * not possible, or needs more than 4096, all IO uses the page cache with alignment 1.
 *
 * <p><b>Flush</b> is fdatasync, which covers the data of both paths, the size and allocations, and
 * the disk's own cache. A failure is reported, and the flush is not retried here.
 */
final class DirectIoDevice implements BlockDevice {
  private static final int ALIGNMENT_BYTES_MAX = BufferPool.ALIGNMENT_BYTES;

  /** If there is no faster way, zeroes are written in chunks of this size. */
  private static final int ZERO_BYTES = 1 << 20;

  /**
   * The page cache stores a write in folios as large as the write, and ext4 checks every block of a
   * folio on each later write to that folio. Using 1 MiB here would make later 4 KiB writes four
   * times slower.
   */
  private static final int CACHED_WRITE_BYTES_MAX = 32 << 10;

  enum OpenMode {
    READ_ONLY,
    WRITABLE
  }

  private final LinuxFile file;
  private final OpenMode openMode;
  private final AtomicLong sizeBytes;
  private final int alignmentBytes;
  private final InterruptSafeChannel channel;

  private DirectIoDevice(
      LinuxFile file,
      OpenMode openMode,
      long sizeBytes,
      int alignmentBytes,
      InterruptSafeChannel channel) {
    this.file = file;
    this.openMode = openMode;
    this.sizeBytes = new AtomicLong(sizeBytes);
    this.alignmentBytes = alignmentBytes;
    this.channel = channel;
  }

  /**
   * Takes ownership of the file. It is closed with the device, or immediately if this call fails.
   */
  static DirectIoDevice wrap(LinuxFile file, VolumeBackingKind kind, OpenMode openMode)
      throws IOException {
    return wrap(file, kind, openMode, CacheMode.DIRECT);
  }

  static DirectIoDevice wrap(
      LinuxFile file, VolumeBackingKind kind, OpenMode openMode, CacheMode caching)
      throws IOException {
    try {
      long sizeBytes = file.sizeBytes();
      int alignment = caching == CacheMode.CACHED ? 1 : alignment(file, kind);
      if (alignment > 1) {
        try {
          InterruptSafeChannel direct = channel(file, openMode, directOption());
          return new DirectIoDevice(file, openMode, sizeBytes, alignment, direct);
        } catch (FileSystemException | UnsupportedOperationException e) {
          // Assume that the file system does not support direct IO. Any other error will recur in
          // the next call.
        }
      }
      return new DirectIoDevice(file, openMode, sizeBytes, 1, channel(file, openMode));
    } catch (IOException | RuntimeException e) {
      file.close();
      throw e;
    }
  }

  @Override
  public long sizeBytes() {
    return sizeBytes.get();
  }

  @Override
  public long refreshSize() throws IOException {
    return sizeBytes.accumulateAndGet(file.sizeBytes(), Math::max);
  }

  @Override
  public void extend(long newSizeBytes) throws IOException {
    requireWritable();
    requireNoShrink(refreshSize(), newSizeBytes);
    file.resize(newSizeBytes);
    refreshSize();
  }

  /** The end of the last complete block; only a partial block can follow. */
  private long directEnd() {
    return sizeBytes() & -alignmentBytes;
  }

  @Override
  public int alignmentBytes() {
    return alignmentBytes;
  }

  @Override
  public void read(long offset, ByteBuffer into) throws IOException {
    requireRange(offset, into);
    long end = offset + into.remaining();
    while (into.hasRemaining()) {
      long at = end - into.remaining();
      int got = at < directEnd() ? readBlocks(at, into) : file.read(at, into);
      if (got <= 0) {
        throw new IOException(
            "cannot read %d bytes at offset %d of %s: its size is now %d bytes, but was %d when it was opened"
                .formatted(into.remaining(), at, file.path(), file.sizeBytes(), sizeBytes()));
      }
    }
  }

  @Override
  public boolean readCached(long offset, ByteBuffer into) throws IOException {
    requireRange(offset, into);
    return alignmentBytes == 1 && file.readCached(offset, into);
  }

  @Override
  public void write(long offset, ByteBuffer from) throws IOException {
    requireWritable();
    requireRange(offset, from);
    long end = offset + from.remaining();
    while (from.hasRemaining()) {
      long at = end - from.remaining();
      if (at < directEnd()) writeBlocks(at, from);
      else file.write(at, from);
    }
    // Start writeback now, which costs nothing. Otherwise, a flush would have to write
    // gigabytes at once.
    if (end - offset > CACHED_WRITE_BYTES_MAX) startWriteback(offset, end - offset);
  }

  @Override
  public void startWriteback(long offset, long lengthBytes) throws IOException {
    requireRange(offset, lengthBytes);
    if (alignmentBytes == 1) file.startWriteback(offset, lengthBytes);
  }

  @Override
  public void zero(long offset, long lengthBytes) throws IOException {
    requireWritable();
    requireRange(offset, lengthBytes);
    if (lengthBytes > 0 && !file.zero(offset, lengthBytes)) writeZeroes(offset, lengthBytes);
  }

  @Override
  public long nextDataOffset(long offset) throws IOException {
    requireRange(offset, 0);
    long end = sizeBytes();
    long next = file.nextDataOffset(offset, end);
    return next >= end ? end : next & -alignmentBytes;
  }

  @Override
  public void flush() throws IOException {
    file.flush();
  }

  @Override
  public void close() throws IOException {
    try (file) {
      channel.close();
    }
  }

  @Override
  public String toString() {
    return file.path();
  }

  /** Reads complete blocks. Returns the number of bytes. */
  private int readBlocks(long offset, ByteBuffer into) throws IOException {
    ByteBuffer blocks = blocks(offset, into);
    int got;
    try {
      got =
          alignmentBytes > 1
              ? channel.read(blocks, offset)
              : NativeCallExecutor.call(() -> channel.read(blocks, offset));
    } catch (IOException e) {
      throw withFirstBadBlock(offset, blocks, e);
    }
    // The file has shrunk, and the read ended within a block. The next read starts again at that
    // block.
    int whole = got & -alignmentBytes;
    into.position(into.position() + Math.max(0, whole));
    return got < 0 ? got : whole;
  }

  private void writeBlocks(long offset, ByteBuffer from) throws IOException {
    ByteBuffer blocks = blocks(offset, from);
    if (alignmentBytes == 1) blocks.limit(Math.min(CACHED_WRITE_BYTES_MAX, blocks.limit()));
    int whole = channel.write(blocks, offset) & -alignmentBytes;
    if (whole == 0 && blocks.remaining() > 0) {
      throw new IOException(
          "cannot write %d bytes at offset %d of %s: less than one block (%d bytes) was written"
              .formatted(blocks.remaining(), offset, file.path(), alignmentBytes));
    }
    from.position(from.position() + whole);
  }

  private ByteBuffer blocks(long offset, ByteBuffer buffer) {
    int length = (int) Math.min(buffer.remaining(), directEnd() - offset);
    return buffer.slice(buffer.position(), length);
  }

  /** Finds the first bad block of a failed read (up to 1 MiB), so that the error can name it. */
  private IOException withFirstBadBlock(long offset, ByteBuffer blocks, IOException failure) {
    int step = ALIGNMENT_BYTES_MAX;
    for (int at = 0; blocks.remaining() > step && at < blocks.limit(); at += step) {
      int length = Math.min(step, blocks.limit() - at);
      try {
        channel.read(blocks.slice(at, length), offset + at);
      } catch (IOException e) {
        e.addSuppressed(failure);
        return e;
      }
    }
    return failure;
  }

  private void writeZeroes(long offset, long lengthBytes) throws IOException {
    ByteBuffer zeroes = BufferPool.allocateAligned((int) Math.min(ZERO_BYTES, lengthBytes));
    long end = offset + lengthBytes;
    for (long at = offset; at < end; at += ZERO_BYTES) {
      write(at, zeroes.clear().limit((int) Math.min(zeroes.capacity(), end - at)));
    }
  }

  private void requireWritable() {
    if (openMode == OpenMode.READ_ONLY)
      throw new IllegalStateException(file.path() + " was opened read-only");
  }

  /** The alignment for direct IO. Returns 1 if the device needs more than is supported here. */
  private static int alignment(LinuxFile file, VolumeBackingKind kind) throws IOException {
    long fragment = file.fragmentBytes();
    long needed =
        kind == VolumeBackingKind.BLOCK_DEVICE ? Math.max(fragment, file.sectorBytes()) : fragment;
    return Long.bitCount(needed) == 1 && needed <= ALIGNMENT_BYTES_MAX ? (int) needed : 1;
  }

  /**
   * The JDK's only option for direct IO, in an exported package of jdk.unsupported. It is loaded by
   * name, because a direct reference causes a javac warning that cannot be suppressed.
   */
  private static OpenOption directOption() {
    try {
      for (Object option :
          Class.forName("com.sun.nio.file.ExtendedOpenOption").getEnumConstants()) {
        if (option.toString().equals("DIRECT")) return (OpenOption) option;
      }
    } catch (ClassNotFoundException e) {
      throw new UnsupportedOperationException("this JDK lacks the jdk.unsupported module", e);
    }
    throw new UnsupportedOperationException("this JDK lacks ExtendedOpenOption.DIRECT");
  }

  private static InterruptSafeChannel channel(LinuxFile file, OpenMode openMode, OpenOption... more)
      throws IOException {
    List<OpenOption> options = new ArrayList<>(List.of(more));
    options.add(StandardOpenOption.READ);
    if (openMode == OpenMode.WRITABLE) options.add(StandardOpenOption.WRITE);
    Path path = Path.of(file.pathOfDescriptor());
    return new InterruptSafeChannel(
        file.path(), () -> FileChannel.open(path, options.toArray(OpenOption[]::new)));
  }
}
