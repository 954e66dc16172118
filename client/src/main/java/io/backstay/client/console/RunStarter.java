package io.backstay.client.console;

import io.backstay.authority.Authority;
import io.backstay.client.connection.Connection;
import io.backstay.client.connection.Failure;
import io.backstay.client.connection.VolumeRecords;
import io.backstay.client.point.FoundPoint;
import io.backstay.client.point.PointClient;
import io.backstay.model.GivenCommand;
import io.backstay.model.Names;
import io.backstay.model.Pass;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Reservation;
import io.backstay.model.RunAction;
import io.backstay.model.ServerRecord;
import io.backstay.model.Work;
import io.backstay.policy.ArchiveChoice;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.worker.RunKey;
import io.backstay.worker.RunRow;
import io.backstay.worker.Runs;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.backup.SnapshotWorkflow;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.core.Place;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.core.WhichPoint;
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
 * Starts runs at a worker for the holder of a pass (rule W11). Nothing that the gateway says is
 * trusted: the worker verifies the pass and makes the run's input itself.
 *
 * <p>All runs of one action and volume have the same workflow id, such as {@code
 * console/vol0/backup}. Temporal knows when the latest of them started, so the limit holds across
 * workers, gateways and restarts. Runs from schedules and the command line do not count.
 *
 * @param host the worker's host
 * @param log receives an entry for each run that has started. Refusals are not logged, because
 *     repeating them could push the real entries out of the log
 */
