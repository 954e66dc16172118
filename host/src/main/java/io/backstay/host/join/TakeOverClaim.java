package io.backstay.host.join;

import io.backstay.host.connection.GroupConnection;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.net.HostPort;
import io.backstay.seam.Time;
import java.io.Closeable;
import java.io.IOException;
import java.net.BindException;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.Collection;
import java.util.TreeSet;

/**
 * Ensures that only one host takes over from a lost first host (rule N8). A candidate listens on a
 * port, then checks whether another host is listening on that port or running the catalog. It keeps
 * listening until its own catalog is running. So if two candidates can reach each other, at least
 * one sees the other. If each sees the other, the lower address wins.
 */
final class TakeOverClaim implements Closeable {
  /** Long enough for a rival with a higher address to notice us and withdraw. */
  private static final Duration RIVAL_MAX = Duration.ofSeconds(20);

  private static final Duration LOOK_EVERY = Duration.ofMillis(500);

  /** Connections from rivals are never accepted, so the backlog must hold them all. */
  private static final int BACKLOG = 1000;

  private final ServerSocket flag;

  private TakeOverClaim(ServerSocket flag) {
    this.flag = flag;
  }

  /**
   * @param own address of this host
   * @param others addresses of the other hosts, except the lost one
   * @param port a port that only the first host uses; not a server port
   * @throws RefusedException {@code wrong-state} if another host is taking over, or has done so
   */
  static TakeOverClaim make(
      String own, Collection<String> others, int port, int catalogPort, Time time)
      throws IOException, InterruptedException, RefusedException {
    TakeOverClaim claim;
    try {
      claim = new TakeOverClaim(new ServerSocket(port, BACKLOG));
    } catch (BindException e) {
      throw refused(
          "port %d on this host is in use, probably by another instance of this command"
              .formatted(port),
          "wait until that command has finished");
    }
    try {
      for (String other : new TreeSet<>(others)) {
        long until = time.nanos() + (own.compareTo(other) < 0 ? RIVAL_MAX.toNanos() : 0);
        boolean isRival;
        while ((isRival = listens(other, port)) && time.nanos() - until < 0) time.sleep(LOOK_EVERY);
        if (isRival || listens(other, catalogPort))
          throw refused(
              "%s is taking over or has already taken over".formatted(other),
              "continue on that host: ssh %s backstay recover run. Nothing was changed here, and this host will switch to the new first host automatically"
                  .formatted(other));
      }
      return claim;
    } catch (RefusedException | InterruptedException e) {
      claim.close();
      throw e;
    }
  }

  private static boolean listens(String host, int port) {
    return GroupConnection.listens(new HostPort(host, port).toString());
  }

  private static RefusedException refused(String found, String next) {
    return new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "only one host can take over")
            .attempted("take over from the first host")
            .found(found)
            .next(next));
  }

  @Override
  public void close() throws IOException {
    flag.close();
  }
}
