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
    long answer = Linux.ioctlInt(fd, Linux.FIONREAD);
    if (answer < 0)
      throw new IOException(
          "cannot query the number of unread bytes on a socket: " + Linux.errorText((int) -answer));
    return (int) answer;
  }
}
