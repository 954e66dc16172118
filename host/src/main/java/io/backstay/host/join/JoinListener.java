package io.backstay.host.join;

import io.backstay.net.HostPort;
import io.backstay.net.RateLimitedLogger;
import io.backstay.platform.Env;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.Function;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLServerSocket;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves join requests from invited hosts. Anybody can connect, so the number of connections, their
 * duration and the size of requests are limited. If there are too many connections, the oldest one
 * that has sent no request is closed.
 */
final class JoinListener implements Closeable {
  private static final int PENDING_MAX = 16;
  private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(10);
  private static final Logger LOG = LoggerFactory.getLogger(JoinListener.class);

  private final ServerSocket serverSocket;
  private final Function<JoinRequest, JoinResponse> admission;
  private final Env env;
  private final RateLimitedLogger rejectionLog;

  private final Deque<Socket> pending = new ArrayDeque<>();

  JoinListener(HostPort at, SSLContext tls, Function<JoinRequest, JoinResponse> admission, Env env)
      throws IOException {
    this.admission = admission;
    this.env = env;
    this.rejectionLog = new RateLimitedLogger(LOG, RateLimitedLogger.LINES, env);
    this.serverSocket = tls.getServerSocketFactory().createServerSocket();
    ((SSLServerSocket) serverSocket).setEnabledProtocols(new String[] {JoinChannel.PROTOCOL});
    serverSocket.setReuseAddress(true);
    serverSocket.bind(new InetSocketAddress(at.host(), at.port()));
    env.startVirtualThread("invitations", this::acceptLoop);
  }

  int port() {
    return serverSocket.getLocalPort();
  }

  private void acceptLoop() {
    while (!serverSocket.isClosed()) {
      try {
        Socket socket = serverSocket.accept();
        addPending(socket);
        env.startVirtualThread("invited host", () -> handle(socket));
        env.startVirtualThread("silent host", () -> closeAfterTimeout(socket));
      } catch (SocketException e) {
        LOG.debug("no longer accepting join requests: {}", e.getMessage());
      } catch (IOException e) {
        LOG.warn("a host could not connect: {}", e.getMessage());
      }
    }
  }

  private synchronized void addPending(Socket socket) {
    if (pending.size() >= PENDING_MAX) close(pending.removeFirst());
    pending.addLast(socket);
  }

  /** Records that a request has arrived. Returns false if the connection was already closed. */
  private synchronized boolean removePending(Socket socket) {
    return pending.remove(socket);
  }

  private void closeAfterTimeout(Socket socket) {
    try {
      env.sleep(REQUEST_TIMEOUT);
      if (removePending(socket)) close(socket);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void handle(Socket socket) {
    try (socket) {
      JoinRequest request = JoinChannel.receiveRequest(socket);
      if (!removePending(socket)) return;
      JoinResponse response = admission.apply(request);
      response
          .error()
          .ifPresent(error ->
              rejectionLog.warn(
                  "%s at %s was refused: %s"
                      .formatted(
                          request.host(),
                          HostPort.format(socket.getRemoteSocketAddress()),
                          error.message())));
      JoinChannel.send(socket, response);
    } catch (IOException e) {
      removePending(socket);
      LOG.debug("{} left: {}", HostPort.format(socket.getRemoteSocketAddress()), e.getMessage());
    }
  }

  private static void close(Socket socket) {
    try {
      socket.close();
    } catch (IOException e) {
      LOG.debug("closed: {}", e.getMessage());
    }
  }

  @Override
  public void close() throws IOException {
    serverSocket.close();
  }
}
