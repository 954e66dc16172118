package io.backstay.model;

/** Checks a volume's new size. Shared so that all servers give the same error. */
public record VolumeResizeCheck(String volume, long fromBytes, long toBytes) {
  /** The size of a plain volume must be a multiple of this. */
  public static final int SECTOR_BYTES = 512;

  /**
   * The change from a server's current record to the next one.
   *
   * @throws BackstayException {@code version-conflict} if the next record is older than the current
   *     one, or belongs to another volume
   */
  public static VolumeResizeCheck between(VolumeRecord known, VolumeRecord next)
      throws BackstayException {
    known.requireValidUpdate(next);
    return new VolumeResizeCheck(known.volume(), known.sizeBytes(), next.sizeBytes());
  }

  /**
   * @throws BackstayException {@code would-shrink} if the new size is smaller
   */
  public void requireNoShrink() throws BackstayException {
    if (toBytes >= fromBytes) return;
    throw ErrorCode.WOULD_SHRINK
        .exception("a volume cannot shrink")
        .attempted(describeAttempt())
        .found("%d bytes".formatted(fromBytes))
        .next("add a smaller volume and copy the data that you want to keep");
  }

  /**
   * @throws BackstayException {@code too-small} if a device is smaller than the new size
   */
  public void requireDeviceLargeEnough(String device, long deviceBytes) throws BackstayException {
    if (deviceBytes >= toBytes) return;
    throw ErrorCode.TOO_SMALL
        .exception("the volume's device is smaller than the requested size")
        .attempted(describeAttempt())
        .found("%s has %d bytes".formatted(device, deviceBytes))
        .next("enlarge the device, then rerun the command");
  }

  public String describeAttempt() {
    return "resize %s to %d bytes".formatted(volume, toBytes);
  }
}
