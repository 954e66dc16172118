package io.backstay.diagnosis;

import io.backstay.diagnosis.Problem.Kind;
import io.backstay.diagnosis.Problem.Subject;
import io.backstay.model.OperationKind;
import io.backstay.model.Reservation;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.StuckRun;
import io.backstay.policy.BucketArchiveSelector;
import io.backstay.policy.IneffectiveSchedule;
import io.backstay.wire.Reply;
import io.backstay.workflow.replication.ReplicateWorkflow;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/** Finds problems with Temporal runs and with schedules. */
public final class RunDiagnoser {
  private RunDiagnoser() {}

  /** The problems reported by the workers. All workers see the same runs. */
  public static List<Problem> diagnose(SortedMap<String, Reply.WorkerInfo> workers) {
    List<Problem> problems = new ArrayList<>();
    // If no worker reaches Temporal, the outage is reported once, and not for each worker.
    boolean isTemporalUp = workers.values().stream().anyMatch(info -> !info.isCutOff());
    workers.forEach((worker, info) ->
        error(info, isTemporalUp)
            .ifPresent(error ->
                problems.add(
                    new Problem(
                        Kind.WORKER_UNREACHABLE,
                        Subject.server(worker),
                        "%s is not processing Temporal tasks: %s".formatted(worker, error),
                        Remedy.manual(
                            "fix the cause; %s then resumes automatically".formatted(worker))))));
    workers.entrySet().stream()
        .filter(entry -> !entry.getValue().stuck().isEmpty())
        .findFirst()
        .ifPresent(entry -> problems.addAll(ofRuns(entry.getKey(), entry.getValue())));
    problems.addAll(failingRetention(workers.values()));
    return problems;
  }

  /** Ignores workers that cannot use Temporal, because their reports are stale. */
  private static List<Problem> failingRetention(Collection<Reply.WorkerInfo> workers) {
    SortedMap<String, String> errors = new TreeMap<>();
    for (Reply.WorkerInfo worker : workers)
      if (!worker.isCutOff() && worker.error().isEmpty()) errors.putAll(worker.failingRetention());
    List<Problem> problems = new ArrayList<>();
    errors.forEach((schedule, error) ->
        problems.add(
            new Problem(
                Kind.RETENTION_FAILING,
                Subject.schedule(schedule),
                "schedule %s keeps failing, so old points may accumulate: %s"
                    .formatted(schedule, error),
                Remedy.manual("fix the cause; then run: backstay schedule trigger " + schedule))));
    return problems;
  }

  private static Optional<String> error(Reply.WorkerInfo info, boolean isTemporalUp) {
    if (info.error().isEmpty() && info.isCutOff() && isTemporalUp)
      return Optional.of("it cannot reach Temporal, although another worker can; see its log");
    return info.error();
  }

  private static List<Problem> ofRuns(String worker, Reply.WorkerInfo info) {
    List<Problem> problems = new ArrayList<>();
    ofRuns(Kind.RUN_STUCK, worker, info.stuck().stream().filter(run -> !isPaused(run)).toList())
        .ifPresent(problems::add);
    ofRuns(Kind.RUN_PAUSED, worker, info.stuck().stream().filter(RunDiagnoser::isPaused).toList())
        .ifPresent(problems::add);
    return problems;
  }

  private static boolean isPaused(StuckRun run) {
    return run.cause() == StuckRun.Cause.PAUSED;
  }

  /** Terminating the run is safe: the volume's next run continues the work. */
  private static Optional<Problem> ofRuns(Kind kind, String worker, List<StuckRun> runs) {
    if (runs.isEmpty()) return Optional.empty();
    Remedy remedy =
        kind == Kind.RUN_PAUSED
            ? Remedy.manual(
                "resume the run in Temporal, or cancel it with 'backstay run cancel ID'")
            : Remedy.lossless(
                RemedyKind.RESTART,
                runs.stream()
                    .map(run -> new RemedyStep.TerminateRun(run.workflowId()))
                    .toArray(RemedyStep[]::new));
    return Optional.of(
        new Problem(
            kind,
            Subject.server(worker),
            runs.stream().map(StuckRun::since).min(Instant::compareTo),
            runs.stream()
                .map(run -> "run %s is stuck: %s".formatted(run.workflowId(), run.found()))
                .toList(),
            remedy,
            List.of(),
            List.of()));
  }

  /**
   * A volume's new storage server is the last to learn of a move, so until then it appears to have
   * lost the volume. Replaces that finding with one that names the run, and returns any other
   * finding unchanged.
   */
  public static Problem explainPendingMove(Problem problem, List<Reservation> reservations) {
    if (problem.kind() != Kind.STORAGE_DAMAGED) return problem;
    return reservations.stream()
        .filter(held ->
            held.operation() == OperationKind.SET_VOLUME && problem.affectsVolume(held.volume()))
        .findFirst()
        .map(held ->
            new Problem(
                Kind.RUN_BLOCKED,
                problem.subject(),
                "%s cannot be backed up: its storage server has no such volume, and run %s, which may be moving it there, has not finished"
                    .formatted(held.volume(), held.workflowId()),
                Remedy.manual(
                    "if the run was terminated, repeat its command. To see what it is waiting for: backstay run show "
                        + held.workflowId())))
        .orElse(problem);
  }

  /** Whether a replication schedule, which may not have run yet, will create the missing copy. */
  private static boolean isFilledSoon(
      IneffectiveSchedule idle, Collection<ScheduleRecord> schedules) {
    return idle.reason() == IneffectiveSchedule.Reason.NO_COPY
        && schedules.stream()
            .filter(schedule -> !schedule.paused() && schedule.run().equals(ReplicateWorkflow.TYPE))
            .anyMatch(schedule -> idle.archive().equals(schedule.with().get("to")));
  }

  /** Schedules that do nothing for some of their volumes. */
  public static List<Problem> diagnose(
      Collection<ScheduleRecord> schedules, BucketArchiveSelector buckets) {
    return schedules.stream()
        .filter(schedule -> !schedule.paused())
        .flatMap(schedule ->
            IneffectiveSchedule.find(schedule, buckets.view(), buckets::bucketMayExist).stream())
        .filter(idle -> !isFilledSoon(idle, schedules))
        .map(idle ->
            new Problem(
                Kind.SCHEDULE_IDLE,
                Subject.schedule(idle.schedule().name()),
                "schedule %s does nothing: %s"
                    .formatted(idle.schedule().name(), idle.description()),
                Remedy.manual(idle.advice())))
        .toList();
  }
}
