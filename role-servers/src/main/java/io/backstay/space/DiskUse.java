package io.backstay.space;

import io.backstay.seam.Directory;
import io.backstay.seam.Inodes;
import io.backstay.seam.Time;
import io.backstay.wire.DiskFacts;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.ToDoubleFunction;
import java.util.function.ToLongFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Measures how full the disk of a server is, and how fast it fills, whenever this is requested. */
public final class DiskUse {
  private static final Logger LOG = LoggerFactory.getLogger(DiskUse.class);

  /** Long, because a full backup fills the disk quickly, followed by hours without changes. */
  private static final Duration RATE_OVER = Duration.ofHours(6);

  private final Directory directory;
  private final Time time;
  private final ReentrantLock sampling = new ReentrantLock();
  private final FillRate rate = new FillRate(RATE_OVER);
  private final FillRate inodeRate = new FillRate(RATE_OVER);

  private DiskUse(Directory directory, Time time) {
    this.directory = directory;
    this.time = time;
  }

  /**
   * Begins to measure.
   *
   * @param directory of the server, on the measured disk
   */
  public static DiskUse of(Directory directory, Time time, MeterRegistry registry) {
    DiskUse disk = new DiskUse(directory, time);
    disk.facts();
    Gauge.builder("backstay.disk.free", disk, use -> use.meter(DiskFacts::freeBytes))
        .description("free space on the disk with the server's data")
        .baseUnit("bytes")
        .register(registry);
    Gauge.builder("backstay.disk.size", disk, use -> use.meter(DiskFacts::totalBytes))
        .description("size of the disk with the server's data")
        .baseUnit("bytes")
        .register(registry);
    Gauge.builder("backstay.disk.inodes.free", disk, use -> use.inodes(Inodes::free))
        .description("free inodes on the disk with the server's data")
        .register(registry);
    Gauge.builder("backstay.disk.inodes", disk, use -> use.inodes(Inodes::total))
        .description("number of inodes of the disk with the server's data")
        .register(registry);
    Gauge.builder("backstay.disk.time.to.full", disk, DiskUse::secondsToFull)
        .description(
            "time until the disk runs out of bytes or inodes at the current rate; infinite if it does not fill")
        .baseUnit("seconds")
        .register(registry);
    return disk;
  }

  private double secondsToFull() {
    return meter(
        facts -> facts.secondsLeft().map(Long::doubleValue).orElse(Double.POSITIVE_INFINITY));
  }

  private double inodes(ToLongFunction<Inodes> count) {
    return meter(
        facts -> facts.inodes().map(its -> (double) count.applyAsLong(its)).orElse(Double.NaN));
  }

  private double meter(ToDoubleFunction<DiskFacts> measure) {
    return facts().map(measure::applyAsDouble).orElse(Double.NaN);
  }

  /** Empty if the disk does not answer. */
  public Optional<DiskFacts> facts() {
    sampling.lock();
    try {
      long free = directory.usableBytes();
      long total = directory.totalBytes();
      rate.sample(total - free, time.nanos());
      long forBulk = Math.max(0, free - SpaceReserve.freeBytesMin(total));
      Optional<Inodes> inodes = directory.inodes();
      inodes.ifPresent(its -> inodeRate.sample(its.total() - its.free(), time.nanos()));
      return Optional.of(
          new DiskFacts(
              free,
              total,
              rate.secondsToGrow(forBulk),
              inodes,
              inodes.map(InodeReserve::usable).flatMap(inodeRate::secondsToGrow)));
    } catch (IOException e) {
      LOG.warn("{}: its free space is not known: {}", directory.description(), e.getMessage());
      return Optional.empty();
    } finally {
      sampling.unlock();
    }
  }
}
