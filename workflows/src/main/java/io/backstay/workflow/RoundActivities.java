package io.backstay.workflow;

import io.backstay.policy.Turns;
import io.temporal.activity.ActivityInterface;
import io.temporal.activity.ActivityMethod;
import java.util.List;
import java.util.Map;

/** What a {@link ForEachVolume} needs to know about other runs (rule G7). */
@ActivityInterface
public interface RoundActivities {
  /**
   * @param superseded whether the schedule has already started a later round
   * @param first volumes that the earlier round did not reach, in its order
   */
  record Takeover(boolean superseded, List<String> first) {}

  /**
   * Tells the earlier round of the caller's schedule to start no more runs. Those that it has
   * started continue.
   *
   * @param startedMillis start of the calling round, since the epoch
   */
  @ActivityMethod(name = "TakeOverRound")
  Takeover takeOver(long startedMillis);

  /** The open runs of these workflow types, by workflow id. */
  @ActivityMethod(name = "FindOpenRuns")
  Map<String, Turns.State> openRuns(List<String> types);
}
