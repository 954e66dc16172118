package io.backstay.diagnosis;

import io.backstay.diagnosis.VolumeCopy.Kind;
import io.backstay.model.OperationKind;
import io.backstay.model.Point;
import io.backstay.model.ShippingSettings;
import io.backstay.model.StandbyServer;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.SourceIdentity;
import io.backstay.policy.OverdueChecker;
import io.backstay.policy.Plan;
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
 * Determines the condition of each copy of a volume from its servers' responses.
 *
 * <p>A reachable proxy always counts as healthy: if it loses data, the loss shows up as a gap at an
 * archive.
 */
public final class CopyExaminer {
  /** Data newer than this is probably still in transit. */
  static final Duration LATE = Duration.ofMinutes(1);

  /** Servers are queried one at a time, so data newer than this may be in transit between them. */
  private static final Duration UNDERWAY = Duration.ofSeconds(10);

  private final VolumeEvidence evidence;
  private final VolumeRecord record;
  private final Map<VolumeCopy, CopyCondition> conditions = new TreeMap<>();
  private final Map<VolumeCopy, String> reasons = new TreeMap<>();
  private final Set<String> catchingUp = new HashSet<>();
  private final Set<String> lacking = new TreeSet<>();

  private CopyExaminer(VolumeEvidence evidence) {
    this.evidence = evidence;
    this.record = evidence.record();
  }

  /**
   * @param reasons one sentence for each unhealthy copy
   * @param lacking archives whose missing changes may still be in transit. These archives count as
   *     healthy, because it takes a few more seconds to tell whether the changes are lost
   */
  public record Result(
      CopyConditions conditions, Map<VolumeCopy, String> reasons, Set<String> lacking) {
    public Result {
      reasons = new TreeMap<>(reasons);
      lacking = Set.copyOf(lacking);
    }
  }

  public static Result examine(VolumeEvidence evidence) {
    CopyExaminer examination = new CopyExaminer(evidence);
    examination.conditions.put(
        new VolumeCopy(Kind.RECORD, evidence.catalog()), evidence.recordCondition());
    if (!evidence.isRetired()) {
      examination.examineSource();
      examination.examineLog();
      examination
          .record
          .standbys()
          .forEach(standby -> examination.examineStandby(standby.storage()));
      examination.proxies().forEach(examination::examineSpool);
    }
    examination.record.allArchives().forEach(examination::examineArchive);
    return new Result(
        new CopyConditions(examination.conditions, examination.catchingUp, examination.newest()),
        examination.reasons,
        examination.lacking);
  }

  /** The primary archive, unless another archive has a newer point. */
  private Optional<String> newest() {
    return Stream.concat(Stream.of(record.primary()), record.allArchives().stream())
        .filter(archive -> gid(archive) >= 0)
        .reduce((best, other) -> gid(other) > gid(best) ? other : best);
  }

  private long gid(String archive) {
    return evidence
        .infoFromServer(archive)
        .flatMap(Reply.VolumeInfo::newestPoint)
        .map(Point::gid)
        .orElse(-1L);
  }

  private void setCondition(Kind kind, String server, CopyCondition condition, String reason) {
    VolumeCopy copy = new VolumeCopy(kind, server);
    conditions.put(copy, condition);
    if (condition != CopyCondition.HEALTHY) reasons.put(copy, reason);
  }

  private boolean isUnreachable(Kind kind, String server) {
    if (evidence.isServerReachable(server)) return false;
    String since =
        Optional.ofNullable(evidence.lastSeen().get(server))
            .map(last -> " since " + time(last))
            .orElse("");
    setCondition(
        kind, server, CopyCondition.UNREACHABLE, "%s does not answer%s".formatted(server, since));
    return true;
  }

  private Optional<ReportedProblem> reportedProblem(ReportedProblem.Kind... kinds) {
    return storage().flatMap(storage -> storage.findProblem(kinds));
  }

  private Optional<Reply.VolumeInfo> storage() {
    return evidence.infoFromServer(record.storage());
  }

