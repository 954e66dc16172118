package io.backstay.proof;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.cli.LiveGroup;
import io.backstay.cli.harness.ThreeHosts;
import io.backstay.host.LocalGroup;
import io.backstay.model.OperationKind;
import io.backstay.seam.Time;
import io.backstay.twin.Prerequisites;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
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

  private final Time time = Time.system();
  private final List<Long> epochs = new ArrayList<>();

  @Test
  void oneCallOutlastsEachElectionAndNoEpochIsGivenTwice(@TempDir Path scratch) throws Exception {
    Prerequisites.requireTemporal();
    try (LiveGroup first = new LiveGroup(scratch.resolve("group"))) {
      ThreeHosts hosts = ThreeHosts.start(first, System.out::println);
      try (LocalGroup local = LocalGroup.at(first.directory())) {
        Servers servers = local.connection().servers(local.running());
        List<Long> killed = new ArrayList<>();
        List<Long> frozen = new ArrayList<>();
        for (int death = 0; death < DEATHS / 2; death++) {
          String leader = hosts.awaitSettled();
          change(servers, time.nanos());
          long begun = time.nanos();
          hosts.kill(leader);
          killed.add(change(servers, begun));
          hosts.revive();

          long pid = hosts.process(hosts.awaitSettled()).pid();
          change(servers, time.nanos());
          LiveGroup.signal("STOP", pid);
          try {
            frozen.add(change(servers, time.nanos()));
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
  private long change(Servers servers, long begunNanos) throws Exception {
    String run = "run-" + epochs.size();
    Reply reply =
        servers.call(
            Servers.CATALOG,
            new Command.Reserve(
                "vol0", OperationKind.ADD_VOLUME, run, run, "hash", Optional.empty()));
    long millis = Duration.ofNanos(time.nanos() - begunNanos).toMillis();
    assertThat(reply).isInstanceOf(Reply.Reserved.class);
    epochs.add(((Reply.Reserved) reply).reservation().epoch());
    servers.tell(Servers.CATALOG, new Command.Release("vol0", epochs.getLast()));
    return millis;
  }

  private static void print(String deaths, List<Long> millis) {
    List<Long> sorted = millis.stream().sorted().toList();
    System.out.printf(
        "| %s | median %d ms | worst %d ms |%n",
        deaths, sorted.get(sorted.size() / 2), sorted.getLast());
  }
}
