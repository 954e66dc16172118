package io.backstay.client.console;

import com.fasterxml.jackson.core.type.TypeReference;
import io.backstay.client.connection.Connection;
import io.backstay.client.connection.Partial;
import io.backstay.client.connection.ServerAnswers;
import io.backstay.client.run.RunClient;
import io.backstay.client.schedule.ListedSchedule;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.seam.Gate;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Reads and starts runs through a worker, for a gateway (rules W10, W11). All methods refuse with
 * {@code unreachable} if no worker answers.
 */
public record WorkerClient(Connection connection) {
  /** A worker that takes longer to describe itself is skipped. */
  private static final Duration ALIVE_WITHIN = Duration.ofSeconds(2);

  private static final Duration LAST_ALIVE_WITHIN = Duration.ofSeconds(5);

  /** Longer than a worker waits for Temporal and for the status of a run together. */
  private static final Duration ANSWER_WITHIN = Duration.ofSeconds(15);

  /** While Temporal is unreachable, lists the operations known to the servers instead. */
  public Partial<List<RunClient.Listed>> list(Command.ListRuns which)
      throws RefusedException, IOException, InterruptedException {
    return Cbor.json().readValue(ask(which, "list runs"), new TypeReference<>() {});
  }

  public ShownRun show(Command.ShowRun which)
      throws RefusedException, IOException, InterruptedException {
    return Cbor.json().readValue(ask(which, "show a run"), ShownRun.class);
  }

  public Partial<List<ListedSchedule>> schedules()
      throws RefusedException, IOException, InterruptedException {
    return Cbor.json()
        .readValue(ask(new Command.ShowSchedules(), "list schedules"), new TypeReference<>() {});
  }

  /** If a worker fails midway, the next one cannot start a second run: see {@link RunStarter}. */
  public StartedRun start(Command.StartRun request)
      throws RefusedException, IOException, InterruptedException {
    return Cbor.json().readValue(ask(request, "start a run"), StartedRun.class);
  }

  private byte[] ask(Command command, String attempted)
      throws RefusedException, IOException, InterruptedException {
    List<String> workers = ServerAnswers.names(connection.servers(), Role.WORKER);
    Refusal refusal = Refusal.of(RefusalCode.UNREACHABLE, "the group has no worker");
    for (String worker : workers) {
      Reply reply =
          call(
              worker,
              new Command.Describe(),
              worker.equals(workers.getLast()) ? LAST_ALIVE_WITHIN : ALIVE_WITHIN);
      if (!(reply instanceof Reply.Refused)) reply = call(worker, command, ANSWER_WITHIN);
      if (reply instanceof Reply.Document document) return document.json().toArray();
      if (!(reply instanceof Reply.Refused refused))
        throw new IOException("%s answered %s".formatted(worker, reply.words()));
      refusal = refused.refusal();
      if (refusal.code() != RefusalCode.UNREACHABLE && refusal.code() != RefusalCode.STARTING)
        break;
    }
    throw new RefusedException(
        refusal.attempted().isEmpty() ? refusal.attempted(attempted) : refusal);
  }

  private Reply call(String worker, Command command, Duration limit) throws InterruptedException {
    AtomicReference<Reply> reply =
        new AtomicReference<>(
            silent("%s did not answer within %d s".formatted(worker, limit.toSeconds())));
    Gate answered = connection.time().gate();
    Thread asking =
        connection
            .time()
            .fork(
                "ask " + worker,
                () -> {
                  try {
                    reply.set(connection.servers().call(worker, command));
                  } catch (IOException e) {
                    reply.set(silent(e.getMessage()));
                  } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                  }
                  answered.open();
                });
    try {
      answered.await(limit);
      return reply.get();
    } finally {
      asking.interrupt();
    }
  }

  private static Reply silent(String found) {
    return new Reply.Refused(
        Refusal.of(RefusalCode.UNREACHABLE, "no worker answers")
            .found(found)
            .next("check the servers with 'backstay status', then try again"));
  }
}
