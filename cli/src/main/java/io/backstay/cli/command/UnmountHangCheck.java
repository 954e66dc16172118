package io.backstay.cli.command;

import io.backstay.client.volume.ServedVolumeClient;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.wire.AttachmentStatus;
import java.io.IOException;

/** Checks for commands that unmount what {@code volume attach --mount} has mounted. */
public final class UnmountHangCheck {
  private UnmountHangCheck() {}

  /**
   * Unmounting writes to the volume, so it would hang while the volume does not complete requests.
   *
   * @throws BackstayException {@code in-use}
   */
  public static void requireVolumeResponsive(CliContext cliContext, String volume)
      throws BackstayException, InterruptedException {
    String found;
    try {
      ServedVolumeClient serving = cliContext.client().volumes().servedVolumeClient(volume, null);
      boolean isStalled =
          serving
              .attachment()
              .filter(status -> status.state() == AttachmentStatus.State.STALLED)
              .isPresent();
      if (serving.nbdUri().isPresent() && !isStalled) return;
      found = isStalled ? "its requests are not completing" : "the volume is not being served";
    } catch (BackstayException | IOException e) {
      found = e.getMessage();
    }
    throw ErrorCode.IN_USE
        .exception(volume + " is mounted, and unmounting it would hang")
        .attempted("unmount " + volume)
        .found(found)
        .next(
            "see 'backstay doctor' to get the volume served again. To discard its unwritten data instead, run: backstay volume detach %s --force"
                .formatted(volume));
  }
}
