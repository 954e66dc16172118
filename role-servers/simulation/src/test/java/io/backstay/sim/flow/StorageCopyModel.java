package io.backstay.sim.flow;

import io.backstay.model.Cut;
import io.backstay.sim.log.VolumeHistory;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.function.LongSupplier;

/** A volume at one of its storages, with everything that was promised about it there. */
final class StorageCopyModel {
  private final String storage;
  private final VolumeHistory history;
  private final GidHistory gidHistory;

  /** Buffers for its clients, which are reused. */
  private final ArrayDeque<ByteBuffer> buffers = new ArrayDeque<>();

  private boolean lostPower;
  private int comparisons;

  StorageCopyModel(String volume, String storage, long sizeBytes, LongSupplier nanos) {
    this.storage = storage;
    this.history = new VolumeHistory((int) (sizeBytes / VolumeHistory.SECTOR_BYTES), nanos);
    this.gidHistory = new GidHistory(volume, history);
  }

  /** Name of the storage. */
  String storage() {
    return storage;
  }

  VolumeHistory history() {
    return history;
  }

  GidHistory gidHistory() {
    return gidHistory;
  }

  ArrayDeque<ByteBuffer> buffers() {
    return buffers;
  }

  /** Called when its host has lost power. */
  void onPowerLoss() {
    lostPower = true;
  }

  /**
   * Called for a reported snapshot: it is durable, as are all writes that were acknowledged before
   * the request. If power was lost in the meantime, this is not known yet.
   */
  void recordSnapshot(Cut cut, long floor) {
    gidHistory.recordSnapshot(cut, floor);
    if (!lostPower) history.onFlushed(floor);
  }

  /** Checks all data, as read by the first clients of a process. */
  void checkContent(ByteBuffer all) {
    comparisons++;
    if (lostPower) history.checkAfterPowerLoss(all);
    else history.checkAfterCrash(all);
    lostPower = false;
  }

  int comparisons() {
    return comparisons;
  }
}
