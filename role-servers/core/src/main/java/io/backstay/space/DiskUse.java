package io.backstay.space;

import io.backstay.seam.Directory;
import io.backstay.seam.Inodes;
import io.backstay.seam.Time;
import io.backstay.wire.DiskFacts;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;
import java.util.function.ToLongFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Measures, on demand, how full a server's disk is and how fast it is filling. */
public final class DiskUse {
  private static final Logger LOG = LoggerFactory.getLogger(DiskUse.class);

  /** A long window, because a disk fills in bursts: a full backup, then hours without changes. */
  private static final Duration RATE_OVER = Duration.ofHours(6);

  private final Supplier<Optional<Directory>> measured;
  private final Time time;
  private final ReentrantLock sampling = new ReentrantLock();
  private final FillRate rate = new FillRate(RATE_OVER);
  private final FillRate inodeRate = new FillRate(RATE_OVER);

  private DiskUse(Supplier<Optional<Directory>> measured, Time time) {
    this.measured = measured;
    this.time = time;
  }

  /**
   * Starts measuring.
   *
   * @param measured the directory with the server's data; empty while it is not available
   * @param tags distinguish the disks of a server that has several
   */
  public static DiskUse of(
      Supplier<Optional<Directory>> measured, Time time, MeterRegistry registry, Tags tags) {
    DiskUse disk = new DiskUse(measured, time);
    disk.facts();
    Gauge.builder("backstay.disk.free", disk, use -> use.meter(DiskFacts::freeBytes))
        .description("free space on the server's data disk")
        .baseUnit("bytes")
        .tags(tags)
        .register(registry);
    Gauge.builder("backstay.disk.size", disk, use -> use.meter(DiskFacts::totalBytes))
        .description("size of the server's data disk")
        .baseUnit("bytes")
        .tags(tags)
        .register(registry);
    Gauge.builder("backstay.disk.inodes.free", disk, use -> use.inodes(Inodes::free))
        .description("free inodes on the server's data disk")
        .tags(tags)
        .register(registry);
    Gauge.builder("backstay.disk.inodes", disk, use -> use.inodes(Inodes::total))
        .description("total inodes on the server's data disk")
        .tags(tags)
        .register(registry);
    Gauge.builder("backstay.disk.time.to.full", disk, DiskUse::secondsToFull)
        .description(
            "time until the disk runs out of space or inodes at the current rate; infinite if"
                + " it is not filling up")
        .baseUnit("seconds")
        .tags(tags)
        .register(registry);
    return disk;
  }

  private double secondsToFull() {
    return meter(
        facts -> facts.secondsLeft().map(Long::doubleValue).orElse(Double.POSITIVE_INFINITY));
  }

  private double inodes(ToLongFunction<Inodes> count) {
    return meter(facts ->
        facts.inodes().map(inodes -> (double) count.applyAsLong(inodes)).orElse(Double.NaN));
  }

  private double meter(ToDoubleFunction<DiskFacts> measure) {
    return facts().map(measure::applyAsDouble).orElse(Double.NaN);
  }

  /** Empty if the disk does not respond. */
  public Optional<DiskFacts> facts() {
    return measured.get().flatMap(this::sample);
  }

  private Optional<DiskFacts> sample(Directory directory) {
    sampling.lock();
    try {
      long free = directory.usableBytes();
      long total = directory.totalBytes();
      rate.sample(total - free, time.nanos());
      long forBulk = Math.max(0, free - DiskFacts.freeBytesMin(total));
      Optional<Inodes> inodes = directory.inodes();
      inodes.ifPresent(counts -> inodeRate.sample(counts.total() - counts.free(), time.nanos()));
      return Optional.of(
          new DiskFacts(
              free,
              total,
              rate.secondsToGrow(forBulk),
              inodes,
              inodes.map(Inodes::usable).flatMap(inodeRate::secondsToGrow)));
    } catch (IOException e) {
      LOG.warn("{}: cannot determine the free space: {}", directory.description(), e.getMessage());
      return Optional.empty();
    } finally {
      sampling.unlock();
    }
  }
}
