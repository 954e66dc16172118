package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.LogSession;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.LedgerEntry;
import io.backstay.server.ServerContext;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.UnreachableException;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Ensures that a volume's log is kept for the archives. If the log has no gap, its session
 * continues. Otherwise, these steps start a new session, and each is durable before the next:
 *
 * <pre>
 *   ask the archives for a session number and a first gid higher than any they have seen
 *   tell the archives to expect this session
 *   begin the session in the local log
 * </pre>
 *
 * <p>It is harmless if an archive expects a session that never starts: no diffs will arrive for it.
 */
final class LogSessionStarter {
  private static final Logger LOG = LoggerFactory.getLogger(LogSessionStarter.class);

  /** Number of gids to skip if an unavailable archive may have issued gids of its own. */
  private static final long UNKNOWN_GIDS = 1L << 32;

  /**
   * Refusals that allow an archive to be skipped: the archive has lost its files, or has an older
   * record in which this storage server is not yet the target.
   */
  private static final Set<ErrorCode> MAY_BE_SKIPPED =
      Set.of(ErrorCode.NOT_AUTHORISED, ErrorCode.UNKNOWN_VOLUME);

  private final ServerContext context;
  private final VolumeRecord record;
  private final String operation;
  private final long epoch;
  private int number;
  private long firstGid;

  LogSessionStarter(ServerContext context, VolumeRecord record, LedgerEntry backup) {
    this.context = context;
    this.record = record;
    this.operation = backup.operation();
    this.epoch = backup.epoch();
  }

  /**
   * @param archive the archive that needs the session; must be reachable
   * @return the log's session from now on
   */
  LogSession ensureSession(LoggedVolume volume, String archive)
      throws BackstayException, IOException, InterruptedException {
    Optional<LogSession> unbroken = volume.cutFeed().session();
    if (unbroken.isPresent()) return unbroken.get();
    RandomGenerator random = context.env().random();
    SessionUuid uuid = new SessionUuid(random.nextLong(), random.nextLong());
    Optional<Long> lastGid = volume.cutFeed().highestIssuedGid();
    number = volume.sessionStatus().session().number() + 1;
    firstGid = lastGid.orElse(-1L) + 1;
    List<String> reached = queryAll(uuid, archive, lastGid.isPresent());
    for (String candidate : reached) {
      Reply.LogSessionNegotiated agreed = query(candidate, uuid);
      if (agreed.number() != number || agreed.firstGid() != firstGid)
        throw new IOException(
            "%s expects session %d from gid %d, but the others expect session %d from gid %d"
                .formatted(candidate, agreed.number(), agreed.firstGid(), number, firstGid));
    }
    LogSession begun = volume.startShippingSession(number, uuid, firstGid);
    LOG.info(
        "volume {}: keeping its log for {}, starting at gid {} in session {}",
        record.volume(),
        String.join(", ", record.archives()),
        firstGid,
        number);
    return begun;
  }

  /**
   * Queries all archives and returns those that answered. The required archive is queried first: if
   * it is unreachable, the others are skipped, so they do not store a session that never starts.
   */
  private List<String> queryAll(SessionUuid uuid, String archive, boolean knowsGids)
      throws BackstayException, IOException, InterruptedException {
    List<String> reached = new ArrayList<>();
    List<String> inOrder =
        record.archives().stream()
            .sorted(Comparator.comparing(candidate -> !candidate.equals(archive)))
            .toList();
    for (String candidate : inOrder) {
      try {
        Reply.LogSessionNegotiated agreed = query(candidate, uuid);
        number = Math.max(number, agreed.number());
        firstGid = Math.max(firstGid, agreed.firstGid());
        reached.add(candidate);
      } catch (UnreachableException e) {
        if (candidate.equals(archive)) throw e;
        skip(candidate, knowsGids);
      } catch (BackstayException e) {
        if (candidate.equals(archive) || !MAY_BE_SKIPPED.contains(e.error().code())) throw e;
        skip(candidate, knowsGids);
      }
    }
    return reached;
  }

  private void skip(String archive, boolean knowsGids) {
    // The archive learns of the session from the first diff. Skip gids only if this storage server
    // has issued none yet, because the archive may then have gids that this server does not know.
    if (!knowsGids) firstGid += UNKNOWN_GIDS;
    LOG.warn(
        "volume {}: starting a session without {}, which is unreachable", record.volume(), archive);
  }

  private Reply.LogSessionNegotiated query(String archive, SessionUuid uuid)
      throws BackstayException, IOException, InterruptedException {
    var request =
        new Command.NegotiateLogSession(operation, record.volume(), epoch, uuid, number, firstGid);
    return switch (context.servers().call(archive, request)) {
      case Reply.LogSessionNegotiated agreed -> agreed;
      case Reply.Refused refused -> throw new BackstayException(refused.error());
      case Reply other ->
          throw ErrorCode.UNSUPPORTED
              .exception("the archive does not support sessions")
              .attempted("start a session for %s on %s".formatted(record.volume(), archive))
              .found(other.toString())
              .next("upgrade " + archive);
    };
  }
}
