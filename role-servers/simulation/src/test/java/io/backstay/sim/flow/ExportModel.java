package io.backstay.sim.flow;

import io.backstay.sim.SimulatedProcess;
import io.backstay.sim.SimulatedServer;
import io.backstay.sim.log.VolumeHistory;
import java.nio.ByteBuffer;
import java.util.Optional;

/** An exported point, from the request until the export is closed. */
final class ExportModel {
  private final String name;
  private final FlowVolumeModel volume;
  private final SimulatedServer archive;
  private final long gid;
  private final boolean writable;
  private final DiskFaultTracker faultTracker;
  private final int befallen;
  private final long numbers;
  private Optional<ExportContentModel> overlay = Optional.empty();
  private Optional<SimulatedProcess> comparedIn = Optional.empty();
  private Optional<SimulatedProcess> usedBy = Optional.empty();
  private int powerLosses;
  private boolean tainted;
  private boolean closing;
  private boolean closed;

  /**
   * @param number the loan's number, so that no two loans write the same data
   */
  ExportModel(
      int number,
      FlowVolumeModel volume,
      SimulatedServer archive,
      long gid,
      boolean writable,
      DiskFaultTracker faultTracker) {
    this.name = "x" + number;
    this.volume = volume;
    this.archive = archive;
    this.gid = gid;
    this.writable = writable;
    this.faultTracker = faultTracker;
    this.tainted = faultTracker.isFailing(archive.host());
    this.befallen = faultTracker.faultCount(archive.host());
    this.numbers = (1L << 48) + ((long) number << 32);
  }

  String name() {
    return name;
  }

  FlowVolumeModel volume() {
    return volume;
  }

  SimulatedServer archive() {
    return archive;
  }

  long gid() {
    return gid;
  }

  boolean writable() {
    return writable;
  }

  ExportContentModel overlay() {
    return overlay.orElseThrow();
  }

  /**
   * Whether its archive's disk has failed since the request. After a failed flush, writes fail
   * until a loss of power, even in the next process (rule L3).
   */
  boolean mayFail() {
    tainted |= faultTracker.faultCount(archive.host()) != befallen;
    return tainted || archive.isStopping();
  }

  /** Checks all data, as read by the first client of a process. */
  void checkContent(ByteBuffer all, SimulatedProcess by) {
    int losses = archive.host().powerLosses();
    if (overlay.isEmpty()) {
      long[] image = new long[all.remaining() / VolumeHistory.SECTOR_BYTES];
      for (int s = 0; s < image.length; s++) image[s] = VolumeHistory.writeNumberIn(all, s, s);
      volume
          .issuerOf(gid)
          .gidHistory()
          .checkRestored(gid, image.clone(), "export " + name + " of " + archive.name());
      overlay = Optional.of(new ExportContentModel(name, image, numbers));
    } else {
      overlay.get().checkAfterRestart(all, losses != powerLosses);
    }
    powerLosses = losses;
    comparedIn = Optional.of(by);
  }

  /** Whether the export's current data has already been compared. */
  boolean isCompared() {
    return comparedIn.isPresent() && comparedIn.equals(archive.process());
  }

  void usedBy(SimulatedProcess process) {
    usedBy = Optional.of(process);
  }

  void markUnused() {
    usedBy = Optional.empty();
  }

  /** Whether a client still waits for answers. */
  boolean isUsed() {
    return usedBy.filter(process -> !process.isDead()).isPresent();
  }

  /** Disconnects its clients. */
  void markClosing() {
    closing = true;
  }

  boolean isClosing() {
    return closing;
  }

  void markClosed() {
    closed = true;
  }

  boolean isClosed() {
    return closed;
  }

  @Override
  public String toString() {
    return "%s of %s at gid %d on %s%s"
        .formatted(name, volume.name(), gid, archive.name(), writable ? ", writable" : "");
  }
}
