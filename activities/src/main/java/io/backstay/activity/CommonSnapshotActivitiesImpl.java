package io.backstay.activity;

import io.backstay.model.Cut;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.seam.Time;
import io.backstay.wire.Command;
import io.backstay.wire.CommonCommand;
import io.backstay.wire.Reply;
import io.temporal.activity.Activity;
import io.temporal.client.ActivityCanceledException;
import io.temporal.failure.ApplicationFailure;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Implements {@link CommonSnapshotActivities} with {@link CommonCommand}s. Every hold begins before
 * any is released, and a release is confirmed only if the hold has lasted. So there was an instant
 * at which all volumes had exactly the content of their cuts.
 */
public final class CommonSnapshotActivitiesImpl implements CommonSnapshotActivities {
  /** The limit for one step. It leaves the volumes that answered first time for the next step. */
  private static final Duration PATIENCE = CommonCommand.SILENCE_MAX.dividedBy(2);

  private final ServerCalls calls;
  private final Time time;

  public CommonSnapshotActivitiesImpl(ServerCalls calls, Time time) {
    this.calls = calls;
    this.time = time;
  }

  @Override
  public Attempt takeCommonSnapshot(Together together) {
    try {
      return new Steps(together.storages()).take(together.label());
    } catch (ActivityCanceledException e) {
      throw TemporalOutage.or(e, "the common snapshot will be attempted again");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Activity.wrap(e);
    }
  }

  private final class Steps {
    private final String attempt = "%016x".formatted(time.random().nextLong());
    private final Map<String, String> storages;
    private final List<String> begun = new ArrayList<>();

    Steps(Map<String, String> storages) {
      this.storages = new TreeMap<>(storages);
    }

    Attempt take(Optional<String> label) throws InterruptedException {
      // While the run waits for a server, it must not run the hooks of the others again and again.
      ask(
          storages.keySet(),
          part -> new Command.ListVolumes(part.volumes().getFirst()),
          Reply.Volumes.class);
      try {
        // One at a time and sorted, so that two runs never wait for each other.
        for (String volume : storages.keySet()) prepare(volume);
        return cut(label);
      } catch (ApplicationFailure e) {
        if (RefusalFailure.isOf(e, RefusalCode.UNKNOWN_OPERATION)) return missed(e);
        throw e;
      } finally {
        abandon();
      }
    }

    /** Asking about the earlier volumes again keeps them ready. */
    private void prepare(String volume) throws InterruptedException {
      begun.add(volume);
      ask(List.of(volume), CommonCommand.PrepareCommon::new, Reply.Done.class);
      do Activity.getExecutionContext().heartbeat(null);
      while (!ask(begun, CommonCommand.AwaitCommon::new, Reply.CommonReady.class).stream()
          .allMatch(Reply.CommonReady::ready));
    }

    private Attempt cut(Optional<String> label) throws InterruptedException {
      try {
        Instant common = hold();
        cutsAt(common, part -> new CommonCommand.ReleaseWrites(part, common));
        Map<String, Cut> cuts = cutsAt(common, part -> new CommonCommand.RecordCommon(part, label));
        begun.clear();
        return new Attempt(cuts, Optional.empty());
      } catch (ApplicationFailure e) {
        if (RefusalFailure.isOf(e, RefusalCode.CLOCK_SKEW)) throw e;
        return missed(e);
      }
    }

    /** Returns when the last hold began, rounded up to a millisecond so that people can type it. */
    private Instant hold() throws InterruptedException {
      return ask(begun, CommonCommand.HoldWrites::new, Reply.WritesHeld.class).stream()
          .map(Reply.WritesHeld::since)
          .max(Comparator.naturalOrder())
          .orElseThrow()
          .truncatedTo(ChronoUnit.MILLIS)
          .plusMillis(1);
    }

    private Map<String, Cut> cutsAt(Instant common, Function<CommonCommand.Part, Command> step)
        throws InterruptedException {
      Map<String, Cut> cuts = new TreeMap<>();
      ask(begun, step, Reply.CommonCuts.class).forEach(reply -> cuts.putAll(reply.cuts()));
      if (cuts.values().stream().allMatch(cut -> cut.time().equals(common))) return cuts;
      throw RefusalFailure.of(
          Refusal.of(RefusalCode.WRONG_STATE, "the clock of a storage server was changed"));
    }

    private static Attempt missed(ApplicationFailure e) {
      return new Attempt(Map.of(), Optional.of(OperationActivitiesImpl.reason(e)));
    }

    private void abandon() throws InterruptedException {
      try {
        ask(begun, CommonCommand.AbandonCommon::new, Reply.Done.class);
      } catch (ApplicationFailure e) {
        // A storage server that misses the command ends the attempt on its own.
      }
    }

    /** Asks the storage servers of these volumes in parallel. Throws the first failure. */
    private <T extends Reply> List<T> ask(
        Collection<String> volumes, Function<CommonCommand.Part, Command> step, Class<T> type)
        throws InterruptedException {
      Map<String, FutureTask<T>> replies = new TreeMap<>();
      volumes.stream()
          .collect(Collectors.groupingBy(storages::get))
          .forEach((storage, own) -> {
            Command command = step.apply(new CommonCommand.Part(attempt, own));
            replies.put(storage, new FutureTask<>(() -> calls.ask(storage, command, type)));
          });
      try {
        time.forkAll("common snapshot", List.copyOf(replies.values())).await(PATIENCE);
      } finally {
        replies.values().forEach(reply -> reply.cancel(true));
      }
      List<T> all = new ArrayList<>();
      replies.forEach((storage, reply) -> {
        if (reply.isCancelled()) throw ServerCalls.silent(storage);
        if (reply.state() == Future.State.FAILED) throw Activity.wrap(reply.exceptionNow());
        all.add(reply.resultNow());
      });
      return all;
    }
  }
}
