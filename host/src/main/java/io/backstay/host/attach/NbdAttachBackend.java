package io.backstay.host.attach;

import io.backstay.device.KernelDisk;
import io.backstay.nbd.UnixSocketPublisher;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;

/** A way to turn an NBD export into a block device whose requests wait while the server is down. */
sealed interface NbdAttachBackend permits KernelNbdBackend, FuseLoopBackend {
  /** How long requests wait for the server before they fail. */
  Duration RECONNECT_TIMEOUT = Duration.ofDays(1);

  /**
   * @param socket the server's socket for devices
   */
  KernelDisk createDevice(DeviceOwnerTag id, Path socket) throws IOException, InterruptedException;

  /**
   * Reconnects and enlarges the device as necessary.
   *
   * @return false if the device has failed for good
   */
  boolean reconnectAndResize(
      AttachedDevice device, UnixSocketPublisher.DeviceExport export, UnixSocketPublisher endpoint)
      throws IOException, InterruptedException;

  /** Fails all requests, and frees the device once it is closed. Needs no server. */
  void destroyDevice(AttachedDevice device) throws IOException, InterruptedException;
}
