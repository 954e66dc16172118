package io.backstay.client.point;

import io.backstay.client.connection.Partial;
import io.backstay.client.connection.ServerAnswers;
import io.backstay.client.connection.VolumeRecords;
import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.Timeline;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.policy.ArchiveChoice;
import io.backstay.policy.BucketChoice;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.PointChoice;
import io.backstay.seam.Time;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.workflow.core.Place;
import io.backstay.workflow.core.WhichPoint;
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
  private final Servers servers;
  private final Time time;

  public PointClient(Servers servers, Time time) {
    this.servers = servers;
    this.time = time;
  }

  /** Opens a paged listing of a volume's points at one archive. */
  public ArchivePoints of(String volume, String archive)
      throws RefusedException, IOException, InterruptedException {
    return ArchivePoints.of(servers, VolumeRecords.find(servers, volume), archive);
  }

  /** Like {@link #of}, but the name may also be that of a bucket. */
  public ArchivePoints ofCopy(String volume, String name)
      throws RefusedException, IOException, InterruptedException {
    return ArchivePoints.ofCopy(servers, VolumeRecords.find(servers, volume), name);
  }

  /** Like {@link #of}, but if the primary archive is unreachable, another one is chosen. */
  public ArchivePoints reachable(String volume, String archive)
      throws RefusedException, IOException, InterruptedException {
    if (archive != null) return of(volume, archive);
    // For any point but the newest, a restore prefers the primary archive.
    WhichPoint any = new WhichPoint(0L, null, null, null);
    return of(
        volume,
        ArchivePoints.source(servers, VolumeRecords.find(servers, volume), null, any).archive());
  }

  /**
   * Summarises the points in a span of time, at the archive that {@link #reachable} chooses.
   *
   * @param from empty for the oldest point
   * @param to exclusive; empty for now
   * @param steps at most {@link Timeline#STEPS_MAX}
   */
  public Timeline timeline(
      String volume, Optional<Instant> from, Optional<Instant> to, int steps, String archive)
      throws RefusedException, IOException, InterruptedException {
    Duration maxGap = PointChoice.maxGap(VolumeRecords.find(servers, volume));
    Command sum = new Command.SumUpPoints(volume, from, to, steps, maxGap);
    return servers.ask(reachable(volume, archive).archive(), sum, Reply.SummedUp.class).timeline();
  }

  /** Outlines the last 48 hours of all volumes. Waits only a few seconds for the archives. */
  public RecentHistory recentHistory() throws IOException, InterruptedException {
    return RecentHistory.ask(servers, time);
  }

  /**
   * Finds a point as a restore would. If the primary archive is unreachable or behind, another one
   * is chosen.
   *
   * @throws RefusedException {@code point-not-found} if there is no such point
   */
  public FoundPoint find(String volume, WhichPoint which, String archive)
      throws RefusedException, IOException, InterruptedException {
    return FoundPoint.of(servers, VolumeRecords.find(servers, volume), which, archive);
  }

  /** Like {@link #find}, but also returns the previous and the next point. */
  public PointInContext findInContext(String volume, WhichPoint which, String archive)
      throws RefusedException, IOException, InterruptedException {
    FoundPoint found = find(volume, which, archive);
    ArchivePoints points = new ArchivePoints(servers, found.archive(), found.volume());
    Optional<ChosenPoint.Gap> gap = found.chosen().gap();
    return new PointInContext(
        found.archive(),
        found.chosen().point(),
        gap.map(ChosenPoint.Gap::seconds).orElse(0.0),
        gap.map(ChosenPoint.Gap::evidence),
        points.before(found.gid(), 1).stream().findFirst(),
        points.after(found.gid(), 1).stream().findFirst());
  }

  /** Like {@link #find}, but searches only the given archive. */
  public ChosenPoint findAt(String volume, WhichPoint which, String archive)
      throws RefusedException, IOException, InterruptedException {
    ProtectionRecord record = VolumeRecords.find(servers, volume);
    return ArchivePoints.of(servers, record, archive).choose(which.wanted(record));
  }

  /**
   * Finds a point in a bucket. Its {@code storedBytes} is the size of its download.
   *
   * @return empty if the name is null or that of a server
   */
  public Optional<Point> findInBucket(String volume, WhichPoint which, String name)
      throws RefusedException, IOException, InterruptedException {
    if (name == null || !BucketChoice.mayBeBucket(servers.catalog(), name)) return Optional.empty();
    ProtectionRecord record = VolumeRecords.find(servers, volume);
    return Optional.of(
        ArchivePoints.ofCopy(servers, record, name).choose(which.wanted(record)).point());
  }

  /** Which point would be restored, and what is at the target now. */
  public RestoreEffect previewRestore(String volume, WhichPoint which, String archive, Place target)
      throws RefusedException, IOException, InterruptedException {
    return RestoreEffect.of(servers, volume, which, archive, target);
  }

  /** Which point would replace the content of the volume, and what would be lost. */
  public InPlaceEffect previewRestore(RestoreSourceWorkflow.Input input)
      throws RefusedException, IOException, InterruptedException {
    return previewRestore(input, Optional.empty());
  }

  /**
   * Like {@link #previewRestore(RestoreSource.Input)}.
   *
   * @param remounted a mount of the volume that is no obstacle, because the caller will unmount it
   */
  public InPlaceEffect previewRestore(RestoreSourceWorkflow.Input input, Optional<String> remounted)
      throws RefusedException, IOException, InterruptedException {
    WhichPoint which = new WhichPoint(input.gid(), input.at(), input.label(), input.maxGap());
    return InPlaceEffect.of(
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
  public RemovalPreview previewRemoval(String volume, String archive, Work work, long listFrom)
      throws RefusedException, IOException, InterruptedException {
    return RemovalPreview.ask(
        servers,
        volume,
        of(volume, archive).archive(),
        new Command.PlanRemoval(volume, work, listFrom));
  }

  /**
   * Sets whether a point of a logged volume is protected from merges.
   *
   * @param archive null for all archives of the volume
   */
  public Kept keep(String volume, long gid, boolean kept, String archive)
      throws RefusedException, IOException, InterruptedException {
    ProtectionRecord record = VolumeRecords.find(servers, volume);
    String verb = kept ? "enable" : "disable";
    ArchiveChoice.requireLog(record, verb + " a snapshot of");
    List<String> archives = archive == null ? record.copies() : List.of(archive);
    var answers =
        ServerAnswers.ask(
                servers, archives, new Command.KeepSnapshot(volume, gid, kept), Reply.Done.class)
            .orRefused("%s snapshot %d of %s".formatted(verb, gid, volume));
    return new Kept(volume, gid, kept, answers.done(), answers.notDone());
  }

  /** Recovers a point that was deleted within the last 7 days. */
  public Undeleted undelete(String volume, long gid)
      throws RefusedException, IOException, InterruptedException {
    String archive = VolumeRecords.find(servers, volume).primary();
    servers.tell(archive, new Command.UndeletePoint(volume, gid));
    return new Undeleted(volume, gid, archive);
  }

  /** The restore drill results stored at the archives, oldest first. */
  public Partial<List<DrillResult>> drills() throws IOException, InterruptedException {
    var answers =
        ServerAnswers.ask(
            servers,
            ServerAnswers.names(servers, Role.ARCHIVE),
            new Command.ListOperations(Command.ListOperations.Which.DRILLS),
            Reply.Operations.class);
    return answers.partial(
        answers.answers().values().stream()
            .flatMap(answer -> answer.reports().stream())
            .flatMap(report -> DrillResult.of(report).stream())
            .sorted(Comparator.comparing(DrillResult::time))
            .toList());
  }

  /** A point that was undeleted. */
  public record Undeleted(String volume, long gid, String archive) {}

  /**
   * The result of changing a point's protection from merges.
   *
   * @param archives the archives that have stored the change
   * @param notDone servers that failed; if there are any, the exit code is 3
   */
  public record Kept(
      String volume,
      long gid,
      boolean kept,
      List<String> archives,
      List<ServerAnswers.NotDone> notDone) {}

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
      String machine,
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
                  drilled.machine(),
                  drilled.gid(),
                  drilled.ageSeconds(),
                  drilled.seconds(),
                  drilled.bytesCompared(),
                  drilled.release()))
          : Optional.empty();
    }
  }
}
