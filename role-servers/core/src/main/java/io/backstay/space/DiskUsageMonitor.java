package io.backstay.space;

import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.InodeCounts;
import io.backstay.wire.DiskSpaceInfo;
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
public final class DiskUsageMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(DiskUsageMonitor.class);

  /** A long window, because a disk fills in bursts: a full backup, then hours without changes. */
  private static final Duration RATE_WINDOW = Duration.ofHours(6);

  private final Supplier<Optional<Directory>> measured;
  private final Env env;
  private final ReentrantLock sampling = new ReentrantLock();
  private final FillRate rate = new FillRate(RATE_WINDOW);
  private final FillRate inodeRate = new FillRate(RATE_WINDOW);

  private DiskUsageMonitor(Supplier<Optional<Directory>> measured, Env env) {
    this.measured = measured;
    this.env = env;
  }

  /**
   * Starts measuring.
   *
   * @param measured the directory with the server's data; empty while it is not available
   * @param tags distinguish the disks of a server that has several
   */
  public static DiskUsageMonitor start(
      Supplier<Optional<Directory>> measured, Env env, MeterRegistry registry, Tags tags) {
    DiskUsageMonitor disk = new DiskUsageMonitor(measured, env);
    disk.measureSpace();
    Gauge.builder("backstay.disk.free", disk, use -> use.meter(DiskSpaceInfo::freeBytes))
        .description("free space on the server's data disk")
        .baseUnit("bytes")
        .tags(tags)
        .register(registry);
    Gauge.builder("backstay.disk.size", disk, use -> use.meter(DiskSpaceInfo::totalBytes))
        .description("size of the server's data disk")
        .baseUnit("bytes")
        .tags(tags)
        .register(registry);
    Gauge.builder("backstay.disk.inodes.free", disk, use -> use.inodes(InodeCounts::free))
        .description("free inodes on the server's data disk")
        .tags(tags)
        .register(registry);
    Gauge.builder("backstay.disk.inodes", disk, use -> use.inodes(InodeCounts::total))
        .description("total inodes on the server's data disk")
        .tags(tags)
        .register(registry);
    Gauge.builder("backstay.disk.time.to.full", disk, DiskUsageMonitor::secondsToFull)
        .description(
            "time until the disk runs out of space or inodes at the current rate; infinite if"
                + " it is not filling up")
        .baseUnit("seconds")
        .tags(tags)
        .register(registry);
    return disk;
  }

  private double secondsToFull() {
    return meter(info ->
        info.secondsUntilExhausted().map(Long::doubleValue).orElse(Double.POSITIVE_INFINITY));
  }

  private double inodes(ToLongFunction<InodeCounts> count) {
    return meter(
        info -> info.inodes().map(inodes -> (double) count.applyAsLong(inodes)).orElse(Double.NaN));
  }

  private double meter(ToDoubleFunction<DiskSpaceInfo> measure) {
    return measureSpace().map(measure::applyAsDouble).orElse(Double.NaN);
  }

  /** Empty if the disk does not respond. */
  public Optional<DiskSpaceInfo> measureSpace() {
    return measured.get().flatMap(this::sample);
  }

  private Optional<DiskSpaceInfo> sample(Directory directory) {
    sampling.lock();
    try {
      long free = directory.usableBytes();
      long total = directory.totalBytes();
      rate.addSample(total - free, env.nanoTime());
      long forBulk = Math.max(0, free - DiskSpaceInfo.headroomBytes(total));
      Optional<InodeCounts> inodes = directory.inodes();
      inodes.ifPresent(
          counts -> inodeRate.addSample(counts.total() - counts.free(), env.nanoTime()));
      return Optional.of(
          new DiskSpaceInfo(
              free,
              total,
              rate.secondsToGrow(forBulk),
              inodes,
              inodes.map(InodeCounts::usable).flatMap(inodeRate::secondsToGrow)));
    } catch (IOException e) {
      LOG.warn("{}: cannot determine the free space: {}", directory.description(), e.getMessage());
      return Optional.empty();
    } finally {
      sampling.unlock();
    }
  }
}
