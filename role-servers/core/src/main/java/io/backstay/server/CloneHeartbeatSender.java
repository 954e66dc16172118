package io.backstay.server;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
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
 * heartbeat if this host is a clone and the original is still running; see {@link
 * ClonedHostDetector}.
 *
 * <p>A refusal is valid only if it includes a heartbeat that another process sealed with this
 * server's key. Otherwise, one compromised server could stop all the others.
 */
public final class CloneHeartbeatSender {
  /** Stores the number of the last heartbeat. */
  public static final String FILE = "signs-of-life";

  /** Marker file that records the reason when a server is stopped for being an older copy. */
  public static final String COPY = "older-copy";

  static final Duration INTERVAL = Duration.ofSeconds(10);

  /**
   * Each periodic heartbeat raises the count to the next multiple of this, while the heartbeat at
   * startup adds only 1. The original's next heartbeat therefore overtakes a clone that has just
   * started.
   */
  static final long COUNTS_PER_INTERVAL = 100;

  /** The server starts anyway after this timeout, because the other hosts may be down. */
  private static final Duration REPLY_TIMEOUT = Duration.ofSeconds(2);

  private static final Duration RETRY_DELAY = Duration.ofSeconds(1);
  private static final Logger LOG = LoggerFactory.getLogger(CloneHeartbeatSender.class);

  private final Directory directory;
  private final Supplier<List<ServerRecord>> recipients;
  private final String key;
  private final ServerCaller servers;
  private final Env env;
  private volatile boolean hasStarted;

  interface ServerCaller {
    Reply call(ServerRecord server, Command command)
        throws BackstayException, UnreachableException, InterruptedException;
  }

  /**
   * @param key this server's secret; a clone would have the same secret
   * @param recipients the heartbeat recipients
   */
  CloneHeartbeatSender(
      Directory directory,
      String key,
      Supplier<List<ServerRecord>> recipients,
      ServerCaller servers,
      Env env) {
    this.key = key;
    this.directory = directory;
    this.recipients = recipients;
    this.servers = servers;
    this.env = env;
  }

  /**
   * Sends a heartbeat, and returns once no recipient suspects that this server is a clone.
   *
   * @throws BackstayException {@code already-running} if this server is an older copy
   */
  void send() throws IOException, InterruptedException, BackstayException {
    long last = count();
    long count = hasStarted ? (last / COUNTS_PER_INTERVAL + 1) * COUNTS_PER_INTERVAL : last + 1;
    hasStarted = true;
    directory.writeAtomically(FILE, Long.toString(count).getBytes(StandardCharsets.US_ASCII));
    // Use a new nonce for each heartbeat. An id chosen at startup would be duplicated when a
    // running virtual machine is cloned with its memory.
    String nonce = Long.toHexString(env.random().nextLong());
    while (isSuspectedClone(createSealed(count, nonce, key))) env.sleep(RETRY_DELAY);
  }

  /** Creates a heartbeat sealed with this key. */
  public static Command.CloneDetectionHeartbeat createSealed(long count, String nonce, String key) {
    return new Command.CloneDetectionHeartbeat(
        count, nonce, Cbor.hash(Arrays.asList("sign of life", count, nonce, key)));
  }

  private long count() throws IOException {
    // A server that has lost its files must still start with a higher count than any of its earlier
    // copies.
    long first = env.now().getEpochSecond() / INTERVAL.toSeconds() * COUNTS_PER_INTERVAL;
    if (!directory.exists(FILE)) return first;
    try {
      return Long.parseLong(new String(directory.read(FILE), StandardCharsets.US_ASCII));
    } catch (NumberFormatException e) {
      LOG.warn("{} in {} is damaged", FILE, directory.description());
      return first;
    }
  }

  private boolean isSuspectedClone(Command.CloneDetectionHeartbeat heartbeat)
      throws InterruptedException, BackstayException {
    List<ServerRecord> asked = recipients.get();
    if (asked.isEmpty()) return false;
    Queue<BackstayException> rejections = new ConcurrentLinkedQueue<>();
    List<Runnable> heartbeats =
        asked.stream().<Runnable>map(other -> () -> sendTo(other, heartbeat, rejections)).toList();
    env.startVirtualThreads("heartbeat", heartbeats).await(REPLY_TIMEOUT);
    boolean isSuspected = false;
    for (BackstayException rejection : rejections) {
      if (rejection.error().code() == ErrorCode.ALREADY_RUNNING) throw rejection;
      isSuspected |= rejection.error().code() == ErrorCode.STARTING;
    }
    return isSuspected;
  }

  /**
   * Whether {@code proof} is an authentic heartbeat of another instance that has run at least as
   * long. A replay of this instance's own earlier heartbeats is rejected, because their counts are
   * lower.
   */
  private boolean isAhead(
      Command.CloneDetectionHeartbeat proof, Command.CloneDetectionHeartbeat own) {
    return proof.count() >= own.count()
        && !proof.equals(own)
        && proof.equals(createSealed(proof.count(), proof.nonce(), key));
  }

  /** Ignores unrelated refusals. */
  private void sendTo(
      ServerRecord other,
      Command.CloneDetectionHeartbeat heartbeat,
      Queue<BackstayException> rejections) {
    try {
      if (servers.call(other, heartbeat) instanceof Reply.DuplicateServer lives
          && isAhead(lives.proof(), heartbeat))
        rejections.add(new BackstayException(lives.error()));
    } catch (BackstayException | UnreachableException e) {
      LOG.debug("no response from {}: {}", other.name(), e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
