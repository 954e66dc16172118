package io.backstay.device;

import java.io.IOException;

/** Socket information that the JDK and Netty do not provide. */
public final class LinuxSockets {
  private LinuxSockets() {}

  /**
   * The number of bytes that have arrived at a socket but have not been read yet.
   *
   * @param fd descriptor of a stream socket that stays open during the call
   */
  public static int unreadBytes(int fd) throws IOException {
    long result = Syscalls.ioctlReadInt(fd, Syscalls.FIONREAD);
    if (result < 0)
      throw new IOException(
          "cannot query the number of unread bytes on a socket: "
              + Syscalls.errorText((int) -result));
    return (int) result;
  }
}
