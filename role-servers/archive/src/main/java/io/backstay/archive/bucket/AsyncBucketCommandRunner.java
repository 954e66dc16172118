package io.backstay.archive.bucket;

import io.backstay.bucket.BucketException;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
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
final class AsyncBucketCommandRunner {
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  /** A result that nobody has picked up for this long is out of date. */
  private static final Duration REPLY_TTL = Duration.ofSeconds(15);

  interface Task {
    Reply run() throws BackstayException, IOException, InterruptedException;
  }

  private record Outcome(Reply reply, long endedNanos) {}

  private record PendingCommand(WakeSignal ended, AtomicReference<Outcome> outcome) {}

  private final Env env;
  private final Map<Command, PendingCommand> pending = new ConcurrentHashMap<>();

  AsyncBucketCommandRunner(Env env) {
    this.env = env;
  }

  Reply execute(Command command, String bucket, Task task)
      throws BackstayException, InterruptedException {
    pending
        .values()
        .removeIf(pendingCommand ->
            pendingCommand.outcome.get() != null
                && env.nanoTime() - pendingCommand.outcome.get().endedNanos > REPLY_TTL.toNanos());
    PendingCommand running = pending.computeIfAbsent(command, _ -> start(task));
    if (running.outcome.get() == null) running.ended.await(TIMEOUT);
    Outcome outcome = running.outcome.get();
    if (outcome == null)
      throw ErrorCode.PENDING.exception("the archive is waiting for the bucket " + bucket);
    pending.remove(command, running);
    return outcome.reply;
  }

  private PendingCommand start(Task task) {
    PendingCommand started = new PendingCommand(env.newSignal(), new AtomicReference<>());
    env.startPlatformThread(
        "ask a bucket",
        () -> {
          started.outcome.set(new Outcome(reply(task), env.nanoTime()));
          started.ended.signal();
        });
    return started;
  }

  private static Reply reply(Task task) {
    try {
      return task.run();
    } catch (BucketException e) {
      return new Reply.Refused(e.error());
    } catch (BackstayException e) {
      return new Reply.Refused(e.error());
    } catch (IOException | InterruptedException | RuntimeException | LinkageError e) {
      return new Reply.Refused(
          ErrorInfo.of(ErrorCode.SERVER_FAILED, "the archive could not use the bucket")
              .found(e.toString()));
    }
  }
}
