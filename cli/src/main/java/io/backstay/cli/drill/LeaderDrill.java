package io.backstay.cli.drill;

import io.backstay.cli.harness.ContinuousWriter;
import io.backstay.cli.harness.ScratchGroup;
import io.backstay.cli.harness.ThreeHostGroup;
import io.backstay.cli.harness.WorkloadVolume;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.diagnosis.Problem;
import io.backstay.model.BackstayException;
import java.io.IOException;
import java.time.Instant;
import java.util.function.Consumer;

/**
 * Kills the leader of a catalog with three nodes while a client is writing. Nothing is repaired: a
 * snapshot and a restore must work with the two remaining nodes.
 */
final class LeaderDrill {
  static final String KIND = "leader-lost";

  private static final String FINDING = Problem.Kind.NODE_UNREACHABLE.externalName();

  private final ScratchGroup group;
  private final long sizeBytes;
  private final Consumer<String> onProgress;

  /**
   * @param group the first host, where all commands are typed
   */
  LeaderDrill(ScratchGroup group, long sizeBytes, Consumer<String> onProgress) {
    this.group = group;
    this.sizeBytes = sizeBytes;
    this.onProgress = onProgress;
  }

  FailureDrill.Result run(String release)
      throws IOException, InterruptedException, BackstayException {
    ThreeHostGroup hosts = ThreeHostGroup.start(group, onProgress);
    try (WorkloadVolume volume =
        new WorkloadVolume(group, FailureDrill.VOLUME, sizeBytes, group.env().random())) {
      String size = Long.toString(sizeBytes);
      volume.addToGroup("--size", size, "--archive", "a0", "--cut-interval", "1s");
      onProgress.accept(
          "making a full backup of a %d MiB volume; then a client starts writing"
              .formatted(sizeBytes >> 20));
      group.runChecked("backup", "full", FailureDrill.VOLUME);
      return run(hosts, volume, release);
    }
  }

  private FailureDrill.Result run(ThreeHostGroup hosts, WorkloadVolume volume, String release)
      throws IOException, InterruptedException, BackstayException {
    ContinuousWriter<?> client = volume.writer().continuousWriter();
    Instant startedAt = group.env().now();
    client.start();
    client.awaitMoreWrites(FailureDrill.WRITES);

    String leader = hosts.awaitHealthyLeader();
    onProgress.accept("%s: killing the leader, %s".formatted(KIND, leader));
    long killed = group.env().nanoTime();
    hosts.killServerAndKeepDown(leader);
    String successor = hosts.awaitNewLeader(leader);
    double electionSeconds = secondsSince(killed);
    onProgress.accept(
        "%s leads after %s".formatted(successor, UnitFormat.seconds(electionSeconds)));

    group.awaitFindings(FINDING, kinds -> kinds.contains(FINDING));
    onProgress.accept(
        "doctor found %s; taking a snapshot and restoring it without %s"
            .formatted(FINDING, leader));
    client.awaitMoreWrites(FailureDrill.WRITES);
    volume.restoreAndCompareArchives(onProgress);

    onProgress.accept("starting %s again, and waiting for it to catch up".formatted(leader));
    long revived = group.env().nanoTime();
    hosts.allowKilledToRestart();
    hosts.awaitHealthyLeader();
    return new FailureDrill.Result(
        KIND,
        startedAt,
        FINDING,
        electionSeconds,
        secondsSince(revived),
        client.count(),
        client.longestWaitSeconds(),
        sizeBytes,
        release);
  }

  private double secondsSince(long nanos) {
    return (group.env().nanoTime() - nanos) / 1e9;
  }
}
