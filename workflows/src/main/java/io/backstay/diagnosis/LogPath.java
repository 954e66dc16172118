package io.backstay.diagnosis;

import io.backstay.diagnosis.Problem.Kind;
import io.backstay.diagnosis.Problem.Subject;
import io.backstay.model.LogPlan;
import io.backstay.model.OnLogFull;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.ReleaseOn;
import io.backstay.model.Shipping;
import io.backstay.policy.DurationText;
import io.backstay.policy.Lateness;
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
 * late data, and logs and disks that will soon be full (rule P16).
 */
final class LogPath {
  /** Data that has waited for less than this is considered in transit. */
  private static final Duration LATE = Duration.ofMinutes(1);

  /** How far in advance to warn that a log or disk will be full. */
  private static final Duration FULL_SOON = Duration.ofDays(1);

  private final Evidence evidence;
  private final ProtectionRecord record;
  private final Optional<Reply.LogFacts> log;
  private final TreeMap<String, Reply.SpoolFacts> spools = new TreeMap<>();

  LogPath(Evidence evidence) {
    this.evidence = evidence;
    this.record = evidence.record();
    this.log = evidence.at(record.storage()).flatMap(Reply.VolumeFacts::log);
    // A proxy that was removed from the record may still have diffs.
    for (String server : evidence.heard().keySet())
      evidence
          .at(server)
          .flatMap(Reply.VolumeFacts::spool)
          .ifPresent(spool -> spools.put(server, spool));
  }

  private List<String> proxies() {
    return record.shipping().map(Shipping::proxies).orElse(List.of());
  }

  /** Reports data that is late even though all servers are reachable. */
  List<Problem> delays() {
    List<Problem> delays = new ArrayList<>();
    if (record.shipping().isPresent() && proxies().isEmpty()) delays.add(withoutProxy());
    log.flatMap(Reply.LogFacts::shipping).flatMap(this::toProxy).ifPresent(delays::add);
    spools.forEach((proxy, spool) -> {
      for (Reply.Delivery delivery : spool.deliveries())
        toArchive(proxy, delivery).ifPresent(delays::add);
      if (spool.putAside() > 0) delays.add(refused(proxy, spool.putAside()));
    });
    return delays;
  }

  private Problem withoutProxy() {
    var settings =
        new SetVolumeWorkflow.Input(
            record.volume(), List.of("p0"), null, null, null, null, null, null, null);
    return late(
        "its log is not sent to an archive, because the volume has no proxy",
        new Step.Up(List.of()),
        new Step.Run(settings));
  }

  private Problem late(String found, Step... steps) {
    return new Problem(
        Kind.LOG_LATE, Subject.volume(record.volume()), found, Remedy.harmless(Way.RESEND, steps));
  }

  private Optional<Problem> toProxy(Reply.ShippingFacts shipping) {
    Step again = new Step.Kick(record.volume());
    String unsent = Plan.bytes(shipping.unsentBytes());
    if (shipping.failingSince().isPresent())
      return Optional.of(
          late(
              "no proxy has accepted its log since %s%s; unsent: %s"
                  .formatted(time(shipping.failingSince().get()), why(shipping.trouble()), unsent),
              again));
    Optional<Instant> oldest = shipping.oldestUnsent().filter(_ -> shipping.unsentBytes() > 0);
    if (oldest.filter(this::isLateWrite).isPresent())
      return Optional.of(
          late(
              "log shipping is lagging: %s is waiting, and the oldest write is %s old"
                  .formatted(unsent, age(oldest.get())),
              again));
    // Without a cut, only the archive can tell how old these writes are.
    Optional<Instant> archived = evidence.at(record.primary()).flatMap(Lateness::upToDateAt);
    if (shipping.unsentBytes() > 0
        && oldest.isEmpty()
        && archived.filter(this::isLateWrite).isPresent())
      return Optional.of(
          late(
              "no new cuts are being made in its log: %s is waiting, and the newest restorable state is %s old"
                  .formatted(unsent, age(archived.get())),
              again));
    Optional<String> first = proxies().stream().findFirst();
    boolean isDetour =
        shipping.proxy().isPresent()
            && !shipping.proxy().equals(first)
            && shipping.trouble().isPresent();
    return isDetour
        ? Optional.of(
            late(
                "its log is being sent to %s instead of %s%s"
                    .formatted(
                        shipping.proxy().get(), first.orElse("none"), why(shipping.trouble())),
                again))
        : Optional.empty();
  }

  private Optional<Problem> toArchive(String proxy, Reply.Delivery delivery) {
    return delivery
        .failingSince()
        .map(since ->
            new Problem(
                Kind.DIFFS_REJECTED,
                Subject.volumeAt(record.volume(), delivery.archive()),
                "sending from %s to %s has been failing since %s%s"
                    .formatted(proxy, delivery.archive(), time(since), why(delivery.trouble())),
                Remedy.harmless(Way.RESEND, new Step.Kick(record.volume()))))
        .or(() -> delivery.oldest().filter(this::isLate).map(at -> behind(proxy, delivery, at)));
  }

