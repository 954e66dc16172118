package io.backstay.sim.log;

/** A write or discard of sectors {@code from .. to - 1}. */
final class SectorChange {
  final long number;
  final int from;
  final int to;
  final boolean zero;

  /** The moment before its first sector is written. */
  final long before;

  final long askedNanos;
  long acknowledgedNanos = Long.MAX_VALUE;
  boolean acknowledged;
  boolean lost;

  /**
   * Whether this change may be lost undetectably, like one that alters no data, such as a trim of
   * zeroes.
   */
  boolean mayBeLost;

  SectorChange(long number, int from, int to, boolean zero, long before, long askedNanos) {
    this.number = number;
    this.from = from;
    this.to = to;
    this.zero = zero;
    this.before = before;
    this.askedNanos = askedNanos;
  }

  /**
   * @param earliest the earliest moment that the volume may show after the crash
   */
  void onCrash(long earliest, long latest) {
    mayBeLost |= before >= earliest;
    lost |= before >= latest;
  }

  long momentAt(int sector) {
    return before + sector - from + 1;
  }

  long endMoment() {
    return before + to - from;
  }

  long expectedNumber() {
    return zero ? 0 : number;
  }

  @Override
  public String toString() {
    return "%s %d of sectors %d..%d".formatted(zero ? "discard" : "write", number, from, to - 1);
  }
}
