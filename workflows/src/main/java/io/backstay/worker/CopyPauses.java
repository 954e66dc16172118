package io.backstay.worker;

import io.backstay.policy.DurationText;
import io.backstay.seam.Delays;
import io.backstay.seam.Time;
import io.backstay.wire.NewCopyFacts.Reason;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.placement.NewCopiesWorkflow;
import io.backstay.workflow.placement.NewCopyChoice;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Keeps the automatic repair from looping (rule Q12). After each attempt, a volume is left alone
 * for twice as long as before. The last run's outcome is read from Temporal, so it also counts
 * after the worker restarts.
 */
final class CopyPauses implements NewCopyChoice.Permission {
  static final Duration FIRST = Duration.ofMinutes(2);
  private static final Duration LONGEST = Duration.ofHours(6);

  /** The pause for all volumes after someone has cancelled the run. */
  static final Duration AFTER_CANCEL = Duration.ofHours(1);

  private static final Duration OUTCOME_WITHIN = Duration.ofSeconds(5);

  private record Pause(Instant from, Duration length, String why) {
    Instant until() {
      return from.plus(length);
    }
  }

  private final Time time;
  private final Map<String, Pause> ofVolumes = new HashMap<>();
  private Optional<Pause> ofAll = Optional.empty();
  private Optional<RunKey> counted = Optional.empty();

  CopyPauses(Time time) {
    this.time = time;
  }

  /** Counts the attempts of the last automatic run, once it has ended. */
  void learn(Runs runs, RunRow last) throws UnreachableException {
    if (last.ended().isEmpty() || counted.equals(Optional.of(last.run()))) return;
    Optional<Outcome> outcome = runs.await(last.run(), OUTCOME_WITHIN);
    if (outcome.isEmpty()) return;
    counted = Optional.of(last.run());
    Instant ended = last.ended().get();
    if (outcome.get() instanceof Outcome.Completed done) {
      var result = done.as(NewCopiesWorkflow.Result.class);
      result
          .copied()
          .forEach(volume -> pause(volume, ended, "the last attempt left a copy missing"));
      result.waiting().forEach((volume, why) -> pause(volume, ended, why));
      result
          .failed()
          .forEach((volume, why) -> pause(volume, ended, "the last attempt failed: " + why));
    } else {
      String why =
          "the last run of %s ended as %s".formatted(last.run().workflowId(), last.state().words());
      ofAll = Optional.of(new Pause(ended, AFTER_CANCEL, why));
    }
  }

  private void pause(String volume, Instant from, String why) {
    Pause before = ofVolumes.get(volume);
    Duration length = before == null ? FIRST : Delays.longer(before.length(), LONGEST);
    ofVolumes.put(volume, new Pause(from, length, why));
  }

  /** The outage is over. */
  void forget() {
    ofVolumes.clear();
    ofAll = Optional.empty();
  }

  @Override
  public Optional<NewCopyChoice.Wait> withheld(String volume, List<String> lost, int replaced) {
    Instant now = time.now();
    return Stream.concat(ofAll.stream(), Stream.ofNullable(ofVolumes.get(volume)))
        .filter(pause -> pause.until().isAfter(now))
        .findFirst()
        .map(pause ->
            new NewCopyChoice.Wait(
                volume,
                Reason.FAILED,
                "%s; the next attempt is in %s, or run 'backstay repair start'"
                    .formatted(
                        pause.why(), DurationText.text(Duration.between(now, pause.until())))));
  }
}
