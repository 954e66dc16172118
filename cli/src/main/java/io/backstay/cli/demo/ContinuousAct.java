package io.backstay.cli.demo;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.harness.SteadyClient;
import io.backstay.cli.harness.SteadyClient.Write;
import io.backstay.model.RefusedException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * Shows continuous protection: a program writes to a volume that Backstay serves. The archive
 * server is killed during the first backup. Then all data is destroyed, and the volume is restored
 * to the moment before the loss.
 */
final class ContinuousAct {
  private static final String VOLUME = "vol1";
  private static final String TENANT = "an ext4 file system";
  private static final String SIZE = "256M";
  private static final String CUT_INTERVAL = "1s";

  /** At this rate, sending the initial data takes four seconds. */
  private static final String RATE = "8MiB/s";

  /** More than two cut intervals: on a busy host, a cut may be late. */
  private static final String MAX_GAP = "15s";

  private static final String LABEL = "before-cleanup";
  private static final String EXPORT = "before-the-mistake";
  private static final String LAST = "the-end";
  private static final long KILL_AT_BYTES = 8L << 20;
  private static final int ROWS_BEFORE_MISTAKE = 20;
  private static final Duration A_ROW_EVERY = Duration.ofMillis(40);
  private static final Duration LOOK_EVERY = Duration.ofMillis(100);

  private final DemoGroup demo;
  private final Narration narration;

  ContinuousAct(DemoGroup demo) {
    this.demo = demo;
    this.narration = demo.narration();
  }

  /**
   * The verified result of this part of the demo.
   *
   * @param tenant description of the volume's content
   * @param rows rows that were durable before the mistake
   * @param rowsBack rows read back from the last point before the mistake; includes all required
   *     rows
   * @param gapSeconds time from the point to the moment before the mistake
   * @param exportedAfterSeconds time from the request until the exported disk was usable
   * @param sha256 hash of the volume at the end, and of its restored copy
   */
  record Proof(
      String volume,
      String tenant,
      long rows,
      long rowsBack,
      long gid,
      Instant time,
      double gapSeconds,
      double exportedAfterSeconds,
      long killedAtBytes,
      long bytesResent,
      String sha256) {}

  /** Empty if a required program is missing. */
  Optional<Proof> run() throws IOException, InterruptedException, RefusedException {
    Optional<String> missing = demo.tools().missing(LetterWriter.PROGRAMS);
    if (missing.isPresent()) {
      narration.step(
          "skipping the continuous backup demo: %s is missing; on Debian and Ubuntu: apt install libnbd-bin"
              .formatted(missing.get()));
      return Optional.empty();
    }
    demo.command(
        "volume",
        "add",
        VOLUME,
        "--kind",
        "logged",
        "--size",
        SIZE,
        "--archive",
        DemoGroup.ARCHIVE,
        "--cut-interval",
        CUT_INTERVAL);
    String nbdUri = demo.answer("volume", "show", VOLUME).path("volume").path("nbdUri").asText();
    narration.detail(nbdUri);
    LetterWriter letters = new LetterWriter(demo.tools(), demo.place().resolve("letters"));
    narration.step("setting up %s on the volume".formatted(TENANT));
    letters.begin(nbdUri);
    return Optional.of(run(letters, nbdUri));
  }

  private Proof run(LetterWriter letters, String nbdUri)
      throws IOException, InterruptedException, RefusedException {
    RandomGenerator random = demo.time().random();
    SteadyClient<String> rows =
        new SteadyClient<>(
            "letters of the demo",
            demo.time(),
            A_ROW_EVERY,
            number -> {
              String text = "%016x%016x".formatted(random.nextLong(), random.nextLong());
              letters.write(number, text);
              return text;
            });
    KilledBackup backup = new KilledBackup(demo, VOLUME, RATE, KILL_AT_BYTES);
    narration.step("from now on, a program continuously writes letters to the volume");
    rows.start();
    try {
      long resent = backup.run().bytesResent();
      narration.detail(
          "%d letters were written during the backup; clients never wait for a backup"
              .formatted(rows.count()));
      narration.detail(
          "the newest restorable state is %d s old".formatted(shown().path("ageSeconds").asLong()));
      demo.command("snapshot", "take", VOLUME, "--label", LABEL);
      int seen = rows.count();
      while (rows.count() < seen + ROWS_BEFORE_MISTAKE && rows.isWriting())
        demo.time().sleep(LOOK_EVERY);
      Instant before = makeMistake(letters, rows);
      Recovered recovered = recover(letters, rows, before);
      String sha256 = compareTheEnd(nbdUri);
      return new Proof(
          VOLUME,
          TENANT,
          rows.count(),
          recovered.rows(),
          recovered.gid(),
          recovered.time(),
          recovered.gapSeconds(),
          recovered.exportedAfterSeconds(),
          backup.killedAtBytes(),
          resent,
          sha256);
    } finally {
      rows.close();
    }
  }

