package io.backstay.worker;

import io.backstay.activity.FastForwardEnv;
import io.backstay.activity.MemoryServers;
import io.backstay.platform.Env;
import io.backstay.wire.UnreachableException;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/** A group in memory whose worker uses a real Temporal server, with its own namespace. */
final class RealTemporalGroup implements AutoCloseable {
  final FastForwardEnv time = new FastForwardEnv();
  final MemoryServers servers = new MemoryServers(time);
  final SimpleMeterRegistry metrics = new SimpleMeterRegistry();
  final TemporalRunClient runs;
  private final WorkerSettings settings;
  private BackstayWorker worker;

  /** The namespace has the same name as the group's id. */
  RealTemporalGroup(TemporalProcess temporal, String namespace) {
    this(temporal, namespace, namespace);
  }

  RealTemporalGroup(TemporalProcess temporal, String namespace, String id) {
    this(temporal.access(), namespace, id);
  }

  RealTemporalGroup(TemporalClientConfig access, String namespace, String id) {
    settings = WorkerSettings.of(access, namespace, id);
    runs = TemporalRunClient.create(access, namespace, id, Env.system());
    servers.protect("vol0", 2);
  }

  /** A connected worker. */
  static RealTemporalGroup start(TemporalProcess temporal, String namespace) {
    return start(temporal.access(), namespace);
  }

  /** Starts a worker that connects with this access. */
  static RealTemporalGroup start(TemporalClientConfig access, String namespace) {
    RealTemporalGroup group = new RealTemporalGroup(access, namespace, namespace);
    group.startWorker();
    group.until(() -> group.worker().notPollingReason().isEmpty());
    return group;
  }

  void startWorker() {
    worker = BackstayWorker.start(settings, servers, List::of, metrics, time);
  }

  BackstayWorker worker() {
    return worker;
  }

  void until(BooleanSupplier condition) {
    for (int i = 0; i < 1200; i++) {
      if (condition.getAsBoolean()) return;
      LockSupport.parkNanos(Duration.ofMillis(50).toNanos());
    }
    throw new AssertionError("the condition was not met within a minute");
  }

  /** Waits until this group's client can reach Temporal again after a restart. */
  void awaitReconnected() {
    until(() -> {
      try {
        runs.requireTemporalUp();
        return true;
      } catch (UnreachableException e) {
        return false;
      }
    });
  }

  /** Like the command line, it continues to wait while Temporal is temporarily unreachable. */
  RunOutcome await(RunKey run) {
    AtomicReference<RunOutcome> outcome = new AtomicReference<>();
    until(() -> {
      try {
        runs.await(run, Duration.ofSeconds(1)).ifPresent(outcome::set);
      } catch (UnreachableException e) {
        return false;
      }
      return outcome.get() != null;
    });
    return outcome.get();
  }

  @Override
  public void close() {
    if (worker != null) worker.close();
    runs.close();
  }
}
