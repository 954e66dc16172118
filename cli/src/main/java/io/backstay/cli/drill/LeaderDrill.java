package io.backstay.cli.drill;

import io.backstay.cli.harness.ScratchGroup;
import io.backstay.cli.harness.SteadyClient;
import io.backstay.cli.harness.ThreeHosts;
import io.backstay.cli.harness.WrittenVolume;
import io.backstay.cli.terminal.Quantity;
import io.backstay.diagnosis.Problem;
import io.backstay.model.RefusedException;
import java.io.IOException;
import java.time.Instant;
import java.util.function.Consumer;

/**
 * Kills the leader of a catalog with three nodes while a client is writing. Nothing is repaired: a
 * snapshot and a restore must work with the two remaining nodes.
 *
 * @param group the first host, where all commands are typed
 */
record LeaderDrill(ScratchGroup group, long sizeBytes, Consumer<String> say) {
  static final String KIND = "leader-lost";

  private static final String FINDING = Problem.Kind.NODE_UNREACHABLE.word();

  Drill.Result run(String release) throws IOException, InterruptedException, RefusedException {
    ThreeHosts hosts = ThreeHosts.start(group, say);
    try (WrittenVolume volume =
        new WrittenVolume(group, Drill.VOLUME, sizeBytes, group.time().random())) {
      String size = Long.toString(sizeBytes);
      volume.add("--size", size, "--archive", "a0", "--cut-interval", "1s");
      say.accept(
          "making a full backup of a %d MiB volume; then a client starts writing"
              .formatted(sizeBytes >> 20));
      group.succeed("backup", "full", Drill.VOLUME);
      return run(hosts, volume, release);
    }
  }

  private Drill.Result run(ThreeHosts hosts, WrittenVolume volume, String release)
      throws IOException, InterruptedException, RefusedException {
    SteadyClient<?> client = volume.writer().client();
    Instant begun = group.time().now();
    client.start();
    client.awaitMore(Drill.WRITES);

    String leader = hosts.awaitSettled();
    say.accept("%s: killing the leader, %s".formatted(KIND, leader));
    long killed = group.time().nanos();
    hosts.kill(leader);
    String successor = hosts.awaitSuccessor(leader);
    double electionSeconds = secondsSince(killed);
    say.accept("%s leads after %s".formatted(successor, Quantity.seconds(electionSeconds)));

    group.awaitFindings(FINDING, kinds -> kinds.contains(FINDING));
    say.accept(
        "doctor found %s; taking a snapshot and restoring it without %s"
            .formatted(FINDING, leader));
    client.awaitMore(Drill.WRITES);
    volume.compareCopies(say);

    say.accept("starting %s again, and waiting for it to catch up".formatted(leader));
    long revived = group.time().nanos();
    hosts.revive();
    hosts.awaitSettled();
    return new Drill.Result(
        KIND,
        begun,
        FINDING,
        electionSeconds,
        secondsSince(revived),
        client.count(),
        client.longestWaitSeconds(),
        sizeBytes,
        release);
  }

  private double secondsSince(long nanos) {
    return (group.time().nanos() - nanos) / 1e9;
  }
}
