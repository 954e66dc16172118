package io.backstay.server;

import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Directory;
import io.backstay.seam.Gate;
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
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells other hosts every few seconds that this server lives. If its machine is a copy of another
 * one, which also lives, they refuse it (rule N6). {@link LivingServers} decides that.
 *
 * <p>A refusal counts only with a sign that another process has sealed with the key of this server.
 * Otherwise, any server that somebody took over could stop all others (rule U9).
 */
public final class SignsOfLife {
  /** The number of the last sign. */
  public static final String FILE = "signs-of-life";

  /** If this file exists, the server was stopped as an older copy. It contains the reason. */
  public static final String COPY = "older-copy";

  static final Duration EVERY = Duration.ofSeconds(10);

  /** A server starts without an answer, because the other hosts may be down. */
  private static final Duration ANSWER_MAX = Duration.ofSeconds(2);

  private static final Duration AGAIN_AFTER = Duration.ofSeconds(1);
  private static final Logger LOG = LoggerFactory.getLogger(SignsOfLife.class);

  private final Directory directory;
  private final Supplier<List<ServerRecord>> others;
  private final String key;
  private final String process;
  private final Asking servers;
  private final Time time;

  /** Sends a command to another server. */
  interface Asking {
    Reply ask(ServerRecord server, Command command)
        throws RefusedException, UnreachableException, InterruptedException;
  }

  /**
   * @param key a secret of this server, which a copy has, too
   * @param others servers that hear it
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
   * Returns when nobody doubts any more that this is the only server with its identity.
   *
   * @throws RefusedException {@code already-running} if it is an older copy
   */
  void send() throws IOException, InterruptedException, RefusedException {
    long count = count() + 1;
    directory.publish(FILE, Long.toString(count).getBytes(StandardCharsets.US_ASCII));
    while (isDoubted(sealed(count, process, key))) time.sleep(AGAIN_AFTER);
  }

  /** The sign of a process with this key. */
  public static Command.SignOfLife sealed(long count, String process, String key) {
    return new Command.SignOfLife(
        count, process, Cbor.hash(Arrays.asList("sign of life", count, process, key)));
  }

  private long count() throws IOException {
    // A server that begins without its files is newer than all copies of the former one.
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
    Gate answered = time.gate();
    AtomicInteger open = new AtomicInteger(asked.size());
    for (ServerRecord other : asked)
      time.fork(
          "sign of life to " + other.name(),
          () -> {
            tell(other, sign, refusals);
            if (open.decrementAndGet() == 0) answered.open();
          });
    answered.await(ANSWER_MAX);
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

  /** Other refusals say nothing about this server, for example those of an earlier release. */
  private void tell(ServerRecord other, Command.SignOfLife sign, Queue<RefusedException> refusals) {
    try {
      if (servers.ask(other, sign) instanceof Reply.OtherLives lives
          && isAhead(lives.proof(), sign)) refusals.add(new RefusedException(lives.refusal()));
    } catch (RefusedException | UnreachableException e) {
      LOG.debug("no answer of {}: {}", other.name(), e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
