package io.backstay.diagnosis;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The known facts about one volume, with their times.
 *
 * @param catalog name of the catalog
 * @param recordCondition condition of the volume's record in the catalog
 * @param record the newest known record
 * @param replies the servers' current responses; unreachable servers are omitted
 * @param lastSeen time of each server's last response, if any
 * @param source what the storage server found at the data path, if requested
 * @param own that server's default paths for data and log, if requested
 */
public record VolumeEvidence(
    String catalog,
    CopyCondition recordCondition,
    VolumeRecord record,
    Map<String, Reply.Volumes> replies,
    Map<String, Instant> lastSeen,
    Optional<Reply.DeviceFound> source,
    Optional<Reply.DefaultPaths> own,
    Instant now) {
  /** Creates the evidence before the storage server has been asked for details. */
  public VolumeEvidence(
      String catalog,
      CopyCondition recordCondition,
      VolumeRecord record,
      Map<String, Reply.Volumes> replies,
      Map<String, Instant> lastSeen,
      Instant now) {
    this(
        catalog,
        recordCondition,
        record,
        replies,
        lastSeen,
        Optional.empty(),
        Optional.empty(),
        now);
  }

  public VolumeEvidence {
    replies = Map.copyOf(replies);
    lastSeen = Map.copyOf(lastSeen);
  }

  /** Queries a storage server; empty if it does not respond. */
  public interface StorageCaller {
    <T extends Reply> Optional<T> call(String server, Command command, Class<T> expected);
  }

  /** Whether the volume is retired, and its storage server does not claim otherwise. */
  public boolean isRetired() {
    return record.retired().isPresent() && infoFromServer(record.storage()).isEmpty();
  }

  /**
   * The queries that {@link #withFetchedDeviceInfo} sends; none if the storage server's copy is
   * healthy.
   */
  public List<Command> deviceQueries() {
    if (isRetired()) return List.of();
    String storage = record.storage();
    // The storage server's report on a VM disk is complete, and libvirt may be slow to answer.
    if (record.source().vmId().isPresent() && infoFromServer(storage).isPresent()) return List.of();
    if (!isServerReachable(storage)
        || infoFromServer(storage).filter(info -> info.problems().isEmpty()).isPresent())
      return List.of();
    return List.of(examineDevice(), findOwnPlace());
  }

  /** Asks the storage server about the file or device at the data path, if necessary. */
  public VolumeEvidence withFetchedDeviceInfo(StorageCaller query) {
    if (deviceQueries().isEmpty()) return this;
    return new VolumeEvidence(
        catalog,
        recordCondition,
        record,
        replies,
        lastSeen,
        query.call(record.storage(), examineDevice(), Reply.DeviceFound.class),
        query.call(record.storage(), findOwnPlace(), Reply.DefaultPaths.class),
        now);
  }

  private Command examineDevice() {
    return new Command.ExamineDevice(record.device(), Optional.empty());
  }

  private Command findOwnPlace() {
    return new Command.FindDefaultPaths(record.volume());
  }

  public boolean isServerReachable(String server) {
    return replies.containsKey(server);
  }

  public Optional<Reply.VolumeInfo> infoFromServer(String server) {
    return Optional.ofNullable(replies.get(server))
        .flatMap(volumes -> ActivityRpcClient.existingVolume(volumes, record.volume()));
  }

  /** Describes volume data that other servers have but the storage server lacks. */
  public Optional<String> describeStorageRollback() {
    return infoFromServer(record.storage())
        .flatMap(info -> info.findProblem(ReportedProblem.Kind.ROLLED_BACK))
        .map(ReportedProblem::found);
  }

  /**
   * The gid up to which the storage server has discarded log data already sent to a proxy. Empty if
   * nothing was discarded or the storage server does not respond.
   */
  Optional<Long> discardedGid() {
    return infoFromServer(record.storage())
        .flatMap(Reply.VolumeInfo::log)
        .flatMap(Reply.LogInfo::shipping)
        .flatMap(Reply.ShippingInfo::releasedGid);
  }

  Optional<Long> latestGid(String archive) {
    return infoFromServer(archive)
        .flatMap(Reply.VolumeInfo::diffChainInfo)
        .flatMap(Reply.DiffChainInfo::latestGid);
  }

  /** Whether an archive has all the log data that the storage server has discarded. */
  public boolean isDiscardedLogArchived() {
    if (infoFromServer(record.storage()).flatMap(Reply.VolumeInfo::log).isEmpty()) return false;
    long discarded = discardedGid().orElse(Long.MIN_VALUE);
    return record.archives().stream()
        .anyMatch(archive -> latestGid(archive).filter(gid -> gid >= discarded).isPresent());
  }

  /**
   * The archive to compare with the source to resolve this finding. This is the primary archive,
   * unless it has lost its points and another archive still has points.
   */
  public String comparisonArchive(VolumeCopy finding) {
    if (finding.kind() == VolumeCopy.Kind.ARCHIVE) return finding.server();
    return Stream.concat(Stream.of(record.primary()), record.archives().stream())
        .filter(
            archive -> infoFromServer(archive).flatMap(Reply.VolumeInfo::newestPoint).isPresent())
        .findFirst()
        .orElse(record.primary());
  }
}