  private static Instant readable(Instant time) {
    return time.truncatedTo(ChronoUnit.MILLIS);
  }

  private JsonNode shown() throws RefusedException {
    return demo.answer("volume", "show", VOLUME).path("volume");
  }

  /** Returns the last moment before the mistake. */
  private Instant makeMistake(LetterWriter letters, SteadyClient<String> rows)
      throws IOException, InterruptedException {
    rows.pause();
    demo.time().sleep(letters.restBeforeMistake());
    Instant before = demo.time().now().truncatedTo(ChronoUnit.MILLIS);
    narration.step("a mistake: " + letters.makeMistake());
    narration.detail(
        "%d letters are gone; the last one was written at %s"
            .formatted(rows.count(), readable(rows.writes().getLast().answered())));
    return before;
  }

  private record Recovered(
      long rows, long gid, Instant time, double gapSeconds, double exportedAfterSeconds) {}

  private Recovered recover(LetterWriter letters, SteadyClient<String> rows, Instant before)
      throws IOException, InterruptedException, RefusedException {
    awaitArchived(before);
    long asked = demo.time().nanos();
    JsonNode export =
        demo.command(
            "export",
            VOLUME,
            "--at",
            before.toString(),
            "--max-gap",
            MAX_GAP,
            "--writable",
            "--name",
            EXPORT);
    double seconds = (demo.time().nanos() - asked) / 1e9;
    Instant time = Instant.parse(export.path("time").asText());
    narration.detail(
        "gid %d from %s, %.2f s earlier; available in %.2f s, without copying any data"
            .formatted(
                export.path("gid").asLong(),
                readable(time),
                export.path("gapSeconds").asDouble(),
                seconds));
    narration.step(
        "reading the data back from the exported point: %s, %s"
            .formatted(TENANT, export.path("nbdUri").asText()));
    Map<Long, String> found = letters.in(export.path("nbdUri").asText());
    requireSame(rows, found, time);
    narration.step(
        "%d of %d letters were recovered intact, including every letter that was durable before %s"
            .formatted(found.size(), rows.count(), readable(time)));
    if (found.size() < rows.count())
      narration.detail(
          "the remaining letters were written in the %.2f s after that point; --cut-interval sets the maximum age of a point"
              .formatted(export.path("gapSeconds").asDouble()));
    demo.command("export", VOLUME, "--close", EXPORT, "--yes");
    return new Recovered(
        found.size(),
        export.path("gid").asLong(),
        time,
        export.path("gapSeconds").asDouble(),
        seconds);
  }

  /**
   * Waits until the log up to this moment is archived. Until then, a point closer to the moment may
   * still arrive (rule M4).
   */
  private void awaitArchived(Instant moment)
      throws IOException, InterruptedException, RefusedException {
    Optional<Instant> upToDate;
    do {
      demo.time().sleep(LOOK_EVERY);
      JsonNode told = shown().path("upToDateAt");
      upToDate = told.isTextual() ? Optional.of(Instant.parse(told.asText())) : Optional.empty();
    } while (upToDate.isEmpty() || upToDate.get().isBefore(moment));
    narration.detail(
        "the archive has now recorded the mistake, as well as every moment" + " before it");
  }

  private static void requireSame(SteadyClient<String> rows, Map<Long, String> found, Instant time)
      throws RefusedException {
    long least = rows.answeredBefore(time);
    long most = rows.sentUntil(time);
    if (found.size() < least || found.size() > most)
      throw DemoGroup.differs("letters are missing", least + " to " + most, "" + found.size());
    List<Write<String>> written = rows.writes();
    int number = 0;
    for (Map.Entry<Long, String> row : found.entrySet()) {
      String expected = written.get(number++).what();
      if (row.getKey() != number || !row.getValue().equals(expected))
        throw DemoGroup.differs("a letter differs", number + " " + expected, row.toString());
    }
  }

  private String compareTheEnd(String nbdUri)
      throws IOException, InterruptedException, RefusedException {
    Path now = demo.place().resolve(VOLUME + "-now.img");
    Path restored = demo.place().resolve(VOLUME + "-restored.img");
    demo.command("snapshot", "take", VOLUME, "--label", LAST);
    demo.command("restore", VOLUME, "--label", LAST, "--to", restored.toString());
    demo.tools().run("nbdcopy", nbdUri, now.toString());
    String expected = demo.tools().sha256(now);
    String found = demo.tools().sha256(restored);
    if (!expected.equals(found))
      throw DemoGroup.differs("the restored volume does not match the original", expected, found);
    narration.detail("the sha256 of the restored copy matches the volume: " + expected);
    return expected;
  }
}
