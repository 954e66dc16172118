package io.backstay.target;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.NoSpaceException;
import java.io.IOException;

/** Errors for a restore target whose disk is full. */
public final class RestoreDiskFullErrors {
  private RestoreDiskFullErrors() {}

  /** The restore waits for space, unless the disk is smaller than the volume. */
  public static BackstayException noSpace(
      DeviceProvider devices, RestoreTargetRequest request, NoSpaceException found)
      throws IOException {
    // A device's size does not indicate how much space an underlying thin pool has.
    boolean isDevice = devices.examine(request.path()).kind() == DeviceInfo.Kind.BLOCK_DEVICE;
    long diskBytes = isDevice ? Long.MAX_VALUE : devices.fileSystemBytes(request.path());
    ErrorInfo error =
        diskBytes >= request.sizeBytes()
            ? ErrorInfo.of(ErrorCode.NO_SPACE, "no space left on the restore target")
                .found(found.getMessage())
                .next(
                    "free some space on the target; the restore then continues" + " automatically")
            : ErrorInfo.of(
                    ErrorCode.TOO_SMALL, "the target disk is full and is smaller than the volume")
                .found(
                    "the disk has %d bytes, but the volume needs %d"
                        .formatted(diskBytes, request.sizeBytes()))
                .next("restore to a larger disk, and delete the incomplete target");
    return new BackstayException(error.attempted(request.description()));
  }
}
