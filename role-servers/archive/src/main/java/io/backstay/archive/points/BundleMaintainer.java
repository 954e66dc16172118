package io.backstay.archive.points;

import io.backstay.archive.diffs.DiffStore;
import io.backstay.platform.NoSpaceException;
import io.backstay.platform.PeriodicTask;
import io.backstay.pool.NoRedundancyException;
import io.backstay.server.ServerContext;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.Optional;

/**
 * Bundles small diffs in the background, and frees the space of diffs that were removed from
 * bundles. One thread serves all volumes in turn.
 */
public final class BundleMaintainer {
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(5);
  private static final Duration RETRY_DELAY = Duration.ofSeconds(45);

  private final ServerContext context;
  private final DiffStoreRegistry diffStores;
  private final PeriodicTask task;
  private volatile boolean isStopped;

  public BundleMaintainer(ServerContext context, DiffStoreRegistry diffStores) {
    this.context = context;
    this.diffStores = diffStores;
    this.task =
        new PeriodicTask(context.env(), "bundle small diffs", POLL_INTERVAL, this::run)
            .withRetryDelay(RETRY_DELAY);
  }

  public void start() {
    task.start();
  }

  /** Waits for the bundle that is being written. */
  public void stop() throws InterruptedException {
    isStopped = true;
    task.stopAndWait();
  }

  /** Throws if any volume has failed, so that {@code doctor} reports a lasting failure. */
  private void run() throws IOException {
    Optional<IOException> failure = Optional.empty();
    Deque<Map.Entry<String, DiffStore>> queue =
        new ArrayDeque<>(diffStores.openedStores().entrySet());
    while (!queue.isEmpty() && !isStopped) {
      task.heartbeat();
      Map.Entry<String, DiffStore> volume = queue.poll();
      DiffStore diffs = volume.getValue();
      try {
        context.requireRedundancy();
        diffStores.scheduleRetry(volume.getKey(), diffs);
        if (diffs.bundleNext(diffStores.diffsPerBundle())) queue.add(volume);
        else diffs.compactBundles();
      } catch (NoSpaceException | NoRedundancyException e) {
        // A degraded pool and a full disk have their own findings.
      } catch (IOException | UncheckedIOException e) {
        failure = Optional.of(new IOException(volume.getKey() + ": " + e.getMessage(), e));
      }
    }
    if (failure.isPresent()) throw failure.get();
  }
}
