package io.backstay.pool;

import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.InodeCounts;
import io.backstay.wire.DiskSpaceInfo;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A member of an open pool. */
final class PoolDisk {
  /** The id of the disk of a shard that has none. */
  static final int NONE = 0;

  /** How long a disk stays suspect after an error. */
  private static final Duration SUSPECT_DURATION = Duration.ofDays(7);

  private static final Duration SMART_INTERVAL = Duration.ofHours(1);
  private static final Logger LOG = LoggerFactory.getLogger(PoolDisk.class);

  /** The room on a disk, as last measured. */
  record Space(long usableBytes, long totalBytes, Optional<InodeCounts> inodes) {
    static final Space UNKNOWN = new Space(0, 0, Optional.empty());

    static Space of(Directory directory) throws IOException {
      return new Space(directory.usableBytes(), directory.totalBytes(), directory.inodes());
    }

    /** What images and diffs may still use. */
    long freeBulkBytes() {
      if (inodes.filter(counts -> counts.usable() == 0).isPresent()) return 0;
      return usableBytes - DiskSpaceInfo.headroomBytes(totalBytes);
    }
  }

  final int id;
  volatile String path;
  volatile DiskLabel.MemberStatus status;

  /** The epoch of the last label written to this disk. An older label reveals a stale copy. */
  volatile long labelEpoch;

  volatile Space space = Space.UNKNOWN;
  volatile String detail = "";

  private final Env env;
  private final AtomicLong errors;
  private volatile Optional<Instant> lastError;
  private volatile Optional<DiskHandle> handle = Optional.empty();
  private volatile Optional<String> warning = Optional.empty();
  private volatile Optional<String> smartUnknownReason = Optional.of("not read yet");
  private Optional<Long> smartNanos = Optional.empty();
  private volatile boolean current;
  private volatile long absentSinceNanos;

  PoolDisk(DiskLabel.Member member, Env env) {
    this.id = member.id();
    this.path = member.path();
    this.status = member.status();
    this.labelEpoch = member.epoch();
    this.errors = new AtomicLong(member.errors());
    this.lastError = member.lastError();
    this.env = env;
    this.absentSinceNanos = env.nanoTime();
  }

  /** A disk that is not, or not yet, in any label. */
  static PoolDisk unlisted(int id, String path, DiskLabel.MemberStatus status, Env env) {
    return new PoolDisk(new DiskLabel.Member(id, path, status, false, 0, 0, Optional.empty()), env);
  }

  DiskLabel.Member member() {
    return new DiskLabel.Member(id, path, status, isPresent(), labelEpoch, errors.get(), lastError);
  }

  Optional<DiskHandle> handle() {
    return handle;
  }

  /**
   * Allows I/O. The disk is not present before it has the names and {@link #markPresent} is called.
   */
  void connect(DiskHandle to) {
    current = false;
    path = to.executor().path();
    handle = Optional.of(to);
  }

  void markPresent() {
    current = true;
    if (!isSuspect()) detail = "";
  }

  void disconnect(String reason) {
    if (current) absentSinceNanos = env.nanoTime();
    handle = Optional.empty();
    current = false;
    space = Space.UNKNOWN;
    detail = reason;
  }

  /** Whether the disk is in use and has all names. Its shards may still be stale. */
  boolean isPresent() {
    return current && handle.isPresent();
  }

  /** Whether the disk is absent but expected back. */
  boolean isMissing() {
    return !isPresent() && status != DiskLabel.MemberStatus.FAILED;
  }

  /** Whether the disk takes new shards. */
  boolean isWritable() {
    return isPresent() && status == DiskLabel.MemberStatus.ACTIVE;
  }

  Duration absentDuration() {
    return isPresent() ? Duration.ZERO : Duration.ofNanos(env.nanoTime() - absentSinceNanos);
  }

  void recordError(String what) {
    long count = errors.incrementAndGet();
    lastError = Optional.of(env.now());
    detail = what;
    // A dying disk produces millions of errors.
    if (count < 20 || Long.bitCount(count) == 1) LOG.warn("error {} on {}: {}", count, path, what);
  }

  void resetErrors() {
    errors.set(0);
    lastError = Optional.empty();
    detail = "";
  }

  long errors() {
    return errors.get();
  }

  /** A warning stays while the data cannot be read: the disk may only be asleep. */
  void readSmartIfDue(MountPointRegistry mountPoints) {
    if (smartNanos
        .filter(lastNanos -> env.nanoTime() - lastNanos < SMART_INTERVAL.toNanos())
        .isPresent()) return;
    smartNanos = Optional.of(env.nanoTime());
    try {
      warning = mountPoints.smartWarning(path);
      smartUnknownReason = Optional.empty();
    } catch (IOException e) {
      smartUnknownReason = Optional.of(String.valueOf(e.getMessage()));
    }
  }

  /** The most important thing to know about the disk, for people; may be empty. */
  String statusDetail() {
    if (!isPresent()) return detail;
    if (isSuspect()) return warning.orElse(detail);
    return smartUnknownReason.map(reason -> "SMART unknown: " + reason).orElse(detail);
  }

  boolean isSuspect() {
    return warning.isPresent()
        || lastError.filter(time -> time.plus(SUSPECT_DURATION).isAfter(env.now())).isPresent();
  }
}
