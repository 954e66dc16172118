package io.backstay.sim.flow;

import io.backstay.model.Cut;
import io.backstay.sim.log.VolumeHistory;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.function.LongSupplier;

/** A volume at one of its storages, with everything that was promised about it there. */
final class Leg {
  private final String storage;
  private final VolumeHistory history;
  private final GidHistory generations;

  /** Buffers for its clients, which are reused. */
  private final ArrayDeque<ByteBuffer> buffers = new ArrayDeque<>();

  private boolean lostPower;
  private int compared;

  Leg(String volume, String storage, long sizeBytes, LongSupplier nanos) {
    this.storage = storage;
    this.history = new VolumeHistory((int) (sizeBytes / VolumeHistory.SECTOR_BYTES), nanos);
    this.generations = new GidHistory(volume, history);
  }

  /** Name of the storage. */
  String storage() {
    return storage;
  }

  VolumeHistory history() {
    return history;
  }

  GidHistory generations() {
    return generations;
  }

  ArrayDeque<ByteBuffer> buffers() {
    return buffers;
  }

  /** Called when its host has lost power. */
  void losesPower() {
    lostPower = true;
  }

  /**
   * Called for a reported snapshot: it is durable, as are all writes that were acknowledged before
   * the request. If power was lost in the meantime, this is not known yet.
   */
  void snapshot(Cut cut, long floor) {
    generations.snapshot(cut, floor);
    if (!lostPower) history.flushed(floor);
  }

  /** Checks all data, as read by the first clients of a process. */
  void found(ByteBuffer all) {
    compared++;
    if (lostPower) history.foundAfterPowerLoss(all);
    else history.foundAfterDeath(all);
    lostPower = false;
  }

  int compared() {
    return compared;
  }
}
