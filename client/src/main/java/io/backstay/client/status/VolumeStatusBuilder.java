package io.backstay.client.status;

import io.backstay.client.status.StatusReport.NewestPoint;
import io.backstay.diagnosis.CopyRetention;
import io.backstay.diagnosis.Problem;
import io.backstay.model.Point;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ShippingSettings;
import io.backstay.model.StandbyServer;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.OverdueChecker;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.ScrubInfo;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Combines what the servers report about one volume. Only the archive can confirm which points are
 * restorable and their age; a successful run or proxy transfer is not proof.
 */
record VolumeStatusBuilder(
    VolumeRecord record,
    VolumeInfoByServer replies,
    Optional<ContinuousBackupStatus> capture,
    List<Problem> problems) {

  StatusReport.Volume build() {
    Optional<Reply.VolumeInfo> source = info(record.storage());
    Optional<Reply.LogInfo> log = source.flatMap(Reply.VolumeInfo::log);
    PipelineStatus pipelineStatus = hops(log);
    PipelineStatus.ArchiveStage primary = pipelineStatus.archiveStage(record.primary());
    return new StatusReport.Volume(
        record.volume(),
        record.kind(),
        source
            .map(Reply.VolumeInfo::sizeBytes)
            .filter(bytes -> bytes > 0)
            .orElse(record.sizeBytes()),
        state(source),
        log.map(Reply.LogInfo::nbdUri),
        source.flatMap(Reply.VolumeInfo::attachment),
        log.map(Reply.LogInfo::clients).orElse(List.of()),
        log.map(StatusReport.WriteLogStatus::of),
        primary.newestRestorable(),
        primary.upToDateAt(),
        primary.ageSeconds(),
        primary.since(),
        archive(record.primary()).flatMap(Reply.ArchiveVolumeInfo::proven),
        record.device(),
        record.storage(),
        record.archives(),
        record.primary(),
        proxies(),
        record.standbys().stream().map(this::standby).toList(),
        pipelineStatus,
        capture,
        problems);
  }

  private String state(Optional<Reply.VolumeInfo> source) {
    boolean isKnownToStorage = source.filter(info -> info.recordVersion() > 0).isPresent();
    if (record.retired().isPresent() && !isKnownToStorage) return StatusReport.RETIRED;
    if (source.isEmpty()) return StatusReport.ProcessState.UNKNOWN.name();
    boolean isDetached = source.get().findProblem(ReportedProblem.Kind.DETACHED).isPresent();
    return isDetached ? StatusReport.DETACHED : source.get().state();
  }

  private StatusReport.StandbyServerStatus standby(StandbyServer standby) {
    Optional<Reply.VolumeInfo> there = info(standby.storage());
    return new StatusReport.StandbyServerStatus(
        standby.storage(),
        there.map(Reply.VolumeInfo::state).orElse(StatusReport.ProcessState.UNKNOWN.name()),
        there.flatMap(Reply.VolumeInfo::log).map(Reply.LogInfo::nbdUri),
        standby.device(),
        standby.successor());
  }

  private List<String> proxies() {
    return record.shipping().map(ShippingSettings::proxies).orElse(List.of());
  }

  private Optional<Reply.VolumeInfo> info(String server) {
    return replies.info(server, record.volume());
  }

  private Optional<Reply.ArchiveVolumeInfo> archive(String server) {
    return info(server).flatMap(Reply.VolumeInfo::archive);
  }

  private PipelineStatus hops(Optional<Reply.LogInfo> log) {
    List<PipelineStatus.ProxyStage> proxies = holders().map(this::proxyStage).toList();
    return new PipelineStatus(
        log.flatMap(Reply.LogInfo::shipping)
            .map(info -> PipelineStatus.StorageStage.of(record.storage(), info, replies.now())),
        proxies,
        record.archives().stream().map(archive -> archiveStage(archive, proxies)).toList(),
        record.replicas().stream().map(archive -> archiveStage(archive, List.of())).toList());
  }

  /** Includes previous proxies, which may still hold diffs that have reached no archive. */
  private Stream<String> holders() {
    Stream<String> others =
        replies.volumes().keySet().stream()
            .filter(server -> info(server).flatMap(Reply.VolumeInfo::spool).isPresent());
    return Stream.concat(proxies().stream(), others).distinct();
  }

  private PipelineStatus.ProxyStage proxyStage(String server) {
    return new PipelineStatus.ProxyStage(
        server,
        replies.state(server),
        replies.unknownSince(server),
        info(server)
            .flatMap(Reply.VolumeInfo::spool)
            .map(info -> PipelineStatus.Spool.of(info, replies.now())));
  }

  private PipelineStatus.ArchiveStage archiveStage(
      String server, List<PipelineStatus.ProxyStage> proxies) {
    Optional<Point> newest = info(server).flatMap(Reply.VolumeInfo::newestPoint);
    Optional<Reply.DiffChainInfo> chain = info(server).flatMap(Reply.VolumeInfo::diffChainInfo);
    Optional<Instant> upToDateAt = info(server).flatMap(OverdueChecker::newestRestorableTime);
    List<PipelineStatus.ArchiveDelivery> waiting =
        proxies.stream()
            .flatMap(proxy -> proxy.spool().stream())
            .flatMap(spool -> spool.deliveries().stream())
            .filter(delivery -> delivery.archive().equals(server))
            .toList();
    boolean isIndexing = info(server).filter(Reply.VolumeInfo::awaitsIndex).isPresent();
    return new PipelineStatus.ArchiveStage(
        server,
        isIndexing ? StatusReport.ProcessState.UNKNOWN : replies.state(server),
        replies.unknownSince(server),
        newest.map(point -> new NewestPoint(point.gid(), point.time())),
        upToDateAt,
        upToDateAt.map(at -> PipelineStatus.ageSeconds(at, replies.now())),
        waiting.stream().mapToInt(PipelineStatus.ArchiveDelivery::diffs).sum(),
        waiting.stream().mapToLong(PipelineStatus.ArchiveDelivery::bytes).sum(),
        chain.map(PipelineStatus.DiffChainStatus::of),
        archive(server).flatMap(Reply.ArchiveVolumeInfo::storedBytes),
        archive(server).flatMap(Reply.ArchiveVolumeInfo::space),
        fedBy(server),
        replies.overdueChecker().schedulesAddingPoints(record, server).stream()
            .filter(schedule -> !schedule.paused())
            .map(schedule -> OverdueChecker.describeRecurrence(schedule.when()))
            .findFirst()
            .or(() -> Optional.of("unknown").filter(_ -> !replies.overdueChecker().isKnown())),
        info(server)
            .filter(_ -> replies.overdueChecker().isKnown())
            .map(info ->
                CopyRetention.of(
                    record, server, info.retention(), replies.overdueChecker().schedules())),
        info(server).flatMap(Reply.VolumeInfo::scrubInfo).map(ScrubInfo::unreadSince));
  }

  private List<String> fedBy(String server) {
    if (record.retired().isPresent()) return List.of("nothing");
    List<String> feeding = new ArrayList<>();
    boolean isReplica = record.replicas().contains(server);
    if (!isReplica && record.shipping().isPresent()) feeding.add("the log");
    if (capture.isPresent()) feeding.add("continuous backup");
    if (isReplica && record.kind() == VolumeKind.PLAIN) feeding.add("each backup");
    for (ScheduleRecord schedule : replies.overdueChecker().schedulesAddingPoints(record, server))
      feeding.add(
          "schedule %s, %s"
              .formatted(
                  schedule.name(),
                  schedule.paused()
                      ? "paused"
                      : OverdueChecker.describeRecurrence(schedule.when())));
    if (feeding.isEmpty()) feeding.add("manual " + (isReplica ? "replications" : "backups"));
    return feeding;
  }
}
