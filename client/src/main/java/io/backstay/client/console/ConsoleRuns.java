package io.backstay.client.console;

import io.backstay.client.connection.Connection;
import io.backstay.client.connection.Partial;
import io.backstay.client.run.Meter;
import io.backstay.client.run.RunClient;
import io.backstay.client.run.RunReport;
import io.backstay.client.schedule.ScheduleClient;
import io.backstay.model.Bytes;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.worker.RunKey;
import io.backstay.worker.Runs;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.SequencedMap;

/** A worker's answers to the gateways (rules W10, W11). {@link WorkerClient} is the other end. */
public final class ConsoleRuns {
  private static final Duration RUNS_FRESH = Duration.ofSeconds(2);

  /** Longer, because each schedule costs several calls to Temporal. */
  private static final Duration SCHEDULES_FRESH = Duration.ofSeconds(10);

  private static final int METERS_MAX = 64;

  private final Connection connection;
  private final RunStarter starter;
  private final Optional<TemporalLinks> links;
  private final RecentAnswers recent;

  /** By operation, for the runs that were shown last. */
  private final SequencedMap<String, Meter> meters = new LinkedHashMap<>();

  public ConsoleRuns(Connection connection, RunStarter starter, Optional<TemporalLinks> links) {
    this.connection = connection;
    this.starter = starter;
    this.links = links;
    this.recent = new RecentAnswers(connection.time());
  }

  /** The caller has checked the sender's role. */
  public Reply answer(Command.ForConsole command) throws RefusedException, InterruptedException {
    return switch (command) {
      case Command.ListRuns list -> recent.get(list, RUNS_FRESH, () -> document(list(list)));
      case Command.ShowRun show -> recent.get(show, RUNS_FRESH, () -> document(show(show)));
      case Command.ShowSchedules all ->
          recent.get(all, SCHEDULES_FRESH, () -> document(new ScheduleClient(connection).list()));
      case Command.StartRun start -> start(start);
    };
  }

  private Partial<List<RunClient.Listed>> list(Command.ListRuns list)
      throws RefusedException, IOException, InterruptedException {
    return new RunClient(connection)
        .list(list.volume(), list.open() ? Runs.Which.OPEN : Runs.Which.ALL, list.limit());
  }

  private ShownRun show(Command.ShowRun show)
      throws RefusedException, IOException, InterruptedException {
    RunReport run =
        new RunClient(connection).show(new RunKey(show.workflowId(), show.runId().orElse("")));
    Optional<String> url = links.map(to -> to.to(run.workflowId(), run.runId()));
    if (run.progress().isEmpty()) return new ShownRun(run, Optional.empty(), Optional.empty(), url);
    RunReport.Progress progress = run.progress().get();
    synchronized (meters) {
      Meter meter = observe(run.operation().orElseThrow(), progress);
      return new ShownRun(
          run,
          Optional.of(Math.round(meter.bytesPerSecond())),
          meter
              .remaining(progress.bytesTotal())
              .filter(_ -> run.waiting().isEmpty())
              .map(Duration::toSeconds),
          url);
    }
  }

  /** The first look at an operation yields its average speed so far. */
  private Meter observe(String operation, RunReport.Progress progress) {
    long now = connection.time().nanos();
    Meter meter = meters.get(operation);
    if (meter == null) {
      meter = new Meter();
      meter.observe(
          now - Duration.between(progress.started(), connection.time().now()).toNanos(), 0);
    }
    meter.observe(now, progress.bytesDone());
    meters.putLast(operation, meter);
    if (meters.size() > METERS_MAX) meters.pollFirstEntry();
    return meter;
  }

  private Reply start(Command.StartRun start) throws RefusedException, InterruptedException {
    try {
      StartedRun started = starter.start(start);
      recent.clear();
      return document(started);
    } catch (IOException e) {
      throw new RefusedException(unreachable(e));
    }
  }

  private static Reply document(Object value) throws IOException {
    return new Reply.Document(Bytes.of(Cbor.json().writeValueAsBytes(value)));
  }

  static Refusal unreachable(IOException cause) {
    return Refusal.of(RefusalCode.UNREACHABLE, "the worker cannot reach Temporal or another server")
        .found(cause.getMessage())
        .next("check the servers with 'backstay status', then try again");
  }
}
