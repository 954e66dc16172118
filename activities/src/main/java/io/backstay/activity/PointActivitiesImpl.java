package io.backstay.activity;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.seam.Time;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.temporal.activity.Activity;
import io.temporal.activity.ActivityExecutionContext;
import io.temporal.client.ActivityCanceledException;
import io.temporal.failure.ApplicationFailure;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Implements {@link PointActivities} with commands to the archives. */
public final class PointActivitiesImpl implements PointActivities {
  /** How often to check whether the point can still arrive. */
  private static final Duration LOST_EVERY = Duration.ofSeconds(10);

  private final ServerCalls calls;
  private final Time time;

  public PointActivitiesImpl(ServerCalls calls, Time time) {
    this.calls = calls;
    this.time = time;
  }

  @Override
  public String awaitPoint(Awaited point) {
    Watcher watcher = new Watcher(point, Activity.getExecutionContext());
    try {
      return watcher.untilRestorable();
    } catch (ActivityCanceledException e) {
      throw TemporalOutage.or(
          e, "the wait for gid %d of %s will resume".formatted(point.gid(), point.volume()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Activity.wrap(e);
    }
  }

  /** Skips unreachable servers, because they resume sending on their own when they come back. */
  @Override
  public void sendAgain(ProtectionRecord record) {
    calls.kick(record);
  }

  private final class Watcher {
    private final Awaited point;
    private final ActivityExecutionContext context;
    private final BaseCheck base;
    private final long begunNanos = time.nanos();
    private OperationProgress progress;
    private long lookedNanos = begunNanos;

    Watcher(Awaited point, ActivityExecutionContext context) {
      this.point = point;
      this.base = new BaseCheck(calls, point.volume());
      this.context = context;
      Instant scheduled = Instant.ofEpochMilli(context.getInfo().getScheduledTimestamp());
      this.progress =
          context
              .getHeartbeatDetails(OperationProgress.class)
              .orElseGet(() -> OperationProgress.waiting(waiting(point), scheduled));
    }

    String untilRestorable() throws InterruptedException {
      while (true) {
        Optional<String> archive = look();
        if (archive.isPresent()) return archive.get();
        Optional<String> late = unlessLost();
        if (late.isPresent()) return late.get();
        beat();
        time.sleep(OperationActivitiesImpl.pollAfter(Duration.ofNanos(time.nanos() - begunNanos)));
      }
    }

    /**
     * Looks for evidence that the log is lost, and then asks the archives once more, because the
     * point may have arrived in the meantime (see {@link LostLog}).
     */
    private Optional<String> unlessLost() {
      if (time.nanos() - lookedNanos < LOST_EVERY.toNanos()) return Optional.empty();
      lookedNanos = time.nanos();
      Optional<Refusal> lost = new LostLog(calls, point).evidence().or(this::withoutBase);
      if (lost.isEmpty()) return Optional.empty();
      for (String archive : point.archives()) {
        if (has(archive)) return Optional.of(archive);
      }
      throw RefusalFailure.of(lost.get());
    }

    /** Returns a refusal if no archive can produce the point because of damaged data. */
    private Optional<Refusal> withoutBase() {
      Optional<Refusal> first = Optional.empty();
      for (String archive : point.archives()) {
        Optional<Refusal> damage = base.lastingDamage(archive);
        if (damage.isEmpty()) return damage;
        first = first.or(() -> damage);
      }
      return first;
    }

    /**
     * Returns the archive that has the point. Fails if no archive responds (rule K4), or if the
     * point depends on damaged data at every responding archive.
     */
    private Optional<String> look() {
      List<ApplicationFailure> failures = new ArrayList<>();
      List<Refusal> damages = new ArrayList<>();
      for (String archive : point.archives()) {
        try {
          if (!has(archive)) continue;
          Optional<Refusal> damage = base.damage(archive);
          if (damage.isEmpty()) return Optional.of(archive);
          damages.add(damage.get());
        } catch (ApplicationFailure e) {
          failures.add(e);
        }
      }
      if (!damages.isEmpty() && damages.size() + failures.size() == point.archives().size())
        throw RefusalFailure.of(damages.getFirst());
      if (failures.size() < point.archives().size()) {
        progress = progress.answered();
        return Optional.empty();
      }
      ApplicationFailure failure = worthMost(failures);
      progress = progress.failing(time.now(), OperationActivitiesImpl.reason(failure));
      beat(); // The next attempt needs to know when the wait started.
      throw failure;
    }

    private void beat() {
      progress = OperationActivitiesImpl.tellRun(context, time, progress);
      context.heartbeat(progress);
    }

    private boolean has(String archive) {
      Command ask = Command.ListPoints.of(point.volume(), point.gid());
      return calls.ask(archive, ask, Reply.Points.class).points().stream()
          .anyMatch(found ->
              found.gid() == point.gid()
                  && found.clean()
                  && point.time().orElse(found.time()).equals(found.time()));
    }
  }

  private static String waiting(Awaited point) {
    return "%s to receive gid %d of %s"
        .formatted(String.join(" or ", point.archives()), point.gid(), point.volume());
  }

  /** Prefers a transient failure, because it is worth retrying. */
  private static ApplicationFailure worthMost(List<ApplicationFailure> failures) {
    return failures.stream()
        .filter(failure -> !failure.isNonRetryable())
        .findFirst()
        .orElse(failures.getFirst());
  }
}
