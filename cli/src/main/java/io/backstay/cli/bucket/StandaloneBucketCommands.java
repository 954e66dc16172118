package io.backstay.cli.bucket;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.backstay.bucket.PointIndex;
import io.backstay.bucket.PointRecord;
import io.backstay.bucket.PointUploads;
import io.backstay.bucket.StoredPoint;
import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.ConfirmationPrompt;
import io.backstay.cli.command.PassphraseOption;
import io.backstay.cli.command.RateLimitOption;
import io.backstay.cli.command.StandaloneBucketOptions;
import io.backstay.cli.command.YesOption;
import io.backstay.cli.convert.FileProgressPrinter;
import io.backstay.cli.point.PointOptions;
import io.backstay.cli.terminal.Table;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.host.bucket.StandaloneBucket;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Point;
import io.backstay.policy.PointFinder;
import io.backstay.transfer.TransferListener;
import io.backstay.workflow.core.PointSelector;
import io.backstay.workflow.core.RateParser;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code bucket points | restore | delete}, which need no group. */
final class StandaloneBucketCommands {
  /** A damaged bucket can have thousands of unusable records. */
  private static final int WARNINGS_MAX = 5;

  private StandaloneBucketCommands() {}

  abstract static class StandaloneCommand extends CliCommand {
    @Parameters(index = "0", paramLabel = "URL", description = BucketCommands.URL)
    String url;

    @Mixin private StandaloneBucketOptions access;
    @Mixin private PassphraseOption passphrase;

    StandaloneBucket open() throws IOException, BackstayException {
      return access.open(cliContext, url, passphrase);
    }

    /** One row for each point of a series, even if it was uploaded twice. */
    static List<PointRow> rows(PointIndex.Listing listing) {
      Set<List<?>> seen = new HashSet<>();
      return listing.points().stream()
          .map(PointRow::of)
          .filter(row -> seen.add(List.of(row.series, row.gid, row.time)))
          .toList();
    }

    void warn(PointIndex.Listing listing) {
      listing.unusable().stream()
          .limit(WARNINGS_MAX)
          .forEach(unusable ->
              cliContext.printProgress(
                  "a point that was uploaded at %s is unusable: %s"
                      .formatted(UnitFormat.time(unusable.received()), unusable.reason())));
      int more = listing.unusable().size() - WARNINGS_MAX;
      if (more > 0) cliContext.printProgress("%d more points are unusable".formatted(more));
    }
  }

  /**
   * A point in a bucket.
   *
   * @param downloadBytes how much a restore downloads
   * @param received when the store received the point
   * @param archive the archive that uploaded it
   * @param series identifies the uploads of one archive in one history of the group
   */
  record PointRow(
      String volume,
      long gid,
      Instant time,
      Optional<String> label,
      long sizeBytes,
      long downloadBytes,
      Instant received,
      String archive,
      String series) {
    static PointRow of(StoredPoint stored) {
      PointRecord record = stored.record();
      Point point = record.point();
      return new PointRow(
          record.volume(),
          point.gid(),
          point.time(),
          point.label(),
          point.sizeBytes(),
          stored.downloadBytes(),
          stored.received(),
          record.archive(),
          record.series().id());
    }
  }

  @Command(
      name = "points",
      description =
          "List the points in a bucket. This needs no group, only the address, the credentials and the recovery kit's passphrase. Exit code 9: some records are damaged.",
      footer = {
        "  backstay bucket points s3://backups/site1",
        "  backstay bucket points /media/usb/backstay vol0"
      })
  static final class Points extends StandaloneCommand {
    @Parameters(
        index = "1",
        arity = "0..1",
        paramLabel = "VOLUME",
        description = "List only this volume.")
    private Optional<String> volume = Optional.empty();

    @Override
    public Integer call() throws Exception {
      try (StandaloneBucket bucket = open()) {
        PointIndex.Listing listing = bucket.listPoints(volume);
        List<PointRow> rows = rows(listing);
        cliContext.output().printList(rows, () -> table(rows));
        warn(listing);
        return listing.unusable().isEmpty() ? 0 : ErrorCode.CORRUPT.exitCode();
      }
    }

