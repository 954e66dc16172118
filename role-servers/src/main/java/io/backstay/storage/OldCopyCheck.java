package io.backstay.storage;

import io.backstay.log.CutFeed;
import io.backstay.log.LoggedVolume;
import io.backstay.model.Cut;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Session;
import io.backstay.model.Shipping;
import io.backstay.seam.Gate;
import io.backstay.server.RoleParts;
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
 * Finds out whether this storage was restored to an older state, for example from a snapshot of its
 * virtual machine (rule P3). Then a proxy or an archive knows a cut of the volume's log that is
 * newer than all cuts of the storage, or another one with the same gid.
 *
 * <p>The proxies and archives are asked before the log is sent, and before each backup. Those that
 * do not answer are asked again. A positive result is recorded durably. Then no data of the volume
 * are sent until a person decides.
 */
record OldCopyCheck(RoleParts parts, ProtectionRecord record, LoggedVolume volume) {
  private static final Logger LOG = LoggerFactory.getLogger(OldCopyCheck.class);

  /** Maximum wait for the answer of a server. */
  private static final Duration ANSWER_MAX = Duration.ofSeconds(3);

  private static final Duration LOOK = Duration.ofMillis(500);

  /**
   * @param newer the part of this log that others have and the storage lacks, in words
   * @param isAll whether all proxies and archives have answered
   */
  record Heard(Optional<String> newer, boolean isAll) {}

  /**
   * @param archive archive that will get a backup; its answer is required
   * @throws RefusedException {@code source-old} if this storage was restored to an older state
   */
  void requireNone(String archive) throws RefusedException, IOException, InterruptedException {
    if (volume.history().putBack().isPresent()) throw refused();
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
                RefusalCode.SOURCE_OLD,
                "the storage has older data than the backups, as after restoring a snapshot of its machine")
            .attempted("back up %s from %s".formatted(name, parts.config().name()))
            .found(volume.history().putBack().orElse("its log was discarded"))
            .next(
                "restore the newest point: backstay restore %1$s --in-place. Or keep what the volume has now: backstay volume accept-loss %1$s, then backstay backup hash %1$s"
                    .formatted(name)));
  }

  /** Records the result durably. From then on, no cuts are made. */
  static void note(LoggedVolume volume, Session session, String found) throws IOException {
    LOG.error(
        "volume {}: this storage was restored to an older state: {}. The volume is not backed up until you run 'backstay restore {} --in-place' or 'backstay volume accept-loss {}'",
        volume.name(),
        found,
        volume.name(),
        volume.name());
    volume.feed().putBack(session.number(), found);
  }

  /** Asks all proxies and archives, but does not wait for slow answers. */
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
      // Only a refusal that can pass means that the answer is still missing.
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

  /** If there are several storages, sessions of other storages do not count (rule R8). */
  private boolean isLacking(Cut known) throws IOException {
    CutFeed feed = volume.feed();
    boolean isOwn =
        record.storages().size() == 1 || known.session() == volume.history().session().number();
    return isOwn && feed.lacks(known);
  }

  private String words(String other, Cut known) {
    return "%s has gid %d of %s, which %s does not have"
        .formatted(other, known.gid(), known.time(), parts.config().name());
  }
}
