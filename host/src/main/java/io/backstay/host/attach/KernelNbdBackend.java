package io.backstay.host.attach;

import io.backstay.device.KernelDisk;
import io.backstay.device.NativeSocket;
import io.backstay.device.NbdNetlink;
import io.backstay.nbd.NegotiatedExport;
import io.backstay.nbd.UnixSocketPublisher;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;

/**
 * Connects the kernel's NBD driver directly to the storage server. The kernel holds the requests
 * while it has no connection, but it never reconnects by itself.
 */
final class KernelNbdBackend implements NbdAttachBackend {
  /**
   * Requests that were in flight when a connection failed are sent again only when this timer
   * expires. The kernel's default is 30 seconds. On a working connection, it just logs a line.
   */
  private static final Duration RESEND_AFTER = Duration.ofSeconds(2);

  private final NbdNetlink netlink;

  KernelNbdBackend(NbdNetlink netlink) {
    this.netlink = netlink;
  }

  @Override
  public KernelDisk createDevice(DeviceOwnerTag id, Path socket) throws IOException {
    try (NativeSocket connection = NativeSocket.connect(socket)) {
      NegotiatedExport export = NegotiatedExport.negotiate(connection, id.exportName());
      KernelDisk disk =
          netlink.connectDevice(
              id.encode(), connection, export.sizeBytes(), export.flags(), RECONNECT_TIMEOUT);
      disk.writeSysfsAttribute("queue/io_timeout", Long.toString(RESEND_AFTER.toMillis()));
      return disk;
    }
  }

  /**
   * If a socket is offered before the kernel has noticed the old one's failure, the kernel closes
   * it. The export then still has no connection, and the next call offers another.
   */
  @Override
  public boolean reconnectAndResize(
      AttachedDevice device, UnixSocketPublisher.DeviceExport export, UnixSocketPublisher endpoint)
      throws IOException {
    if (!export.isConnected()) {
      try (NativeSocket connection = NativeSocket.connect(endpoint.ensureDeviceSocket())) {
        NegotiatedExport.negotiate(connection, device.id().exportName());
        return netlink.reconnectDevice(device.disk(), device.id().encode(), connection);
      }
    }
    if (device.disk().sizeBytes() < export.sizeBytes())
      netlink.resizeDevice(device.disk(), device.id().encode(), export.sizeBytes());
    return true;
  }

  @Override
  public void destroyDevice(AttachedDevice device) throws IOException {
    if (device.exists()) netlink.disconnectDevice(device.disk());
  }
}
