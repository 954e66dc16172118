package io.backstay.cli.command;

import io.backstay.client.volume.Serving;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.wire.AttachmentStatus;
import java.io.IOException;

/** Checks for commands that unmount what {@code volume attach --mount} has mounted. */
public final class OwnMount {
  private OwnMount() {}

  /**
   * Unmounting writes to the volume, so it would hang while the volume does not complete requests.
   *
   * @throws RefusedException {@code in-use}
   */
  public static void requireResponsive(Shell shell, String volume)
      throws RefusedException, InterruptedException {
    String found;
    try {
      Serving serving = shell.client().volumes().serving(volume, null);
      boolean isStalled =
          serving
              .attachment()
              .filter(status -> status.state() == AttachmentStatus.State.STALLED)
              .isPresent();
      if (serving.nbdUri().isPresent() && !isStalled) return;
      found = isStalled ? "its requests are not completing" : "the volume is not being served";
    } catch (RefusedException | IOException e) {
      found = e.getMessage();
    }
    throw new RefusedException(
        Refusal.of(RefusalCode.IN_USE, volume + " is mounted, and unmounting it would hang")
            .attempted("unmount " + volume)
            .found(found)
            .next(
                "see 'backstay doctor' to get the volume served again. To discard its unwritten data instead, run: backstay volume detach %s --force"
                    .formatted(volume)));
  }
}
