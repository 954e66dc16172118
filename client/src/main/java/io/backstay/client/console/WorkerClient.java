package io.backstay.client.console;

import com.fasterxml.jackson.core.type.TypeReference;
import io.backstay.client.connection.ClientConnection;
import io.backstay.client.connection.FanOutResult;
import io.backstay.client.connection.PartialResult;
import io.backstay.client.run.RunClient;
import io.backstay.client.schedule.ScheduleSummary;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.platform.WakeSignal;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Reads and starts runs through a worker, for a gateway. All methods refuse with {@code
 * unreachable} if no worker answers.
 */
public final class WorkerClient {
  /** A worker that takes longer to describe itself is skipped. */
  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(2);

  private static final Duration LAST_PROBE_TIMEOUT = Duration.ofSeconds(5);

  /** Longer than a worker waits for Temporal and for the status of a run together. */
  private static final Duration REPLY_TIMEOUT = Duration.ofSeconds(15);

  private final ClientConnection connection;

  public WorkerClient(ClientConnection connection) {
    this.connection = connection;
  }

  /** While Temporal is unreachable, lists the operations known to the servers instead. */
  public PartialResult<List<RunClient.RunSummary>> listRuns(Command.ListRuns which)
      throws BackstayException, IOException, InterruptedException {
    return Cbor.jsonMapper().readValue(query(which, "list runs"), new TypeReference<>() {});
  }

  public RunView describeRun(Command.ShowRun which)
      throws BackstayException, IOException, InterruptedException {
    return Cbor.jsonMapper().readValue(query(which, "show a run"), RunView.class);
  }

  public PartialResult<List<ScheduleSummary>> listSchedules()
      throws BackstayException, IOException, InterruptedException {
    return Cbor.jsonMapper()
        .readValue(query(new Command.ShowSchedules(), "list schedules"), new TypeReference<>() {});
  }

  /**
   * If a worker fails midway, the next one cannot start a second run: see {@link
   * ConsoleRunStarter}.
   */
  public StartedRun startRun(Command.StartRun request)
      throws BackstayException, IOException, InterruptedException {
    return Cbor.jsonMapper().readValue(query(request, "start a run"), StartedRun.class);
  }

  public StartedRun runSchedule(Command.RunSchedule request)
      throws BackstayException, IOException, InterruptedException {
    return Cbor.jsonMapper().readValue(query(request, "run a schedule"), StartedRun.class);
  }

  private byte[] query(Command command, String attempted)
      throws BackstayException, IOException, InterruptedException {
    List<String> workers = FanOutResult.serversWithRoles(connection.serverRpc(), Role.WORKER);
    ErrorInfo error = ErrorInfo.of(ErrorCode.UNREACHABLE, "the group has no worker");
    for (String worker : workers) {
      Reply reply =
          call(
              worker,
              new Command.DescribeServer(),
              worker.equals(workers.getLast()) ? LAST_PROBE_TIMEOUT : PROBE_TIMEOUT);
      if (!(reply instanceof Reply.Refused)) reply = call(worker, command, REPLY_TIMEOUT);
      if (reply instanceof Reply.JsonDocument document) return document.json().toArray();
      if (!(reply instanceof Reply.Refused refused))
        throw new IOException("%s answered %s".formatted(worker, reply.description()));
      error = refused.error();
      if (error.code() != ErrorCode.UNREACHABLE && error.code() != ErrorCode.STARTING) break;
    }
    throw new BackstayException(error.attempted().isEmpty() ? error.attempted(attempted) : error);
  }

  private Reply call(String worker, Command command, Duration limit) throws InterruptedException {
    AtomicReference<Reply> reply =
        new AtomicReference<>(
            unreachableReply("%s did not answer within %d s".formatted(worker, limit.toSeconds())));
    WakeSignal answered = connection.env().newSignal();
    Thread asking =
        connection
            .env()
            .startVirtualThread(
                "ask " + worker,
                () -> {
                  try {
                    reply.set(connection.serverRpc().call(worker, command));
                  } catch (IOException e) {
                    reply.set(unreachableReply(e.getMessage()));
                  } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                  }
                  answered.signal();
                });
    try {
      answered.await(limit);
      return reply.get();
    } finally {
      asking.interrupt();
    }
  }

  private static Reply unreachableReply(String found) {
    return new Reply.Refused(
        ErrorInfo.of(ErrorCode.UNREACHABLE, "no worker answers")
            .found(found)
            .next("check the servers with 'backstay status', then try again"));
  }
}
