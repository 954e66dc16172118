package io.backstay.cli.bucket;

import io.backstay.cli.command.Shell;
import io.backstay.cli.terminal.Quantity;
import io.backstay.cli.terminal.Table;
import io.backstay.client.connection.Failure;
import io.backstay.client.connection.Partial;
import io.backstay.client.status.BucketStatus;
import io.backstay.diagnosis.Problem;
import io.backstay.wire.BucketFacts;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/** The state of buckets as text. */
final class BucketText {
  /** {@code -o json} lists all volumes. */
  private static final int ROWS_MAX = 50;

  private BucketText() {}

  static String of(List<BucketStatus> buckets) {
    if (buckets.isEmpty()) return "no buckets; for examples, see: backstay bucket add --help";
    return buckets.stream().map(BucketText::of).collect(Collectors.joining("\n\n"));
  }

  static String of(BucketStatus bucket) {
    List<String> lines = summary(bucket);
    bucket.trouble().forEach(line -> lines.add("! " + line));
    if (!bucket.volumes().isEmpty()) lines.add("\n" + volumes(bucket.volumes()));
    if (!bucket.trouble().isEmpty()) lines.add("\nnext: backstay doctor");
    return String.join("\n", lines);
  }

  static String checked(BucketStatus bucket, List<Problem> problems) {
    List<String> lines = summary(bucket);
    problems.forEach(problem -> lines.add("! " + Quantity.times(problem.line())));
    lines.add(problems.isEmpty() ? "no findings" : "\nnext: backstay doctor");
    return String.join("\n", lines);
  }

  private static List<String> summary(BucketStatus bucket) {
    BucketFacts.Usage usage = bucket.usage();
    return new ArrayList<>(
        List.of(
            "%s: %s, %s, used by %s"
                .formatted(
                    bucket.name(),
                    bucket.address(),
                    bucket.protection(),
                    String.join(", ", bucket.archives())),
            "stored: %s needed, %s expired, %s unknown"
                .formatted(
                    Quantity.bytes(bucket.neededBytes()),
                    Quantity.bytes(bucket.expiredBytes()),
                    bucket.unknownBytes().map(Quantity::bytes).orElse("?")),
            "in %s: %d write and list requests, %d other requests, %s downloaded"
                .formatted(
                    usage.month(),
                    usage.writes(),
                    usage.reads(),
                    Quantity.bytes(usage.downloadedBytes())),
            bucket
                .checked()
                .map(time ->
                    "last check: "
                        + Quantity.time(time)
                        + (bucket.lifecycleKnown()
                            ? ""
                            : "; the lifecycle rules are unknown, because the store does not show them"))
                .orElse("not checked yet")));
  }

  private static String volumes(List<BucketStatus.Volume> volumes) {
    Table table =
        new Table(
            "volume",
            "archive",
            "points",
            "newest",
            "locked until",
            "needed",
            "expired",
            "verified");
    for (BucketStatus.Volume one : volumes.subList(0, Math.min(ROWS_MAX, volumes.size())))
      table.row(
          one.volume(),
          one.archive(),
          one.points()
              + (one.damagedPoints() == 0
                  ? ""
                  : " (%d more damaged)".formatted(one.damagedPoints())),
          one.newest().map(Quantity::time).orElse(null),
          one.lockedUntil().map(Quantity::time).orElse(null),
          Quantity.bytes(one.neededBytes()),
          Quantity.bytes(one.expiredBytes()),
          one.verified().map(Quantity::time).orElse(null));
    int more = volumes.size() - ROWS_MAX;
    return table + (more > 0 ? "\nand %d more; to list all, add -o json".formatted(more) : "");
  }

  /** Names the archives that did not answer, and returns the exit code. */
  static int exit(Shell shell, Partial<?> answer) {
    answer
        .missing()
        .forEach((archive, why) ->
            shell.note("the buckets of %s are unknown: %s".formatted(archive, why)));
    return answer.missing().isEmpty() ? 0 : Failure.EXIT_PARTIAL;
  }
}
