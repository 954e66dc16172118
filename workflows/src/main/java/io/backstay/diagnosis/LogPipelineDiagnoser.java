package io.backstay.diagnosis;

import io.backstay.diagnosis.Problem.Kind;
import io.backstay.diagnosis.Problem.Subject;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.LogReleasePolicy;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WriteLogConfig;
import io.backstay.policy.DurationFormatter;
import io.backstay.policy.OverdueChecker;
import io.backstay.policy.Plan;
import io.backstay.wire.Reply;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.volume.SetVolumeWorkflow;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Finds problems along the log's path from the storage server through the proxies to the archives:
 * late data, and logs and disks that will soon be full.
 */
final class LogPipelineDiagnoser {
  /** Data that has waited for less than this is considered in transit. */
  private static final Duration LATE = Duration.ofMinutes(1);

  /** How far in advance to warn that a log or disk will be full. */
  private static final Duration FULL_SOON = Duration.ofDays(1);

  private final VolumeEvidence evidence;
  private final VolumeRecord record;
  private final Optional<Reply.LogInfo> log;
  private final TreeMap<String, Reply.SpoolInfo> spools = new TreeMap<>();

  LogPipelineDiagnoser(VolumeEvidence evidence) {
    this.evidence = evidence;
    this.record = evidence.record();
    this.log = evidence.infoFromServer(record.storage()).flatMap(Reply.VolumeInfo::log);
    // A proxy that was removed from the record may still have diffs.
    for (String server : evidence.replies().keySet())
      evidence
          .infoFromServer(server)
          .flatMap(Reply.VolumeInfo::spool)
          .ifPresent(spool -> spools.put(server, spool));
  }

  private List<String> proxies() {
    return record.shipping().map(ShippingSettings::proxies).orElse(List.of());
  }

  /** Reports data that is late even though all servers are reachable. */
  List<Problem> checkDelays() {
    List<Problem> delays = new ArrayList<>();
    if (record.shipping().isPresent() && proxies().isEmpty()) delays.add(noProxyProblem());
    log.flatMap(Reply.LogInfo::shipping).flatMap(this::checkProxyHop).ifPresent(delays::add);
    spools.forEach((proxy, spool) -> {
      for (Reply.DiffDeliveryInfo delivery : spool.deliveries())
        checkArchiveHop(proxy, delivery).ifPresent(delays::add);
      if (spool.quarantined() > 0) delays.add(rejectedProblem(proxy, spool.quarantined()));
    });
    return delays;
  }

  private Problem noProxyProblem() {
    var settings =
        new SetVolumeWorkflow.Input(
            record.volume(), List.of("p0"), null, null, null, null, null, null, null, null);
    return lateProblem(
        "its log is not sent to an archive, because the volume has no proxy",
        new RemedyStep.StartServers(List.of()),
        new RemedyStep.StartWorkflow(settings));
  }

  private Problem lateProblem(String found, RemedyStep... steps) {
    return new Problem(
        Kind.LOG_LATE,
        Subject.volume(record.volume()),
        found,
        Remedy.lossless(RemedyKind.RESEND, steps));
  }

  private Optional<Problem> checkProxyHop(Reply.ShippingInfo shipping) {
    RemedyStep again = new RemedyStep.Kick(record.volume());
    String unsent = Plan.formatBytes(shipping.unsentBytes());
    if (shipping.failingSince().isPresent())
      return Optional.of(
          lateProblem(
              "no proxy has accepted its log since %s%s; unsent: %s"
                  .formatted(time(shipping.failingSince().get()), reason(shipping.error()), unsent),
              again));
    Optional<Instant> oldest = shipping.oldestUnsent().filter(_ -> shipping.unsentBytes() > 0);
    if (oldest.filter(this::isLateWrite).isPresent())
      return Optional.of(
          lateProblem(
              "log shipping is lagging: %s is waiting, and the oldest write is %s old"
                  .formatted(unsent, age(oldest.get())),
              again));
    // Without a cut, only the archive can tell how old these writes are.
    Optional<Instant> archived =
        evidence.infoFromServer(record.primary()).flatMap(OverdueChecker::newestRestorableTime);
    if (shipping.unsentBytes() > 0
        && oldest.isEmpty()
        && archived.filter(this::isLateWrite).isPresent())
      return Optional.of(
          lateProblem(
              "no new cuts are being made in its log: %s is waiting, and the newest restorable state is %s old"
                  .formatted(unsent, age(archived.get())),
              again));
    Optional<String> first = proxies().stream().findFirst();
    boolean isDetour =
        shipping.proxy().isPresent()
            && !shipping.proxy().equals(first)
            && shipping.error().isPresent();
    return isDetour
        ? Optional.of(
            lateProblem(
                "its log is being sent to %s instead of %s%s"
                    .formatted(
                        shipping.proxy().get(), first.orElse("none"), reason(shipping.error())),
                again))
        : Optional.empty();
  }

