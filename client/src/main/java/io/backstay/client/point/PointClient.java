package io.backstay.client.point;

import io.backstay.client.connection.FanOutResult;
import io.backstay.client.connection.PartialResult;
import io.backstay.client.connection.VolumeLookup;
import io.backstay.model.BackstayException;
import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.Role;
import io.backstay.model.Timeline;
import io.backstay.model.VmDisk;
import io.backstay.model.VmVolumes;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.platform.Env;
import io.backstay.policy.ArchiveSelector;
import io.backstay.policy.BucketArchiveSelector;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.PointFinder;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.workflow.core.HostPath;
import io.backstay.workflow.core.PointSelector;
import io.backstay.workflow.restore.RestoreSourceWorkflow;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * The restore points of volumes. The {@code preview} methods are read-only; start the actual
 * operation with {@link io.backstay.client.run.RunClient#start}.
 *
 * <p>An {@code archive} parameter is a server name, or null for the volume's primary archive. All
 * methods refuse an unknown volume with {@code unknown-volume}.
 */
public final class PointClient {
  private final ServerRpc servers;
  private final Env env;

  public PointClient(ServerRpc servers, Env env) {
    this.servers = servers;
    this.env = env;
  }

  /** Opens a paged listing of a volume's points at one archive. */
  public PointBrowser browse(String volume, String archive)
      throws BackstayException, IOException, InterruptedException {
    return PointBrowser.forVolume(servers, VolumeLookup.require(servers, volume), archive);
  }

  /** Like {@link #browse}, but the name may also be that of a bucket. */
  public PointBrowser browseArchiveOrBucket(String volume, String name)
      throws BackstayException, IOException, InterruptedException {
    return PointBrowser.ofArchiveOrBucket(servers, VolumeLookup.require(servers, volume), name);
  }

  /** Like {@link #browse}, but if the primary archive is unreachable, another one is chosen. */
  public PointBrowser browseReachableArchive(String volume, String archive)
      throws BackstayException, IOException, InterruptedException {
    if (archive != null) return browse(volume, archive);
    // For any point but the newest, a restore prefers the primary archive.
    PointSelector any = new PointSelector(0L, null, null, null);
    return browse(
        volume,
        PointBrowser.chooseArchive(servers, VolumeLookup.require(servers, volume), null, any)
            .archive());
  }

  /**
   * Summarises the points in a span of time, at the archive that {@link #browseReachableArchive}
   * chooses.
   *
   * @param from empty for the oldest point
   * @param to exclusive; empty for now
   * @param steps at most {@link Timeline#STEPS_MAX}
   */
  public Timeline timeline(
      String volume, Optional<Instant> from, Optional<Instant> to, int steps, String archive)
      throws BackstayException, IOException, InterruptedException {
    VolumeRecord record = VolumeLookup.require(servers, volume);
    // A VM's cut interval is stored with its definition volume, not with its disks.
    if (VmDisk.parsePseudoPath(record.device()).isPresent())
      record =
          servers
              .fetchCatalog()
              .volumes()
              .getOrDefault(
                  VmVolumes.volumeName(VmVolumes.prefixOf(volume), VmDisk.DEFINITION), record);
    Duration maxGap = PointFinder.defaultMaxGap(record);
    Command sum = new Command.SummarizePoints(volume, from, to, steps, maxGap);
    return servers
        .query(browseReachableArchive(volume, archive).archive(), sum, Reply.PointTimeline.class)
        .timeline();
  }

  /** Outlines the last 48 hours of all volumes. Waits only a few seconds for the archives. */
  public RecentPointCoverage recentCoverage() throws IOException, InterruptedException {
    return RecentPointCoverage.query(servers, env);
  }

  /**
   * Finds a point as a restore would. If the primary archive is unreachable or behind, another one
   * is chosen.
   *
   * @throws BackstayException {@code point-not-found} if there is no such point
   */
  public LocatedPoint resolve(String volume, PointSelector which, String archive)
      throws BackstayException, IOException, InterruptedException {
    return LocatedPoint.of(servers, VolumeLookup.require(servers, volume), which, archive);
  }

  /** Like {@link #resolve}, but also returns the previous and the next point. */
  public PointWithNeighbours resolveWithNeighbours(
      String volume, PointSelector which, String archive)
      throws BackstayException, IOException, InterruptedException {
    LocatedPoint found = resolve(volume, which, archive);
    PointBrowser points = new PointBrowser(servers, found.archive(), found.volume());
    Optional<ChosenPoint.GapToRequestedTime> gap = found.chosen().gap();
    return new PointWithNeighbours(
        found.archive(),
        found.chosen().point(),
        gap.map(ChosenPoint.GapToRequestedTime::seconds).orElse(0.0),
        gap.map(ChosenPoint.GapToRequestedTime::evidence),
        points.listBefore(found.gid(), 1).stream().findFirst(),
        points.listAfter(found.gid(), 1).stream().findFirst());
  }

  /** Like {@link #resolve}, but searches only the given archive. */
  public ChosenPoint resolveInArchive(String volume, PointSelector which, String archive)
      throws BackstayException, IOException, InterruptedException {
    VolumeRecord record = VolumeLookup.require(servers, volume);
    return PointBrowser.forVolume(servers, record, archive).resolvePoint(which.toQuery(record));
  }

  /**
   * Finds a point in a bucket. Its {@code storedBytes} is the size of its download.
   *
   * @return empty if the name is null or that of a server
   */
  public Optional<Point> findInBucket(String volume, PointSelector which, String name)
      throws BackstayException, IOException, InterruptedException {
    if (name == null || !BucketArchiveSelector.mayBeBucket(servers.fetchCatalog(), name))
      return Optional.empty();
    VolumeRecord record = VolumeLookup.require(servers, volume);
    return Optional.of(
        PointBrowser.ofArchiveOrBucket(servers, record, name)
            .resolvePoint(which.toQuery(record))
            .point());
  }

  /** Which point would be restored, and what is at the target now. */
  public RestorePreview previewRestore(
      String volume, PointSelector which, String archive, HostPath target)
      throws BackstayException, IOException, InterruptedException {
    return RestorePreview.of(servers, volume, which, archive, target);
  }

  /** Which point would replace the content of the volume, and what would be lost. */
  public InPlaceRestorePreview previewRestore(RestoreSourceWorkflow.Input input)
      throws BackstayException, IOException, InterruptedException {
    return previewRestore(input, Optional.empty());
  }

  /**
   * Like {@link #previewRestore(RestoreSource.Input)}.
   *
   * @param remounted a mount of the volume that is no obstacle, because the caller will unmount it
   */
  public InPlaceRestorePreview previewRestore(
      RestoreSourceWorkflow.Input input, Optional<String> remounted)
      throws BackstayException, IOException, InterruptedException {
    PointSelector which = new PointSelector(input.gid(), input.at(), input.label(), input.maxGap());
    return InPlaceRestorePreview.of(
        servers,
        input.volume(),
        which,
        input.archive(),
        Boolean.TRUE.equals(input.discard()),
        remounted);
  }

  /**
   * Which points an apply or a merge would remove.
   *
   * @param work a {@link Work.Apply} or {@link Work.Merge}
   * @param listFrom gid at which the preview rows start
   */
  public RemovalPreview previewApplyOrMerge(String volume, String archive, Work work, long listFrom)
      throws BackstayException, IOException, InterruptedException {
    return RemovalPreview.query(
        servers,
        volume,
        browse(volume, archive).archive(),
        new Command.PreviewPointRemoval(volume, work, listFrom));
  }

  /**
   * Sets whether a point of a logged volume is protected from merges.
   *
   * @param archive null for all archives of the volume
   */
  public MergeProtectionResult setMergeProtection(
      String volume, long gid, boolean kept, String archive)
      throws BackstayException, IOException, InterruptedException {
    VolumeRecord record = VolumeLookup.require(servers, volume);
    String verb = kept ? "enable" : "disable";
    ArchiveSelector.requireLoggedVolume(record, verb + " a snapshot of");
    List<String> archives = archive == null ? record.allArchives() : List.of(archive);
    var replies =
        FanOutResult.callAll(
                servers,
                archives,
                new Command.SetMergeProtection(volume, gid, kept),
                Reply.Done.class)
            .requireAnySuccess("%s snapshot %d of %s".formatted(verb, gid, volume));
    return new MergeProtectionResult(
        volume, gid, kept, replies.succeededServers(), replies.failures());
  }

  /** Recovers a point that was deleted within the last 7 days. */
  public UndeleteResult undelete(String volume, long gid)
      throws BackstayException, IOException, InterruptedException {
    String archive = VolumeLookup.require(servers, volume).primary();
    servers.callExpectingSuccess(archive, new Command.UndeletePoint(volume, gid));
    return new UndeleteResult(volume, gid, archive);
  }

  /** The restore drill results stored at the archives, oldest first. */
  public PartialResult<List<DrillResult>> drillResults() throws IOException, InterruptedException {
    var replies =
        FanOutResult.callAll(
            servers,
            FanOutResult.serversWithRoles(servers, Role.ARCHIVE),
            new Command.ListOperations(Command.ListOperations.Filter.DRILLS),
            Reply.Operations.class);
    return replies.toPartialResult(
        replies.replies().values().stream()
            .flatMap(reply -> reply.reports().stream())
            .flatMap(report -> DrillResult.of(report).stream())
            .sorted(Comparator.comparing(DrillResult::time))
            .toList());
  }

  /** A point that was undeleted. */
  public record UndeleteResult(String volume, long gid, String archive) {}

  /**
   * The result of changing a point's protection from merges.
   *
   * @param archives the archives that have stored the change
   * @param notDone servers that failed; if there are any, the exit code is 3
   */
  public record MergeProtectionResult(
      String volume,
      long gid,
      boolean kept,
      List<String> archives,
      List<FanOutResult.ServerFailure> notDone) {}

  /**
   * A restore drill that succeeded.
   *
   * @param ageSeconds age of the point, which is how many seconds of writes a real restore would
   *     have lost
   * @param recoverySeconds duration of the restore, including the comparison
   */
  public record DrillResult(
      String kind,
      Instant time,
      String volume,
      String archive,
      String host,
      long gid,
      double ageSeconds,
      double recoverySeconds,
      long bytesCompared,
      String release) {
    static Optional<DrillResult> of(OperationReport report) {
      return report.result().orElse(null) instanceof WorkResult.Drilled drilled
          ? Optional.of(
              new DrillResult(
                  "restore",
                  report.started(),
                  report.volume(),
                  drilled.bucket().orElse(report.server()),
                  drilled.host(),
                  drilled.gid(),
                  drilled.ageSeconds(),
                  drilled.seconds(),
                  drilled.bytesCompared(),
                  drilled.release()))
          : Optional.empty();
    }
  }
}
