package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.cli.LiveGroup;
import io.backstay.cli.harness.ThreeHostGroup;
import io.backstay.fake.Prerequisites;
import io.backstay.host.LocalGroup;
import io.backstay.model.OperationKind;
import io.backstay.platform.Env;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Measures the time from the leader's death to the next acknowledged change, for
 * docs/reference/benchmarks.md. Every other leader is frozen instead of killed: like a host without
 * power, it closes no connections.
 */
@Tag("kill")
class LeaderDeathIT {
  private static final int DEATHS = 50;

  private final Env env = Env.system();
  private final List<Long> epochs = new ArrayList<>();

  @Test
  void oneCallOutlastsEachElectionAndNoEpochIsIssuedTwice(@TempDir Path scratch) throws Exception {
    Prerequisites.requireTemporal();
    try (LiveGroup first = new LiveGroup(scratch.resolve("group"));
        ThreeHostGroup hosts = ThreeHostGroup.start(first, System.out::println)) {
      try (LocalGroup local = LocalGroup.of(first.directory())) {
        ServerRpc servers = local.connection().serverRpc(local.requireRunning());
        List<Long> killed = new ArrayList<>();
        List<Long> frozen = new ArrayList<>();
        for (int death = 0; death < DEATHS / 2; death++) {
          String leader = hosts.awaitHealthyLeader();
          change(servers, env.nanoTime());
          long begun = env.nanoTime();
          hosts.killServerAndKeepDown(leader);
          killed.add(change(servers, begun));
          hosts.allowKilledToRestart();

          long pid = hosts.serverProcess(hosts.awaitHealthyLeader()).pid();
          change(servers, env.nanoTime());
          LiveGroup.signal("STOP", pid);
          try {
            frozen.add(change(servers, env.nanoTime()));
          } finally {
            LiveGroup.signal("CONT", pid);
          }
        }
        print("killed", killed);
        print("frozen", frozen);
        killed.addAll(frozen);
        print("all", killed);
      }
    }
    assertThat(epochs).isSorted().doesNotHaveDuplicates();
  }

  /** Takes and releases a reservation. Returns the milliseconds until it was granted. */
  private long change(ServerRpc servers, long begunNanos) throws Exception {
    String run = "run-" + epochs.size();
    Reply reply =
        servers.call(
            ServerRpc.CATALOG,
            new Command.ReserveVolume(
                "vol0", OperationKind.ADD_VOLUME, run, run, "hash", Optional.empty()));
    long millis = Duration.ofNanos(env.nanoTime() - begunNanos).toMillis();
    assertThat(reply).isInstanceOf(Reply.Reserved.class);
    epochs.add(((Reply.Reserved) reply).reservation().epoch());
    servers.callExpectingSuccess(
        ServerRpc.CATALOG, new Command.ReleaseReservation("vol0", epochs.getLast()));
    return millis;
  }

  private static void print(String deaths, List<Long> millis) {
    List<Long> sorted = millis.stream().sorted().toList();
    System.out.printf(
        "| %s | median %d ms | worst %d ms |%n",
        deaths, sorted.get(sorted.size() / 2), sorted.getLast());
  }
}
