package io.backstay.diagnosis;

import io.backstay.diagnosis.Copy.Kind;
import io.backstay.model.OperationKind;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Shipping;
import io.backstay.model.Standby;
import io.backstay.model.VolumeKind;
import io.backstay.policy.Lateness;
import io.backstay.policy.Plan;
import io.backstay.seam.DeviceFacts;
import io.backstay.seam.SourceIdentity;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Determines the condition of each copy of a volume from its servers' responses (rule P5).
 *
 * <p>A reachable proxy always counts as healthy: if it loses data, the loss shows up as a gap at an
 * archive.
 */
public final class Examination {
  /** Data newer than this is probably still in transit. */
  static final Duration LATE = Duration.ofMinutes(1);

  /** Servers are queried one at a time, so data newer than this may be in transit between them. */
  private static final Duration UNDERWAY = Duration.ofSeconds(10);

  private final Evidence evidence;
  private final ProtectionRecord record;
  private final Map<Copy, Condition> conditions = new TreeMap<>();
  private final Map<Copy, String> reasons = new TreeMap<>();
  private final Set<String> coming = new HashSet<>();
  private final Set<String> lacking = new TreeSet<>();

  private Examination(Evidence evidence) {
    this.evidence = evidence;
    this.record = evidence.record();
  }

  /**
   * @param reasons one sentence for each unhealthy copy
   * @param lacking archives whose missing changes may still be in transit. These archives count as
   *     healthy, because it takes a few more seconds to tell whether the changes are lost
   */
  public record Result(Conditions conditions, Map<Copy, String> reasons, Set<String> lacking) {
    public Result {
      reasons = new TreeMap<>(reasons);
      lacking = Set.copyOf(lacking);
    }
  }

  public static Result of(Evidence evidence) {
    Examination examination = new Examination(evidence);
    examination.conditions.put(new Copy(Kind.RECORD, evidence.catalog()), evidence.itsRecord());
    if (!evidence.isRetired()) {
      examination.source();
      examination.log();
      examination.record.standbys().forEach(one -> examination.standby(one.storage()));
      examination.proxies().forEach(examination::spool);
    }
    examination.record.copies().forEach(examination::archive);
    return new Result(
        new Conditions(examination.conditions, examination.coming, examination.newest()),
        examination.reasons,
        examination.lacking);
  }

  /** The primary archive, unless another archive has a newer point. */
  private Optional<String> newest() {
    return Stream.concat(Stream.of(record.primary()), record.copies().stream())
        .filter(archive -> gid(archive) >= 0)
        .reduce((best, other) -> gid(other) > gid(best) ? other : best);
  }

  private long gid(String archive) {
    return evidence.at(archive).flatMap(Reply.VolumeFacts::newest).map(Point::gid).orElse(-1L);
  }

  private void found(Kind kind, String server, Condition condition, String reason) {
    Copy copy = new Copy(kind, server);
    conditions.put(copy, condition);
    if (condition != Condition.FINE) reasons.put(copy, reason);
  }

  private boolean isUnreachable(Kind kind, String server) {
    if (evidence.answers(server)) return false;
    String since =
        Optional.ofNullable(evidence.last().get(server))
            .map(last -> " since " + time(last))
            .orElse("");
    found(kind, server, Condition.AWAY, "%s does not answer%s".formatted(server, since));
    return true;
  }

  private Optional<ReportedProblem> trouble(ReportedProblem.Kind... kinds) {
    return storage().flatMap(storage -> storage.trouble(kinds));
  }

  private Optional<Reply.VolumeFacts> storage() {
    return evidence.at(record.storage());
  }

  private void source() {
    String storage = record.storage();
    if (isUnreachable(Kind.SOURCE, storage) || isBeingRestored(storage)) return;
    Optional<String> newer = evidence.rolledBack();
    if (newer.isPresent()) {
      found(
          Kind.SOURCE,
          storage,
          Condition.OLD,
          "the data on %s is older than the backups; its host may have been rolled back to a snapshot: %s"
              .formatted(storage, newer.get()));
      return;
    }
    if (trouble(ReportedProblem.Kind.FILE_DELETED, ReportedProblem.Kind.DETACHED).isPresent()) {
      found(Kind.SOURCE, storage, Condition.FINE, "");
      return;
    }
    Optional<String> missing =
        (evidence.source().isPresent() ? missing(evidence.source().get()) : reportedMissing())
            .or(this::missingLog);
    found(
        Kind.SOURCE,
        storage,
        missing.isEmpty() ? Condition.FINE : Condition.LOST,
        missing.orElse(""));
  }

