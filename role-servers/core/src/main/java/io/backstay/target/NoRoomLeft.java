package io.backstay.target;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.DeviceFacts;
import io.backstay.seam.Devices;
import io.backstay.seam.NoSpaceException;
import java.io.IOException;

/** A restore target whose disk is full. */
public final class NoRoomLeft {
  private NoRoomLeft() {}

  /** The restore waits for space, unless the disk is smaller than the volume. */
  public static RefusedException refusal(Devices devices, TargetOrder order, NoSpaceException found)
      throws IOException {
    // A device's size does not indicate how much space an underlying thin pool has.
    boolean isDevice = devices.examine(order.path()).kind() == DeviceFacts.Kind.BLOCK_DEVICE;
    long diskBytes = isDevice ? Long.MAX_VALUE : devices.fileSystemBytes(order.path());
    Refusal refusal =
        diskBytes >= order.sizeBytes()
            ? Refusal.of(RefusalCode.NO_SPACE, "no space left on the restore target")
                .found(found.getMessage())
                .next(
                    "free some space on the target; the restore then continues" + " automatically")
            : Refusal.of(
                    RefusalCode.TOO_SMALL, "the target disk is full and is smaller than the volume")
                .found(
                    "the disk has %d bytes, but the volume needs %d"
                        .formatted(diskBytes, order.sizeBytes()))
                .next("restore to a larger disk, and delete the incomplete target");
    return new RefusedException(refusal.attempted(order.words()));
  }
}
