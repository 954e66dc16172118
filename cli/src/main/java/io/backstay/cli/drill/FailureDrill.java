package io.backstay.cli.drill;

import io.backstay.cli.harness.ContinuousWriter;
import io.backstay.cli.harness.ScratchGroup;
import io.backstay.cli.harness.WorkloadVolume;
import io.backstay.device.LinuxPoolMounts;
import io.backstay.diagnosis.Problem;
import io.backstay.model.BackstayException;
import io.backstay.model.ErasureScheme;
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
final class FailureDrill {
  /** Must match the volume name in the file paths of {@link DrillKind}. */
  static final String VOLUME = "drill";

  static final int WRITES = 200;

  private final ScratchGroup group;
  private final long sizeBytes;
  private final Consumer<String> onProgress;

  FailureDrill(ScratchGroup group, long sizeBytes, Consumer<String> onProgress) {
    this.group = group;
    this.sizeBytes = sizeBytes;
    this.onProgress = onProgress;
  }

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
      throws IOException, InterruptedException, BackstayException {
    onProgress.accept("starting a group in " + group.directory());
    if (kind == DrillKind.DISKS_LOST)
      group.up(
          "--archives", "2", "--test", "--disks", kind.server + "=" + String.join(",", disks()));
    else group.up("--archives", "2");
    try (WorkloadVolume volume =
        new WorkloadVolume(group, VOLUME, sizeBytes, group.env().random())) {
      String size = Long.toString(sizeBytes);
      volume.addToGroup("--size", size, "--archive", "a0,a1", "--cut-interval", "1s");
      onProgress.accept(
          "making a full backup of a %d MiB volume; then a client starts writing"
              .formatted(sizeBytes >> 20));
      group.runChecked("backup", "full", VOLUME);
      group.awaitHealthy();
      return run(kind, release, volume);
    }
  }

  private Result run(DrillKind kind, String release, WorkloadVolume volume)
      throws IOException, InterruptedException, BackstayException {
    ContinuousWriter<?> client = volume.writer().continuousWriter();
    Instant startedAt = group.env().now();
    client.start();
    client.awaitMoreWrites(WRITES);
    if (kind.isVolumeScoped()) {
      client.pause();
      group.runChecked("snapshot", "take", VOLUME);
    }
    Optional<Long> degraded =
        kind == DrillKind.DISKS_LOST
            ? Optional.of(loseFirstDisk(kind.server, volume))
            : Optional.empty();
    long failed = group.env().nanoTime();
    if (degraded.isPresent()) failDisk(kind.server, 1);
    else injectFailure(kind);
    group.awaitFindings(kind.finding, kinds -> kinds.contains(kind.finding));
    long found = group.env().nanoTime();
    if (degraded.isPresent()) restoreWithoutDisks(kind.server, degraded.get(), volume);
    onProgress.accept("doctor found %s; $ backstay recover run --yes".formatted(kind.finding));
    group.runChecked("recover", "run", "--yes");
    group.awaitHealthy();
    long recovered = group.env().nanoTime();
    if (!client.isWriting()) client.start();
    client.awaitMoreWrites(WRITES);
    volume.restoreAndCompareArchives(onProgress);
    return new Result(
        kind.externalName(),
        startedAt,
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
    for (int i = 1; i <= ErasureScheme.DEFAULT.shardCount(); i++)
      disks.add(
          Files.createDirectories(
                  group.directory().resolveSibling("d" + i + LinuxPoolMounts.FAKE_DISK))
              .toString());
    return disks;
  }

  /** Returns the gid of a point that the archive stored without that disk. */
  private long loseFirstDisk(String archive, WorkloadVolume volume)
      throws IOException, InterruptedException, BackstayException {
    failDisk(archive, 0);
    group.awaitFindings(
        "a missing disk", kinds -> kinds.contains(Problem.Kind.POOL_DISK_MISSING.externalName()));
    volume.writer().continuousWriter().awaitMoreWrites(WRITES);
    long gid = volume.pauseAndSnapshot();
    volume.awaitPoint(archive, gid);
    return gid;
  }

  private void failDisk(String archive, int index) throws IOException, BackstayException {
    String disk = disks().get(index);
    onProgress.accept("$ backstay drill fail-disk %s %s".formatted(archive, disk));
    group.runChecked("drill", "fail-disk", archive, disk, "--duration", "1h");
  }

  /** Afterwards the client writes again; its changes wait on the proxy until the disks return. */
  private void restoreWithoutDisks(String archive, long gid, WorkloadVolume volume)
      throws IOException, InterruptedException, BackstayException {
    volume.restoreAndCompare(archive, gid);
    onProgress.accept(archive + " restored every byte from its remaining four disks");
    volume.writer().continuousWriter().start();
    volume.writer().continuousWriter().awaitMoreWrites(WRITES);
    onProgress.accept("bringing the disks back: $ backstay drill end");
    group.runChecked("drill", "end");
    group.awaitFindings(
        "no missing disks",
        kinds ->
            !kinds.contains(Problem.Kind.POOL_RESTORE_ONLY.externalName())
                && !kinds.contains(Problem.Kind.POOL_DISK_MISSING.externalName()));
    // Their errors have made the disks suspect, and only an operator can clear that.
    for (String disk : disks().subList(0, 2)) group.runChecked("disk", "add", archive, disk);
  }

  /** Renames the files before killing the server, because the supervisor restarts it at once. */
  private void injectFailure(DrillKind kind) throws IOException, InterruptedException {
    onProgress.accept(
        "%s: killing %s, removing %s".formatted(kind.externalName(), kind.server, kind.files));
    Path files = group.directory().resolve(kind.files);
    DrillKind.simulateLoss(files, group.directory().resolveSibling("lost"));
    group.killIfRunning(kind.server);
  }
}