  /** Whether an in-place restore is running (rule P12), so the volume's data is incomplete. */
  private boolean isBeingRestored(String storage) {
    Optional<ReportedProblem> restoring =
        trouble(ReportedProblem.Kind.RESTORING, ReportedProblem.Kind.RESTORE_UNFINISHED);
    restoring.ifPresent(problem ->
        found(
            Kind.SOURCE,
            storage,
            problem.kind() == ReportedProblem.Kind.RESTORING ? Condition.FINE : Condition.HALF_WAY,
            "the in-place restore did not finish"));
    return restoring.isPresent();
  }

  private Optional<String> missing(Reply.DeviceFound at) {
    String path = record.device();
    if (at.facts().kind() == DeviceFacts.Kind.ABSENT)
      return Optional.of("%s reports that nothing exists at %s".formatted(record.storage(), path));
    return isSource(at.source())
        ? Optional.empty()
        : Optional.of(
            "%s reports that %s is a different file or device: %s, expected %s"
                .formatted(record.storage(), path, at.source(), record.source()));
  }

  /** Uses the storage server's report: a host without an operator key cannot examine paths. */
  private Optional<String> reportedMissing() {
    return trouble(ReportedProblem.Kind.DEVICE_GONE, ReportedProblem.Kind.OTHER_DEVICE)
        .map(why -> "%s says: %s".formatted(record.storage(), why.found()));
  }

  /** Without the log, there is no way to tell which state of the volume the data represents. */
  private Optional<String> missingLog() {
    return trouble(ReportedProblem.Kind.LOG_GONE)
        .map(why -> "%s says: %s".formatted(record.storage(), why.found()));
  }

  /** Uses the same criterion as the storage server. */
  private boolean isSource(SourceIdentity found) {
    return record.kind() == VolumeKind.LOGGED
        ? record.source().isSameDevice(found)
        : record.source().isSame(found);
  }

  private void log() {
    String storage = record.storage();
    if (isUnreachable(Kind.LOG, storage)) return;
    Optional<Reply.VolumeFacts> facts = storage();
    if (facts.isEmpty()) {
      found(Kind.LOG, storage, Condition.LOST, "%s has no such volume".formatted(storage));
      return;
    }
    Optional<ReportedProblem> opening = trouble(ReportedProblem.Kind.OPENING);
    if (opening.isPresent()) {
      found(
          Kind.LOG,
          storage,
          Condition.AWAY,
          "%s says: %s".formatted(storage, opening.get().found()));
      return;
    }
    Optional<Reply.LogFacts> log = facts.get().log();
    Optional<ReportedProblem> missing = trouble(ReportedProblem.Kind.WRITES_MISSING);
    boolean isShort = missing.isPresent();
    boolean isCut =
        log.isPresent() && evidence.rolledBack().isEmpty() && !isProtected(facts.get(), log.get());
    found(
        Kind.LOG,
        storage,
        isShort ? Condition.OLD : isCut ? Condition.DAMAGED : Condition.FINE,
        isShort
            ? "%s is not serving the volume: %s".formatted(storage, missing.get().found())
            : log.flatMap(Reply.LogFacts::givenUp)
                    .map(at ->
                        "%s discarded part of the log at %s, before it reached an archive"
                            .formatted(storage, time(at)))
                    .orElse("no archive is receiving the log")
                + "; new writes are not being backed up");
  }

  private void standby(String storage) {
    if (isUnreachable(Kind.STANDBY, storage)) return;
    found(
        Kind.STANDBY,
        storage,
        evidence.at(storage).isPresent() ? Condition.FINE : Condition.LOST,
        "%s has no such volume".formatted(storage));
  }

