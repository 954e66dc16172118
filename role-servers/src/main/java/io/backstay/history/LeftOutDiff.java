package io.backstay.history;

import io.backstay.chain.Diff;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * A diff that was stored and cannot be used: its data or its sidecar is missing or damaged.
 *
 * @param found details for people
 */
public record LeftOutDiff(Diff diff, String found) {
  private static final int NAMED_MAX = 5;

  /** Describes the first few of them for people, and says how many more there are. */
  public static String words(List<LeftOutDiff> all, Function<Diff, String> name) {
    String first =
        all.stream()
            .limit(NAMED_MAX)
            .map(one -> name.apply(one.diff) + ": " + one.found)
            .collect(Collectors.joining("; "));
    int more = all.size() - NAMED_MAX;
    String atLeast = all.size() < UnreadableDiffs.TRACKED_MAX ? "" : "at least ";
    return more <= 0 ? first : "%s; and %s%d more".formatted(first, atLeast, more);
  }
}
