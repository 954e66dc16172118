package io.backstay.activity;

import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.platform.Env;
import io.backstay.wire.Command;
import io.backstay.wire.MultiVolumeSnapshotCommand;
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
 * Implements {@link MultiVolumeSnapshotActivities} with {@link MultiVolumeSnapshotCommand}s. Every
 * hold begins before any is released, and a release is confirmed only if the hold has lasted. So
 * there was an instant at which all volumes had exactly the content of their cuts.
 */
public final class MultiVolumeSnapshotActivitiesImpl implements MultiVolumeSnapshotActivities {
  /** The limit for one step. It leaves the volumes that answered first time for the next step. */
  private static final Duration TIMEOUT = MultiVolumeSnapshotCommand.IDLE_TIMEOUT.dividedBy(2);

  private final ActivityRpcClient calls;
  private final Env env;

  public MultiVolumeSnapshotActivitiesImpl(ActivityRpcClient calls, Env env) {
    this.calls = calls;
    this.env = env;
  }

  @Override
  public AttemptResult takeMultiVolumeSnapshot(SnapshotRequest request) {
    try {
      return new SnapshotAttempt(request.storages()).take(request.label());
    } catch (ActivityCanceledException e) {
      throw TemporalOutageDetector.translateCancellation(
          e, "the multi-volume snapshot will be attempted again");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Activity.wrap(e);
    }
  }

  private final class SnapshotAttempt {
    private final String attempt = "%016x".formatted(env.random().nextLong());
    private final Map<String, String> storages;
    private final List<String> begun = new ArrayList<>();

    SnapshotAttempt(Map<String, String> storages) {
      this.storages = new TreeMap<>(storages);
    }

    AttemptResult take(Optional<String> label) throws InterruptedException {
      // While the run waits for a server, it must not run the hooks of the others again and again.
      callAll(
          storages.keySet(),
          part -> new Command.ListVolumes(part.volumes().getFirst()),
          Reply.Volumes.class);
      try {
        // One at a time and sorted, so that two runs never wait for each other.
        for (String volume : storages.keySet()) prepare(volume);
        return cut(label);
      } catch (ApplicationFailure e) {
        if (ApplicationFailures.hasCode(e, ErrorCode.UNKNOWN_OPERATION)) return missedResult(e);
        throw e;
      } finally {
        abandon();
      }
    }

    /** Asking about the earlier volumes again keeps them ready. */
    private void prepare(String volume) throws InterruptedException {
      begun.add(volume);
      callAll(List.of(volume), MultiVolumeSnapshotCommand.PrepareSnapshot::new, Reply.Done.class);
      do Activity.getExecutionContext().heartbeat(null);
      while (!callAll(
              begun,
              MultiVolumeSnapshotCommand.AwaitPrepared::new,
              Reply.MultiVolumeSnapshotReady.class)
          .stream()
          .allMatch(Reply.MultiVolumeSnapshotReady::ready));
    }

    private AttemptResult cut(Optional<String> label) throws InterruptedException {
      try {
        Instant common = hold();
        cutsAt(common, part -> new MultiVolumeSnapshotCommand.ReleaseWrites(part, common));
        Map<String, Cut> cuts =
            cutsAt(common, part -> new MultiVolumeSnapshotCommand.CommitSnapshot(part, label));
        begun.clear();
        return new AttemptResult(cuts, Optional.empty());
      } catch (ApplicationFailure e) {
        if (ApplicationFailures.hasCode(e, ErrorCode.CLOCK_SKEW)) throw e;
        return missedResult(e);
      }
    }

    /** Returns when the last hold began, rounded up to a millisecond so that people can type it. */
    private Instant hold() throws InterruptedException {
      return callAll(begun, MultiVolumeSnapshotCommand.HoldWrites::new, Reply.WritesHeld.class)
          .stream()
          .map(Reply.WritesHeld::since)
          .max(Comparator.naturalOrder())
          .orElseThrow()
          .truncatedTo(ChronoUnit.MILLIS)
          .plusMillis(1);
    }

    private Map<String, Cut> cutsAt(
        Instant common, Function<MultiVolumeSnapshotCommand.Participant, Command> step)
        throws InterruptedException {
      Map<String, Cut> cuts = new TreeMap<>();
      callAll(begun, step, Reply.MultiVolumeSnapshotCuts.class)
          .forEach(reply -> cuts.putAll(reply.cuts()));
      if (cuts.values().stream().allMatch(cut -> cut.time().equals(common))) return cuts;
      throw ApplicationFailures.of(
          ErrorInfo.of(ErrorCode.WRONG_STATE, "the clock of a storage server was changed"));
    }

    private static AttemptResult missedResult(ApplicationFailure e) {
      return new AttemptResult(Map.of(), Optional.of(OperationActivitiesImpl.failureReason(e)));
    }

    private void abandon() throws InterruptedException {
      try {
        callAll(begun, MultiVolumeSnapshotCommand.AbortSnapshot::new, Reply.Done.class);
      } catch (ApplicationFailure e) {
        // A storage server that misses the command ends the attempt on its own.
      }
    }

    /** Asks the storage servers of these volumes in parallel. Throws the first failure. */
    private <T extends Reply> List<T> callAll(
        Collection<String> volumes,
        Function<MultiVolumeSnapshotCommand.Participant, Command> step,
        Class<T> type)
        throws InterruptedException {
      Map<String, FutureTask<T>> replies = new TreeMap<>();
      volumes.stream()
          .collect(Collectors.groupingBy(storages::get))
          .forEach((storage, own) -> {
            Command command = step.apply(new MultiVolumeSnapshotCommand.Participant(attempt, own));
            replies.put(storage, new FutureTask<>(() -> calls.call(storage, command, type)));
          });
      try {
        env.startVirtualThreads("multi-volume snapshot", List.copyOf(replies.values()))
            .await(TIMEOUT);
      } finally {
        replies.values().forEach(reply -> reply.cancel(true));
      }
      List<T> all = new ArrayList<>();
      replies.forEach((storage, reply) -> {
        if (reply.isCancelled()) throw ActivityRpcClient.timeoutFailure(storage);
        if (reply.state() == Future.State.FAILED) throw Activity.wrap(reply.exceptionNow());
        all.add(reply.resultNow());
      });
      return all;
    }
  }
}
