package io.backstay.pool;

import io.backstay.seam.Directory;
import io.backstay.seam.Inodes;
import io.backstay.seam.Time;
import io.backstay.wire.DiskFacts;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A member of an open pool. */
final class Disk {
  /** The id of the disk of a shard that has none. */
  static final int NONE = 0;

  /** How long a disk stays suspect after an error. */
  private static final Duration SUSPECT_FOR = Duration.ofDays(7);

  private static final Duration SMART_EVERY = Duration.ofHours(1);
  private static final Logger LOG = LoggerFactory.getLogger(Disk.class);

  /** The room on a disk, as last measured. */
  record Space(long usableBytes, long totalBytes, Optional<Inodes> inodes) {
    static final Space UNKNOWN = new Space(0, 0, Optional.empty());

    static Space of(Directory directory) throws IOException {
      return new Space(directory.usableBytes(), directory.totalBytes(), directory.inodes());
    }

    /** What images and diffs may still use. */
    long bulkBytes() {
      if (inodes.filter(counts -> counts.usable() == 0).isPresent()) return 0;
      return usableBytes - DiskFacts.freeBytesMin(totalBytes);
    }
  }

  final int id;
  volatile String path;
  volatile Label.Status status;

  /** The epoch of the last label written to this disk. An older label reveals a stale copy. */
  volatile long labelEpoch;

  volatile Space space = Space.UNKNOWN;
  volatile String detail = "";

  private final Time time;
  private final AtomicLong errors;
  private volatile Optional<Instant> lastError;
  private volatile Optional<Link> link = Optional.empty();
  private volatile Optional<String> warning = Optional.empty();
  private volatile Optional<String> whySmartIsUnknown = Optional.of("not read yet");
  private Optional<Long> smartNanos = Optional.empty();
  private volatile boolean current;
  private volatile long absentSinceNanos;

  Disk(Label.Member member, Time time) {
    this.id = member.id();
    this.path = member.path();
    this.status = member.status();
    this.labelEpoch = member.epoch();
    this.errors = new AtomicLong(member.errors());
    this.lastError = member.lastError();
    this.time = time;
    this.absentSinceNanos = time.nanos();
  }

  /** A disk that is not, or not yet, in any label. */
  static Disk unlisted(int id, String path, Label.Status status, Time time) {
    return new Disk(new Label.Member(id, path, status, false, 0, 0, Optional.empty()), time);
  }

  Label.Member member() {
    return new Label.Member(id, path, status, isPresent(), labelEpoch, errors.get(), lastError);
  }

  Optional<Link> link() {
    return link;
  }

  /** Allows I/O. The disk is not present before it has the names and {@link #enter} is called. */
  void connect(Link to) {
    current = false;
    path = to.lane().path();
    link = Optional.of(to);
  }

  void enter() {
    current = true;
    if (!isSuspect()) detail = "";
  }

  void disconnect(String reason) {
    if (current) absentSinceNanos = time.nanos();
    link = Optional.empty();
    current = false;
    space = Space.UNKNOWN;
    detail = reason;
  }

  /** Whether the disk is in use and has all names. Its shards may still be stale. */
  boolean isPresent() {
    return current && link.isPresent();
  }

  /** Whether the disk is absent but expected back. */
  boolean isMissing() {
    return !isPresent() && status != Label.Status.FAILED;
  }

  /** Whether the disk takes new shards. */
  boolean isWritable() {
    return isPresent() && status == Label.Status.ACTIVE;
  }

  Duration absence() {
    return isPresent() ? Duration.ZERO : Duration.ofNanos(time.nanos() - absentSinceNanos);
  }

  void countError(String what) {
    long count = errors.incrementAndGet();
    lastError = Optional.of(time.now());
    detail = what;
    // A dying disk produces millions of errors.
    if (count < 20 || Long.bitCount(count) == 1) LOG.warn("error {} on {}: {}", count, path, what);
  }

  void forgetErrors() {
    errors.set(0);
    lastError = Optional.empty();
    detail = "";
  }

  long errors() {
    return errors.get();
  }

  /** A warning stays while the data cannot be read: the disk may only be asleep. */
  void readSmartIfDue(MountPoints points) {
    if (smartNanos.filter(then -> time.nanos() - then < SMART_EVERY.toNanos()).isPresent()) return;
    smartNanos = Optional.of(time.nanos());
    try {
      warning = points.warning(path);
      whySmartIsUnknown = Optional.empty();
    } catch (IOException e) {
      whySmartIsUnknown = Optional.of(String.valueOf(e.getMessage()));
    }
  }

  /** The most important thing to know about the disk, for people; may be empty. */
  String remark() {
    if (!isPresent()) return detail;
    if (isSuspect()) return warning.orElse(detail);
    return whySmartIsUnknown.map(why -> "SMART unknown: " + why).orElse(detail);
  }

  boolean isSuspect() {
    return warning.isPresent()
        || lastError.filter(then -> then.plus(SUSPECT_FOR).isAfter(time.now())).isPresent();
  }
}
