package io.backstay.host.join;

import io.backstay.net.HostPort;
import io.backstay.net.LimitedLog;
import io.backstay.seam.Time;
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
  private static final int SILENT_MAX = 16;
  private static final Duration SILENCE_MAX = Duration.ofSeconds(10);
  private static final Logger LOG = LoggerFactory.getLogger(JoinListener.class);

  private final ServerSocket listening;
  private final Function<JoinRequest, JoinAnswer> admission;
  private final Time time;
  private final LimitedLog refusals;

  private final Deque<Socket> silent = new ArrayDeque<>();

  JoinListener(HostPort at, SSLContext tls, Function<JoinRequest, JoinAnswer> admission, Time time)
      throws IOException {
    this.admission = admission;
    this.time = time;
    this.refusals = new LimitedLog(LOG, LimitedLog.LINES, time);
    this.listening = tls.getServerSocketFactory().createServerSocket();
    ((SSLServerSocket) listening).setEnabledProtocols(new String[] {JoinChannel.PROTOCOL});
    listening.setReuseAddress(true);
    listening.bind(new InetSocketAddress(at.host(), at.port()));
    time.fork("invitations", this::take);
  }

  int port() {
    return listening.getLocalPort();
  }

  private void take() {
    while (!listening.isClosed()) {
      try {
        Socket socket = listening.accept();
        begin(socket);
        time.fork("invited host", () -> answer(socket));
        time.fork("silent host", () -> endSilence(socket));
      } catch (SocketException e) {
        LOG.debug("no longer accepting join requests: {}", e.getMessage());
      } catch (IOException e) {
        LOG.warn("a host could not connect: {}", e.getMessage());
      }
    }
  }

  private synchronized void begin(Socket socket) {
    if (silent.size() >= SILENT_MAX) close(silent.removeFirst());
    silent.addLast(socket);
  }

  /** Records that a request has arrived. Returns false if the connection was already closed. */
  private synchronized boolean hasAsked(Socket socket) {
    return silent.remove(socket);
  }

  private void endSilence(Socket socket) {
    try {
      time.sleep(SILENCE_MAX);
      if (hasAsked(socket)) close(socket);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void answer(Socket socket) {
    try (socket) {
      JoinRequest request = JoinChannel.receiveRequest(socket);
      if (!hasAsked(socket)) return;
      JoinAnswer answer = admission.apply(request);
      answer
          .refusal()
          .ifPresent(refusal ->
              refusals.warn(
                  "%s at %s was refused: %s"
                      .formatted(
                          request.host(),
                          HostPort.text(socket.getRemoteSocketAddress()),
                          refusal.message())));
      JoinChannel.send(socket, answer);
    } catch (IOException e) {
      hasAsked(socket);
      LOG.debug("{} left: {}", HostPort.text(socket.getRemoteSocketAddress()), e.getMessage());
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
    listening.close();
  }
}
