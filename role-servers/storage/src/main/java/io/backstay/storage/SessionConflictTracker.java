package io.backstay.storage;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.LogSession;
import io.backstay.model.VolumeRecord;
import io.backstay.server.ServerContext;
import io.backstay.storage.log.LoggedVolume;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Repeats the {@link StorageRollbackDetector} until all servers have replied. Remembers any
 * conflict until the {@link WlogSender} resolves it.
 */
final class SessionConflictTracker {
  private static final Logger LOG = LoggerFactory.getLogger(SessionConflictTracker.class);
  private static final Duration QUERY_INTERVAL = Duration.ofSeconds(10);

  /** Another server's log for this session conflicts with this server's log. */
  record Conflict(LogSession session, ErrorInfo reason) {}

  private final ServerContext context;
  private final LocalVolumeRecordStore records;
  private final LoggedVolume log;
  private final AtomicReference<Conflict> unresolved = new AtomicReference<>();
  private volatile boolean allReplied;
  private volatile long queriedNanos;

  SessionConflictTracker(ServerContext context, LocalVolumeRecordStore records, LoggedVolume log) {
    this.context = context;
    this.records = records;
    this.log = log;
  }

  /** Asks whether proxies or archives have log data that this storage server lacks. */
  void queryPeers(LogSession session) throws InterruptedException {
    queriedNanos = context.env().nanoTime();
    Optional<VolumeRecord> record = records.record();
    if (record.isEmpty()) return;
    StorageRollbackDetector.QueryResult result =
        new StorageRollbackDetector(context, record.get(), log).queryPeers(session);
    allReplied = result.allReplied();
    result
        .newerLog()
        .map(found ->
            ErrorInfo.of(ErrorCode.SOURCE_OUTDATED, "other servers have newer writes").found(found))
        .ifPresent(reason -> recordConflict(session, reason));
  }

  /** Retries the servers that were unreachable. The log continues to be sent in the meantime. */
  void retryUnreachable(LogSession session) {
    if (allReplied || context.env().nanoTime() - queriedNanos < QUERY_INTERVAL.toNanos()) return;
    queriedNanos = context.env().nanoTime();
    context
        .env()
        .startVirtualThread(
            "compare the log of " + log.name(),
            () -> {
              try {
                queryPeers(session);
              } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
              }
            });
  }

  /** Called when another server's log for this session conflicts with ours. */
  void recordConflict(LogSession session, ErrorInfo reason) {
    LOG.error(
        "volume {}: the log of session {} differs between the archives and this storage"
            + " server ({})",
        log.name(),
        session.number(),
        reason.found());
    unresolved.set(new Conflict(session, reason));
  }

  boolean hasConflict() {
    return unresolved.get() != null;
  }

  Optional<Conflict> takeConflict() {
    return Optional.ofNullable(unresolved.getAndSet(null));
  }
}
