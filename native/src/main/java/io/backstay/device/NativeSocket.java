package io.backstay.device;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.ByteChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

/** A blocking socket whose descriptor can be handed to the kernel, which the JDK does not allow. */
public final class NativeSocket implements ByteChannel {
  private static final int AF_UNIX = 1;
  private static final int AF_NETLINK = 16;
  private static final int SOCK_STREAM = 1;
  private static final int SOCK_RAW = 3;
  private static final int NETLINK_GENERIC = 16;
  private static final int READ_TIMEOUT_MILLIS = 10_000;

  private final int fd;
  private final String peer;
  private boolean open = true;

  private NativeSocket(int family, int type, int protocol, String peer) throws IOException {
    this.peer = peer;
    this.fd = call("create a socket for", () -> Syscalls.socket(family, type, protocol));
  }

  /** Connects to a Unix socket. Each read fails after 10 seconds without data. */
  public static NativeSocket connect(Path path) throws IOException {
    byte[] name = path.toString().getBytes(StandardCharsets.UTF_8);
    ByteBuffer address = ByteBuffer.allocate(name.length + 3).order(ByteOrder.nativeOrder());
    address.putShort((short) AF_UNIX).put(name);
    NativeSocket socket = new NativeSocket(AF_UNIX, SOCK_STREAM, 0, path.toString());
    try {
      socket.call("connect to", () -> Syscalls.connect(socket.fd, address.array()));
      return socket;
    } catch (IOException e) {
      socket.close();
      throw e;
    }
  }

  static NativeSocket openGenericNetlink() throws IOException {
    return new NativeSocket(AF_NETLINK, SOCK_RAW, NETLINK_GENERIC, "the kernel");
  }

  int descriptor() {
    return fd;
  }

  @Override
  public int read(ByteBuffer into) throws IOException {
    if (call("wait for", () -> Syscalls.awaitReadable(fd, READ_TIMEOUT_MILLIS)) == 0)
      throw new IOException(peer + " did not respond");
    byte[] bytes = new byte[into.remaining()];
    int received = call("read from", () -> Syscalls.recv(fd, bytes));
    into.put(bytes, 0, received);
    return received == 0 ? -1 : received;
  }

  @Override
  public int write(ByteBuffer from) throws IOException {
    byte[] bytes = new byte[from.remaining()];
    from.get(from.position(), bytes);
    int sent = call("write to", () -> Syscalls.send(fd, bytes));
    from.position(from.position() + sent);
    return sent;
  }

  private int call(String attempted, NativeCallExecutor.Call<Integer> systemCall)
      throws IOException {
    int result;
    do {
      result = NativeCallExecutor.call(systemCall);
    } while (result == -Syscalls.EINTR);
    if (result >= 0) return result;
    throw new IOException(
        "cannot %s %s: %s".formatted(attempted, peer, Syscalls.errorText(-result)));
  }

  @Override
  public boolean isOpen() {
    return open;
  }

  /** The connection stays open if the kernel has taken the socket. */
  @Override
  public void close() {
    if (open) Syscalls.close(fd);
    open = false;
  }
}
