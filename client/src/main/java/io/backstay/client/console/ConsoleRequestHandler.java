package io.backstay.client.console;

import io.backstay.client.connection.ClientConnection;
import io.backstay.client.connection.PartialResult;
import io.backstay.client.run.RunClient;
import io.backstay.client.run.RunReport;
import io.backstay.client.run.ThroughputMeter;
import io.backstay.client.schedule.ScheduleClient;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.worker.RunKey;
import io.backstay.worker.TemporalRunClient;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.SequencedMap;

/** A worker's answers to the gateways. {@link WorkerClient} is the other end. */
public final class ConsoleRequestHandler {
  private static final Duration RUNS_TTL = Duration.ofSeconds(2);

  /** Longer, because each schedule costs several calls to Temporal. */
  private static final Duration SCHEDULES_TTL = Duration.ofSeconds(10);

  private static final int METERS_MAX = 64;

  private final ClientConnection connection;
  private final ConsoleRunStarter starter;
  private final Optional<TemporalLinks> links;
  private final ReplyCache cache;

  /** By operation, for the runs that were shown last. */
  private final SequencedMap<String, ThroughputMeter> meters = new LinkedHashMap<>();

  public ConsoleRequestHandler(
      ClientConnection connection, ConsoleRunStarter starter, Optional<TemporalLinks> links) {
    this.connection = connection;
    this.starter = starter;
    this.links = links;
    this.cache = new ReplyCache(connection.env());
  }

  /** The caller has checked the sender's role. */
  public Reply handle(Command.ForConsole command) throws BackstayException, InterruptedException {
    return switch (command) {
      case Command.ListRuns list -> cache.get(list, RUNS_TTL, () -> document(list(list)));
      case Command.ShowRun show -> cache.get(show, RUNS_TTL, () -> document(show(show)));
      case Command.ShowSchedules all ->
          cache.get(all, SCHEDULES_TTL, () -> document(new ScheduleClient(connection).list()));
      case Command.StartRun run -> start(() -> document(starter.start(run)));
      case Command.RunSchedule run -> start(() -> document(starter.start(run)));
    };
  }

  private PartialResult<List<RunClient.RunSummary>> list(Command.ListRuns list)
      throws BackstayException, IOException, InterruptedException {
    return new RunClient(connection)
        .list(
            list.volume(),
            list.open() ? TemporalRunClient.ListFilter.OPEN : TemporalRunClient.ListFilter.ALL,
            list.limit());
  }

  private RunView show(Command.ShowRun show)
      throws BackstayException, IOException, InterruptedException {
    RunReport run =
        new RunClient(connection).describe(new RunKey(show.workflowId(), show.runId().orElse("")));
    Optional<String> url = links.map(to -> to.runUrl(run.workflowId(), run.runId()));
    if (run.progress().isEmpty()) return new RunView(run, Optional.empty(), Optional.empty(), url);
    RunReport.Progress progress = run.progress().get();
    synchronized (meters) {
      ThroughputMeter meter = observe(run.operation().orElseThrow(), progress);
      return new RunView(
          run,
          Optional.of(Math.round(meter.bytesPerSecond())),
          meter
              .remainingTime(progress.bytesTotal())
              .filter(_ -> run.waiting().isEmpty())
              .map(Duration::toSeconds),
          url);
    }
  }

  /** The first look at an operation yields its average speed so far. */
  private ThroughputMeter observe(String operation, RunReport.Progress progress) {
    long now = connection.env().nanoTime();
    ThroughputMeter meter = meters.get(operation);
    if (meter == null) {
      meter = new ThroughputMeter();
      meter.observe(
          now - Duration.between(progress.started(), connection.env().now()).toNanos(), 0);
    }
    meter.observe(now, progress.bytesDone());
    meters.putLast(operation, meter);
    if (meters.size() > METERS_MAX) meters.pollFirstEntry();
    return meter;
  }

  private Reply start(ReplyCache.Loader starting) throws BackstayException, InterruptedException {
    try {
      Reply started = starting.load();
      cache.clear();
      return started;
    } catch (IOException e) {
      throw new BackstayException(unreachable(e));
    }
  }

  private static Reply document(Object value) throws IOException {
    return new Reply.JsonDocument(Bytes.of(Cbor.jsonMapper().writeValueAsBytes(value)));
  }

  static ErrorInfo unreachable(IOException cause) {
    return ErrorInfo.of(ErrorCode.UNREACHABLE, "the worker cannot reach Temporal or another server")
        .found(cause.getMessage())
        .next("check the servers with 'backstay status', then try again");
  }
}
