package io.backstay.net;

import io.backstay.platform.Env;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.concurrent.CountDownLatch;

/**
 * Carries bytes between a client and a server until it is halted. From then on, no data passes, and
 * neither side is notified, as with an unplugged cable.
 */
final class BlackholeRelay implements AutoCloseable {
  private final ServerSocket endpoint = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
  private final CountDownLatch closed = new CountDownLatch(1);
  private volatile boolean halted;

  BlackholeRelay(String target) throws IOException {
    HostPort to = HostPort.parse(target);
    fork(() -> {
      try (Socket near = endpoint.accept();
          Socket far = new Socket(to.host(), to.port())) {
        fork(() -> carry(near, far));
        carry(far, near);
        closed.await();
      }
    });
  }

  String address() {
    return "127.0.0.1:" + endpoint.getLocalPort();
  }

  void halt() {
    halted = true;
  }

  private void carry(Socket from, Socket to) throws IOException, InterruptedException {
    InputStream in = from.getInputStream();
    OutputStream out = to.getOutputStream();
    byte[] bytes = new byte[65_536];
    for (int read = in.read(bytes); read >= 0; read = in.read(bytes)) {
      if (halted) closed.await();
      out.write(bytes, 0, read);
    }
  }

  private interface RelayTask {
    void run() throws IOException, InterruptedException;
  }

  private static void fork(RelayTask relayTask) {
    Env.system()
        .startVirtualThread(
            "wire",
            () -> {
              try {
                relayTask.run();
              } catch (IOException | InterruptedException end) {
                // One of the two sides has closed the connection.
              }
            });
  }

  @Override
  public void close() throws IOException {
    closed.countDown();
    endpoint.close();
  }
}
