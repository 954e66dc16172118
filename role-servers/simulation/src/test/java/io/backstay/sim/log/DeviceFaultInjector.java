package io.backstay.sim.log;

import io.backstay.fake.MemoryDisk;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/** Devices and disks that fail for a while: reads, writes, flushes, no space. */
final class DeviceFaultInjector {
  private static final String CUTS_ANEW = LogWorld.CUTS + ".tmp";
  private static final long LASTS_NANOS_MAX = 120_000_000_000L;

  private final MemoryDisk disk;
  private final RandomGenerator random;
  private final Consumer<String> say;
  private double perRequest;
  private boolean acting;
  private boolean felt;
  private boolean faultsSuppressed;
  private int flushFaults;
  private int deviceFaults;
  private int fullDisks;

  DeviceFaultInjector(MemoryDisk disk, RandomGenerator random, Consumer<String> say) {
    this.disk = disk;
    this.random = random;
    this.say = say;
    this.perRequest = random.nextInt(3) * random.nextInt(3) * 0.01;
  }

  int flushFaults() {
    return flushFaults;
  }

  int deviceFaults() {
    return deviceFaults;
  }

  int fullDisks() {
    return fullDisks;
  }

  /** Whether a fault in this process may cause requests to fail. */
  boolean mayFail() {
    return felt;
  }

  /** May inject another fault. Returns its maximum duration in nanoseconds; 0 if there is none. */
  long maybeInject() {
    if (random.nextDouble() >= perRequest) return 0;
    switch (random.nextInt(8)) {
      case 0, 1 -> flush(LogWorld.LOG);
      case 2 -> flush(LogWorld.DATA);
      case 3 -> flush(random.nextBoolean() ? LogWorld.CUTS : CUTS_ANEW);
      case 4 -> writes(LogWorld.CUTS, 0, Long.MAX_VALUE);
      case 5 -> {
        fullDisks++;
        say.accept("the disk is full");
        disk.capacity(0);
      }
      case 6 -> device(true);
      default -> device(false);
    }
    acting = true;
    felt = true;
    return random.nextLong(LASTS_NANOS_MAX) + 1;
  }

  private void flush(String path) {
    flushFaults++;
    say.accept("the next flush of " + path + " will fail");
    disk.failNextFlush(path);
  }

  private void writes(String path, long from, long to) {
    deviceFaults++;
    say.accept("writes of %s from %d to %d fail".formatted(path, from, to));
    disk.failWrites(path, from, to);
  }

  private void device(boolean writes) {
    String path = random.nextBoolean() ? LogWorld.LOG : LogWorld.DATA;
    long from = random.nextBoolean() ? 0 : random.nextInt(1 << 20) & -4096;
    long to = from + (4096L << random.nextInt(12));
    if (writes) {
      writes(path, from, to);
      return;
    }
    deviceFaults++;
    say.accept("reads of %s from %d to %d fail".formatted(path, from, to));
    disk.failReads(path, from, to);
  }

  /** All devices work again. Processes that had an error may still be affected. */
  void repairAll() {
    if (!acting) return;
    acting = false;
    say.accept("all devices work again");
    disk.clearFaults();
    disk.capacity(Long.MAX_VALUE);
  }

  /** Called for a new process. Sometimes the devices keep failing. */
  void onProcessStart() {
    if (acting && random.nextInt(3) == 0) return;
    repairAll();
    felt = false;
  }

  /** Whether there are no more faults. */
  boolean isSuppressed() {
    return faultsSuppressed;
  }

  /** From now on, there are no faults. */
  void suppressFaults() {
    perRequest = 0;
    faultsSuppressed = true;
    repairAll();
    felt = false;
  }
}