  private void examineSource() {
    String storage = record.storage();
    if (isUnreachable(Kind.SOURCE, storage) || isBeingRestored(storage)) return;
    Optional<String> newer = evidence.describeStorageRollback();
    if (newer.isPresent()) {
      setCondition(
          Kind.SOURCE,
          storage,
          CopyCondition.OUTDATED,
          "the data on %s is older than the backups; its host may have been rolled back to a snapshot: %s"
              .formatted(storage, newer.get()));
      return;
    }
    if (reportedProblem(ReportedProblem.Kind.FILE_DELETED, ReportedProblem.Kind.DETACHED)
        .isPresent()) {
      setCondition(Kind.SOURCE, storage, CopyCondition.HEALTHY, "");
      return;
    }
    Optional<String> missing =
        (evidence.source().isPresent() ? missing(evidence.source().get()) : reportedMissing())
            .or(this::missingLog);
    setCondition(
        Kind.SOURCE,
        storage,
        missing.isEmpty() ? CopyCondition.HEALTHY : CopyCondition.LOST,
        missing.orElse(""));
  }

  /** Whether an in-place restore is running, so the volume's data is incomplete. */
  private boolean isBeingRestored(String storage) {
    Optional<ReportedProblem> restoring =
        reportedProblem(ReportedProblem.Kind.RESTORING, ReportedProblem.Kind.RESTORE_UNFINISHED);
    restoring.ifPresent(problem ->
        setCondition(
            Kind.SOURCE,
            storage,
            problem.kind() == ReportedProblem.Kind.RESTORING
                ? CopyCondition.HEALTHY
                : CopyCondition.INCOMPLETE,
            "the in-place restore did not finish"));
    return restoring.isPresent();
  }

  private Optional<String> missing(Reply.DeviceFound at) {
    String path = record.device();
    if (at.info().kind() == DeviceInfo.Kind.ABSENT)
      return Optional.of("%s reports that nothing exists at %s".formatted(record.storage(), path));
    return isSource(at.source())
        ? Optional.empty()
        : Optional.of(
            "%s reports that %s is a different file or device: %s, expected %s"
                .formatted(record.storage(), path, at.source(), record.source()));
  }

  /** Uses the storage server's report: a host without an operator key cannot examine paths. */
  private Optional<String> reportedMissing() {
    return reportedProblem(ReportedProblem.Kind.DEVICE_GONE, ReportedProblem.Kind.OTHER_DEVICE)
        .map(reason -> "%s says: %s".formatted(record.storage(), reason.found()));
  }

  /** Without the log, there is no way to tell which state of the volume the data represents. */
  private Optional<String> missingLog() {
    return reportedProblem(ReportedProblem.Kind.LOG_GONE)
        .map(reason -> "%s says: %s".formatted(record.storage(), reason.found()));
  }

  /** Uses the same criterion as the storage server. */
  private boolean isSource(SourceIdentity found) {
    return record.kind() == VolumeKind.LOGGED
        ? record.source().matchesDevice(found)
        : record.source().matchesDeviceOrCopy(found);
  }

  private void examineLog() {
    String storage = record.storage();
    if (isUnreachable(Kind.LOG, storage)) return;
    Optional<Reply.VolumeInfo> info = storage();
    if (info.isEmpty()) {
      setCondition(
          Kind.LOG, storage, CopyCondition.LOST, "%s has no such volume".formatted(storage));
      return;
    }
    Optional<ReportedProblem> opening = reportedProblem(ReportedProblem.Kind.OPENING);
    if (opening.isPresent()) {
      setCondition(
          Kind.LOG,
          storage,
          CopyCondition.UNREACHABLE,
          "%s says: %s".formatted(storage, opening.get().found()));
      return;
    }
    Optional<Reply.LogInfo> log = info.get().log();
    Optional<ReportedProblem> missing = reportedProblem(ReportedProblem.Kind.WRITES_MISSING);
    boolean isShort = missing.isPresent();
    boolean isCut =
        log.isPresent()
            && evidence.describeStorageRollback().isEmpty()
            && !isProtected(info.get(), log.get());
    setCondition(
        Kind.LOG,
        storage,
        isShort ? CopyCondition.OUTDATED : isCut ? CopyCondition.DAMAGED : CopyCondition.HEALTHY,
        isShort
            ? "%s is not serving the volume: %s".formatted(storage, missing.get().found())
            : log.flatMap(Reply.LogInfo::discarded)
                    .map(at ->
                        "%s discarded part of the log at %s, before it reached an archive"
                            .formatted(storage, time(at)))
                    .orElse("no archive is receiving the log")
                + "; new writes are not being backed up");
  }

  private void examineStandby(String storage) {
    if (isUnreachable(Kind.STANDBY, storage)) return;
    setCondition(
        Kind.STANDBY,
        storage,
        evidence.infoFromServer(storage).isPresent() ? CopyCondition.HEALTHY : CopyCondition.LOST,
        "%s has no such volume".formatted(storage));
  }