    private static String table(List<PointRow> rows) {
      if (rows.isEmpty()) return "no restorable points";
      Table table =
          new Table(
              "volume",
              "gid",
              "time",
              "label",
              "size",
              "download",
              "received",
              "archive",
              "series");
      for (PointRow row : rows)
        table.addRow(
            row.volume,
            row.gid,
            UnitFormat.time(row.time),
            row.label.orElse(null),
            UnitFormat.bytes(row.sizeBytes),
            UnitFormat.bytes(row.downloadBytes),
            UnitFormat.time(row.received),
            row.archive,
            row.series);
      return table.toString();
    }
  }

  /**
   * @param path the plain image that was written
   */
  record RestoreResult(@JsonUnwrapped PointRow point, String path, double seconds) {}

  @Command(
      name = "restore",
      description =
          "Write a point from a bucket to a new, sparse image file. This needs no group, only the address, the credentials and the recovery kit's passphrase. Default: the newest point. To bring the whole group back, use 'backstay kit restore URL'.",
      footer = {
        "  backstay bucket restore s3://backups/site1 vol0 --to vol0.img",
        "  backstay bucket restore s3://backups/site1 vol0 --to vol0.img --before '2026-11-21 08:00'"
      })
  static final class Restore extends StandaloneCommand {
    @Parameters(index = "1", paramLabel = "VOLUME", description = "Name of the volume.")
    private String volume;

    @Option(
        names = "--to",
        required = true,
        paramLabel = "FILE",
        description = "The file to create.")
    private Path file;

    @Mixin private PointOptions point;

    @Option(
        names = "--series",
        paramLabel = "ID",
        description = "Use only this series, if several archives have uploaded the volume.")
    private Optional<String> series = Optional.empty();

    @Mixin private RateLimitOption rateLimit;

    @Override
    public Integer call() throws Exception {
      PointSelector which = point.selector(cliContext);
      long rate = RateParser.parse(rateLimit.rateText());
      requireNew();
      long startedAt = cliContext.env().nanoTime();
      try (StandaloneBucket bucket = open();
          FileProgressPrinter progress = new FileProgressPrinter(cliContext)) {
        PointIndex.Listing listing = bucket.listPoints(Optional.of(volume));
        warn(listing);
        PointUploads uploads = choose(listing, which);
        if (which.isNewest())
          bucket
              .findUnrecordedUploadAfter(uploads.first(), listing)
              .ifPresent(this::warnOfLaterUpload);
        PointRow row = PointRow.of(uploads.first());
        uploads.downloadFirstUndamaged(upload -> {
          cliContext.printProgress(
              upload.object().equals(uploads.first().object())
                  ? "restoring gid %d of %s (%s), a download of %s"
                      .formatted(
                          row.gid,
                          volume,
                          UnitFormat.time(row.time),
                          UnitFormat.bytes(upload.downloadBytes()))
                  : "that upload is damaged; trying the one that the store received at %s, a download of %s"
                      .formatted(
                          UnitFormat.time(upload.received()),
                          UnitFormat.bytes(upload.downloadBytes())));
          bucket.restorePointToFile(
              upload, file, progressTransfer(progress, upload.downloadBytes()), rate);
        });
        print(
            new RestoreResult(
                row,
                file.toAbsolutePath().toString(),
                (cliContext.env().nanoTime() - startedAt) / 1e9),
            done ->
                "%s: gid %d (%s) was restored to %s, %s, in %s"
                    .formatted(
                        volume,
                        row.gid,
                        UnitFormat.time(row.time),
                        done.path,
                        UnitFormat.bytes(row.sizeBytes),
                        UnitFormat.seconds(done.seconds)));
        return 0;
      }
    }

    private void warnOfLaterUpload(Instant received) {
      cliContext.printProgress(
          "a later upload of %s, received at %s, cannot be restored: it did not finish, or its record was deleted"
              .formatted(volume, UnitFormat.time(received)));
    }

    private void requireNew() throws BackstayException {
      if (Files.exists(file, LinkOption.NOFOLLOW_LINKS))
        throw ErrorCode.NOT_EMPTY
            .exception("%s exists".formatted(file))
            .next("choose a new file name; existing files and devices are never overwritten");
      if (!Files.isDirectory(file.toAbsolutePath().getParent()))
        throw ErrorCode.NOT_FOUND
            .exception("the directory of %s does not exist".formatted(file))
            .next("create the directory, or choose another one");
    }

