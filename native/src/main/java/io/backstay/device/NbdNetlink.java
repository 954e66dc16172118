package io.backstay.device;

import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/**
 * Configures the kernel's NBD driver through generic netlink. The constants are those of {@code
 * linux/nbd-netlink.h}. Changes require root, and backend identifiers Linux 5.14.
 */
public final class NbdNetlink {
  private static final int CMD_CONNECT = 1;
  private static final int CMD_DISCONNECT = 2;
  private static final int CMD_RECONFIGURE = 3;

  private static final int ATTR_INDEX = 1;
  private static final int ATTR_SIZE_BYTES = 2;
  private static final int ATTR_BLOCK_SIZE_BYTES = 3;
  private static final int ATTR_SERVER_FLAGS = 5;
  private static final int ATTR_SOCKETS = 7;
  private static final int ATTR_DEAD_CONN_TIMEOUT = 8;
  private static final int ATTR_BACKEND_IDENTIFIER = 10;
  private static final int SOCK_ITEM = 1;
  private static final int SOCK_FD = 1;

  private static final int CONTROLLER = 16;
  private static final int CTRL_CMD_GETFAMILY = 3;
  private static final int CTRL_ATTR_FAMILY_ID = 1;
  private static final int CTRL_ATTR_FAMILY_NAME = 2;
  private static final int CTRL_ATTR_MAXATTR = 5;

  private static final int SECTOR_BYTES = 512;

  private final int family;

  private NbdNetlink(int family) {
    this.family = family;
  }

  /** Empty if the driver is not loaded, is too old, or is hidden from this container. */
  public static Optional<NbdNetlink> openIfAvailable() throws IOException {
    NetlinkRequest.Response response =
        new NetlinkRequest(CONTROLLER, CTRL_CMD_GETFAMILY)
            .putString(CTRL_ATTR_FAMILY_NAME, "nbd")
            .send();
    if (response.errno() != 0 || response.intAttribute(CTRL_ATTR_MAXATTR) < ATTR_BACKEND_IDENTIFIER)
      return Optional.empty();
    return Optional.of(new NbdNetlink(response.intAttribute(CTRL_ATTR_FAMILY_ID)));
  }

  /**
   * Configures an unused device. It gets no request timeout, because a slow flush would then close
   * the connection.
   *
   * @param socket a connection whose handshake is complete
   * @param flags the server's transmission flags
   * @param reconnectTimeout how long requests wait for a new socket before they fail
   */
  public KernelDisk connectDevice(
      String backend, NativeSocket socket, long sizeBytes, int flags, Duration reconnectTimeout)
      throws IOException {
    NetlinkRequest request =
        new NetlinkRequest(family, CMD_CONNECT)
            .putString(ATTR_BACKEND_IDENTIFIER, backend)
            .putU64(ATTR_SIZE_BYTES, sizeBytes)
            .putU64(ATTR_BLOCK_SIZE_BYTES, SECTOR_BYTES)
            .putU64(ATTR_SERVER_FLAGS, flags)
            .putU64(ATTR_DEAD_CONN_TIMEOUT, reconnectTimeout.toSeconds());
    int index =
        with(socket, request)
            .send()
            .requireSuccess("create an NBD device")
            .intAttribute(ATTR_INDEX);
    return new KernelDisk("nbd" + index);
  }

  /**
   * Offers a device a new socket. The kernel silently closes it unless the old one has failed.
   *
   * @return false if the device has been disconnected for good, or has a different backend
   */
  public boolean reconnectDevice(KernelDisk disk, String backend, NativeSocket socket)
      throws IOException {
    NetlinkRequest.Response response = with(socket, reconfigure(disk, backend)).send();
    if (response.errno() == Syscalls.EINVAL) return false;
    response.requireSuccess("reconnect " + disk.path());
    return true;
  }

  /** The device must be connected, because newer kernels first wait for all its requests. */
  public void resizeDevice(KernelDisk disk, String backend, long sizeBytes) throws IOException {
    reconfigure(disk, backend)
        .putU64(ATTR_SIZE_BYTES, sizeBytes)
        .send()
        .requireSuccess("resize " + disk.path());
  }

  /** Fails the device's waiting and future requests. It is freed when its last user closes it. */
  public void disconnectDevice(KernelDisk disk) throws IOException {
    request(CMD_DISCONNECT, disk).send().requireSuccess("disconnect " + disk.path());
  }

  private NetlinkRequest reconfigure(KernelDisk disk, String backend) {
    return request(CMD_RECONFIGURE, disk).putString(ATTR_BACKEND_IDENTIFIER, backend);
  }

  private NetlinkRequest request(int command, KernelDisk disk) {
    return new NetlinkRequest(family, command)
        .putU32(ATTR_INDEX, Integer.parseInt(disk.name().substring("nbd".length())));
  }

  private static NetlinkRequest with(NativeSocket socket, NetlinkRequest request) {
    return request.putNested(
        ATTR_SOCKETS,
        () -> request.putNested(SOCK_ITEM, () -> request.putU32(SOCK_FD, socket.descriptor())));
  }
}
