package io.backstay.storage;

import io.backstay.model.Cut;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Session;
import io.backstay.model.Shipping;
import io.backstay.seam.Gate;
import io.backstay.server.RoleParts;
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
 * snapshot of its virtual machine (rule P3). After a rollback, a proxy or archive knows a cut of
 * the volume's log that this server lacks: either a newer cut, or one that differs from this
 * server's cut with that gid.
 *
 * <p>The proxies and archives are queried before the log is sent and before each backup.
 * Unreachable servers are retried. A detected rollback is recorded durably, and none of the
 * volume's data is sent until an operator decides.
 */
record OldCopyCheck(RoleParts parts, ProtectionRecord record, LoggedVolume volume) {
  private static final Logger LOG = LoggerFactory.getLogger(OldCopyCheck.class);

  private static final Duration ANSWER_MAX = Duration.ofSeconds(3);

  private static final Duration LOOK = Duration.ofMillis(500);

  /**
   * @param newer describes the log that other servers have but this server lacks
   * @param isAll whether all proxies and archives have replied
   */
  record Heard(Optional<String> newer, boolean isAll) {}

  /**
   * @param archive the backup's destination, which must respond
   * @throws RefusedException {@code source-outdated} if this storage server was rolled back to an
   *     older state
   */
  void requireNone(String archive) throws RefusedException, IOException, InterruptedException {
    if (volume.history().rolledBack().isPresent()) throw refused();
    Session session = volume.history().session();
    Optional<String> newer = ask(session, Set.of(archive)).newer();
    if (newer.isEmpty()) return;
    note(volume, session, newer.get());
    throw refused();
  }

  RefusedException refused() {
    String name = record.volume();
    return new RefusedException(
        Refusal.of(
                RefusalCode.SOURCE_OUTDATED,
                "the storage server's data is older than the backups; its host may have been"
                    + " rolled back to a snapshot")
            .attempted("back up %s from %s".formatted(name, parts.config().name()))
            .found(volume.history().rolledBack().orElse("the volume's log was discarded"))
            .next(
                "restore the newest point: backstay restore %1$s --in-place. Or keep the volume's current data: backstay volume accept-loss %1$s, then backstay backup hash %1$s"
                    .formatted(name)));
  }

  /** Records the result durably. From then on, no cuts are made. */
  static void note(LoggedVolume volume, Session session, String found) throws IOException {
    LOG.error(
        "volume {}: this storage server was restored to an older state: {}. The volume is not"
            + " backed up until you run 'backstay restore {} --in-place' or 'backstay volume"
            + " accept-loss {}'",
        volume.name(),
        found,
        volume.name(),
        volume.name());
    volume.feed().markRolledBack(session.number(), found);
  }

  /** Queries all proxies and archives, but does not wait for slow responses. */
  Heard ask(Session session) throws InterruptedException {
    return ask(session, Set.of());
  }

  private Heard ask(Session session, Set<String> awaited) throws InterruptedException {
    if (session.isLocal()) return new Heard(Optional.empty(), true);
    List<String> others =
        Stream.concat(
                record.archives().stream(),
                record.shipping().map(Shipping::proxies).orElse(List.of()).stream())
            .toList();
    Map<String, Heard> answers = new ConcurrentHashMap<>();
    Gate answered = parts.time().gate();
    for (String other : others)
      parts
          .time()
          .fork(
              "ask %s for the newest cut of %s".formatted(other, record.volume()),
              () -> {
                answers.put(other, ask(other, session));
                answered.open();
              });
    long until = parts.time().nanos() + ANSWER_MAX.toNanos();
    while (answers.size() < others.size() && newer(answers).isEmpty()) {
      if (parts.time().nanos() >= until && answers.keySet().containsAll(awaited)) break;
      answered.await(LOOK);
    }
    boolean isAll =
        answers.size() == others.size() && answers.values().stream().allMatch(Heard::isAll);
    return new Heard(newer(answers), isAll);
  }

  private static Optional<String> newer(Map<String, Heard> answers) {
    return answers.values().stream().flatMap(heard -> heard.newer().stream()).findFirst();
  }

  private Heard ask(String other, Session session) {
    try {
      Reply reply = parts.servers().call(other, new FindNewestCut(record.volume(), session));
      if (reply instanceof NewestCut(Optional<Cut> cut))
        return new Heard(
            cut.isPresent() && isLacking(cut.get())
                ? Optional.of(words(other, cut.get()))
                : Optional.empty(),
            true);
      // A transient refusal does not count as a reply; any other refusal does.
      boolean isLater =
          reply instanceof Reply.Refused refused
              && refused.refusal().code().advice() == RefusalCode.Advice.RETRY;
      return new Heard(Optional.empty(), !isLater);
    } catch (IOException e) {
      return new Heard(Optional.empty(), false);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return new Heard(Optional.empty(), false);
    }
  }

  /** Sessions of other storage servers are ignored (rule R8). */
  private boolean isLacking(Cut known) throws IOException {
    CutFeed feed = volume.feed();
    boolean isOwn =
        record.storages().size() == 1 || known.session() == volume.history().session().number();
    return isOwn && feed.lacks(known);
  }

  private String words(String other, Cut known) {
    return "%s has gid %d from %s, which %s does not have"
        .formatted(other, known.gid(), known.time(), parts.config().name());
  }
}
