package io.backstay.client.console;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.platform.Env;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Shares each answer, also a failure, among everybody who asks the same question at about the same
 * time. The load on Temporal then does not depend on the number of viewers.
 */
final class ReplyCache {
  private static final int ENTRIES_MAX = 64;
  static final int LOADING_MAX = 16;

  private final Env env;
  private final Semaphore loading = new Semaphore(LOADING_MAX);
  private final SequencedMap<Command, CacheEntry> entries = new LinkedHashMap<>();

  ReplyCache(Env env) {
    this.env = env;
  }

  interface Loader {
    Reply load() throws BackstayException, IOException, InterruptedException;
  }

  /**
   * @param ttl how long an answer is reused after it has arrived
   */
  Reply get(Command command, Duration ttl, Loader loader) throws InterruptedException {
    return entryFor(command).get(ttl, loader);
  }

  synchronized void clear() {
    entries.clear();
  }

  private synchronized CacheEntry entryFor(Command command) {
    CacheEntry entry = entries.computeIfAbsent(command, _ -> new CacheEntry());
    entries.putLast(command, entry);
    if (entries.size() > ENTRIES_MAX) entries.pollFirstEntry();
    return entry;
  }

  private Reply load(Loader loader) throws InterruptedException {
    if (!loading.tryAcquire())
      return new Reply.Refused(
          ErrorInfo.of(ErrorCode.BUSY, "the worker has too many requests from the console")
              .next("try again in a few seconds"));
    try {
      return loader.load();
    } catch (BackstayException e) {
      return new Reply.Refused(e.error());
    } catch (IOException e) {
      return new Reply.Refused(ConsoleRequestHandler.unreachable(e));
    } finally {
      loading.release();
    }
  }

  private final class CacheEntry {
    private final ReentrantLock lock = new ReentrantLock();
    private Optional<Reply> reply = Optional.empty();
    private long arrivedNanos;

    Reply get(Duration ttl, Loader loader) throws InterruptedException {
      lock.lockInterruptibly();
      try {
        if (reply.isEmpty() || env.nanoTime() - arrivedNanos >= ttl.toNanos()) {
          reply = Optional.of(load(loader));
          arrivedNanos = env.nanoTime();
        }
        return reply.get();
      } finally {
        lock.unlock();
      }
    }
  }
}
