package io.backstay.workflow.volume;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.VolumeResizeCheck;
import io.backstay.platform.DeviceInfo;
import io.backstay.policy.Plan;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wlog.LogLayout;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The new record of a volume, and the servers that must apply it, in order. Archives come first, so
 * that they never receive a larger image than they expect; then the standbys and the storage
 * server. An interrupted resize leaves the archives with a larger size than the volume. This is
 * harmless: the next run completes the resize, or rolls the archives back to the actual size.
 *
 * @param record the record with the new size
 * @param formerBytes previous size, as seen by clients
 * @param servers servers that do not use the new record yet; empty if the volume already has the
 *     new size everywhere
 */
public record ResizePlan(Head head, VolumeRecord record, long formerBytes, List<String> servers)
    implements Plan {

  /** States in which a storage server can enlarge a volume. */
  private static final List<String> READY = List.of("READY", "SYNC_READY", "TARGET");

  public ResizePlan {
    servers = List.copyOf(servers);
  }

  /**
   * The current state.
   *
   * @param userDevice the volume's device, if the user provided it; empty for a file that the
   *     storage server created, because such a file grows with the volume
   * @param infoByServer the volume's facts by server; servers that do not know the volume are
   *     omitted
   */
  public record CurrentState(
      Optional<DeviceInfo> userDevice, Map<String, Reply.VolumeInfo> infoByServer) {}

  /**
   * @param record from the catalog
   * @throws BackstayException {@code bad-input}, {@code would-shrink}, {@code too-small}, {@code
   *     wrong-state} or {@code starting}
   */
  public static ResizePlan choose(
      Head head, VolumeRecord record, long sizeBytes, CurrentState currentState)
      throws BackstayException {
    List<String> all =
        Stream.concat(record.allArchives().stream(), record.storages().reversed().stream())
            .toList();
    requireAligned(record, sizeBytes);
    for (String server : all)
      requirePresent(record, server, currentState.infoByServer().get(server), sizeBytes);
    Reply.VolumeInfo source = currentState.infoByServer().get(record.storage());
    VolumeResizeCheck change =
        new VolumeResizeCheck(record.volume(), source.sizeBytes(), sizeBytes);
    change.requireNoShrink();
    if (currentState.userDevice().isPresent())
      change.requireDeviceLargeEnough(
          currentState.userDevice().get().path(), currentState.userDevice().get().sizeBytes());
    requireServed(record, source, change);
    VolumeRecord next = record.sizeBytes() == sizeBytes ? record : record.withSize(sizeBytes);
    return new ResizePlan(
        head,
        next,
        source.sizeBytes(),
        all.stream()
            .filter(server -> !hasApplied(next, currentState.infoByServer().get(server)))
            .toList());
  }

  /**
   * Plans to enlarge a plain volume whose source file, such as a VM disk image, has grown since the
   * last backup. Replicas get the new size together with the replicated backup.
   *
   * @param servers servers that take part in the backup: the archive, then the storage server
   * @param source the file or device at the path of the source
   * @return empty if the size is unchanged, or if an operator has to check the source
   */
  public static Optional<ResizePlan> forGrownSource(
      Head head,
      VolumeRecord record,
      List<String> servers,
      Reply.DeviceFound source,
      Map<String, Reply.VolumeInfo> at) {
    long sizeBytes = source.info().sizeBytes();
    boolean isLonger =
        source.info().kind() == DeviceInfo.Kind.FILE
            && record.source().matchesDeviceOrCopy(source.source())
            && sizeBytes >= record.sizeBytes()
            && sizeBytes % VolumeResizeCheck.SECTOR_BYTES == 0;
    if (!isLonger || !at.keySet().containsAll(servers)) return Optional.empty();
    VolumeRecord next = record.sizeBytes() == sizeBytes ? record : record.withSize(sizeBytes);
    List<String> behind =
        servers.stream().filter(server -> at.get(server).sizeBytes() != sizeBytes).toList();
    long former = at.get(record.storage()).sizeBytes();
    return behind.isEmpty()
        ? Optional.empty()
        : Optional.of(new ResizePlan(head, next, former, behind));
  }

  private static boolean hasApplied(VolumeRecord record, Reply.VolumeInfo info) {
    return info.recordVersion() == record.version() && info.sizeBytes() == record.sizeBytes();
  }

  private static void requireAligned(VolumeRecord record, long sizeBytes) throws BackstayException {
    if (record.kind() != VolumeKind.LOGGED || sizeBytes % LogLayout.LOG_BLOCK == 0) return;
    throw ErrorCode.BAD_INPUT
        .exception("the size of a logged volume must be a multiple of " + LogLayout.LOG_BLOCK)
        .attempted(
            new VolumeResizeCheck(record.volume(), record.sizeBytes(), sizeBytes).describeAttempt())
        .found("%d bytes".formatted(sizeBytes))
        .next("give it %d".formatted((sizeBytes / LogLayout.LOG_BLOCK + 1) * LogLayout.LOG_BLOCK));
  }

  private static void requirePresent(
      VolumeRecord record, String server, Reply.VolumeInfo info, long sizeBytes)
      throws BackstayException {
    if (info != null) return;
    throw Plan.incompleteVolumeAddError(
        server,
        new VolumeResizeCheck(record.volume(), record.sizeBytes(), sizeBytes).describeAttempt());
  }

  /** A volume can grow only while it is served. Checked before the archives are notified. */
  private static void requireServed(
      VolumeRecord record, Reply.VolumeInfo source, VolumeResizeCheck change)
      throws BackstayException {
    boolean logged = record.kind() == VolumeKind.LOGGED;
    if (READY.contains(source.state()) && (!logged || source.log().isPresent())) return;
    boolean opening =
        READY.contains(source.state())
            && source.problems().stream()
                .allMatch(problem -> problem.kind() == ReportedProblem.Kind.OPENING);
    throw new BackstayException(
        ErrorInfo.of(
                opening ? ErrorCode.STARTING : ErrorCode.WRONG_STATE,
                "the volume is not being served")
            .attempted(change.describeAttempt())
            .found(
                "state %s, %s"
                    .formatted(
                        source.state(),
                        source.problems().stream()
                            .findFirst()
                            .map(ReportedProblem::found)
                            .orElse("no known problem")))
            .next("see 'backstay volume show " + record.volume() + "'"));
  }

  @Override
  public String volume() {
    return record.volume();
  }

  @Override
  public String server() {
    return record.storage();
  }

  @Override
  public String description() {
    return servers.isEmpty()
        ? "%s has %s already".formatted(volume(), Plan.formatBytes(formerBytes))
        : "resize %s from %s to %s on %s"
            .formatted(
                volume(),
                Plan.formatBytes(formerBytes),
                Plan.formatBytes(record.sizeBytes()),
                String.join(", ", servers));
  }
}
