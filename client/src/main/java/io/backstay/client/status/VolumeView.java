package io.backstay.client.status;

import io.backstay.client.status.StatusReport.Newest;
import io.backstay.diagnosis.CopyRetention;
import io.backstay.diagnosis.Problem;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.Shipping;
import io.backstay.model.Standby;
import io.backstay.model.VolumeKind;
import io.backstay.policy.Lateness;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.ScrubFacts;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Combines what the servers report about one volume. Only the archive can confirm which points are
 * restorable and their age; a successful run or proxy transfer is not proof.
 */
record VolumeView(ProtectionRecord record, VolumeAnswers heard, List<Problem> problems) {

  StatusReport.Volume report() {
    Optional<Reply.VolumeFacts> source = facts(record.storage());
    Optional<Reply.LogFacts> log = source.flatMap(Reply.VolumeFacts::log);
    Hops hops = hops(log);
    Hops.AtArchive primary = hops.archive(record.primary());
    return new StatusReport.Volume(
        record.volume(),
        record.kind(),
        source
            .map(Reply.VolumeFacts::sizeBytes)
            .filter(bytes -> bytes > 0)
            .orElse(record.sizeBytes()),
        state(source),
        log.map(Reply.LogFacts::nbdUri),
        source.flatMap(Reply.VolumeFacts::attachment),
        log.map(Reply.LogFacts::clients).orElse(List.of()),
        log.map(StatusReport.Log::of),
        primary.newestRestorable(),
        primary.upToDateAt(),
        primary.ageSeconds(),
        primary.since(),
        archive(record.primary()).flatMap(Reply.ArchiveFacts::proven),
        record.device(),
        record.storage(),
        record.archives(),
        record.primary(),
        proxies(),
        record.standbys().stream().map(this::standby).toList(),
        hops,
        problems);
  }

  private String state(Optional<Reply.VolumeFacts> source) {
    boolean isKnownToStorage = source.filter(facts -> facts.recordVersion() > 0).isPresent();
    if (record.retired().isPresent() && !isKnownToStorage) return StatusReport.RETIRED;
    if (source.isEmpty()) return StatusReport.State.UNKNOWN.name();
    boolean isDetached = source.get().trouble(ReportedProblem.Kind.DETACHED).isPresent();
    return isDetached ? StatusReport.DETACHED : source.get().state();
  }

  private StatusReport.Standby standby(Standby standby) {
    Optional<Reply.VolumeFacts> there = facts(standby.storage());
    return new StatusReport.Standby(
        standby.storage(),
        there.map(Reply.VolumeFacts::state).orElse(StatusReport.State.UNKNOWN.name()),
        there.flatMap(Reply.VolumeFacts::log).map(Reply.LogFacts::nbdUri),
        standby.device(),
        standby.successor());
  }

  private List<String> proxies() {
    return record.shipping().map(Shipping::proxies).orElse(List.of());
  }

  private Optional<Reply.VolumeFacts> facts(String server) {
    return heard.facts(server, record.volume());
  }

  private Optional<Reply.ArchiveFacts> archive(String server) {
    return facts(server).flatMap(Reply.VolumeFacts::archive);
  }

  private Hops hops(Optional<Reply.LogFacts> log) {
    List<Hops.AtProxy> proxies = holders().map(this::atProxy).toList();
    return new Hops(
        log.flatMap(Reply.LogFacts::shipping)
            .map(facts -> Hops.ToProxy.of(record.storage(), facts, heard.now())),
        proxies,
        record.archives().stream().map(archive -> atArchive(archive, proxies)).toList(),
        record.replicas().stream().map(archive -> atArchive(archive, List.of())).toList());
  }

  /** Includes previous proxies, which may still hold diffs that have reached no archive. */
  private Stream<String> holders() {
    Stream<String> others =
        heard.volumes().keySet().stream()
            .filter(server -> facts(server).flatMap(Reply.VolumeFacts::spool).isPresent());
    return Stream.concat(proxies().stream(), others).distinct();
  }

  private Hops.AtProxy atProxy(String server) {
    return new Hops.AtProxy(
        server,
        heard.state(server),
        heard.unknownSince(server),
        facts(server)
            .flatMap(Reply.VolumeFacts::spool)
            .map(facts -> Hops.Spool.of(facts, heard.now())));
  }

  private Hops.AtArchive atArchive(String server, List<Hops.AtProxy> proxies) {
    Optional<Point> newest = facts(server).flatMap(Reply.VolumeFacts::newest);
    Optional<Reply.ChainFacts> chain = facts(server).flatMap(Reply.VolumeFacts::chain);
    Optional<Instant> upToDateAt = facts(server).flatMap(Lateness::upToDateAt);
    List<Hops.Delivery> waiting =
        proxies.stream()
            .flatMap(proxy -> proxy.spool().stream())
            .flatMap(spool -> spool.deliveries().stream())
            .filter(delivery -> delivery.archive().equals(server))
            .toList();
    boolean isIndexing =
        facts(server).flatMap(facts -> facts.trouble(ReportedProblem.Kind.INDEXING)).isPresent();
    return new Hops.AtArchive(
        server,
        isIndexing ? StatusReport.State.UNKNOWN : heard.state(server),
        heard.unknownSince(server),
        newest.map(point -> new Newest(point.gid(), point.time())),
        upToDateAt,
        upToDateAt.map(at -> Hops.age(at, heard.now())),
        waiting.stream().mapToInt(Hops.Delivery::diffs).sum(),
        waiting.stream().mapToLong(Hops.Delivery::bytes).sum(),
        chain.map(Hops.Chain::of),
        archive(server).flatMap(Reply.ArchiveFacts::storedBytes),
        fedBy(server),
        heard.lateness().feeding(record, server).stream()
            .filter(one -> !one.paused())
            .map(one -> Lateness.words(one.when()))
            .findFirst()
            .or(() -> Optional.of("unknown").filter(_ -> !heard.lateness().isKnown())),
        facts(server)
            .filter(_ -> heard.lateness().isKnown())
            .map(facts ->
                CopyRetention.of(record, server, facts.retention(), heard.lateness().schedules())),
        facts(server).flatMap(Reply.VolumeFacts::scrub).map(ScrubFacts::unreadSince));
  }

  private List<String> fedBy(String server) {
    if (record.retired().isPresent()) return List.of("nothing");
    List<String> feeding = new ArrayList<>();
    boolean isReplica = record.replicas().contains(server);
    if (!isReplica && record.shipping().isPresent()) feeding.add("the log");
    if (isReplica && record.kind() == VolumeKind.PLAIN) feeding.add("each backup");
    for (ScheduleRecord one : heard.lateness().feeding(record, server))
      feeding.add(
          "schedule %s, %s"
              .formatted(one.name(), one.paused() ? "paused" : Lateness.words(one.when())));
    if (feeding.isEmpty()) feeding.add("manual " + (isReplica ? "replications" : "backups"));
    return feeding;
  }
}
