package io.backstay.archive;

import io.backstay.metadata.MetadataFile;
import io.backstay.model.OperationReport;
import io.backstay.model.PoolWork;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.pool.Pool;
import io.backstay.seam.Directory;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import io.backstay.wire.Command;
import io.backstay.wire.PoolFacts;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs {@link ObjectCheck}s, each in a thread. Their progress is stored, so that a check continues
 * after a restart with the file that it was reading.
 */
final class ObjectChecks {
  /** The number of checks that can run at once, and that are remembered. */
  static final int CHECKS_MAX = 8;

  private static final Logger LOG = LoggerFactory.getLogger(ObjectChecks.class);

  /** By operation id, oldest first. */
  record Saved(Map<String, ObjectCheck.Place> places) {}

  private final String archive;
  private final Pool pool;
  private final MetadataFile<Saved> file;
  private final Time time;
  private final Guard lock = new Guard();
  private final Map<String, PoolOperation> operations = new LinkedHashMap<>();
  private volatile boolean stopped;

  ObjectChecks(String archive, Pool pool, Directory own, Time time) {
    this.archive = archive;
    this.pool = pool;
    this.file = new MetadataFile<>(own, "object-checks", Saved.class);
    this.time = time;
  }

  OperationReport start(Command.Start start, PoolWork.CheckObjects work) throws RefusedException {
    String id = start.operation();
    try (var _ = lock.hold()) {
      PoolOperation known = operations.get(id);
      if (known != null && !known.isFailureBefore(start)) return known.report();
      if (known == null && operations.size() >= CHECKS_MAX) forgetOne();
      // A pool that is still opening refuses here, which makes the run try again.
      requireAvailable();
      PoolOperation operation = new PoolOperation(start, archive, time);
      operations.put(id, operation);
      ObjectCheck check =
          new ObjectCheck(pool, work, operation, time, place -> save(id, place), () -> stopped);
      ObjectCheck.Place from = saved().getOrDefault(id, ObjectCheck.Place.START);
      time.fork("check " + work.object(), () -> check.run(from));
      return operation.report();
    }
  }

  private void requireAvailable() throws RefusedException {
    PoolFacts facts = pool.facts();
    if (facts.state() != PoolFacts.State.UNAVAILABLE) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.STARTING, "the pool is unavailable: " + facts.reason())
            .next("backstay disk status " + archive));
  }

  private void forgetOne() throws RefusedException {
    PoolOperation ended =
        operations.values().stream()
            .filter(one -> !one.isRunning())
            .findFirst()
            .orElseThrow(() ->
                new RefusedException(
                    RefusalCode.BUSY,
                    "%s is already running %d checks of objects".formatted(archive, CHECKS_MAX)));
    operations.values().remove(ended);
  }

  private Map<String, ObjectCheck.Place> saved() {
    try {
      return file.load().map(Saved::places).orElse(Map.of());
    } catch (IOException e) {
      LOG.warn("checks of objects will start over: {}", e.getMessage());
      return Map.of();
    }
  }

  private void save(String id, ObjectCheck.Place place) {
    try (var _ = lock.hold()) {
      var places = new LinkedHashMap<>(saved());
      places.putLast(id, place);
      if (places.size() > CHECKS_MAX) places.pollFirstEntry();
      file.publish(new Saved(places));
    } catch (IOException e) {
      LOG.warn("could not store the progress of {}: {}", id, e.getMessage());
    }
  }

  Optional<OperationReport> watch(String operation) {
    return find(operation).map(PoolOperation::report);
  }

  Optional<OperationReport> cancel(String operation) {
    return find(operation).map(PoolOperation::cancel);
  }

  private Optional<PoolOperation> find(String operation) {
    try (var _ = lock.hold()) {
      return Optional.ofNullable(operations.get(operation));
    }
  }

  /** Stops all checks without an outcome, so that their runs resume them after the restart. */
  void stop() {
    stopped = true;
  }
}
