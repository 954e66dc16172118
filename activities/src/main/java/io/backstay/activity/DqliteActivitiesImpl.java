package io.backstay.activity;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Time;
import io.backstay.wire.Command;
import io.backstay.wire.DqliteExchange;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.temporal.activity.Activity;
import io.temporal.activity.ActivityExecutionContext;
import io.temporal.client.ActivityCanceledException;
import io.temporal.client.ActivityCompletionException;
import io.temporal.failure.ApplicationFailure;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** Implements {@link DqliteActivities}: see {@link DqliteClusters}. */
public final class DqliteActivitiesImpl implements DqliteActivities {
  /** Less than half of Temporal's heartbeat timeout. */
  private static final Duration BEAT = Duration.ofSeconds(3);

  private final ServerCalls calls;
  private final Time time;

  public DqliteActivitiesImpl(ServerCalls calls, Time time) {
    this.calls = calls;
    this.time = time;
  }

  private interface Work<T> {
    T with(DqliteClusters clusters) throws IOException, RefusedException;
  }

  /**
   * Sends heartbeats while the work runs, because reading and writing large files may take longer
   * than Temporal's heartbeat timeout.
   */
  private <T> T alive(Work<T> work) {
    ActivityExecutionContext context = Activity.getExecutionContext();
    Thread beating = time.fork("dqlite recovery is alive", () -> beat(context));
    try {
      return work.with(new DqliteClusters(calls, () -> context.heartbeat(null)));
    } catch (ActivityCanceledException e) {
      throw TemporalOutage.or(e, "the recovery will be retried");
    } catch (RefusedException e) {
      throw RefusalFailure.of(e.refusal());
    } catch (IOException e) {
      throw RefusalFailure.of(
          Refusal.of(RefusalCode.SERVER_FAILED, "the worker cannot create the new directories")
              .found(String.valueOf(e.getMessage()))
              .next("Backstay will retry; check the worker's disk"));
    } finally {
      beating.interrupt();
    }
  }

  private void beat(ActivityExecutionContext context) {
    try {
      while (true) {
        time.sleep(BEAT);
        context.heartbeat(null);
      }
    } catch (InterruptedException | ActivityCompletionException e) {
      // The activity has finished, or will notice the cancellation after transferring the next
      // part.
    }
  }

  @Override
  public Prepared prepare(Nodes nodes) {
    return alive(clusters -> {
      Path work = Files.createTempDirectory("backstay-dqlite");
      try {
        return clusters.prepare(nodes, work);
      } finally {
        DqliteClusters.deleteAll(work);
      }
    });
  }

  @Override
  public int setAside(DqliteExchange exchange, String originalRunId) {
    return alive(clusters -> {
      clusters.setAside(exchange, originalRunId, calls.grant(originalRunId));
      return exchange.nodes().size();
    });
  }

  /** Retries until it succeeds: once the old directories are renamed, there is no way back. */
  @Override
  public int install(DqliteExchange exchange) {
    return alive(clusters -> {
      try {
        clusters.install(exchange);
      } catch (ApplicationFailure e) {
        throw ApplicationFailure.newFailure(e.getOriginalMessage(), e.getType());
      }
      withdrawPaths(exchange.cluster());
      return exchange.nodes().size();
    });
  }

  @Override
  public int rollBack(Nodes nodes) {
    return alive(clusters -> {
      clusters.rollBack(nodes);
      withdrawPaths(nodes.cluster());
      return nodes.places().size();
    });
  }

  /** Revokes the directory access that an operator granted for this run only (rule U2). */
  private void withdrawPaths(String cluster) {
    calls.ask(Servers.CATALOG, new Command.WithdrawPaths(cluster), Reply.Done.class);
  }
}
