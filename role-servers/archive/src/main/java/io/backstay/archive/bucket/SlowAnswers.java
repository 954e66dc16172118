package io.backstay.archive.bucket;

import io.backstay.bucket.BucketException;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Gate;
import io.backstay.seam.Time;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Answers commands that need the store. A caller takes silence for an outage of the archive, so
 * after a few seconds the command is refused as {@code pending}. The work continues, and the same
 * command picks up its result.
 */
final class SlowAnswers {
  private static final Duration PATIENCE = Duration.ofSeconds(3);

  /** A result that nobody has picked up for this long is out of date. */
  private static final Duration FRESH_FOR = Duration.ofSeconds(15);

  interface Work {
    Reply run() throws RefusedException, IOException, InterruptedException;
  }

  private record Outcome(Reply reply, long endedNanos) {}

  private record Pending(Gate ended, AtomicReference<Outcome> outcome) {}

  private final Time time;
  private final Map<Command, Pending> pending = new ConcurrentHashMap<>();

  SlowAnswers(Time time) {
    this.time = time;
  }

  Reply answer(Command command, String bucket, Work work)
      throws RefusedException, InterruptedException {
    pending
        .values()
        .removeIf(one ->
            one.outcome.get() != null
                && time.nanos() - one.outcome.get().endedNanos > FRESH_FOR.toNanos());
    Pending running = pending.computeIfAbsent(command, _ -> start(work));
    if (running.outcome.get() == null) running.ended.await(PATIENCE);
    Outcome outcome = running.outcome.get();
    if (outcome == null)
      throw new RefusedException(
          RefusalCode.PENDING, "the archive is waiting for the bucket " + bucket);
    pending.remove(command, running);
    return outcome.reply;
  }

  private Pending start(Work work) {
    Pending started = new Pending(time.gate(), new AtomicReference<>());
    time.forkPlatform(
        "ask a bucket",
        () -> {
          started.outcome.set(new Outcome(reply(work), time.nanos()));
          started.ended.open();
        });
    return started;
  }

  private static Reply reply(Work work) {
    try {
      return work.run();
    } catch (BucketException e) {
      return new Reply.Refused(e.refusal());
    } catch (RefusedException e) {
      return new Reply.Refused(e.refusal());
    } catch (IOException | InterruptedException | RuntimeException | LinkageError e) {
      return new Reply.Refused(
          Refusal.of(RefusalCode.SERVER_FAILED, "the archive could not use the bucket")
              .found(e.toString()));
    }
  }
}