  private boolean isProtected(Reply.VolumeFacts facts, Reply.LogFacts log) {
    boolean hasBackup =
        record.archives().stream()
            .anyMatch(
                archive -> evidence.at(archive).flatMap(Reply.VolumeFacts::newest).isPresent());
    boolean isNew = !hasBackup && !facts.state().startsWith("TARGET");
    return isBackedUpNow() || log.givenUp().isEmpty() && (log.protectedNow() || isNew);
  }

  private boolean isBackedUpNow() {
    return storage()
        .filter(facts ->
            facts.running().contains(OperationKind.FULL_BACKUP.word())
                || facts.running().contains(OperationKind.HASH_BACKUP.word()))
        .isPresent();
  }

  private Stream<String> proxies() {
    return record.shipping().map(Shipping::proxies).orElse(List.of()).stream();
  }

  private void spool(String proxy) {
    if (!isUnreachable(Kind.SPOOL, proxy)) found(Kind.SPOOL, proxy, Condition.FINE, "");
  }

  private void archive(String archive) {
    if (isUnreachable(Kind.ARCHIVE, archive)) return;
    Optional<Reply.VolumeFacts> facts = evidence.at(archive);
    if (facts.isEmpty()) {
      found(
          Kind.ARCHIVE,
          archive,
          Condition.LOST,
          "%s has no data for the volume".formatted(archive));
      return;
    }
    Optional<ReportedProblem> indexing = facts.get().trouble(ReportedProblem.Kind.INDEXING);
    if (indexing.isPresent()) {
      found(Kind.ARCHIVE, archive, Condition.AWAY, indexing.get().found());
      return;
    }
    if (facts.get().newest().isEmpty()) {
      boolean filling = isBackedUpNow() || !facts.get().running().isEmpty();
      found(
          Kind.ARCHIVE,
          archive,
          filling ? Condition.FINE : Condition.HALF_WAY,
          "%s has no complete backup of the volume yet".formatted(archive));
      return;
    }
    behind(archive, facts.get());
  }

  private void behind(String archive, Reply.VolumeFacts facts) {
    Optional<Reply.Delivery> late = late(archive);
    if (deliveries(archive).anyMatch(one -> one.diffs() > 0)) coming.add(archive);
    Optional<String> gap = facts.chain().flatMap(Reply.ChainFacts::missing);
    Optional<Long> missed = missed(archive);
    if (!record.streamsTo(archive) || isBackedUpNow()) {
      found(Kind.ARCHIVE, archive, Condition.FINE, "");
    } else if (late.isPresent()) {
      found(Kind.ARCHIVE, archive, Condition.OLD, words(archive, late.get()));
    } else if (gap.isPresent() && !coming.contains(archive)) {
      found(
          Kind.ARCHIVE,
          archive,
          Condition.DAMAGED,
          "%s has a gap in its diffs: %s; no reachable proxy has the missing diffs"
              .formatted(archive, gap.get()));
    } else if (missed.isPresent() && !isInTransit(archive)) {
      found(
          Kind.ARCHIVE,
          archive,
          Condition.DAMAGED,
          "%s has data only up to gid %d, but the log up to gid %d was sent to a proxy; no reachable proxy has the missing data"
              .formatted(archive, evidence.latest(archive).orElseThrow(), missed.get()));
    } else {
      if (gap.isPresent() || missed.isPresent()) lacking.add(archive);
      Optional<String> newer = newer(archive, facts);
      found(
          Kind.ARCHIVE,
          archive,
          newer.isEmpty() ? Condition.FINE : Condition.OLD,
          newer.orElse(""));
    }
  }

  /** The gid up to which the log was discarded, if the archive has not reached that gid. */
  private Optional<Long> missed(String archive) {
    Optional<Long> has = evidence.latest(archive);
    return evidence.discarded().filter(gid -> has.isPresent() && gid > has.get());
  }

  /** Whether a reachable proxy has changes for the archive, or may have just sent them. */
  private boolean isInTransit(String archive) {
    return coming.contains(archive)
        || storage()
            .flatMap(Reply.VolumeFacts::log)
            .flatMap(Reply.LogFacts::shipping)
            .flatMap(Reply.ShippingFacts::sent)
            .filter(cut -> cut.time().plus(UNDERWAY).isAfter(evidence.now()))
            .isPresent();
  }

