package io.backstay.client.console;

import io.backstay.authority.SignatureVerifier;
import io.backstay.client.connection.ClientConnection;
import io.backstay.client.connection.CommandError;
import io.backstay.client.connection.VolumeLookup;
import io.backstay.client.point.LocatedPoint;
import io.backstay.client.point.PointClient;
import io.backstay.client.schedule.ScheduledRunKind;
import io.backstay.client.volume.RequiredBackupKind;
import io.backstay.model.AccessToken;
import io.backstay.model.AuditEntry;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.model.Reservation;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.model.TokenPermittedRun;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.policy.ArchiveSelector;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.worker.CatalogScheduleStore;
import io.backstay.worker.RunKey;
import io.backstay.worker.RunListEntry;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.backup.SnapshotWorkflow;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.core.HostPath;
import io.backstay.workflow.core.PointSelector;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.restore.RestoreDrillWorkflow;
import io.backstay.workflow.restore.RestoreWorkflow;
import io.backstay.workflow.verification.VerifyRestoreWorkflow;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Starts runs at a worker for the holder of a token. Nothing that the gateway says is trusted: the
 * worker verifies the token and makes the run's input itself.
 *
 * <p>All runs of one action and volume have the same workflow id, such as {@code
 * console/vol0/backup}. Temporal knows when the latest of them started, so the limit holds across
 * workers, gateways and restarts. Runs from schedules and the command line do not count.
 */
public final class ConsoleRunStarter {
  public static final Duration START_INTERVAL_MIN = Duration.ofMinutes(10);

  private static final DateTimeFormatter MOMENT =
      DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss'Z'").withZone(ZoneOffset.UTC);

  private final ClientConnection connection;
  private final SignatureVerifier signatureVerifier;
  private final String host;
  private final Consumer<AuditEntry> log;

  /**
   * @param host the worker's host
   * @param log receives an entry for each run that has started. Refusals are not logged, because
   *     repeating them could push the real entries out of the log
   */
  public ConsoleRunStarter(
      ClientConnection connection,
      SignatureVerifier signatureVerifier,
      String host,
      Consumer<AuditEntry> log) {
    this.connection = connection;
    this.signatureVerifier = signatureVerifier;
    this.host = host;
    this.log = log;
  }

  StartedRun start(Command.StartRun request)
      throws BackstayException, IOException, InterruptedException {
    AccessToken token = signatureVerifier.verifyToken(request.token());
    CatalogView view = connection.serverRpc().fetchCatalog();
    Instant now = connection.env().now();
    token.requireCoversVolume(AccessToken.Right.RUN, request.volume(), view.revocations(), now);
    VolumeRecord record = VolumeLookup.require(connection.serverRpc(), request.volume());
    List<String> volumes =
        request.action() == TokenPermittedRun.BACKUP
            ? backedUpWith(record, view)
            : List.of(record.volume());
    if (!volumes.stream().allMatch(token::coversVolume))
      throw token.accessDeniedError(
          "the token does not cover the whole virtual machine",
          "the disks of a virtual machine are always backed up together");

    String id = "console/%s/%s".formatted(volumes.getFirst(), request.action().externalName());
    Optional<RunKey> previous = requireFinished(id, attempted(request), now);
    RunInput<?> input = input(request, record, volumes, view);
    return start(
        id,
        previous,
        input,
        volumes.size() > 1 ? "backup of " + Names.formatFirstFew(volumes) : input.summary(),
        token);
  }