    private PointUploads choose(PointIndex.Listing listing, PointSelector which)
        throws BackstayException {
      String next = "to see all points: backstay bucket points " + url;
      List<StoredPoint> points =
          listing.points().stream()
              .filter(point -> series.map(point.record().series().id()::equals).orElse(true))
              .toList();
      if (points.isEmpty())
        throw ErrorCode.POINT_NOT_FOUND
            .exception("the bucket has no usable point of " + volume)
            .next(next);
      if (which.isNewest()) {
        StoredPoint newest = points.getLast();
        if (listing.unusable().stream()
            .allMatch(unusable -> unusable.received().isBefore(newest.received())))
          return PointUploads.collectForSamePoint(
              points.stream()
                  .filter(point -> point.record().matches(newest.point()))
                  .findFirst()
                  .orElseThrow(),
              points);
        throw ErrorCode.CORRUPT
            .exception("the newest point may be among the unusable ones")
            .next(
                "to restore the newest usable point (%s), add --gid %d"
                    .formatted(UnitFormat.time(newest.point().time()), newest.point().gid()));
      }
      long gid;
      try {
        gid =
            PointFinder.choose(
                    volume,
                    points.stream().map(StoredPoint::point).toList(),
                    which.toQuery(PointFinder.MAX_GAP))
                .point()
                .gid();
      } catch (BackstayException e) {
        throw new BackstayException(
            e.error()
                .next(
                    which.at() == null
                        ? next
                        : "choose a point with --gid, or allow a larger gap with --max-gap"));
      }
      List<StoredPoint> found =
          points.stream()
              .filter(point -> point.point().gid() == gid)
              .sorted(Comparator.comparing(StoredPoint::received))
              .toList();
      if (found.stream().map(point -> point.point().time()).distinct().count() == 1)
        return PointUploads.collectForSamePoint(found.getFirst(), found);
      throw ErrorCode.BAD_INPUT
          .exception("several different points have gid " + gid)
          .next("choose one with --series or --before; " + next);
    }

    private static TransferListener progressTransfer(
        FileProgressPrinter progress, long totalBytes) {
      return new TransferListener() {
        @Override
        public void onTransferred(long upTo, long bytes) {}

        @Override
        public void onDurable(long upTo) {
          progress.onProgress("downloading", upTo, totalBytes);
        }

        @Override
        public void throwIfStopped() {}
      };
    }
  }

  /**
   * @param points the number of points that the series had
   */
  record DeleteResult(String volume, String series, long points) {}

  @Command(
      name = "delete",
      description =
          "Delete all points of one series, such as the uploads of a deleted volume or of a lost archive. Backstay never does this by itself. Locked data cannot be deleted. Asks you to type the volume's name.",
      footer = "  backstay bucket delete s3://backups/site1 vol0 --series 3f2a9c01d4e5b678")
  static final class Delete extends StandaloneCommand {
    @Parameters(index = "1", paramLabel = "VOLUME", description = "Name of the volume.")
    private String volume;

    @Option(
        names = "--series",
        required = true,
        paramLabel = "ID",
        description = "The series, as 'backstay bucket points' shows it.")
    private String series;

    @Mixin private YesOption yes;

    @Override
    public Integer call() throws Exception {
      if (!series.matches("[0-9a-f]{16}"))
        throw new IllegalArgumentException(
            "--series %s: a series has 16 hexadecimal digits".formatted(series));
      try (StandaloneBucket bucket = open()) {
        List<PointRow> all = rows(bucket.listPoints(Optional.of(volume)));
        long count = all.stream().filter(row -> row.series.equals(series)).count();
        if (!yes.isSet())
          new ConfirmationPrompt(cliContext)
              .confirmDestruction(
                  volume,
                  "%d of the %d points of %s in the bucket".formatted(count, all.size(), volume));
        if (!bucket.deleteSeries(volume, series))
          throw ErrorCode.LOCKED
              .exception("the store refused to delete some objects of the series")
              .found("they are locked, or the credentials may not delete them")
              .next(
                  "repeat the command when the locks have ended; an archive extends them as long as it uploads to this series");
        print(
            new DeleteResult(volume, series, count),
            _ -> "%s: series %s was deleted, with %d points".formatted(volume, series, count));
        return 0;
      }
    }
  }
}