  private Stream<Reply.Delivery> deliveries(String archive) {
    return evidence.heard().keySet().stream()
        .flatMap(server -> evidence.at(server).stream())
        .flatMap(facts -> facts.spool().stream())
        .flatMap(spool -> spool.deliveries().stream())
        .filter(delivery -> delivery.archive().equals(archive));
  }

  /** Diffs that have been waiting at a proxy for longer than usual. */
  private Optional<Reply.Delivery> late(String archive) {
    return deliveries(archive)
        .filter(one -> one.oldest().filter(this::isLate).isPresent())
        .findFirst();
  }

  private static String words(String archive, Reply.Delivery late) {
    return "diffs waiting for %3$s: %1$d (%2$s), the oldest since %4$s%5$s"
        .formatted(
            late.diffs(),
            Plan.bytes(late.bytes()),
            archive,
            time(late.oldest().orElseThrow()),
            late.trouble().map(why -> ": " + why).orElse(""));
  }

  private boolean isLate(Instant at) {
    return at.plus(LATE).isBefore(evidence.now());
  }

  /** Data that the archive should have, according to other servers. */
  private Optional<String> newer(String archive, Reply.VolumeFacts facts) {
    Instant until = Lateness.upToDateAt(facts).orElseThrow();
    Optional<String> ahead =
        record.archives().stream()
            .filter(other ->
                evidence
                    .at(other)
                    .flatMap(Lateness::upToDateAt)
                    .filter(time -> time.isAfter(until.plus(LATE)) || isFinal(archive))
                    .isPresent())
            .filter(other -> hasMore(other, facts))
            .findFirst();
    if (ahead.isPresent())
      return Optional.of(
          "%s is missing the changes made after %s, but %s has them"
              .formatted(archive, time(until), ahead.get()));
    Optional<Reply.LogFacts> log = storage().flatMap(Reply.VolumeFacts::log);
    Optional<Integer> followed = facts.chain().flatMap(Reply.ChainFacts::session);
    if (log.filter(Reply.LogFacts::protectedNow).isPresent()
        && followed.filter(session -> session < log.get().session()).isPresent())
      return Optional.of(
          "%s is not receiving new data because a new log session has started".formatted(archive));
    boolean isSwitched = record.standbys().stream().noneMatch(Standby::successor);
    if (log.filter(Reply.LogFacts::protectedNow).isPresent()
        && isSwitched
        && followed.filter(session -> session > log.get().session()).isPresent())
      return Optional.of(
          "the newest points on %s do not belong to the log on %s"
              .formatted(archive, record.storage()));
    Optional<Long> has = facts.chain().flatMap(Reply.ChainFacts::latestGid);
    return log.flatMap(Reply.LogFacts::shipping)
        .filter(shipping -> shipping.unarchivedBytes() == 0 && has.isPresent())
        .flatMap(Reply.ShippingFacts::sent)
        .filter(cut -> cut.gid() > has.get() && isLate(cut.time()))
        .map(cut ->
            "%s confirmed data up to gid %d, but now has data only up to gid %d"
                .formatted(archive, cut.gid(), has.get()));
  }

  /** Whether no more diffs can reach an archive, because the source and its log are lost. */
  private boolean isFinal(String archive) {
    return conditions.get(new Copy(Kind.SOURCE, record.storage())) == Condition.LOST
        && !coming.contains(archive);
  }

  /** Compares gids, not times: a newly filled archive may not know yet that it is up to date. */
  private boolean hasMore(String other, Reply.VolumeFacts facts) {
    Optional<Long> has = facts.chain().flatMap(Reply.ChainFacts::latestGid);
    Optional<Long> found =
        evidence.at(other).flatMap(Reply.VolumeFacts::chain).flatMap(Reply.ChainFacts::latestGid);
    return has.isEmpty() || found.isEmpty() || found.get() > has.get();
  }

  private static String time(Instant at) {
    return at.truncatedTo(ChronoUnit.SECONDS).toString();
  }
}
