package io.backstay.server;

import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Directory;
import io.backstay.seam.Time;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends a heartbeat (sign of life) to other hosts every few seconds. The recipients refuse the
 * heartbeat if this host is a clone and the original is still running (rule N6); see {@link
 * LivingServers}.
 *
 * <p>A refusal is valid only if it includes a heartbeat that another process sealed with this
 * server's key. Otherwise, one compromised server could stop all the others (rule U9).
 */
public final class SignsOfLife {
  /** Stores the number of the last heartbeat. */
  public static final String FILE = "signs-of-life";

  /** Marker file that records the reason when a server is stopped for being an older copy. */
  public static final String COPY = "older-copy";

  static final Duration EVERY = Duration.ofSeconds(10);

  /** The server starts anyway after this timeout, because the other hosts may be down. */
  private static final Duration ANSWER_MAX = Duration.ofSeconds(2);

  private static final Duration AGAIN_AFTER = Duration.ofSeconds(1);
  private static final Logger LOG = LoggerFactory.getLogger(SignsOfLife.class);

  private final Directory directory;
  private final Supplier<List<ServerRecord>> others;
  private final String key;
  private final String process;
  private final Asking servers;
  private final Time time;

  interface Asking {
    Reply ask(ServerRecord server, Command command)
        throws RefusedException, UnreachableException, InterruptedException;
  }

  /**
   * @param key this server's secret; a clone would have the same secret
   * @param others the heartbeat recipients
   */
  SignsOfLife(
      Directory directory,
      String key,
      Supplier<List<ServerRecord>> others,
      Asking servers,
      Time time) {
    this.key = key;
    this.process = Long.toHexString(time.random().nextLong());
    this.directory = directory;
    this.others = others;
    this.servers = servers;
    this.time = time;
  }

  /**
   * Sends a heartbeat, and returns once no recipient suspects that this server is a clone.
   *
   * @throws RefusedException {@code already-running} if this server is an older copy
   */
  void send() throws IOException, InterruptedException, RefusedException {
    long count = count() + 1;
    directory.publish(FILE, Long.toString(count).getBytes(StandardCharsets.US_ASCII));
    while (isDoubted(sealed(count, process, key))) time.sleep(AGAIN_AFTER);
  }

  /** Creates a heartbeat sealed with this key. */
  public static Command.SignOfLife sealed(long count, String process, String key) {
    return new Command.SignOfLife(
        count, process, Cbor.hash(Arrays.asList("sign of life", count, process, key)));
  }

  private long count() throws IOException {
    // A server that has lost its files must still start with a higher count than any of its earlier
    // copies.
    long first = time.now().getEpochSecond() / EVERY.toSeconds();
    if (!directory.has(FILE)) return first;
    try {
      return Long.parseLong(new String(directory.read(FILE), StandardCharsets.US_ASCII));
    } catch (NumberFormatException e) {
      LOG.warn("{} in {} is damaged", FILE, directory.description());
      return first;
    }
  }

  private boolean isDoubted(Command.SignOfLife sign) throws InterruptedException, RefusedException {
    List<ServerRecord> asked = others.get();
    if (asked.isEmpty()) return false;
    Queue<RefusedException> refusals = new ConcurrentLinkedQueue<>();
    List<Runnable> signs =
        asked.stream().<Runnable>map(other -> () -> tell(other, sign, refusals)).toList();
    time.forkAll("heartbeat", signs).await(ANSWER_MAX);
    boolean isDoubted = false;
    for (RefusedException refusal : refusals) {
      if (refusal.refusal().code() == RefusalCode.ALREADY_RUNNING) throw refusal;
      isDoubted |= refusal.refusal().code() == RefusalCode.STARTING;
    }
    return isDoubted;
  }

  private boolean isAhead(Command.SignOfLife proof, Command.SignOfLife own) {
    return proof.count() >= own.count()
        && !process.equals(proof.process())
        && proof.equals(sealed(proof.count(), proof.process(), key));
  }

  /** Ignores unrelated refusals. */
  private void tell(ServerRecord other, Command.SignOfLife sign, Queue<RefusedException> refusals) {
    try {
      if (servers.ask(other, sign) instanceof Reply.OtherLives lives
          && isAhead(lives.proof(), sign)) refusals.add(new RefusedException(lives.refusal()));
    } catch (RefusedException | UnreachableException e) {
      LOG.debug("no response from {}: {}", other.name(), e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
