package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.nbd.ContentId;
import io.backstay.wire.AttachmentStatus;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.util.Map;
import java.util.function.Predicate;

/** The block devices through which a storage server's host uses its logged volumes. */
public interface DeviceAttacher {
  /** For a server that attaches no devices. */
  DeviceAttacher NONE = new DeviceAttacher() {};

  /** Starts keeping the devices connected. Called before the volumes are served. */
  default void start() throws IOException {}

  /** Leaves the devices in place. Their requests wait for the next server process. */
  default void stop() {}

  /** Called before an opened volume accepts clients, with the generation of its log's state. */
  default void onVolumeOpened(String volume, ContentId content, long generation)
      throws IOException {}

  /**
   * Whether the volume's device has used a later generation of this content, which means that the
   * server's files have been rolled back underneath it.
   */
  default boolean hasSeenLaterLogGeneration(String volume, ContentId content, long generation)
      throws IOException {
    return false;
  }

  /** Called when a volume is served again or has grown. Returns once its device has caught up. */
  default void reconnectAndResize(String volume) {}

  /**
   * Creates the device of a volume whose attachment the administrator has just configured on this
   * host. Idempotent.
   */
  default void attach(String volume) throws BackstayException, IOException, InterruptedException {
    throw ErrorCode.UNSUPPORTED.exception("this server does not attach devices");
  }

  /**
   * Removes the volume's device, whose requests fail. A new one appears when it is served again.
   */
  default void removeDeviceKeepConfig(String volume) throws IOException, InterruptedException {}

  /** Removes the volume's device and its configuration. */
  default void removeDeviceAndConfig(String volume) throws IOException, InterruptedException {}

  /** The state of the attached ones among these volumes. Performs no I/O on their devices. */
  default Map<String, AttachmentStatus> status(Predicate<String> volumes) throws IOException {
    return Map.of();
  }

  /** Registers the metrics, and returns the task that refreshes them. */
  default Runnable registerMetrics(MeterRegistry registry) {
    return () -> {};
  }
}
