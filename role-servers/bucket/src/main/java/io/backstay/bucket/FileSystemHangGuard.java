package io.backstay.bucket;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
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
final class FileSystemHangGuard {
  /** Long enough for a slow USB disk to flush the pieces of several uploads. */
  static final Duration TIMEOUT = Duration.ofMinutes(2);

  private final Path directory;
  private final Env env;
  private final Set<CallerBufferGuard> abandoned = ConcurrentHashMap.newKeySet();

  FileSystemHangGuard(Path directory, Env env) {
    this.directory = directory;
    this.env = env;
  }

  interface GuardedAction<T> {
    T run(CallerBufferGuard caller) throws IOException;
  }

  interface BufferAction {
    void run() throws IOException;
  }

  /** A request's only way to its caller's buffers, which are reused once the caller has left. */
  static final class CallerBufferGuard {
    private final CloseableLock lock = new CloseableLock();
    private boolean hasProgress;
    private boolean isAbandoned;

    /** Counts as progress. An exception from the action reaches the caller unchanged. */
    void access(BufferAction action) {
      try (var _ = lock.acquire()) {
        if (isAbandoned) throw new InterruptedIOException("the request was abandoned");
        hasProgress = true;
        action.run();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    private boolean takeProgress() {
      try (var _ = lock.acquire()) {
        boolean had = hasProgress;
        hasProgress = false;
        return had;
      }
    }

    private void abandon() {
      try (var _ = lock.acquire()) {
        isAbandoned = true;
      }
    }
  }

  /**
   * @throws BucketException {@code unreachable} after {@link #TIMEOUT} without progress, or at most
   *     twice that
   */
  <T> T run(String attempted, GuardedAction<T> guardedAction) throws IOException {
    if (!abandoned.isEmpty()) throw unresponsiveError(attempted);
    CallerBufferGuard caller = new CallerBufferGuard();
    FutureTask<T> task = new FutureTask<>(() -> guardedAction.run(caller));
    WakeSignal ended = env.newSignal();
    env.startPlatformThread(
        attempted,
        () -> {
          task.run();
          abandoned.remove(caller);
          ended.signal();
        });
    try {
      while (!ended.await(TIMEOUT))
        if (!caller.takeProgress()) {
          abandoned.add(caller);
          if (!task.isDone()) throw unresponsiveError(attempted);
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
      caller.abandon();
    }
  }

  private BucketException unresponsiveError(String attempted) {
    return new BucketException(
        ErrorInfo.of(
                ErrorCode.UNREACHABLE, "the directory %s does not respond".formatted(directory))
            .attempted(attempted)
            .found(
                "a request has made no progress for at least %d minutes"
                    .formatted(TIMEOUT.toMinutes()))
            .next("check its disk or file server; see dmesg on the archive's host"));
  }
}
