package io.backstay.cli.drill;

import io.backstay.cli.harness.ScratchGroup;
import io.backstay.cli.harness.SteadyClient;
import io.backstay.cli.harness.WrittenVolume;
import io.backstay.model.RefusedException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.function.Consumer;

/**
 * Injects one failure into a small scratch group while a client is writing, and repairs the damage
 * with {@code recover run}. Finally, every byte at each archive is compared with the data that the
 * client wrote.
 */
record Drill(ScratchGroup group, long sizeBytes, Consumer<String> say) {
  /** Must match the volume name in the file paths of {@link DrillKind}. */
  private static final String VOLUME = "drill";

  private static final int WRITES = 200;

  /**
   * The result (docs/schemas/drill.json).
   *
   * @param diagnosisSeconds time from the failure until {@code doctor} reported it
   * @param recoverySeconds time from the diagnosis until all copies were healthy and proven
   * @param writes number of writes by the client during the drill
   * @param longestWaitSeconds duration of the slowest write
   * @param bytesCompared bytes compared at each archive; all of them matched
   */
  record Result(
      String kind,
      Instant time,
      String finding,
      double diagnosisSeconds,
      double recoverySeconds,
      long writes,
      double longestWaitSeconds,
      long bytesCompared,
      String release) {}

  Result run(DrillKind kind, String release)
      throws IOException, InterruptedException, RefusedException {
    say.accept("starting a group in " + group.directory());
    group.up("--archives", "2");
    try (WrittenVolume volume =
        new WrittenVolume(group, VOLUME, sizeBytes, group.time().random())) {
      String size = Long.toString(sizeBytes);
      volume.add("--size", size, "--archive", "a0,a1", "--cut-interval", "1s");
      say.accept(
          "making a full backup of a %d MiB volume; then a client starts writing"
              .formatted(sizeBytes >> 20));
      group.succeed("backup", "full", VOLUME);
      group.awaitHealthy();
      return run(kind, release, volume);
    }
  }

  private Result run(DrillKind kind, String release, WrittenVolume volume)
      throws IOException, InterruptedException, RefusedException {
    SteadyClient<?> client = volume.writer().client();
    Instant begun = group.time().now();
    client.start();
    client.awaitMore(WRITES);
    if (kind.isOfVolume()) {
      client.pause();
      group.succeed("snapshot", "take", VOLUME);
    }
    long failed = group.time().nanos();
    fail(kind);
    group.awaitFindings(kind.finding, kinds -> kinds.contains(kind.finding));
    long found = group.time().nanos();
    say.accept("doctor found %s; $ backstay recover run --yes".formatted(kind.finding));
    group.succeed("recover", "run", "--yes");
    group.awaitHealthy();
    long recovered = group.time().nanos();
    if (!client.isWriting()) client.start();
    client.awaitMore(WRITES);
    volume.compareCopies(say);
    return new Result(
        kind.word(),
        begun,
        kind.finding,
        (found - failed) / 1e9,
        (recovered - found) / 1e9,
        client.count(),
        client.longestWaitSeconds(),
        sizeBytes,
        release);
  }

  /** Renames the files before killing the server, because the supervisor restarts it at once. */
  private void fail(DrillKind kind) throws IOException, InterruptedException {
    say.accept("%s: killing %s, removing %s".formatted(kind.word(), kind.server, kind.files));
    Path files = group.directory().resolve(kind.files);
    DrillKind.lose(files, group.directory().resolveSibling("lost"));
    group.kill(kind.server);
  }
}
