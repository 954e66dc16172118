package io.backstay.client.volume;

import io.backstay.client.connection.ClientConnection;
import io.backstay.client.connection.CommandError;
import io.backstay.client.connection.FanOutResult;
import io.backstay.client.connection.VolumeLookup;
import io.backstay.client.point.PointBrowser;
import io.backstay.client.run.CompletedRun;
import io.backstay.client.run.GrantIssuer;
import io.backstay.client.run.RunAwaiter;
import io.backstay.client.run.RunClient;
import io.backstay.client.run.RunHandle;
import io.backstay.client.status.ServerDiskUsage;
import io.backstay.client.status.StatusClient;
import io.backstay.client.status.StatusReport;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.PathPermission;
import io.backstay.model.Point;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WriteLogConfig;
import io.backstay.policy.ArchiveSelector;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command.Kick;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.TrashEntry;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.core.HostPath;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import io.backstay.workflow.volume.DeleteVolumeWorkflow;
import io.backstay.workflow.volume.UndeleteWorkflow;
import io.backstay.workflow.volume.VolumeLogSettings;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** The group's volumes. All methods refuse an unknown volume name with {@code unknown-volume}. */
public final class VolumeClient {
  private static final int POINTS_MAX = 10;
  private static final int ADD_CONCURRENCY = 4;

  private final ClientConnection connection;
  private final ServerRpc servers;
  private final StatusClient status;
  private final RunClient runs;

  public VolumeClient(ClientConnection connection, StatusClient status) {
    this.connection = connection;
    this.servers = connection.serverRpc();
    this.status = status;
    this.runs = new RunClient(connection);
  }

  /** The catalog's records of all volumes, by name. No other server is asked. */
  public Map<String, VolumeRecord> catalogRecords() throws IOException, InterruptedException {
    return servers.fetchCatalog().volumes();
  }

  /** The catalog's record of one volume. */
  public VolumeRecord catalogRecord(String volume)
      throws BackstayException, IOException, InterruptedException {
    return VolumeLookup.require(servers, volume);
  }

  /** The state of one volume at all its servers, and its newest points. */
  public VolumeDetails describe(String volume)
      throws BackstayException, IOException, InterruptedException {
    VolumeRecord record = catalogRecord(volume);
    StatusReport report = status.reportRequiringVolumeList();
    StatusReport.Volume found =
        report.volumes().stream()
            .filter(listed -> listed.name().equals(volume))
            .findFirst()
            .orElseThrow(() -> ErrorCode.UNKNOWN_VOLUME.exception(volume + " was just removed"));
    Optional<PointBrowser.NewestPoints> newest = newest(servers, record, found);
    return new VolumeDetails(
        found,
        record.kind() == VolumeKind.LOGGED
            ? Optional.of(VolumeLogSettings.of(record))
            : Optional.empty(),
        record.allowsSharing(),
        newest.map(PointBrowser.NewestPoints::points),
        newest.flatMap(PointBrowser.NewestPoints::count),
        ServerDiskUsage.of(found, report));
  }

  /** Empty if the primary archive did not answer the survey; asking again would also fail. */
  private static Optional<PointBrowser.NewestPoints> newest(
      ServerRpc servers, VolumeRecord record, StatusReport.Volume volume)
      throws IOException, InterruptedException, BackstayException {
    if (volume.hops().archiveStage(volume.primary()).state() != StatusReport.ProcessState.UP)
      return Optional.empty();
    try {
      return Optional.of(PointBrowser.forVolume(servers, record, null).newestWithCount(POINTS_MAX));
    } catch (UnreachableException e) {
      return Optional.empty();
    }
  }

