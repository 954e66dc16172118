package io.backstay.storage.continuous;

import io.backstay.model.CaptureStatus;
import io.backstay.platform.ChangeStamp;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Set;

/**
 * Reads the changes of one running VM from its hypervisor. The definition counts as one more disk.
 * Not thread-safe.
 *
 * <p>The changes since a stamp stay available until {@link #probe} is called with a newer one. So
 * the caller may discard a moment, and must pass its stamps only after it has stored the moment
 * durably.
 */
public interface ChangeCapture extends AutoCloseable {

  /** The stored state of a disk, from which changes are counted. */
  record Baseline(ChangeStamp stamp, long sizeBytes) {}

  /**
   * Looks for changes without affecting the guest.
   *
   * @param baselines by target, such as "vda"; omits disks that have no usable point
   */
  Probe probe(Map<String, Baseline> baselines) throws IOException, InterruptedException;

  /** Releases all resources. The next {@link #probe} acquires them again. */
  @Override
  void close();

  /** The result of {@link #probe}. */
  sealed interface Probe {}

  /** These disks had not changed when the probe began. */
  record Unchanged(Set<String> targets) implements Probe {}

  /**
   * @param reason why there can be no point now, for people
   */
  record Blocked(CaptureStatus.State state, String reason) implements Probe {}

  /**
   * @param targets the disks that the cycle captures
   * @param bytes approximate size of the changes
   */
  record Changed(Set<String> targets, long bytes, Cycle cycle) implements Probe {}

  /** Captures the changes that a probe has found, and any later ones. */
  interface Cycle {
    /** Passes the moment to the consumer. Its data is valid only during that call. */
    void run(MomentConsumer consumer) throws IOException, InterruptedException;
  }

  /** Stores a moment. */
  interface MomentConsumer {
    void accept(Moment moment) throws IOException;
  }

  /**
   * A crash-consistent state of all disks.
   *
   * @param time no write in the moment is later than this
   * @param guestDelay how long the guest's writes may have been held up
   * @param disks by target
   */
  record Moment(Instant time, Duration guestDelay, Map<String, DiskChanges> disks) {}

  /**
   * @param stamp identifies the disk's new state
   */
  record DiskChanges(ChangeStamp stamp, BlockSource blocks) {}

  /** The changed blocks of one disk. */
  interface BlockSource {
    void writeTo(BlockSink sink) throws IOException;
  }

  /** Receives ranges in ascending order. Offsets and lengths are in bytes, and multiples of 512. */
  interface BlockSink {
    /** The buffer may be reused after the call. */
    void write(long offset, ByteBuffer data) throws IOException;

    void zero(long offset, long lengthBytes) throws IOException;
  }
}
