package io.backstay.host.join;

import io.backstay.host.connection.GroupConnection;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.net.HostPort;
import io.backstay.platform.Env;
import java.io.Closeable;
import java.io.IOException;
import java.net.BindException;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.Collection;
import java.util.TreeSet;

/**
 * Ensures that only one host takes over from a lost first host. A candidate listens on a port, then
 * checks whether another host is listening on that port or running the catalog. It keeps listening
 * until its own catalog is running. So if two candidates can reach each other, at least one sees
 * the other. If each sees the other, the lower address wins.
 */
final class TakeoverLock implements Closeable {
  /** Long enough for a rival with a higher address to notice us and withdraw. */
  private static final Duration RIVAL_MAX = Duration.ofSeconds(20);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

  /** Connections from rivals are never accepted, so the backlog must hold them all. */
  private static final int BACKLOG = 1000;

  private final ServerSocket flag;

  private TakeoverLock(ServerSocket flag) {
    this.flag = flag;
  }

  /**
   * @param own address of this host
   * @param others addresses of the other hosts, except the lost one
   * @param port a port that only the first host uses; not a server port
   * @throws BackstayException {@code wrong-state} if another host is taking over, or has done so
   */
  static TakeoverLock acquire(
      String own, Collection<String> others, int port, int catalogPort, Env env)
      throws IOException, InterruptedException, BackstayException {
    TakeoverLock claim;
    try {
      claim = new TakeoverLock(new ServerSocket(port, BACKLOG));
    } catch (BindException e) {
      throw refusedError(
          "port %d on this host is in use, probably by another instance of this command"
              .formatted(port),
          "wait until that command has finished");
    }
    try {
      for (String other : new TreeSet<>(others)) {
        long until = env.nanoTime() + (own.compareTo(other) < 0 ? RIVAL_MAX.toNanos() : 0);
        boolean isRival;
        while ((isRival = isListening(other, port)) && env.nanoTime() - until < 0)
          env.sleep(POLL_INTERVAL);
        if (isRival || isListening(other, catalogPort))
          throw refusedError(
              "%s is taking over or has already taken over".formatted(other),
              "continue on that host: ssh %s backstay recover run. Nothing was changed here, and this host will switch to the new first host automatically"
                  .formatted(other));
      }
      return claim;
    } catch (BackstayException | InterruptedException e) {
      claim.close();
      throw e;
    }
  }

  private static boolean isListening(String host, int port) {
    return GroupConnection.isListening(new HostPort(host, port).toString());
  }

  private static BackstayException refusedError(String found, String next) {
    return ErrorCode.WRONG_STATE
        .exception("only one host can take over")
        .attempted("take over from the first host")
        .found(found)
        .next(next);
  }

  @Override
  public void close() throws IOException {
    flag.close();
  }
}
