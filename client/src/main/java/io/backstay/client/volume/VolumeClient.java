package io.backstay.client.volume;

import io.backstay.client.connection.Connection;
import io.backstay.client.connection.Failure;
import io.backstay.client.connection.ServerAnswers;
import io.backstay.client.connection.VolumeRecords;
import io.backstay.client.point.ArchivePoints;
import io.backstay.client.run.Approval;
import io.backstay.client.run.Completed;
import io.backstay.client.run.RunClient;
import io.backstay.client.run.RunHandle;
import io.backstay.client.status.ServerDisk;
import io.backstay.client.status.StatusClient;
import io.backstay.client.status.StatusReport;
import io.backstay.model.LogPlan;
import io.backstay.model.PathPermission;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.policy.ArchiveChoice;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command.Kick;
import io.backstay.wire.Recoverable;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.core.Place;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import io.backstay.workflow.volume.ClearVolumeWorkflow;
import io.backstay.workflow.volume.UndeleteWorkflow;
import io.backstay.workflow.volume.VolumeSettings;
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
  private static final int ADDED_AT_ONCE = 4;

  private final Connection connection;
  private final Servers servers;
  private final StatusClient status;
  private final RunClient runs;

  public VolumeClient(Connection connection, StatusClient status) {
    this.connection = connection;
    this.servers = connection.servers();
    this.status = status;
    this.runs = new RunClient(connection);
  }

  /** The catalog's records of all volumes, by name. No other server is asked. */
  public Map<String, ProtectionRecord> records() throws IOException, InterruptedException {
    return servers.catalog().volumes();
  }

  /** The catalog's record of one volume. */
  public ProtectionRecord record(String volume)
      throws RefusedException, IOException, InterruptedException {
    return VolumeRecords.find(servers, volume);
  }

  /** The state of one volume at all its servers, and its newest points. */
  public Shown show(String volume) throws RefusedException, IOException, InterruptedException {
    ProtectionRecord record = record(volume);
    StatusReport report = status.withVolumes();
    StatusReport.Volume found =
        report.volumes().stream()
            .filter(one -> one.name().equals(volume))
            .findFirst()
            .orElseThrow(() ->
                new RefusedException(RefusalCode.UNKNOWN_VOLUME, volume + " was just removed"));
    Optional<ArchivePoints.Newest> newest = newest(servers, record, found);
    return new Shown(
        found,
        record.kind() == VolumeKind.LOGGED
            ? Optional.of(VolumeSettings.of(record))
            : Optional.empty(),
        newest.map(ArchivePoints.Newest::points),
        newest.flatMap(ArchivePoints.Newest::count),
        ServerDisk.of(found, report));
  }

  /** Empty if the primary archive did not answer the survey; asking again would also fail. */
  private static Optional<ArchivePoints.Newest> newest(
      Servers servers, ProtectionRecord record, StatusReport.Volume volume)
      throws IOException, InterruptedException, RefusedException {
    if (volume.hops().archive(volume.primary()).state() != StatusReport.State.UP)
      return Optional.empty();
    try {
      return Optional.of(ArchivePoints.of(servers, record, null).glance(POINTS_MAX));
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
  public Added addAll(
      List<AddVolumeWorkflow.Input> inputs, Consumer<AddVolumeWorkflow.Result> added)
      throws IOException, InterruptedException {
    Added result = new Added(new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
    Deque<Adding> running = new ArrayDeque<>();
    for (AddVolumeWorkflow.Input input : inputs) {
      if (running.size() == ADDED_AT_ONCE) finish(running.poll(), added, result);
      try {
        running.add(new Adding(input, runs.start(input)));
      } catch (RefusedException e) {
        result.failed.add(new Failed(input.volume(), Failure.of(e.refusal())));
      }
    }
    for (Adding one : running) finish(one, added, result);
    return result;
  }

  private record Adding(AddVolumeWorkflow.Input input, RunHandle<AddVolumeWorkflow.Result> run) {}

  private void finish(Adding one, Consumer<AddVolumeWorkflow.Result> added, Added result)
      throws IOException, InterruptedException {
    try {
      result.added.add(one.run.await());
      added.accept(result.added.getLast().result());
    } catch (RefusedException e) {
      if (e.refusal().code() == RefusalCode.ALREADY_EXISTS && isThere(one.input, servers.catalog()))
        result.existing.add(one.input.volume());
      else result.failed.add(new Failed(one.input.volume(), Failure.of(e.refusal())));
    }
  }

  /**
   * Compares more than the name, because a different volume may have the same name, and even the
   * same path on another host.
   */
  private static boolean isThere(AddVolumeWorkflow.Input input, CatalogView view) {
    ProtectionRecord record = view.volumes().get(input.volume());
    if (record == null || record.kind() != input.kind()) return false;
    if (input.storage() != null && !input.storage().equals(record.storage())) return false;
    if (input.device() == null) return input.sizeBytes() == record.sizeBytes();
    Place place = Place.parse("device", input.device());
    return place.path().equals(record.device())
        && (place.node().isEmpty()
            || place.node().equals(view.server(record.storage()).map(ServerRecord::node)));
  }

  /** Re-adds a volume to the catalog, using other servers' records. Those servers are unchanged. */
  public Adopted adopt(String volume) throws RefusedException, IOException, InterruptedException {
    return new Adoption(servers, volume).run();
  }

  /** What a run with this input would delete, and what would be kept. */
  public ClearEffect previewClear(ClearVolumeWorkflow.Input input)
      throws RefusedException, IOException, InterruptedException {
    return ClearEffect.of(servers, input.volume(), Boolean.TRUE.equals(input.deleteData()));
  }

  /**
   * Recovers a volume that was cleared within the last 7 days.
   *
   * @param name name of the volume or of one of its cleared copies, such as vol0~2026-12-23
   */
  public RunHandle<UndeleteWorkflow.Result> undelete(String name)
      throws RefusedException, IOException, InterruptedException {
    UndeleteWorkflow.Input input = UndeleteWorkflow.Input.of(name);
    // If there is no such volume, the run reports the error.
    Optional<Recoverable> wanted = Recoverable.volume(status.withVolumes().deleted(), name);
    if (wanted.isPresent())
      new Approval(connection)
          .permitPaths(input.volume(), places(servers, record(wanted.get().copy())));
    return runs.start(input);
  }

  /** The volume's paths. Clearing revoked their permission, so they need a new one (rule U2). */
  private static List<String> places(Servers servers, ProtectionRecord record)
      throws IOException, InterruptedException {
    if (record.retired().isPresent()) return List.of();
    String node = servers.catalog().server(record.storage()).orElseThrow().node();
    return Stream.concat(Stream.of(record.device()), record.log().stream().map(LogPlan::path))
        .map(path -> PathPermission.place(node, path))
        .toList();
  }

  /**
   * Controls how a logged volume is served.
   *
   * @param storage null for the volume's target
   * @throws RefusedException {@code needs-log} for a plain volume
   */
  public Serving serving(String volume, String storage)
      throws RefusedException, IOException, InterruptedException {
    return new Serving(servers, volume, storage);
  }

  /** Makes the storage and the proxies of a logged volume retry failed transfers now. */
  public Kicked kick(String volume) throws RefusedException, IOException, InterruptedException {
    ProtectionRecord record = record(volume);
    ArchiveChoice.requireLog(record, "retry the failed transfers of");
    ServerAnswers<Reply.Done> answers =
        kick(servers, record).orRefused("retry the failed transfers of " + volume);
    return new Kicked(volume, answers.done(), answers.notDone());
  }

  /** A proxy that never received any log does not know the volume and has nothing to send. */
  static ServerAnswers<Reply.Done> kick(Servers servers, ProtectionRecord record)
      throws IOException, InterruptedException {
    Kick kick = new Kick(record.volume());
    return ServerAnswers.ask(servers, record.senders(), kick, Reply.Done.class)
        .excusing(one ->
            one.code() == RefusalCode.UNKNOWN_VOLUME && !one.server().equals(record.storage()));
  }

  /**
   * A volume and its newest points.
   *
   * @param settings the settings of a logged volume, from the catalog
   * @param points at most {@link VolumeClient#POINTS_MAX}, oldest first; empty if its primary
   *     archive is unreachable
   * @param pointCount total number of points
   * @param disks the disks of the servers that store the volume's data
   */
  public record Shown(
      StatusReport.Volume volume,
      Optional<VolumeSettings> settings,
      Optional<List<Point>> points,
      Optional<Integer> pointCount,
      List<ServerDisk> disks) {}

  /**
   * The servers that were asked to retry.
   *
   * @param notDone servers that failed; if there are any, the exit code is 3
   */
  public record Kicked(String volume, List<String> servers, List<ServerAnswers.NotDone> notDone) {}

  /**
   * @param existing volumes that the group already had, with the same kind and device
   */
  public record Added(
      List<Completed<AddVolumeWorkflow.Result>> added,
      List<String> existing,
      List<Failed> failed) {}

  /** A volume that could not be added. */
  public record Failed(String volume, Failure error) {}

  /**
   * @param servers the servers that have the volume
   */
  public record Adopted(
      String volume, String storage, List<String> archives, List<String> servers) {}
}
