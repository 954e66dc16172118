package io.backstay.worker;

import io.backstay.platform.Env;
import io.backstay.platform.ExponentialBackoff;
import io.backstay.policy.DurationFormatter;
import io.backstay.wire.ReplicaReplacementInfo.DelayReason;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.placement.NewCopiesWorkflow;
import io.backstay.workflow.placement.NewCopyPolicy;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Keeps the automatic repair from looping. After each attempt, a volume is left alone for twice as
 * long as before. The last run's outcome is read from Temporal, so it also counts after the worker
 * restarts.
 */
final class NewCopyBackoff implements NewCopyPolicy.EligibilityCheck {
  static final Duration DELAY_MIN = Duration.ofMinutes(2);
  private static final Duration DELAY_MAX = Duration.ofHours(6);

  /** The pause for all volumes after someone has cancelled the run. */
  static final Duration AFTER_CANCEL = Duration.ofHours(1);

  private static final Duration OUTCOME_TIMEOUT = Duration.ofSeconds(5);

  private record Pause(Instant from, Duration length, String reason) {
    Instant until() {
      return from.plus(length);
    }
  }

  private final Env env;
  private final Map<String, Pause> byVolume = new HashMap<>();
  private Optional<Pause> global = Optional.empty();
  private Optional<RunKey> counted = Optional.empty();

  NewCopyBackoff(Env env) {
    this.env = env;
  }

  /** Counts the attempts of the last automatic run, once it has ended. */
  void recordOutcome(TemporalRunClient runs, RunListEntry last) throws UnreachableException {
    if (last.ended().isEmpty() || counted.equals(Optional.of(last.run()))) return;
    Optional<RunOutcome> outcome = runs.await(last.run(), OUTCOME_TIMEOUT);
    if (outcome.isEmpty()) return;
    counted = Optional.of(last.run());
    Instant ended = last.ended().get();
    if (outcome.get() instanceof RunOutcome.Completed done) {
      var result = done.resultAs(NewCopiesWorkflow.Result.class);
      result
          .copied()
          .forEach(volume -> pause(volume, ended, "the last attempt left a copy missing"));
      result.waiting().forEach((volume, reason) -> pause(volume, ended, reason));
      result
          .failed()
          .forEach((volume, reason) -> pause(volume, ended, "the last attempt failed: " + reason));
    } else {
      String reason =
          "the last run of %s ended as %s"
              .formatted(last.run().workflowId(), last.state().description());
      global = Optional.of(new Pause(ended, AFTER_CANCEL, reason));
    }
  }

  private void pause(String volume, Instant from, String reason) {
    Pause before = byVolume.get(volume);
    Duration length =
        before == null ? DELAY_MIN : ExponentialBackoff.nextDelay(before.length(), DELAY_MAX);
    byVolume.put(volume, new Pause(from, length, reason));
  }

  /** The outage is over. */
  void reset() {
    byVolume.clear();
    global = Optional.empty();
  }

  @Override
  public Optional<NewCopyPolicy.Deferred> findDeferral(
      String volume, List<String> lost, int replaced) {
    Instant now = env.now();
    return Stream.concat(global.stream(), Stream.ofNullable(byVolume.get(volume)))
        .filter(pause -> pause.until().isAfter(now))
        .findFirst()
        .map(pause ->
            new NewCopyPolicy.Deferred(
                volume,
                DelayReason.FAILED,
                "%s; the next attempt is in %s, or run 'backstay repair start'"
                    .formatted(
                        pause.reason(),
                        DurationFormatter.format(Duration.between(now, pause.until())))));
  }
}
