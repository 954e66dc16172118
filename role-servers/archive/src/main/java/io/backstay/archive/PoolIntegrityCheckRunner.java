package io.backstay.archive;

import io.backstay.metadata.MetadataFile;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationReport;
import io.backstay.model.PoolWork;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.pool.Pool;
import io.backstay.wire.Command;
import io.backstay.wire.PoolInfo;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs {@link PoolFileIntegrityCheck}s, each in a thread. Their progress is stored, so that a check
 * continues after a restart with the file that it was reading.
 */
final class PoolIntegrityCheckRunner {
  /** The number of checks that can run at once, and that are remembered. */
  static final int CHECKS_MAX = 8;

  private static final Logger LOG = LoggerFactory.getLogger(PoolIntegrityCheckRunner.class);

  /** By operation id, oldest first. */
  record SavedCheckpoints(Map<String, PoolFileIntegrityCheck.Checkpoint> places) {}

  private final String archive;
  private final Pool pool;
  private final MetadataFile<SavedCheckpoints> file;
  private final Env env;
  private final CloseableLock lock = new CloseableLock();
  private final Map<String, PoolOperationTracker> operations = new LinkedHashMap<>();
  private volatile boolean stopped;

  PoolIntegrityCheckRunner(String archive, Pool pool, Directory own, Env env) {
    this.archive = archive;
    this.pool = pool;
    this.file = new MetadataFile<>(own, "object-checks", SavedCheckpoints.class);
    this.env = env;
  }

  OperationReport start(Command.StartOperation start, PoolWork.CheckObjects work)
      throws BackstayException {
    String id = start.operation();
    try (var _ = lock.acquire()) {
      PoolOperationTracker known = operations.get(id);
      if (known != null && !known.isRetriedBy(start)) return known.report();
      if (known == null && operations.size() >= CHECKS_MAX) evictOne();
      // A pool that is still opening refuses here, which makes the run try again.
      requireAvailable();
      PoolOperationTracker operation = new PoolOperationTracker(start, archive, env);
      operations.put(id, operation);
      PoolFileIntegrityCheck check =
          new PoolFileIntegrityCheck(
              pool, work, operation, env, checkpoint -> save(id, checkpoint), () -> stopped);
      PoolFileIntegrityCheck.Checkpoint from =
          savedCheckpoints().getOrDefault(id, PoolFileIntegrityCheck.Checkpoint.START);
      env.startVirtualThread("check " + work.object(), () -> check.run(from));
      return operation.report();
    }
  }

  private void requireAvailable() throws BackstayException {
    PoolInfo info = pool.info();
    if (info.state() != PoolInfo.State.UNAVAILABLE) return;
    throw ErrorCode.STARTING
        .exception("the pool is unavailable: " + info.reason())
        .next("backstay disk status " + archive);
  }

  private void evictOne() throws BackstayException {
    PoolOperationTracker ended =
        operations.values().stream()
            .filter(operation -> !operation.isRunning())
            .findFirst()
            .orElseThrow(() ->
                ErrorCode.BUSY.exception(
                    "%s is already running %d checks of objects".formatted(archive, CHECKS_MAX)));
    operations.values().remove(ended);
  }

  private Map<String, PoolFileIntegrityCheck.Checkpoint> savedCheckpoints() {
    try {
      return file.load().map(SavedCheckpoints::places).orElse(Map.of());
    } catch (IOException e) {
      LOG.warn("checks of objects will start over: {}", e.getMessage());
      return Map.of();
    }
  }

  private void save(String id, PoolFileIntegrityCheck.Checkpoint checkpoint) {
    try (var _ = lock.acquire()) {
      var places = new LinkedHashMap<>(savedCheckpoints());
      places.putLast(id, checkpoint);
      if (places.size() > CHECKS_MAX) places.pollFirstEntry();
      file.writeDurably(new SavedCheckpoints(places));
    } catch (IOException e) {
      LOG.warn("could not store the progress of {}: {}", id, e.getMessage());
    }
  }

  Optional<OperationReport> watch(String operation) {
    return find(operation).map(PoolOperationTracker::report);
  }

  Optional<OperationReport> cancel(String operation) {
    return find(operation).map(PoolOperationTracker::cancel);
  }

  private Optional<PoolOperationTracker> find(String operation) {
    try (var _ = lock.acquire()) {
      return Optional.ofNullable(operations.get(operation));
    }
  }

  /** Stops all checks without an outcome, so that their runs resume them after the restart. */
  void stop() {
    stopped = true;
  }
}
