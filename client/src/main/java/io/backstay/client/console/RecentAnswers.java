package io.backstay.client.console;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Time;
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
final class RecentAnswers {
  private static final int KEPT_MAX = 64;
  static final int LOADING_MAX = 16;

  private final Time time;
  private final Semaphore loading = new Semaphore(LOADING_MAX);
  private final SequencedMap<Command, Shared> kept = new LinkedHashMap<>();

  RecentAnswers(Time time) {
    this.time = time;
  }

  interface Source {
    Reply load() throws RefusedException, IOException, InterruptedException;
  }

  /**
   * @param fresh how long an answer is reused after it has arrived
   */
  Reply get(Command question, Duration fresh, Source source) throws InterruptedException {
    return shared(question).get(fresh, source);
  }

  synchronized void clear() {
    kept.clear();
  }

  private synchronized Shared shared(Command question) {
    Shared shared = kept.computeIfAbsent(question, _ -> new Shared());
    kept.putLast(question, shared);
    if (kept.size() > KEPT_MAX) kept.pollFirstEntry();
    return shared;
  }

  private Reply load(Source source) throws InterruptedException {
    if (!loading.tryAcquire())
      return new Reply.Refused(
          Refusal.of(RefusalCode.BUSY, "the worker has too many requests from the console")
              .next("try again in a few seconds"));
    try {
      return source.load();
    } catch (RefusedException e) {
      return new Reply.Refused(e.refusal());
    } catch (IOException e) {
      return new Reply.Refused(ConsoleRuns.unreachable(e));
    } finally {
      loading.release();
    }
  }

  private final class Shared {
    private final ReentrantLock lock = new ReentrantLock();
    private Optional<Reply> reply = Optional.empty();
    private long arrivedNanos;

    Reply get(Duration fresh, Source source) throws InterruptedException {
      lock.lockInterruptibly();
      try {
        if (reply.isEmpty() || time.nanos() - arrivedNanos >= fresh.toNanos()) {
          reply = Optional.of(load(source));
          arrivedNanos = time.nanos();
        }
        return reply.get();
      } finally {
        lock.unlock();
      }
    }
  }
}
