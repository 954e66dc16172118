package io.backstay.model;

import java.util.List;
import java.util.Optional;

/**
 * The continuous backup of one VM, as its storage server sees it. Only the archives can say which
 * points are restorable.
 *
 * @param reason why no points are being captured, for people; empty while they are
 * @param deliveryProblems the copies that do not receive the points
 */
public record CaptureStatus(
    State state, Optional<String> reason, List<DeliveryProblem> deliveryProblems) {

  /** What the capture is doing. */
  public enum State {
    CAPTURING,
    /** The VM is off, and its last writes are backed up. */
    INACTIVE,
    /** An operator has removed the VM from continuous backup. */
    EXCLUDED,
    /** Changes are being tracked, and a later point will include them. */
    DELAYED,
    BACKING_UP,
    /** The changes are known, but only a backup can transfer them. */
    NEEDS_BACKUP,
    /** The changes are unknown, so a backup must compare whole disks. */
    NEEDS_COMPARISON;

    public boolean expectsPoints() {
      return this != INACTIVE && this != EXCLUDED;
    }

    public boolean needsBackup() {
      return this == NEEDS_BACKUP || this == NEEDS_COMPARISON;
    }
  }

  /**
   * @param lacksBase whether the archive is reachable, but lacks the preceding point
   * @param reason for people
   */
  public record DeliveryProblem(String volume, String archive, boolean lacksBase, String reason) {}
}
