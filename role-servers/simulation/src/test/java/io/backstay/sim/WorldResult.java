package io.backstay.sim;

import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** The result of one simulated world. */
public interface WorldResult {
  long seed();

  /** Hash of all events in their order. The same seed gives the same hash. */
  long hash();

  Optional<Throwable> failure();

  /** Number of events by name. */
  Map<String, Long> counts();

  /** The sum of all these counts. */
  static Map<String, Long> counts(
      Map<String, Long> own, Map<Fault, Integer> faults, Map<String, Integer> seen) {
    Map<String, Long> all = new TreeMap<>(own);
    faults.forEach((fault, times) -> all.put("fault " + fault, (long) times));
    seen.forEach((event, times) -> all.put("seen " + event, (long) times));
    return all;
  }
}
