package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.model.LogSession;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.WakeSignal;
import io.backstay.server.ServerContext;
import io.backstay.storage.log.CutFeed;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.wire.FindNewestCut;
import io.backstay.wire.NewestCut;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects whether this storage server was rolled back to an older state, for example from a
 * snapshot of its virtual machine. After a rollback, a proxy or archive knows a cut of the volume's
 * log that this server lacks: either a newer cut, or one that differs from this server's cut with
 * that gid.
 *
 * <p>The proxies and archives are queried before the log is sent and before each backup.
 * Unreachable servers are retried. A detected rollback is recorded durably, and none of the
 * volume's data is sent until an operator decides.
 */
final class StorageRollbackDetector {
  private static final Logger LOG = LoggerFactory.getLogger(StorageRollbackDetector.class);

  private static final Duration REPLY_TIMEOUT = Duration.ofSeconds(3);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

  private final ServerContext context;
  private final VolumeRecord record;
  private final LoggedVolume volume;

  StorageRollbackDetector(ServerContext context, VolumeRecord record, LoggedVolume volume) {
    this.context = context;
    this.record = record;
    this.volume = volume;
  }

  /**
   * @param newerLog describes the log that other servers have but this server lacks
   * @param allReplied whether all proxies and archives have replied
   */
  record QueryResult(Optional<String> newerLog, boolean allReplied) {}

  /**
   * @param archive the backup's destination, which must respond
   * @throws BackstayException {@code source-outdated} if this storage server was rolled back to an
   *     older state
   */
  void requireNoRollback(String archive)
      throws BackstayException, IOException, InterruptedException {
    if (volume.sessionStatus().rollbackDescription().isPresent()) throw rollbackError();
    LogSession session = volume.sessionStatus().session();
    Optional<String> newer = queryPeers(session, Set.of(archive)).newerLog();
    if (newer.isEmpty()) return;
    recordRollback(volume, session, newer.get());
    throw rollbackError();
  }

  BackstayException rollbackError() {
    String name = record.volume();
    return ErrorCode.SOURCE_OUTDATED
        .exception(
            "the storage server's data is older than the backups; its host may have been"
                + " rolled back to a snapshot")
        .attempted("back up %s from %s".formatted(name, context.config().name()))
        .found(
            volume.sessionStatus().rollbackDescription().orElse("the volume's log was discarded"))
        .next(
            "restore the newest point: backstay restore %1$s --in-place. Or keep the volume's current data: backstay volume accept-loss %1$s, then backstay backup hash %1$s"
                .formatted(name));
  }

  /** Records the result durably. From then on, no cuts are made. */
  static void recordRollback(LoggedVolume volume, LogSession session, String found)
      throws IOException {
    LOG.error(
        "volume {}: this storage server was restored to an older state: {}. The volume is not"
            + " backed up until you run 'backstay restore {} --in-place' or 'backstay volume"
            + " accept-loss {}'",
        volume.name(),
        found,
        volume.name(),
        volume.name());
    volume.cutFeed().markServerRolledBack(session.number(), found);
  }

  /** Queries all proxies and archives, but does not wait for slow responses. */
  QueryResult queryPeers(LogSession session) throws InterruptedException {
    return queryPeers(session, Set.of());
  }

  private QueryResult queryPeers(LogSession session, Set<String> awaited)
      throws InterruptedException {
    if (session.isLocal()) return new QueryResult(Optional.empty(), true);
    List<String> others =
        Stream.concat(
                record.archives().stream(),
                record.shipping().map(ShippingSettings::proxies).orElse(List.of()).stream())
            .toList();
    Map<String, QueryResult> replies = new ConcurrentHashMap<>();
    WakeSignal answered = context.env().newSignal();
    for (String other : others)
      context
          .env()
          .startVirtualThread(
              "ask %s for the newest cut of %s".formatted(other, record.volume()),
              () -> {
                replies.put(other, queryPeers(other, session));
                answered.signal();
              });
    long until = context.env().nanoTime() + REPLY_TIMEOUT.toNanos();
    while (replies.size() < others.size() && findNewerLog(replies).isEmpty()) {
      if (context.env().nanoTime() >= until && replies.keySet().containsAll(awaited)) break;
      answered.await(POLL_INTERVAL);
    }
    boolean allReplied =
        replies.size() == others.size()
            && replies.values().stream().allMatch(QueryResult::allReplied);
    return new QueryResult(findNewerLog(replies), allReplied);
  }

  private static Optional<String> findNewerLog(Map<String, QueryResult> replies) {
    return replies.values().stream().flatMap(result -> result.newerLog().stream()).findFirst();
  }

  private QueryResult queryPeers(String other, LogSession session) {
    try {
      Reply reply = context.servers().call(other, new FindNewestCut(record.volume(), session));
      if (reply instanceof NewestCut(Optional<Cut> cut))
        return new QueryResult(
            cut.isPresent() && isMissing(cut.get())
                ? Optional.of(describe(other, cut.get()))
                : Optional.empty(),
            true);
      // A transient refusal does not count as a reply; any other refusal does.
      boolean isLater =
          reply instanceof Reply.Refused refused
              && refused.error().code().retryAdvice() == ErrorCode.RetryAdvice.RETRY;
      return new QueryResult(Optional.empty(), !isLater);
    } catch (IOException e) {
      return new QueryResult(Optional.empty(), false);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return new QueryResult(Optional.empty(), false);
    }
  }

  /** Sessions of other storage servers are ignored. */
  private boolean isMissing(Cut known) throws IOException {
    CutFeed feed = volume.cutFeed();
    boolean isOwn =
        record.storages().size() == 1
            || known.session() == volume.sessionStatus().session().number();
    return isOwn && feed.isNewerOrDivergent(known);
  }

  private String describe(String other, Cut known) {
    return "%s has gid %d from %s, which %s does not have"
        .formatted(other, known.gid(), known.time(), context.config().name());
  }
}
