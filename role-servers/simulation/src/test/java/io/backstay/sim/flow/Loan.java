package io.backstay.sim.flow;

import io.backstay.sim.SimulatedProcess;
import io.backstay.sim.SimulatedServer;
import io.backstay.sim.log.VolumeHistory;
import java.nio.ByteBuffer;
import java.util.Optional;

/** An exported point, from the request until the export is closed. */
final class Loan {
  private final String name;
  private final FlowVolume volume;
  private final SimulatedServer archive;
  private final long gid;
  private final boolean writable;
  private final Ills ills;
  private final int befallen;
  private final long numbers;
  private Optional<WrittenSectors> overlay = Optional.empty();
  private Optional<SimulatedProcess> comparedIn = Optional.empty();
  private Optional<SimulatedProcess> usedBy = Optional.empty();
  private int powerLosses;
  private boolean tainted;
  private boolean closing;
  private boolean returned;

  /**
   * @param number the loan's number, so that no two loans write the same data
   */
  Loan(
      int number,
      FlowVolume volume,
      SimulatedServer archive,
      long gid,
      boolean writable,
      Ills ills) {
    this.name = "x" + number;
    this.volume = volume;
    this.archive = archive;
    this.gid = gid;
    this.writable = writable;
    this.ills = ills;
    this.tainted = ills.actOn(archive.node());
    this.befallen = ills.befallen(archive.node());
    this.numbers = (1L << 48) + ((long) number << 32);
  }

  String name() {
    return name;
  }

  FlowVolume volume() {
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

  WrittenSectors overlay() {
    return overlay.orElseThrow();
  }

  /**
   * Whether its archive's disk has failed since the request. After a failed flush, writes fail
   * until a loss of power, even in the next process (rule L3).
   */
  boolean mayFail() {
    tainted |= ills.befallen(archive.node()) != befallen;
    return tainted || archive.isStopping();
  }

  /** Checks all data, as read by the first client of a process. */
  void found(ByteBuffer all, SimulatedProcess by) {
    int losses = archive.node().powerLosses();
    if (overlay.isEmpty()) {
      long[] image = new long[all.remaining() / VolumeHistory.SECTOR_BYTES];
      for (int s = 0; s < image.length; s++) image[s] = VolumeHistory.numberIn(all, s, s);
      volume
          .of(gid)
          .generations()
          .restored(gid, image.clone(), "export " + name + " of " + archive.name());
      overlay = Optional.of(new WrittenSectors(name, image, numbers));
    } else {
      overlay.get().found(all, losses != powerLosses);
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

  void unused() {
    usedBy = Optional.empty();
  }

  /** Whether a client still waits for answers. */
  boolean isUsed() {
    return usedBy.filter(process -> !process.isDead()).isPresent();
  }

  /** Disconnects its clients. */
  void close() {
    closing = true;
  }

  boolean isClosing() {
    return closing;
  }

  void giveBack() {
    returned = true;
  }

  boolean isReturned() {
    return returned;
  }

  @Override
  public String toString() {
    return "%s of %s at gid %d on %s%s"
        .formatted(name, volume.name(), gid, archive.name(), writable ? ", writable" : "");
  }
}