  /** No transfer has failed, so the archive is either hung or too slow to keep up. */
  private Problem behind(String proxy, Reply.Delivery delivery, Instant oldest) {
    return new Problem(
        Kind.LOG_LATE,
        Subject.volumeAt(record.volume(), delivery.archive()),
        "delivery to %s is lagging: %s is waiting on %s, and the oldest change is %s old"
            .formatted(delivery.archive(), Plan.bytes(delivery.bytes()), proxy, age(oldest)),
        new Remedy(
            Way.RESEND,
            List.of(new Step.Kick(record.volume())),
            "",
            "if the backlog does not shrink, check the disk and server log on %s, the network, and the rate limits for %s"
                .formatted(delivery.archive(), record.volume())));
  }

  private Problem refused(String proxy, int diffs) {
    return new Problem(
        Kind.DIFFS_REJECTED,
        Subject.volumeAt(record.volume(), proxy),
        "%s is holding diffs that an archive permanently rejected (count: %d); see the server log on %s for the reason"
            .formatted(proxy, diffs, proxy),
        new Remedy(
            Way.FULL_BACKUP,
            List.of(
                new Step.Run(new FullBackupWorkflow.Input(record.volume(), null, null)),
                new Step.ByHand(
                    "delete the files proxy/volumes/%s/spool/aside-* on %s"
                        .formatted(record.volume(), proxy))),
            "",
            ""));
  }

  List<Problem> filling() {
    List<Problem> filling = new ArrayList<>();
    log.flatMap(this::filling).ifPresent(filling::add);
    spools.forEach((proxy, spool) -> filling(proxy, spool).ifPresent(filling::add));
    return filling;
  }

  /** Warns only if the log is stuck or over half full; a log that keeps up stays below half. */
  private Optional<Problem> filling(Reply.LogFacts facts) {
    boolean isStuck =
        facts
            .shipping()
            .flatMap(Reply.ShippingFacts::failingSince)
            .filter(this::isLate)
            .isPresent();
    boolean isOverHalf = facts.usedBytes() > facts.capacityBytes() / 2;
    if (!isStuck && !isOverHalf) return Optional.empty();
    boolean isWaiting = record.log().filter(one -> one.onFull() == OnLogFull.BLOCK).isPresent();
    return facts
        .secondsToFull()
        .filter(seconds -> seconds < FULL_SOON.toSeconds())
        .map(seconds ->
            new Problem(
                Kind.LOG_FILLING,
                Subject.volume(record.volume()),
                "its log will be full in %s because %s (%s of %s used). Once it is full, %s"
                    .formatted(
                        DurationText.text(seconds),
                        isStuck ? "no proxy is accepting it" : slow(facts),
                        Plan.bytes(facts.usedBytes()),
                        Plan.bytes(facts.capacityBytes()),
                        isWaiting
                            ? "client writes will block"
                            : "new writes will no longer be backed up"),
                isStuck
                    ? Remedy.harmless(Way.RESEND, retry(proxies()))
                    : relief(facts, isWaiting)));
  }

  /** Whether the log is retained until it reaches the archives, not just the proxies. */
  private boolean isKeptForArchives(Reply.LogFacts facts) {
    return record.shipping().filter(one -> one.releaseOn() == ReleaseOn.ARCHIVE).isPresent()
        && facts
            .shipping()
            .filter(one -> one.unsentBytes() < one.unarchivedBytes() / 2)
            .isPresent();
  }

  private String slow(Reply.LogFacts facts) {
    return isKeptForArchives(facts)
        ? "it has not reached all archives yet"
        : "it is growing faster than it can be sent";
  }

  private Remedy relief(Reply.LogFacts facts, boolean isWaiting) {
    if (isKeptForArchives(facts)) return settings(ReleaseOn.PROXY, null);
    return isWaiting
        ? Remedy.harmless(Way.RESEND, new Step.Kick(record.volume()))
        : settings(null, OnLogFull.BLOCK);
  }

  private Remedy settings(ReleaseOn releaseOn, OnLogFull onLogFull) {
    return Remedy.harmless(
        Way.RESEND,
        new Step.Run(
            new SetVolumeWorkflow.Input(
                record.volume(), null, releaseOn, null, null, null, null, onLogFull, null)));
  }

  /** Checks for a proxy that is filling up because an archive does not accept its diffs. */
  private Optional<Problem> filling(String proxy, Reply.SpoolFacts spool) {
    List<String> behind =
        spool.deliveries().stream()
            .filter(one -> one.failingSince().or(one::oldest).filter(this::isLate).isPresent())
            .map(Reply.Delivery::archive)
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
                    .formatted(proxy, DurationText.text(seconds), String.join(" and ", behind)),
                Remedy.harmless(Way.RESEND, retry(behind))));
  }

  /** Unreachable servers must be started first. */
  private Step retry(List<String> receivers) {
    return receivers.stream().anyMatch(evidence::answers)
        ? new Step.Kick(record.volume())
        : new Step.Up(List.of());
  }

  private boolean isLate(Instant since) {
    return since.plus(LATE).isBefore(evidence.now());
  }

  /** Allows one extra cut interval, because a write is not sent before the next cut. */
  private boolean isLateWrite(Instant written) {
    return isLate(written.plus(record.log().map(LogPlan::cutInterval).orElse(Duration.ZERO)));
  }

  private String age(Instant at) {
    return DurationText.text(Duration.between(at, evidence.now()).toSeconds());
  }

  private static String why(Optional<String> trouble) {
    return trouble.map(reason -> ": " + reason).orElse("");
  }

  private static String time(Instant at) {
    return at.truncatedTo(ChronoUnit.SECONDS).toString();
  }
}
