package io.backstay.storage.log;

/**
 * The log is an older copy: the tail that the previous process left in memory does not continue
 * this log. The disk was replaced by an older copy, for example from a snapshot, without a reboot.
 * Archives may have data that this volume no longer has.
 */
public final class StaleLogException extends LossNotAcceptedException {
  private static final long serialVersionUID = 1;

  private final long newestLsid;

  /**
   * @param newestLsid the previous end of the log
   */
  StaleLogException(String volume, LogDevice log, long endLsid, long newestLsid) {
    super(
        "the log of %s (%s) was rolled back: it ends at lsid %d, but previously ended at %d"
            .formatted(volume, log, endLsid, newestLsid));
    this.newestLsid = newestLsid;
  }

  long newestLsid() {
    return newestLsid;
  }
}
