package io.backstay.cli.bucket;

import io.backstay.cli.command.CliContext;
import io.backstay.cli.terminal.Table;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.connection.CommandError;
import io.backstay.client.connection.PartialResult;
import io.backstay.client.status.BucketStatus;
import io.backstay.diagnosis.Problem;
import io.backstay.wire.BucketInfo;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/** Formats the state of buckets. */
final class BucketFormatter {
  /** {@code -o json} lists all volumes. */
  private static final int ROWS_MAX = 50;

  private BucketFormatter() {}

  static String format(List<BucketStatus> buckets) {
    if (buckets.isEmpty()) return "no buckets; for examples, see: backstay bucket add --help";
    return buckets.stream().map(BucketFormatter::format).collect(Collectors.joining("\n\n"));
  }

  static String format(BucketStatus bucket) {
    List<String> lines = summary(bucket);
    bucket.errors().forEach(line -> lines.add("! " + line));
    if (!bucket.volumes().isEmpty()) lines.add("\n" + volumes(bucket.volumes()));
    if (!bucket.errors().isEmpty()) lines.add("\nnext: backstay doctor");
    return String.join("\n", lines);
  }

  static String formatCheck(BucketStatus bucket, List<Problem> problems) {
    List<String> lines = summary(bucket);
    problems.forEach(problem -> lines.add("! " + UnitFormat.localizeTimes(problem.summary())));
    lines.add(problems.isEmpty() ? "no findings" : "\nnext: backstay doctor");
    return String.join("\n", lines);
  }

  private static List<String> summary(BucketStatus bucket) {
    BucketInfo.BillableUsage usage = bucket.usage();
    return new ArrayList<>(
        List.of(
            "%s: %s, %s, used by %s"
                .formatted(
                    bucket.name(),
                    bucket.address(),
                    bucket.describeObjectLock(),
                    String.join(", ", bucket.archives())),
            "stored: %s needed, %s expired, %s unknown"
                .formatted(
                    UnitFormat.bytes(bucket.neededBytes()),
                    UnitFormat.bytes(bucket.expiredBytes()),
                    bucket.unknownBytes().map(UnitFormat::bytes).orElse("?")),
            "in %s: %d write and list requests, %d other requests, %s downloaded"
                .formatted(
                    usage.month(),
                    usage.writes(),
                    usage.reads(),
                    UnitFormat.bytes(usage.downloadedBytes())),
            bucket
                .checked()
                .map(time ->
                    "last check: "
                        + UnitFormat.time(time)
                        + (bucket.lifecycleKnown()
                            ? ""
                            : "; the lifecycle rules are unknown, because the store does not show them"))
                .orElse("not checked yet")));
  }

  private static String volumes(List<BucketStatus.VolumeUploads> volumes) {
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
    for (BucketStatus.VolumeUploads volume : volumes.subList(0, Math.min(ROWS_MAX, volumes.size())))
      table.addRow(
          volume.volume(),
          volume.archive(),
          volume.points()
              + (volume.damagedPoints() == 0
                  ? ""
                  : " (%d more damaged)".formatted(volume.damagedPoints())),
          volume.newest().map(UnitFormat::time).orElse(null),
          volume.lockedUntil().map(UnitFormat::time).orElse(null),
          UnitFormat.bytes(volume.neededBytes()),
          UnitFormat.bytes(volume.expiredBytes()),
          volume.verified().map(UnitFormat::time).orElse(null));
    int more = volumes.size() - ROWS_MAX;
    return table + (more > 0 ? "\nand %d more; to list all, add -o json".formatted(more) : "");
  }

  /** Names the archives that did not answer, and returns the exit code. */
  static int reportUnreachable(CliContext cliContext, PartialResult<?> answer) {
    answer
        .missing()
        .forEach((archive, reason) ->
            cliContext.printProgress(
                "the buckets of %s are unknown: %s".formatted(archive, reason)));
    return answer.missing().isEmpty() ? 0 : CommandError.EXIT_PARTIAL;
  }
}