  private Optional<Problem> checkArchiveHop(String proxy, Reply.DiffDeliveryInfo delivery) {
    return delivery
        .failingSince()
        .map(since ->
            new Problem(
                Kind.DIFFS_REJECTED,
                Subject.volumeOnServer(record.volume(), delivery.archive()),
                "sending from %s to %s has been failing since %s%s"
                    .formatted(proxy, delivery.archive(), time(since), reason(delivery.error())),
                Remedy.lossless(RemedyKind.RESEND, new RemedyStep.Kick(record.volume()))))
        .or(() ->
            delivery.oldest().filter(this::isLate).map(at -> lagProblem(proxy, delivery, at)));
  }

  /** No transfer has failed, so the archive is either hung or too slow to keep up. */
  private Problem lagProblem(String proxy, Reply.DiffDeliveryInfo delivery, Instant oldest) {
    return new Problem(
        Kind.LOG_LATE,
        Subject.volumeOnServer(record.volume(), delivery.archive()),
        "delivery to %s is lagging: %s is waiting on %s, and the oldest change is %s old"
            .formatted(delivery.archive(), Plan.formatBytes(delivery.bytes()), proxy, age(oldest)),
        new Remedy(
            RemedyKind.RESEND,
            List.of(new RemedyStep.Kick(record.volume())),
            "",
            "if the backlog does not shrink, check the disk and server log on %s, the network, and the rate limits for %s"
                .formatted(delivery.archive(), record.volume())));
  }

  private Problem rejectedProblem(String proxy, int diffs) {
    return new Problem(
        Kind.DIFFS_REJECTED,
        Subject.volumeOnServer(record.volume(), proxy),
        "%s is holding diffs that an archive permanently rejected (count: %d); see the server log on %s for the reason"
            .formatted(proxy, diffs, proxy),
        new Remedy(
            RemedyKind.FULL_BACKUP,
            List.of(
                new RemedyStep.StartWorkflow(
                    new FullBackupWorkflow.Input(record.volume(), null, null)),
                new RemedyStep.Manual(
                    "delete the files proxy/volumes/%s/spool/aside-* on %s"
                        .formatted(record.volume(), proxy))),
            "",
            ""));
  }

  List<Problem> checkLogFilling() {
    List<Problem> filling = new ArrayList<>();
    log.flatMap(this::checkLogFilling).ifPresent(filling::add);
    spools.forEach((proxy, spool) -> checkLogFilling(proxy, spool).ifPresent(filling::add));
    return filling;
  }

  /** Warns only if the log is stuck or over half full; a log that keeps up stays below half. */
  private Optional<Problem> checkLogFilling(Reply.LogInfo info) {
    boolean isStuck =
        info.shipping().flatMap(Reply.ShippingInfo::failingSince).filter(this::isLate).isPresent();
    boolean isOverHalf = info.usedBytes() > info.capacityBytes() / 2;
    if (!isStuck && !isOverHalf) return Optional.empty();
    boolean isWaiting =
        record.log().filter(config -> config.onFull() == LogFullPolicy.BLOCK).isPresent();
    return info.secondsToFull()
        .filter(seconds -> seconds < FULL_SOON.toSeconds())
        .map(seconds ->
            new Problem(
                Kind.LOG_FILLING,
                Subject.volume(record.volume()),
                "its log will be full in %s because %s (%s of %s used). Once it is full, %s"
                    .formatted(
                        DurationFormatter.format(seconds),
                        isStuck ? "no proxy is accepting it" : slow(info),
                        Plan.formatBytes(info.usedBytes()),
                        Plan.formatBytes(info.capacityBytes()),
                        isWaiting
                            ? "client writes will block"
                            : "new writes will no longer be backed up"),
                isStuck
                    ? Remedy.lossless(RemedyKind.RESEND, retry(proxies()))
                    : relief(info, isWaiting)));
  }

