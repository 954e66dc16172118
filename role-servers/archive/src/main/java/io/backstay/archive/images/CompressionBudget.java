package io.backstay.archive.images;

import io.backstay.platform.Env;
import java.time.Duration;

/**
 * A token bucket for the CPU time that backups may spend on compression. zstd is three times slower
 * than a backup, so what exceeds the budget is stored raw and compressed afterwards.
 */
final class CompressionBudget {
  /** The cores that a transfer needs for reading, TLS and checksums. */
  private static final int TRANSFER_CORES = 2;

  private static final double CORES_MIN = 0.03;
  private static final long BURST_NANOS = Duration.ofMillis(50).toNanos();

  private final Env env;
  private final double cores;
  private long balanceNanos = BURST_NANOS;
  private long refilledAt;

  CompressionBudget(Env env, int hostCores) {
    this.env = env;
    this.cores = Math.max(CORES_MIN, hostCores - TRANSFER_CORES);
    this.refilledAt = env.nanoTime();
  }

  synchronized boolean isAvailable() {
    long now = env.nanoTime();
    balanceNanos = (long) Math.min(BURST_NANOS, balanceNanos + (now - refilledAt) * cores);
    refilledAt = now;
    return balanceNanos > 0;
  }

  /** The debt is limited, because a pause of the whole process is no cost of compression. */
  synchronized void charge(long nanos) {
    balanceNanos = Math.max(-BURST_NANOS, balanceNanos - nanos);
  }
}
