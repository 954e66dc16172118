package io.backstay.policy;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The workflow id of a multi-volume run. A run started by a schedule is called a round; Temporal
 * appends the time to a round's id.
 */
public record BatchRunId(String id) {
  private static final String SCHEDULE = "schedule/";
  private static final String PART = "/part-";
  private static final Pattern ROUND =
      Pattern.compile(SCHEDULE + "(.+)-\\d{4}-\\d\\d-\\d\\dT[^/]+");
  private static final Pattern OF_PART = Pattern.compile("(.+)" + PART + "(\\d{1,9})");

  /** The id prefix that a schedule passes to Temporal. */
  public static String prefixForSchedule(String schedule) {
    return SCHEDULE + schedule;
  }

  /** Empty if no schedule started this run. */
  public Optional<String> scheduleName() {
    Matcher part = OF_PART.matcher(id);
    Matcher round = ROUND.matcher(part.matches() ? part.group(1) : id);
    return round.matches() ? Optional.of(round.group(1)) : Optional.empty();
  }

  /** Whether this run continues an earlier run whose history grew too long. */
  public boolean isContinuation() {
    return OF_PART.matcher(id).matches();
  }

  /** The id of the run that continues this one. */
  public String continuationId() {
    Matcher part = OF_PART.matcher(id);
    return part.matches()
        ? part.group(1) + PART + (Integer.parseInt(part.group(2)) + 1)
        : id + PART + 2;
  }
}