  /** Whether the log is retained until it reaches the archives, not just the proxies. */
  private boolean isRetainedForArchives(Reply.LogInfo info) {
    return record
            .shipping()
            .filter(settings -> settings.releaseOn() == LogReleasePolicy.ARCHIVE)
            .isPresent()
        && info.shipping()
            .filter(shipping -> shipping.unsentBytes() < shipping.unarchivedBytes() / 2)
            .isPresent();
  }

  private String slow(Reply.LogInfo info) {
    return isRetainedForArchives(info)
        ? "it has not reached all archives yet"
        : "it is growing faster than it can be sent";
  }

  private Remedy relief(Reply.LogInfo info, boolean isWaiting) {
    if (isRetainedForArchives(info)) return settings(LogReleasePolicy.PROXY, null);
    return isWaiting
        ? Remedy.lossless(RemedyKind.RESEND, new RemedyStep.Kick(record.volume()))
        : settings(null, LogFullPolicy.BLOCK);
  }

  private Remedy settings(LogReleasePolicy releasePolicy, LogFullPolicy onLogFull) {
    return Remedy.lossless(
        RemedyKind.RESEND,
        new RemedyStep.StartWorkflow(
            new SetVolumeWorkflow.Input(
                record.volume(),
                null,
                releasePolicy,
                null,
                null,
                null,
                null,
                onLogFull,
                null,
                null)));
  }

  /** Checks for a proxy that is filling up because an archive does not accept its diffs. */
  private Optional<Problem> checkLogFilling(String proxy, Reply.SpoolInfo spool) {
    List<String> behind =
        spool.deliveries().stream()
            .filter(delivery ->
                delivery.failingSince().or(delivery::oldest).filter(this::isLate).isPresent())
            .map(Reply.DiffDeliveryInfo::archive)
            .toList();
    if (behind.isEmpty()) return Optional.empty();
    return spool
        .secondsToFull()
        .filter(seconds -> seconds < FULL_SOON.toSeconds())
        .map(seconds ->
            new Problem(
                Kind.PROXY_FILLING,
                Subject.server(proxy),
                "%s will be full in %s because its diffs are waiting to be delivered to %s. Once it is full, the log will accumulate on the storage server"
                    .formatted(
                        proxy, DurationFormatter.format(seconds), String.join(" and ", behind)),
                Remedy.lossless(RemedyKind.RESEND, retry(behind))));
  }

  /** Unreachable servers must be started first. */
  private RemedyStep retry(List<String> receivers) {
    return receivers.stream().anyMatch(evidence::isServerReachable)
        ? new RemedyStep.Kick(record.volume())
        : new RemedyStep.StartServers(List.of());
  }

  private boolean isLate(Instant since) {
    return since.plus(LATE).isBefore(evidence.now());
  }

  /** Allows one extra cut interval, because a write is not sent before the next cut. */
  private boolean isLateWrite(Instant written) {
    return isLate(
        written.plus(record.log().map(WriteLogConfig::cutInterval).orElse(Duration.ZERO)));
  }

  private String age(Instant at) {
    return DurationFormatter.format(Duration.between(at, evidence.now()).toSeconds());
  }

  private static String reason(Optional<String> error) {
    return error.map(reason -> ": " + reason).orElse("");
  }

  private static String time(Instant at) {
    return at.truncatedTo(ChronoUnit.SECONDS).toString();
  }
}
