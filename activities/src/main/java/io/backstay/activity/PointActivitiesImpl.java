package io.backstay.activity;

import io.backstay.model.ErrorInfo;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Env;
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
  private static final Duration LOSS_CHECK_INTERVAL = Duration.ofSeconds(10);

  private final ActivityRpcClient calls;
  private final Env env;

  public PointActivitiesImpl(ActivityRpcClient calls, Env env) {
    this.calls = calls;
    this.env = env;
  }

  @Override
  public String awaitPoint(AwaitedPoint point) {
    Watcher watcher = new Watcher(point, Activity.getExecutionContext());
    try {
      return watcher.awaitRestorable();
    } catch (ActivityCanceledException e) {
      throw TemporalOutageDetector.translateCancellation(
          e, "the wait for gid %d of %s will resume".formatted(point.gid(), point.volume()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Activity.wrap(e);
    }
  }

  /** Skips unreachable servers, because they resume sending on their own when they come back. */
  @Override
  public void retryTransfers(VolumeRecord record) {
    calls.kickTransfers(record);
  }

  private final class Watcher {
    private final AwaitedPoint point;
    private final ActivityExecutionContext context;
    private final InheritedDamageChecker base;
    private final long startNanos = env.nanoTime();
    private OperationProgress progress;
    private long polledNanos = startNanos;

    Watcher(AwaitedPoint point, ActivityExecutionContext context) {
      this.point = point;
      this.base = new InheritedDamageChecker(calls, point.volume());
      this.context = context;
      Instant scheduled = Instant.ofEpochMilli(context.getInfo().getScheduledTimestamp());
      this.progress =
          context
              .getHeartbeatDetails(OperationProgress.class)
              .orElseGet(() -> OperationProgress.waiting(waitReason(point), scheduled));
    }

    String awaitRestorable() throws InterruptedException {
      while (true) {
        Optional<String> archive = poll();
        if (archive.isPresent()) return archive.get();
        Optional<String> late = checkForLoss();
        if (late.isPresent()) return late.get();
        heartbeat();
        env.sleep(OperationActivitiesImpl.pollDelay(Duration.ofNanos(env.nanoTime() - startNanos)));
      }
    }

    /**
     * Looks for evidence that the log is lost, and then asks the archives once more, because the
     * point may have arrived in the meantime (see {@link LostLogDetector}).
     */
    private Optional<String> checkForLoss() {
      if (env.nanoTime() - polledNanos < LOSS_CHECK_INTERVAL.toNanos()) return Optional.empty();
      polledNanos = env.nanoTime();
      Optional<ErrorInfo> lost =
          new LostLogDetector(calls, point).detect().or(this::findBaseDamage);
      if (lost.isEmpty()) return Optional.empty();
      for (String archive : point.archives()) {
        if (hasPoint(archive)) return Optional.of(archive);
      }
      throw ApplicationFailures.of(lost.get());
    }

    /** Returns a refusal if no archive can produce the point because of damaged data. */
    private Optional<ErrorInfo> findBaseDamage() {
      Optional<ErrorInfo> first = Optional.empty();
      for (String archive : point.archives()) {
        Optional<ErrorInfo> damage = base.findLastingDamage(archive);
        if (damage.isEmpty()) return damage;
        first = first.or(() -> damage);
      }
      return first;
    }

    /**
     * Returns the archive that has the point. Fails if no archive responds, or if the point depends
     * on damaged data at every responding archive.
     */
    private Optional<String> poll() {
      List<ApplicationFailure> failures = new ArrayList<>();
      List<ErrorInfo> damages = new ArrayList<>();
      for (String archive : point.archives()) {
        try {
          if (!hasPoint(archive)) continue;
          Optional<ErrorInfo> damage = base.findDamage(archive);
          if (damage.isEmpty()) return Optional.of(archive);
          damages.add(damage.get());
        } catch (ApplicationFailure e) {
          failures.add(e);
        }
      }
      if (!damages.isEmpty() && damages.size() + failures.size() == point.archives().size())
        throw ApplicationFailures.of(damages.getFirst());
      if (failures.size() < point.archives().size()) {
        progress = progress.afterReply();
        return Optional.empty();
      }
      ApplicationFailure failure = mostRelevantFailure(failures);
      progress = progress.failing(env.now(), OperationActivitiesImpl.failureReason(failure));
      heartbeat(); // The next attempt needs to know when the wait started.
      throw failure;
    }

    private void heartbeat() {
      progress = OperationActivitiesImpl.reportProgress(context, env, progress);
      context.heartbeat(progress);
    }

    private boolean hasPoint(String archive) {
      Command command = Command.ListPoints.forGid(point.volume(), point.gid());
      return calls.call(archive, command, Reply.Points.class).points().stream()
          .anyMatch(found ->
              found.gid() == point.gid()
                  && found.clean()
                  && point.time().orElse(found.time()).equals(found.time()));
    }
  }

  private static String waitReason(AwaitedPoint point) {
    return "%s to receive gid %d of %s"
        .formatted(String.join(" or ", point.archives()), point.gid(), point.volume());
  }

  /** Prefers a transient failure, because it is worth retrying. */
  private static ApplicationFailure mostRelevantFailure(List<ApplicationFailure> failures) {
    return failures.stream()
        .filter(failure -> !failure.isNonRetryable())
        .findFirst()
        .orElse(failures.getFirst());
  }
}
