package io.backstay.activity;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.platform.Env;
import io.backstay.wire.Command;
import io.backstay.wire.DqliteDirectorySwap;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.temporal.activity.Activity;
import io.temporal.activity.ActivityExecutionContext;
import io.temporal.client.ActivityCanceledException;
import io.temporal.client.ActivityCompletionException;
import io.temporal.failure.ApplicationFailure;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** Implements {@link DqliteRecoveryActivities}: see {@link DqliteClusterRebuilder}. */
public final class DqliteRecoveryActivitiesImpl implements DqliteRecoveryActivities {
  /** Less than half of Temporal's heartbeat timeout. */
  private static final Duration HEARTBEAT_INTERVAL = Duration.ofSeconds(3);

  private final ActivityRpcClient calls;
  private final Env env;

  public DqliteRecoveryActivitiesImpl(ActivityRpcClient calls, Env env) {
    this.calls = calls;
    this.env = env;
  }

  private interface ClusterAction<T> {
    T apply(DqliteClusterRebuilder rebuilder) throws IOException, BackstayException;
  }

  /**
   * Sends heartbeats while the work runs, because reading and writing large files may take longer
   * than Temporal's heartbeat timeout.
   */
  private <T> T withHeartbeats(ClusterAction<T> clusterAction) {
    ActivityExecutionContext context = Activity.getExecutionContext();
    Thread heartbeats =
        env.startVirtualThread("dqlite recovery is alive", () -> heartbeat(context));
    try {
      return clusterAction.apply(new DqliteClusterRebuilder(calls, () -> context.heartbeat(null)));
    } catch (ActivityCanceledException e) {
      throw TemporalOutageDetector.translateCancellation(e, "the recovery will be retried");
    } catch (BackstayException e) {
      throw ApplicationFailures.of(e.error());
    } catch (IOException e) {
      throw ApplicationFailures.of(
          ErrorInfo.of(ErrorCode.SERVER_FAILED, "the worker cannot create the new directories")
              .found(String.valueOf(e.getMessage()))
              .next("Backstay will retry; check the worker's disk"));
    } finally {
      heartbeats.interrupt();
    }
  }

  private void heartbeat(ActivityExecutionContext context) {
    try {
      while (true) {
        env.sleep(HEARTBEAT_INTERVAL);
        context.heartbeat(null);
      }
    } catch (InterruptedException | ActivityCompletionException e) {
      // The activity has finished, or will notice the cancellation after transferring the next
      // part.
    }
  }

  @Override
  public PreparedRecovery prepare(ClusterSpec clusterSpec) {
    return withHeartbeats(rebuilder -> {
      Path work = Files.createTempDirectory("backstay-dqlite");
      try {
        return rebuilder.prepare(clusterSpec, work);
      } finally {
        DqliteClusterRebuilder.deleteRecursively(work);
      }
    });
  }

  @Override
  public int quarantine(DqliteDirectorySwap exchange, String originalRunId) {
    return withHeartbeats(rebuilder -> {
      rebuilder.quarantine(exchange, originalRunId, calls.findGrant(originalRunId));
      return exchange.nodes().size();
    });
  }

  /** Retries until it succeeds: once the old directories are renamed, there is no way back. */
  @Override
  public int install(DqliteDirectorySwap exchange) {
    return withHeartbeats(rebuilder -> {
      try {
        rebuilder.install(exchange);
      } catch (ApplicationFailure e) {
        throw ApplicationFailure.newFailure(e.getOriginalMessage(), e.getType());
      }
      revokePaths(exchange.cluster());
      return exchange.nodes().size();
    });
  }

  @Override
  public int rollBack(ClusterSpec clusterSpec) {
    return withHeartbeats(rebuilder -> {
      rebuilder.rollBack(clusterSpec);
      revokePaths(clusterSpec.cluster());
      return clusterSpec.places().size();
    });
  }

  /** Revokes the directory access that an operator granted for this run only. */
  private void revokePaths(String cluster) {
    calls.call(ServerRpc.CATALOG, new Command.RevokeDqliteRecoveryPaths(cluster), Reply.Done.class);
  }
}
