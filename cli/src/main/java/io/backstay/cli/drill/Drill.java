package io.backstay.cli.drill;

import io.backstay.cli.harness.ScratchGroup;
import io.backstay.cli.harness.SteadyClient;
import io.backstay.cli.harness.WrittenVolume;
import io.backstay.device.LinuxMounts;
import io.backstay.diagnosis.Problem;
import io.backstay.model.PoolScheme;
import io.backstay.model.RefusedException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Injects one failure into a small scratch group while a client is writing, and repairs the damage
 * with {@code recover run}. Finally, every byte at each archive is compared with the data that the
 * client wrote.
 */
record Drill(ScratchGroup group, long sizeBytes, Consumer<String> say) {
  /** Must match the volume name in the file paths of {@link DrillKind}. */
  static final String VOLUME = "drill";

  static final int WRITES = 200;

  /**
   * The result (docs/reference/schemas/drill.json).
   *
   * @param diagnosisSeconds time from the failure until {@code doctor} reported it; for a lost
   *     leader, until another node led
   * @param recoverySeconds time from the diagnosis until all copies were healthy and proven; for a
   *     lost leader, from its restart until it had caught up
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
    if (kind == DrillKind.DISKS_LOST)
      group.up(
          "--archives", "2", "--test", "--disks", kind.server + "=" + String.join(",", disks()));
    else group.up("--archives", "2");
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
    Optional<Long> degraded =
        kind == DrillKind.DISKS_LOST
            ? Optional.of(loseFirstDisk(kind.server, volume))
            : Optional.empty();
    long failed = group.time().nanos();
    if (degraded.isPresent()) failDisk(kind.server, 1);
    else fail(kind);
    group.awaitFindings(kind.finding, kinds -> kinds.contains(kind.finding));
    long found = group.time().nanos();
    if (degraded.isPresent()) restoreWithoutDisks(kind.server, degraded.get(), volume);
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

  /** Directories stand in for the disks, because mounting needs privileges. */
  private List<String> disks() throws IOException {
    List<String> disks = new ArrayList<>();
    for (int i = 1; i <= PoolScheme.DEFAULT.shards(); i++)
      disks.add(
          Files.createDirectories(group.directory().resolveSibling("d" + i + LinuxMounts.STAND_IN))
              .toString());
    return disks;
  }

  /** Returns the gid of a point that the archive stored without that disk. */
  private long loseFirstDisk(String archive, WrittenVolume volume)
      throws IOException, InterruptedException, RefusedException {
    failDisk(archive, 0);
    group.awaitFindings(
        "a missing disk", kinds -> kinds.contains(Problem.Kind.POOL_DISK_MISSING.word()));
    volume.writer().client().awaitMore(WRITES);
    long gid = volume.pauseAndSnapshot();
    volume.awaitPoint(archive, gid);
    return gid;
  }

  private void failDisk(String archive, int index) throws IOException, RefusedException {
    String disk = disks().get(index);
    say.accept("$ backstay drill fail-disk %s %s".formatted(archive, disk));
    group.succeed("drill", "fail-disk", archive, disk, "--duration", "1h");
  }

  /** Afterwards the client writes again; its changes wait on the proxy until the disks return. */
  private void restoreWithoutDisks(String archive, long gid, WrittenVolume volume)
      throws IOException, InterruptedException, RefusedException {
    volume.compare(archive, gid);
    say.accept(archive + " restored every byte from its remaining four disks");
    volume.writer().client().start();
    volume.writer().client().awaitMore(WRITES);
    say.accept("bringing the disks back: $ backstay drill end");
    group.succeed("drill", "end");
    group.awaitFindings(
        "no missing disks",
        kinds ->
            !kinds.contains(Problem.Kind.POOL_RESTORE_ONLY.word())
                && !kinds.contains(Problem.Kind.POOL_DISK_MISSING.word()));
    // Their errors have made the disks suspect, and only an operator can clear that.
    for (String disk : disks().subList(0, 2)) group.succeed("disk", "add", archive, disk);
  }

  /** Renames the files before killing the server, because the supervisor restarts it at once. */
  private void fail(DrillKind kind) throws IOException, InterruptedException {
    say.accept("%s: killing %s, removing %s".formatted(kind.word(), kind.server, kind.files));
    Path files = group.directory().resolve(kind.files);
    DrillKind.lose(files, group.directory().resolveSibling("lost"));
    group.killIfRunning(kind.server);
  }
}
