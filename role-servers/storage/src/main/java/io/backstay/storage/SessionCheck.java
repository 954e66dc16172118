package io.backstay.storage;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.Session;
import io.backstay.server.RoleParts;
import io.backstay.storage.log.LoggedVolume;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Repeats the {@link OldCopyCheck} until all servers have replied. Remembers any conflict until the
 * {@link WlogSender} resolves it (rule P3).
 */
final class SessionCheck {
  private static final Logger LOG = LoggerFactory.getLogger(SessionCheck.class);
  private static final Duration ASK_EVERY = Duration.ofSeconds(10);

  /** Another server's log for this session conflicts with this server's log. */
  record Contradiction(Session session, Refusal why) {}

  private final RoleParts parts;
  private final StoredRecords records;
  private final LoggedVolume log;
  private final AtomicReference<Contradiction> unsettled = new AtomicReference<>();
  private volatile boolean isAllHeard;
  private volatile long askedNanos;

  SessionCheck(RoleParts parts, StoredRecords records, LoggedVolume log) {
    this.parts = parts;
    this.records = records;
    this.log = log;
  }

  /** Asks whether proxies or archives have log data that this storage server lacks. */
  void ask(Session session) throws InterruptedException {
    askedNanos = parts.time().nanos();
    Optional<ProtectionRecord> record = records.record();
    if (record.isEmpty()) return;
    OldCopyCheck.Heard heard = new OldCopyCheck(parts, record.get(), log).ask(session);
    isAllHeard = heard.isAll();
    heard
        .newer()
        .map(found ->
            Refusal.of(RefusalCode.SOURCE_OUTDATED, "other servers have newer writes").found(found))
        .ifPresent(why -> contradicted(session, why));
  }

  /** Retries the servers that were unreachable. The log continues to be sent in the meantime. */
  void askAgain(Session session) {
    if (isAllHeard || parts.time().nanos() - askedNanos < ASK_EVERY.toNanos()) return;
    askedNanos = parts.time().nanos();
    parts
        .time()
        .fork(
            "compare the log of " + log.name(),
            () -> {
              try {
                ask(session);
              } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
              }
            });
  }

  /** Called when another server's log for this session conflicts with ours. */
  void contradicted(Session session, Refusal why) {
    LOG.error(
        "volume {}: the log of session {} differs between the archives and this storage"
            + " server ({})",
        log.name(),
        session.number(),
        why.found());
    unsettled.set(new Contradiction(session, why));
  }

  boolean isContradicted() {
    return unsettled.get() != null;
  }

  Optional<Contradiction> takeContradiction() {
    return Optional.ofNullable(unsettled.getAndSet(null));
  }
}
