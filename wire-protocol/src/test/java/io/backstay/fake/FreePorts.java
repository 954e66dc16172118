package io.backstay.fake;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.concurrent.atomic.AtomicLong;

/** Finds ports for tests that must know a port before anything listens on it. */
public final class FreePorts {
  private static final int PORT_MIN = 61_000;
  private static final int PORTS = 4500;

  /** Concurrent test processes start at different ports. */
  private static final AtomicLong NEXT = new AtomicLong(ProcessHandle.current().pid() * 97);

  private FreePorts() {}

  /**
   * Returns an unused loopback port. It is above Linux's range of ephemeral ports, so no outgoing
   * connection can take it while its server is down.
   */
  public static int next() {
    for (int tries = 1; ; tries++) {
      int port = PORT_MIN + (int) (NEXT.getAndIncrement() % PORTS);
      try (var _ = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
        return port;
      } catch (IOException e) {
        if (tries == PORTS) throw new UncheckedIOException(e);
      }
    }
  }
}