  /** Each schedule has one workflow id too, and therefore its own limit. */
  StartedRun start(Command.RunSchedule request)
      throws BackstayException, IOException, InterruptedException {
    AccessToken token = signatureVerifier.verifyToken(request.token());
    CatalogView view = connection.serverRpc().fetchCatalog();
    Instant now = connection.env().now();
    token.requireValid(view.revocations(), now);
    token.requireCoversVolume(AccessToken.Right.RUN, now);
    ScheduleRecord schedule =
        new CatalogScheduleStore(connection.serverRpc()).get(request.schedule());
    String volumes =
        token.coversAllVolumes()
            ? schedule.volumes()
            : requireCoveredVolumes(token, schedule, view);
    if (!ScheduledRunKind.isPermittedByToken(schedule.run()))
      throw ErrorCode.NOT_AUTHORISED
          .exception("the console can run only backup and verification schedules")
          .next("backstay schedule trigger " + schedule.name());
    if (schedule.paused())
      throw ErrorCode.WRONG_STATE
          .exception("an operator has paused this schedule")
          .next("backstay schedule resume " + schedule.name());

    String id = "console-schedule/" + schedule.name();
    String summary = "schedule " + schedule.name();
    var input =
        new ForEachVolumeWorkflow.Input(
            volumes, schedule.run(), schedule.with(), schedule.concurrency().orElse(null));
    return start(id, requireFinished(id, "run " + summary, now), input, summary, token);
  }

  /**
   * Returns names instead of the schedule's pattern, which could match other volumes by the time
   * that the run starts.
   */
  private static String requireCoveredVolumes(
      AccessToken token, ScheduleRecord schedule, CatalogView view) throws BackstayException {
    List<String> volumes =
        view.volumes().keySet().stream()
            .filter(Names.selectorPattern(schedule.volumes()).asMatchPredicate())
            .sorted()
            .toList();
    if (!volumes.isEmpty()
        && volumes.stream()
            .flatMap(volume -> backedUpWith(view.volumes().get(volume), view).stream())
            .allMatch(token::coversVolume)) return String.join(",", volumes);
    throw token.accessDeniedError(
        "the token does not cover all volumes of this schedule", "it is for " + token.volumes());
  }

  private StartedRun start(
      String id, Optional<RunKey> previous, RunInput<?> input, String summary, AccessToken token)
      throws BackstayException, IOException, InterruptedException {
    Instant now = connection.env().now();
    RunKey run =
        connection
            .temporalRunClient()
            .startIfNoNewerRun(previous, id, input, token.displayName())
            .orElseThrow(() -> tooSoonError(summary, id, now));
    log.accept(
        new AuditEntry(
            now, token.displayName(), host, "console: " + summary, CommandError.EXIT_DETACHED));
    return new StartedRun(
        id,
        run.runId(),
        summary,
        input instanceof RestoreWorkflow.Input restore
            ? Optional.of(restore.to())
            : Optional.empty());
  }

  /** The volume itself, or all volumes of its virtual machine, sorted. */
  private static List<String> backedUpWith(VolumeRecord record, CatalogView view) {
    Optional<String> vm = record.source().vmId();
    if (vm.isEmpty()) return List.of(record.volume());
    return view.volumes().values().stream()
        .filter(other -> other.source().vmId().equals(vm))
        .map(VolumeRecord::volume)
        .sorted()
        .toList();
  }

  /** Returns the previous run with this id, if any. */
  private Optional<RunKey> requireFinished(String id, String attempted, Instant now)
      throws BackstayException, IOException {
    Optional<RunListEntry> previous = connection.temporalRunClient().findLatestEntry(id);
    if (previous.isEmpty()) return Optional.empty();
    Instant started = previous.get().started();
    if (now.isBefore(started.plus(START_INTERVAL_MIN))) throw tooSoonError(attempted, id, started);
    if (previous.get().ended().isEmpty()) throw alreadyRunningError(attempted, id);
    return previous.map(RunListEntry::run);
  }

  private RunInput<?> input(
      Command.StartRun request, VolumeRecord record, List<String> volumes, CatalogView view)
      throws BackstayException, IOException, InterruptedException {
    String volume = record.volume();
    return switch (request.action()) {
      case BACKUP -> {
        for (Reservation held : view.reservations())
          if (volumes.contains(held.volume())
              && connection.temporalRunClient().findOpen(held.workflowId()).isPresent())
            throw alreadyRunningError(attempted(request), held.workflowId());
        // Like a policy's backup: the disks are frozen together, and new disks are copied in full.
        yield volumes.size() > 1
            ? new ForEachVolumeWorkflow.Input(
                String.join(",", volumes), HashBackupWorkflow.TYPE, Map.of())
            : backupInput(record);
      }
      case SNAPSHOT -> snapshotInput(record);
      case VERIFY -> {
        LocatedPoint point = point(request);
        yield new VerifyRestoreWorkflow.Input(
            volume, point.gid(), record.archiveOrNullIfPrimary(point.archive()));
      }
      case REHEARSAL ->
          new RestoreDrillWorkflow.Input(
              volume, record.archiveOrNullIfPrimary(point(request).archive()));
      case RESTORE -> restoreInput(point(request), view);
    };
  }