  private boolean isProtected(Reply.VolumeInfo info, Reply.LogInfo log) {
    boolean hasBackup =
        record.archives().stream()
            .anyMatch(archive ->
                evidence
                    .infoFromServer(archive)
                    .flatMap(Reply.VolumeInfo::newestPoint)
                    .isPresent());
    boolean isNew = !hasBackup && !info.state().startsWith("TARGET");
    return isBackedUpNow() || log.discarded().isEmpty() && (log.protectedNow() || isNew);
  }

  private boolean isBackedUpNow() {
    return storage()
        .filter(info ->
            info.running().contains(OperationKind.FULL_BACKUP.externalName())
                || info.running().contains(OperationKind.HASH_BACKUP.externalName()))
        .isPresent();
  }

  private Stream<String> proxies() {
    return record.shipping().map(ShippingSettings::proxies).orElse(List.of()).stream();
  }

  private void examineSpool(String proxy) {
    if (!isUnreachable(Kind.SPOOL, proxy))
      setCondition(Kind.SPOOL, proxy, CopyCondition.HEALTHY, "");
  }

  private void examineArchive(String archive) {
    if (isUnreachable(Kind.ARCHIVE, archive)) return;
    Optional<Reply.VolumeInfo> info = evidence.infoFromServer(archive);
    if (info.isEmpty()) {
      setCondition(
          Kind.ARCHIVE,
          archive,
          CopyCondition.LOST,
          "%s has no data for the volume".formatted(archive));
      return;
    }
    Optional<ReportedProblem> indexing = info.get().findProblem(ReportedProblem.Kind.INDEXING);
    if (indexing.isPresent()) {
      setCondition(Kind.ARCHIVE, archive, CopyCondition.UNREACHABLE, indexing.get().found());
      return;
    }
    if (info.get().newestPoint().isEmpty()) {
      boolean filling = isBackedUpNow() || !info.get().running().isEmpty();
      setCondition(
          Kind.ARCHIVE,
          archive,
          filling ? CopyCondition.HEALTHY : CopyCondition.INCOMPLETE,
          "%s has no complete backup of the volume yet".formatted(archive));
      return;
    }
    examineLag(archive, info.get());
  }

  private void examineLag(String archive, Reply.VolumeInfo info) {
    Optional<Reply.DiffDeliveryInfo> late = lateDelivery(archive);
    if (deliveries(archive).anyMatch(delivery -> delivery.diffs() > 0)) catchingUp.add(archive);
    Optional<String> gap = info.diffChainInfo().flatMap(Reply.DiffChainInfo::missing);
    Optional<Long> missed = missed(archive);
    if (!record.streamsLogToArchive(archive) || isBackedUpNow()) {
      setCondition(Kind.ARCHIVE, archive, CopyCondition.HEALTHY, "");
    } else if (late.isPresent()) {
      setCondition(Kind.ARCHIVE, archive, CopyCondition.OUTDATED, describe(archive, late.get()));
    } else if (gap.isPresent() && !catchingUp.contains(archive)) {
      setCondition(
          Kind.ARCHIVE,
          archive,
          CopyCondition.DAMAGED,
          "%s has a gap in its diffs: %s; no reachable proxy has the missing diffs"
              .formatted(archive, gap.get()));
    } else if (missed.isPresent() && !isInTransit(archive)) {
      setCondition(
          Kind.ARCHIVE,
          archive,
          CopyCondition.DAMAGED,
          "%s has data only up to gid %d, but the log up to gid %d was sent to a proxy; no reachable proxy has the missing data"
              .formatted(archive, evidence.latestGid(archive).orElseThrow(), missed.get()));
    } else {
      if (gap.isPresent() || missed.isPresent()) lacking.add(archive);
      Optional<String> newer = newer(archive, info);
      setCondition(
          Kind.ARCHIVE,
          archive,
          newer.isEmpty() ? CopyCondition.HEALTHY : CopyCondition.OUTDATED,
          newer.orElse(""));
    }
  }

  /** The gid up to which the log was discarded, if the archive has not reached that gid. */
  private Optional<Long> missed(String archive) {
    Optional<Long> has = evidence.latestGid(archive);
    return evidence.discardedGid().filter(gid -> has.isPresent() && gid > has.get());
  }

