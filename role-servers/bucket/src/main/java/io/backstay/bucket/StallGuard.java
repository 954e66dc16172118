package io.backstay.bucket;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.seam.Gate;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/**
 * Gives up on file system calls that hang, as they do on a dead NFS mount. The kernel cannot cancel
 * them, so each request gets its own thread, which is abandoned if it stops making progress. While
 * such a thread exists, new requests fail at once, which limits the number of threads.
 */
final class StallGuard {
  /** Long enough for a slow USB disk to flush the pieces of several uploads. */
  static final Duration TIMEOUT = Duration.ofMinutes(2);

  private final Path directory;
  private final Time time;
  private final Set<Caller> abandoned = ConcurrentHashMap.newKeySet();

  StallGuard(Path directory, Time time) {
    this.directory = directory;
    this.time = time;
  }

  interface Request<T> {
    T run(Caller caller) throws IOException;
  }

  interface Access {
    void run() throws IOException;
  }

  /** A request's only way to its caller's buffers, which are reused once the caller has left. */
  static final class Caller {
    private final Guard lock = new Guard();
    private boolean hasProgress;
    private boolean hasLeft;

    /** Counts as progress. An exception from the action reaches the caller unchanged. */
    void access(Access action) {
      try (var _ = lock.hold()) {
        if (hasLeft) throw new InterruptedIOException("the request was abandoned");
        hasProgress = true;
        action.run();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    private boolean takeProgress() {
      try (var _ = lock.hold()) {
        boolean had = hasProgress;
        hasProgress = false;
        return had;
      }
    }

    private void leave() {
      try (var _ = lock.hold()) {
        hasLeft = true;
      }
    }
  }

  /**
   * @throws BucketException {@code unreachable} after {@link #TIMEOUT} without progress, or at most
   *     twice that
   */
  <T> T run(String attempted, Request<T> request) throws IOException {
    if (!abandoned.isEmpty()) throw unresponsive(attempted);
    Caller caller = new Caller();
    FutureTask<T> task = new FutureTask<>(() -> request.run(caller));
    Gate ended = time.gate();
    time.forkPlatform(
        attempted,
        () -> {
          task.run();
          abandoned.remove(caller);
          ended.open();
        });
    try {
      while (!ended.await(TIMEOUT))
        if (!caller.takeProgress()) {
          abandoned.add(caller);
          if (!task.isDone()) throw unresponsive(attempted);
          abandoned.remove(caller);
        }
      return task.get();
    } catch (ExecutionException e) {
      if (e.getCause() instanceof IOException failure) throw failure;
      if (e.getCause() instanceof UncheckedIOException failure) throw failure.getCause();
      throw new IllegalStateException("could not " + attempted, e.getCause());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while waiting for " + directory);
    } finally {
      caller.leave();
    }
  }

  private BucketException unresponsive(String attempted) {
    return new BucketException(
        Refusal.of(
                RefusalCode.UNREACHABLE, "the directory %s does not respond".formatted(directory))
            .attempted(attempted)
            .found(
                "a request has made no progress for at least %d minutes"
                    .formatted(TIMEOUT.toMinutes()))
            .next("check its disk or file server; see dmesg on the archive's host"));
  }
}