  private RunInput<?> backupInput(VolumeRecord record)
      throws BackstayException, IOException, InterruptedException {
    String volume = record.volume();
    return switch (RequiredBackupKind.determine(connection, record, null)) {
      case FULL -> new FullBackupWorkflow.Input(volume, null, null);
      case HASH -> new HashBackupWorkflow.Input(volume, null, null);
      case NONE ->
          throw ErrorCode.LOG_INTACT
              .exception("the volume is backed up continuously")
              .attempted("back up " + volume)
              .found("its log has no gap")
              .next("to keep this moment, take a snapshot instead");
    };
  }

  /** Refuses here rather than in the run, so that the attempt does not count toward the limit. */
  private SnapshotWorkflow.Input snapshotInput(VolumeRecord record)
      throws BackstayException, IOException, InterruptedException {
    ArchiveSelector.requireLoggedVolume(record, "take a snapshot of");
    Optional<Reply.VolumeInfo> info =
        connection
            .serverRpc()
            .query(record.storage(), new Command.ListVolumes(record.volume()), Reply.Volumes.class)
            .find(record.volume());
    if (info.filter(Reply.VolumeInfo::retainsLog).isPresent())
      return new SnapshotWorkflow.Input(record.volume(), null, true, null);
    throw ErrorCode.NOT_PROTECTED
        .exception("a snapshot would not be restorable")
        .attempted("take a snapshot of " + record.volume())
        .found("the volume has no backup yet, or its log has a gap")
        .next("start a backup first");
  }

  private LocatedPoint point(Command.StartRun request)
      throws BackstayException, IOException, InterruptedException {
    return new PointClient(connection.serverRpc(), connection.env())
        .resolve(
            request.volume(),
            new PointSelector(request.gid().orElse(null), null, null, null),
            null);
  }

  /** The input has no grant, so the archive refuses to overwrite a file or to leave its roots. */
  private RestoreWorkflow.Input restoreInput(LocatedPoint point, CatalogView view)
      throws BackstayException, IOException, InterruptedException {
    Command find = new Command.FindRestoreRoot(point.chosen().point().sizeBytes());
    String root =
        connection.serverRpc().query(point.archive(), find, Reply.RestoreRoot.class).directory();
    String name =
        "%s-gid%d-%s%s"
            .formatted(
                point.volume(),
                point.gid(),
                MOMENT.format(connection.env().now()),
                Work.Restore.TEMPORARY_SUFFIX);
    HostPath target =
        new HostPath(
            view.findServer(point.archive()).map(ServerRecord::host),
            Path.of(root, name).normalize().toString());
    return new RestoreWorkflow.Input(
        point.volume(),
        point.gid(),
        null,
        null,
        null,
        target.toString(),
        false,
        null,
        point.archive(),
        null);
  }

  private static BackstayException tooSoonError(String attempted, String id, Instant last) {
    Instant again = last.plus(START_INTERVAL_MIN).plusSeconds(1).truncatedTo(ChronoUnit.SECONDS);
    return ErrorCode.BUSY
        .exception(
            "the console can start this action only once per volume in %d minutes"
                .formatted(START_INTERVAL_MIN.toMinutes()))
        .attempted(attempted)
        .found("%s started at %s".formatted(id, last.truncatedTo(ChronoUnit.SECONDS)))
        .next("try again at %s, or use the command line".formatted(again));
  }

  private static BackstayException alreadyRunningError(String attempted, String id) {
    return ErrorCode.ALREADY_RUNNING
        .exception("another run of this volume is in progress")
        .attempted(attempted)
        .found(id + " is running")
        .next("try again when it has finished");
  }

  private static String attempted(Command.StartRun request) {
    return "start a %s run for %s".formatted(request.action().externalName(), request.volume());
  }
}