  /** Whether a reachable proxy has changes for the archive, or may have just sent them. */
  private boolean isInTransit(String archive) {
    return catchingUp.contains(archive)
        || storage()
            .flatMap(Reply.VolumeInfo::log)
            .flatMap(Reply.LogInfo::shipping)
            .flatMap(Reply.ShippingInfo::sent)
            .filter(cut -> cut.time().plus(UNDERWAY).isAfter(evidence.now()))
            .isPresent();
  }

  private Stream<Reply.DiffDeliveryInfo> deliveries(String archive) {
    return evidence.replies().keySet().stream()
        .flatMap(server -> evidence.infoFromServer(server).stream())
        .flatMap(info -> info.spool().stream())
        .flatMap(spool -> spool.deliveries().stream())
        .filter(delivery -> delivery.archive().equals(archive));
  }

  /** Diffs that have been waiting at a proxy for longer than usual. */
  private Optional<Reply.DiffDeliveryInfo> lateDelivery(String archive) {
    return deliveries(archive)
        .filter(delivery -> delivery.oldest().filter(this::isLate).isPresent())
        .findFirst();
  }

  private static String describe(String archive, Reply.DiffDeliveryInfo late) {
    return "diffs waiting for %3$s: %1$d (%2$s), the oldest since %4$s%5$s"
        .formatted(
            late.diffs(),
            Plan.formatBytes(late.bytes()),
            archive,
            time(late.oldest().orElseThrow()),
            late.error().map(reason -> ": " + reason).orElse(""));
  }

  private boolean isLate(Instant at) {
    return at.plus(LATE).isBefore(evidence.now());
  }

  /** Data that the archive should have, according to other servers. */
  private Optional<String> newer(String archive, Reply.VolumeInfo info) {
    Instant until = OverdueChecker.newestRestorableTime(info).orElseThrow();
    Optional<String> ahead =
        record.archives().stream()
            .filter(other ->
                evidence
                    .infoFromServer(other)
                    .flatMap(OverdueChecker::newestRestorableTime)
                    .filter(time -> time.isAfter(until.plus(LATE)) || isFinal(archive))
                    .isPresent())
            .filter(other -> hasMore(other, info))
            .findFirst();
    if (ahead.isPresent())
      return Optional.of(
          "%s is missing the changes made after %s, but %s has them"
              .formatted(archive, time(until), ahead.get()));
    Optional<Reply.LogInfo> log = storage().flatMap(Reply.VolumeInfo::log);
    boolean retainsLog = storage().filter(Reply.VolumeInfo::retainsLog).isPresent();
    Optional<Integer> followed = info.diffChainInfo().flatMap(Reply.DiffChainInfo::session);
    if (retainsLog && followed.filter(session -> session < log.get().session()).isPresent())
      return Optional.of(
          "%s is not receiving new data because a new log session has started".formatted(archive));
    boolean isSwitched = record.standbys().stream().noneMatch(StandbyServer::successor);
    if (retainsLog
        && isSwitched
        && followed.filter(session -> session > log.get().session()).isPresent())
      return Optional.of(
          "the newest points on %s do not belong to the log on %s"
              .formatted(archive, record.storage()));
    Optional<Long> has = info.diffChainInfo().flatMap(Reply.DiffChainInfo::latestGid);
    return log.flatMap(Reply.LogInfo::shipping)
        .filter(shipping -> shipping.unarchivedBytes() == 0 && has.isPresent())
        .flatMap(Reply.ShippingInfo::sent)
        .filter(cut -> cut.gid() > has.get() && isLate(cut.time()))
        .map(cut ->
            "%s confirmed data up to gid %d, but now has data only up to gid %d"
                .formatted(archive, cut.gid(), has.get()));
  }

  /** Whether no more diffs can reach an archive, because the source and its log are lost. */
  private boolean isFinal(String archive) {
    return conditions.get(new VolumeCopy(Kind.SOURCE, record.storage())) == CopyCondition.LOST
        && !catchingUp.contains(archive);
  }

  /** Compares gids, not times: a newly filled archive may not know yet that it is up to date. */
  private boolean hasMore(String other, Reply.VolumeInfo info) {
    Optional<Long> has = info.diffChainInfo().flatMap(Reply.DiffChainInfo::latestGid);
    Optional<Long> found =
        evidence
            .infoFromServer(other)
            .flatMap(Reply.VolumeInfo::diffChainInfo)
            .flatMap(Reply.DiffChainInfo::latestGid);
    return has.isEmpty() || found.isEmpty() || found.get() > has.get();
  }

  private static String time(Instant at) {
    return at.truncatedTo(ChronoUnit.SECONDS).toString();
  }
}