  /**
   * Adds many volumes. Each volume is added atomically, by its own run. Repeating the call adds
   * only what is missing.
   *
   * @param added called for each volume as soon as it is added
   */
  public AddResult addAll(
      List<AddVolumeWorkflow.Input> inputs, Consumer<AddVolumeWorkflow.Result> added)
      throws IOException, InterruptedException {
    AddResult result = new AddResult(new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
    Deque<PendingAdd> running = new ArrayDeque<>();
    for (AddVolumeWorkflow.Input input : inputs) {
      if (running.size() == ADD_CONCURRENCY) finish(running.poll(), added, result);
      try {
        running.add(new PendingAdd(input, runs.start(input)));
      } catch (BackstayException e) {
        result.failed.add(new AddFailure(input.volume(), CommandError.of(e.error())));
      }
    }
    for (PendingAdd add : running) finish(add, added, result);
    return result;
  }

  /** Adds a volume, unless the group already has it with the same kind and device. */
  public void addIfAbsent(AddVolumeWorkflow.Input input, RunAwaiter awaiter)
      throws BackstayException, IOException, InterruptedException {
    try {
      awaiter.follow(runs.start(input));
    } catch (BackstayException e) {
      if (!wasAlreadyAdded(input, e)) throw e;
    }
  }

  private record PendingAdd(
      AddVolumeWorkflow.Input input, RunHandle<AddVolumeWorkflow.Result> run) {}

  private boolean wasAlreadyAdded(AddVolumeWorkflow.Input input, BackstayException failure)
      throws IOException, InterruptedException {
    return failure.error().code() == ErrorCode.ALREADY_EXISTS
        && exists(input, servers.fetchCatalog());
  }

  private void finish(PendingAdd add, Consumer<AddVolumeWorkflow.Result> added, AddResult result)
      throws IOException, InterruptedException {
    try {
      result.added.add(add.run.await());
      added.accept(result.added.getLast().result());
    } catch (BackstayException e) {
      if (wasAlreadyAdded(add.input, e)) result.existing.add(add.input.volume());
      else result.failed.add(new AddFailure(add.input.volume(), CommandError.of(e.error())));
    }
  }

  /**
   * Compares more than the name, because a different volume may have the same name, and even the
   * same path on another host.
   */
  private static boolean exists(AddVolumeWorkflow.Input input, CatalogView view) {
    VolumeRecord record = view.volumes().get(input.volume());
    if (record == null || record.kind() != input.kind()) return false;
    if (input.storage() != null && !input.storage().equals(record.storage())) return false;
    if (input.device() == null) return input.sizeBytes() == record.sizeBytes();
    HostPath hostPath = HostPath.parse("device", input.device());
    return hostPath.path().equals(record.device())
        && (hostPath.host().isEmpty()
            || hostPath.host().equals(view.findServer(record.storage()).map(ServerRecord::host)));
  }

  /** Re-adds a volume to the catalog, using other servers' records. Those servers are unchanged. */
  public AdoptResult adoptIntoCatalog(String volume)
      throws BackstayException, IOException, InterruptedException {
    return new VolumeAdopter(servers, volume).adopt();
  }

  /** What a run with this input would delete, and what would be kept. */
  public DeleteVolumePreview previewDelete(DeleteVolumeWorkflow.Input input)
      throws BackstayException, IOException, InterruptedException {
    return DeleteVolumePreview.of(servers, input.volume(), Boolean.TRUE.equals(input.deleteData()));
  }

  /**
   * Recovers a volume that was deleted within the last 7 days.
   *
   * @param name name of the volume or of one of its deleted copies, such as vol0~2026-12-23
   */
  public RunHandle<UndeleteWorkflow.Result> undelete(String name)
      throws BackstayException, IOException, InterruptedException {
    UndeleteWorkflow.Input input = UndeleteWorkflow.Input.of(name);
    // If there is no such volume, the run reports the error.
    Optional<TrashEntry> wanted =
        TrashEntry.findDeletedVolume(status.reportRequiringVolumeList().deleted(), name);
    if (wanted.isPresent())
      new GrantIssuer(connection)
          .permitPaths(input.volume(), places(servers, catalogRecord(wanted.get().copy())));
    return runs.start(input);
  }

  /** The volume's paths. The deletion revoked their permission, so they need a new one. */
  private static List<String> places(ServerRpc servers, VolumeRecord record)
      throws IOException, InterruptedException {
    if (record.retired().isPresent()) return List.of();
    String host = servers.fetchCatalog().findServer(record.storage()).orElseThrow().host();
    return Stream.concat(
            Stream.of(record.device()), record.log().stream().map(WriteLogConfig::path))
        .map(path -> PathPermission.formatHostPath(host, path))
        .toList();
  }

  /**
   * Controls how a logged volume is served.
   *
   * @param storage null for the volume's target
   * @throws BackstayException {@code needs-log} for a plain volume
   */
  public ServedVolumeClient servedVolumeClient(String volume, String storage)
      throws BackstayException, IOException, InterruptedException {
    return new ServedVolumeClient(servers, volume, storage);
  }

  /** Makes the storage and the proxies of a logged volume retry failed transfers now. */
  public KickResult kick(String volume)
      throws BackstayException, IOException, InterruptedException {
    VolumeRecord record = catalogRecord(volume);
    ArchiveSelector.requireLoggedVolume(record, "retry the failed transfers of");
    FanOutResult<Reply.Done> replies =
        kick(servers, record).requireAnySuccess("retry the failed transfers of " + volume);
    return new KickResult(volume, replies.succeededServers(), replies.failures());
  }

  /** A proxy that never received any log does not know the volume and has nothing to send. */
  static FanOutResult<Reply.Done> kick(ServerRpc servers, VolumeRecord record)
      throws IOException, InterruptedException {
    Kick kick = new Kick(record.volume());
    return FanOutResult.callAll(servers, record.storageAndProxies(), kick, Reply.Done.class)
        .ignoringFailures(failure ->
            failure.code() == ErrorCode.UNKNOWN_VOLUME
                && !failure.server().equals(record.storage()));
  }

  /**
   * A volume and its newest points.
   *
   * @param settings the settings of a logged volume, from the catalog
   * @param share whether archives may store its images together with similar ones
   * @param points at most {@link VolumeClient#POINTS_MAX}, oldest first; empty if its primary
   *     archive is unreachable
   * @param pointCount total number of points
   * @param disks the disks of the servers that store the volume's data
   */
  public record VolumeDetails(
      StatusReport.Volume volume,
      Optional<VolumeLogSettings> settings,
      boolean share,
      Optional<List<Point>> points,
      Optional<Integer> pointCount,
      List<ServerDiskUsage> disks) {}

  /**
   * The servers that were asked to retry.
   *
   * @param notDone servers that failed; if there are any, the exit code is 3
   */
  public record KickResult(
      String volume, List<String> servers, List<FanOutResult.ServerFailure> notDone) {}

  /**
   * @param existing volumes that the group already had, with the same kind and device
   */
  public record AddResult(
      List<CompletedRun<AddVolumeWorkflow.Result>> added,
      List<String> existing,
      List<AddFailure> failed) {}

  /** A volume that could not be added. */
  public record AddFailure(String volume, CommandError error) {}

  /**
   * @param servers the servers that have the volume
   */
  public record AdoptResult(
      String volume, String storage, List<String> archives, List<String> servers) {}
}