public record RunStarter(
    Connection connection, Authority authority, String host, Consumer<GivenCommand> log) {
  public static final Duration ONCE_IN = Duration.ofMinutes(10);

  private static final DateTimeFormatter MOMENT =
      DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss'Z'").withZone(ZoneOffset.UTC);

  StartedRun start(Command.StartRun request)
      throws RefusedException, IOException, InterruptedException {
    Pass pass = authority.verifyPass(request.pass());
    CatalogView view = connection.servers().catalog();
    Instant now = connection.time().now();
    pass.require(Pass.Right.RUN, request.volume(), view.revocations(), now);
    ProtectionRecord record = VolumeRecords.find(connection.servers(), request.volume());
    List<String> volumes =
        request.action() == RunAction.BACKUP
            ? backedUpWith(record, view)
            : List.of(record.volume());
    if (!volumes.stream().allMatch(pass::covers))
      throw pass.refused(
          "the pass does not cover the whole virtual machine",
          "the disks of a virtual machine are always backed up together");

    String id = "console/%s/%s".formatted(volumes.getFirst(), request.action().word());
    Runs runs = connection.runs();
    Optional<RunRow> previous = runs.last(id);
    if (previous.isPresent()) requireOver(previous.get(), request, now);
    RunInput<?> input = input(request, record, volumes, view);
    RunKey run =
        runs.startAfter(previous.map(RunRow::run), id, input, pass.holder())
            .orElseThrow(() -> tooSoon(request, id, now));

    String summary = volumes.size() > 1 ? "backup of " + Names.some(volumes) : input.summary();
    log.accept(
        new GivenCommand(now, pass.holder(), host, "console: " + summary, Failure.EXIT_DETACHED));
    return new StartedRun(
        id,
        run.runId(),
        summary,
        input instanceof RestoreWorkflow.Input restore
            ? Optional.of(restore.to())
            : Optional.empty());
  }

  /** The volume itself, or all volumes of its virtual machine, sorted. */
  private static List<String> backedUpWith(ProtectionRecord record, CatalogView view) {
    Optional<String> machine = record.source().machine();
    if (machine.isEmpty()) return List.of(record.volume());
    return view.volumes().values().stream()
        .filter(other -> other.source().machine().equals(machine))
        .map(ProtectionRecord::volume)
        .sorted()
        .toList();
  }

  private static void requireOver(RunRow previous, Command.StartRun request, Instant now)
      throws RefusedException {
    String id = previous.run().workflowId();
    if (now.isBefore(previous.started().plus(ONCE_IN)))
      throw tooSoon(request, id, previous.started());
    if (previous.ended().isEmpty()) throw running(request, id);
  }

  private RunInput<?> input(
      Command.StartRun request, ProtectionRecord record, List<String> volumes, CatalogView view)
      throws RefusedException, IOException, InterruptedException {
    String volume = record.volume();
    return switch (request.action()) {
      case BACKUP -> {
        for (Reservation held : view.reservations())
          if (volumes.contains(held.volume())
              && connection.runs().open(held.workflowId()).isPresent())
            throw running(request, held.workflowId());
        // Like a policy's backup: the disks are frozen together, and new disks are copied in full.
        yield volumes.size() > 1
            ? new ForEachVolumeWorkflow.Input(
                String.join(",", volumes), HashBackupWorkflow.TYPE, Map.of())
            : backup(record);
      }
      case SNAPSHOT -> snapshot(record);
      case VERIFY -> {
        FoundPoint point = point(request);
        yield new VerifyRestoreWorkflow.Input(
            volume, point.gid(), record.unlessPrimary(point.archive()));
      }
      case REHEARSAL ->
          new RestoreDrillWorkflow.Input(volume, record.unlessPrimary(point(request).archive()));
      case RESTORE -> restore(point(request), view);
    };
  }

  private RunInput<?> backup(ProtectionRecord record)
      throws RefusedException, IOException, InterruptedException {
    String volume = record.volume();
    if (facts(record.primary(), volume).flatMap(Reply.VolumeFacts::newest).isEmpty())
      return new FullBackupWorkflow.Input(volume, null, null);
    if (record.log().isPresent() && isLogSent(record))
      throw new RefusedException(
          Refusal.of(RefusalCode.LOG_INTACT, "the volume is backed up continuously")
              .attempted("back up " + volume)
              .found("its log has no gap")
              .next("to keep this moment, take a snapshot instead"));
    return new HashBackupWorkflow.Input(volume, null, null);
  }

  /** Refuses here rather than in the run, so that the attempt does not count toward the limit. */
  private SnapshotWorkflow.Input snapshot(ProtectionRecord record)
      throws RefusedException, IOException, InterruptedException {
    ArchiveChoice.requireLog(record, "take a snapshot of");
    if (isLogSent(record)) return new SnapshotWorkflow.Input(record.volume(), null, true, null);
    throw new RefusedException(
        Refusal.of(RefusalCode.NOT_PROTECTED, "a snapshot would not be restorable")
            .attempted("take a snapshot of " + record.volume())
            .found("the volume has no backup yet, or its log has a gap")
            .next("start a backup first"));
  }

  private boolean isLogSent(ProtectionRecord record)
      throws RefusedException, IOException, InterruptedException {
    return facts(record.storage(), record.volume())
        .flatMap(Reply.VolumeFacts::log)
        .filter(Reply.LogFacts::protectedNow)
        .isPresent();
  }

  private Optional<Reply.VolumeFacts> facts(String server, String volume)
      throws RefusedException, IOException, InterruptedException {
    return connection
        .servers()
        .ask(server, new Command.ListVolumes(volume), Reply.Volumes.class)
        .find(volume);
  }

  private FoundPoint point(Command.StartRun request)
      throws RefusedException, IOException, InterruptedException {
    return new PointClient(connection.servers(), connection.time())
        .find(request.volume(), new WhichPoint(request.gid().orElse(null), null, null, null), null);
  }

  /** The input has no grant, so the archive refuses to overwrite a file or to leave its roots. */
  private RestoreWorkflow.Input restore(FoundPoint point, CatalogView view)
      throws RefusedException, IOException, InterruptedException {
    Command find = new Command.FindRestoreRoot(point.chosen().point().sizeBytes());
    String root =
        connection.servers().ask(point.archive(), find, Reply.RestoreRoot.class).directory();
    String name =
        "%s-gid%d-%s%s"
            .formatted(
                point.volume(),
                point.gid(),
                MOMENT.format(connection.time().now()),
                Work.Restore.TEMPORARY_SUFFIX);
    Place target =
        new Place(
            view.server(point.archive()).map(ServerRecord::node),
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

  private static RefusedException tooSoon(Command.StartRun request, String id, Instant last) {
    Instant again = last.plus(ONCE_IN).plusSeconds(1).truncatedTo(ChronoUnit.SECONDS);
    return new RefusedException(
        Refusal.of(
                RefusalCode.BUSY,
                "the console can start this action only once per volume in %d minutes"
                    .formatted(ONCE_IN.toMinutes()))
            .attempted(attempted(request))
            .found("%s started at %s".formatted(id, last.truncatedTo(ChronoUnit.SECONDS)))
            .next("try again at %s, or use the command line".formatted(again)));
  }

  private static RefusedException running(Command.StartRun request, String id) {
    return new RefusedException(
        Refusal.of(RefusalCode.ALREADY_RUNNING, "another run of this volume is in progress")
            .attempted(attempted(request))
            .found(id + " is running")
            .next("try again when it has finished"));
  }

  private static String attempted(Command.StartRun request) {
    return "start a %s run for %s".formatted(request.action().word(), request.volume());
  }
}
