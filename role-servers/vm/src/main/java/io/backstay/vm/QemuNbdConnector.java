package io.backstay.vm;

import io.backstay.nbd.NbdConnector;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The NBD server of a running VM. If a backup job is aborted while a client is in the middle of its
 * handshake, QEMU hangs for good, and so does the guest. A flag file therefore exists during each
 * handshake. The guard removes the socket, so that no new handshake can begin, and aborts the job
 * only once the flag is gone.
 */
final class QemuNbdConnector implements NbdConnector {
  /** The guard waits twice as long, and then knows that this process is frozen. */
  private static final Duration HANDSHAKE_TIMEOUT = Duration.ofSeconds(10);

  private static final Logger LOG = LoggerFactory.getLogger(QemuNbdConnector.class);

  private final Path socket;
  private final Path flag;
  private final Env env;
  private final CloseableLock lock = new CloseableLock();

  QemuNbdConnector(Path socket, Path flag, Env env) {
    this.socket = socket;
    this.flag = flag;
    this.env = env;
  }

  @Override
  public <T> T connect(HandshakeAction<T> handshake) throws IOException {
    try (var _ = lock.acquire()) {
      SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX);
      WakeSignal done = env.newSignal();
      env.startVirtualThread("limit a handshake with QEMU", () -> closeUnless(done, channel));
      try {
        Files.createFile(flag);
        channel.connect(UnixDomainSocketAddress.of(socket));
        return handshake.run(channel);
      } catch (IOException | RuntimeException e) {
        channel.close();
        throw e;
      } finally {
        done.signal();
        Files.deleteIfExists(flag);
      }
    }
  }

  private void closeUnless(WakeSignal done, SocketChannel channel) {
    try {
      if (!done.await(HANDSHAKE_TIMEOUT)) channel.close();
    } catch (IOException e) {
      LOG.warn("could not close the connection to {}: {}", socket, e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public String toString() {
    return socket.toString();
  }
}
