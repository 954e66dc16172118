package io.backstay.space;

import io.backstay.platform.AppendFile;
import io.backstay.platform.Directory;
import io.backstay.platform.NoSpaceException;
import java.io.IOException;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reserved disk space: the file {@link #FILE}, whose blocks are allocated so that the space is
 * available even if other programs fill the disk. When the disk is full and a small write needs
 * space, the file shrinks in steps. It grows again when space is available. The file's content is
 * meaningless, and deleting it is safe.
 *
 * <p>The file's length is the reserved amount; there is no other state.
 */
public final class SpaceReserve {
  public static final String FILE = "reserved-space";

  /** The reserve size on a disk of at least 2 GiB. Smaller disks get a smaller reserve. */
  public static final long BYTES_MAX = 32L << 20;

  /**
   * For an archive: half of it lets an apply rewrite a section of 64 MiB together with its patch.
   */
  public static final long ARCHIVE_BYTES_MAX = 192L << 20;

  private static final int PART_OF_DISK = 64;
  private static final int PIECES = 32;
  private static final int PIECES_LEFT = 4;
  private static final int BLOCK_BYTES = 4096;

  private static final Logger LOG = LoggerFactory.getLogger(SpaceReserve.class);

  private final Directory directory;
  private final long wantedBytes;
  private final long pieceBytes;
  private final ReentrantLock lock = new ReentrantLock();
  private volatile long reservedBytes;
  private volatile BooleanSupplier reclaimer = () -> false;

  private SpaceReserve(Directory directory, long wantedBytes) {
    this.directory = directory;
    this.wantedBytes = wantedBytes;
    this.pieceBytes = Math.max(BLOCK_BYTES, wantedBytes / PIECES / BLOCK_BYTES * BLOCK_BYTES);
  }

  /**
   * Reserves as much as possible. Insufficient space is not an error.
   *
   * @param directory the server's directory, on the disk that holds the reserve
   * @param bytesMax {@link #BYTES_MAX} or {@link #ARCHIVE_BYTES_MAX}, less in simulations
   */
  public static SpaceReserve open(Directory directory, long bytesMax) throws IOException {
    long part = directory.totalBytes() / PART_OF_DISK / BLOCK_BYTES * BLOCK_BYTES;
    SpaceReserve reserve = new SpaceReserve(directory, Math.min(bytesMax, part));
    reserve.begin();
    return reserve;
  }

  private void begin() {
    try (AppendFile file = directory.openForAppend(FILE)) {
      if (file.sizeBytes() > wantedBytes) file.truncate(wantedBytes);
      reservedBytes = file.sizeBytes();
      file.allocate(0);
    } catch (IOException e) {
      LOG.warn("{}: space cannot be reserved: {}", directory.description(), e.getMessage());
    }
    refill();
    if (reservedBytes < wantedBytes)
      LOG.warn(
          "{}: only {} of {} bytes could be reserved",
          directory.description(),
          reservedBytes,
          wantedBytes);
  }

  /**
   * @param delete deletes unneeded data; returns false if there is none
   */
  void setReclaimer(BooleanSupplier delete) {
    reclaimer = delete;
  }

  boolean deleteUnneeded() {
    return reclaimer.getAsBoolean();
  }

  /** Current size of the reserve. */
  public long reservedBytes() {
    return reservedBytes;
  }

  /** A write that may fail on a full disk. It is retried, so a failure must have no effect. */
  interface RetryableWrite<T> {
    T run() throws IOException;
  }

  /** Runs the write. While the disk is full, releases part of the reserve and retries. */
  <T> T write(RetryableWrite<T> write) throws IOException {
    return write(0, write);
  }

  /**
   * Like {@link #write(RetryableWrite)}, but for large files, which may use only half the reserve.
   */
  <T> T writeUsingHalfReserve(RetryableWrite<T> write) throws IOException {
    return write(wantedBytes / 2, write);
  }

  private <T> T write(long leftBytesMin, RetryableWrite<T> write) throws IOException {
    while (true) {
      try {
        return write.run();
      } catch (NoSpaceException e) {
        if (!releasePiece(leftBytesMin)) throw e;
      }
    }
  }

  /** Releases part of the reserve. Returns false if the reserve is already at the minimum. */
  public boolean releasePiece(long leftBytesMin) {
    lock.lock();
    try {
      if (reservedBytes <= leftBytesMin) return false;
      if (reservedBytes == wantedBytes)
        LOG.warn("{}: the disk is full; using reserved space", directory.description());
      long left = Math.max(0, reservedBytes - pieceBytes);
      try (AppendFile file = directory.openForAppend(FILE)) {
        file.truncate(Math.min(left, file.sizeBytes()));
        reservedBytes = left;
        // Some file systems make freed space available only when the change is durable.
        file.sync();
      }
      return true;
    } catch (IOException e) {
      LOG.warn("{}: reserved space cannot be used", directory.description(), e);
      return false;
    } finally {
      lock.unlock();
    }
  }

  /**
   * Refills the reserve, as far as free space allows. Leaves some space free, so that small writes
   * do not always need the reserve.
   */
  public void refill() {
    if (reservedBytes >= wantedBytes) return;
    lock.lock();
    try {
      long space = directory.usableBytes() - PIECES_LEFT * pieceBytes;
      long bytes = Math.min(wantedBytes - reservedBytes, space / BLOCK_BYTES * BLOCK_BYTES);
      if (bytes <= 0) return;
      try (AppendFile file = directory.openForAppend(FILE)) {
        file.allocate(bytes);
        reservedBytes = file.sizeBytes();
      }
      if (reservedBytes >= wantedBytes)
        LOG.info("{}: {} bytes are reserved", directory.description(), reservedBytes);
    } catch (IOException e) {
      LOG.debug("{}: could not reserve space: {}", directory.description(), e.getMessage());
    } finally {
      lock.unlock();
    }
  }
}
