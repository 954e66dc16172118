package io.backstay.archive.diffs;

import io.backstay.chain.Diff;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * A stored diff that is unusable because its data or sidecar is missing or damaged.
 *
 * @param reason human-readable details
 */
public record UnreadableDiff(Diff diff, String reason) {
  private static final int NAMED_MAX = 5;

  /** A human-readable description of the first few diffs, with a count of the rest. */
  public static String summarizeList(List<UnreadableDiff> all, Function<Diff, String> name) {
    String first =
        all.stream()
            .limit(NAMED_MAX)
            .map(diff -> name.apply(diff.diff) + ": " + diff.reason)
            .collect(Collectors.joining("; "));
    int more = all.size() - NAMED_MAX;
    String atLeast = all.size() < UnreadableDiffTracker.TRACKED_MAX ? "" : "at least ";
    return more <= 0 ? first : "%s; and %s%d more".formatted(first, atLeast, more);
  }
}
