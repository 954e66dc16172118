package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.CaseSampler;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * A group on four hosts, installed from the package, and an operator on a fifth. Each host loses
 * power, the network between each pair of hosts is cut, hosts are upgraded, and two hosts are lost
 * with their disks. Clients write continuously, and all flushed data is compared. Prints the times
 * for the table in docs/recovering-hosts.md.
 */
@Tag("hosts")
@Timeout(value = 45, unit = TimeUnit.MINUTES)
class LostHostsIT {
  private static final List<String> HOSTS = List.of("h1", "h2", "h3", "h4");
  private static final String OPERATORS = "h5";
  private static final Duration CUT = Duration.ofSeconds(15);
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);
  private static final Duration REPAIRED_MAX = Duration.ofMinutes(8);
  private static final String WRITE_PASSPHRASE = "echo 'a long passphrase' >pass";

  private final Random random = new Random(CaseSampler.seed());
  private final List<HostVolume> volumes = new ArrayList<>();
  @TempDir private Path scratch;
  private RealHosts hosts;

  private interface Phase {
    void run() throws IOException, InterruptedException;
  }

  private static void timed(String what, Phase phase) throws IOException, InterruptedException {
    long begun = Env.system().nanoTime();
    phase.run();
    System.out.printf("| %s | %d s |%n", what, (Env.system().nanoTime() - begun) / 1_000_000_000);
  }

  /** Rules N3, N8 and N11. */
  @Test
  void everyFlushedByteSurvivesEachLoss() throws Exception {
    try (RealHosts all = RealHosts.fresh(scratch, "h1", "h2", "h3", "h4", OPERATORS)) {
      hosts = all;
      hosts.copyPackage("h1", "h2", "h3", "h4", OPERATORS);
      timed("from apt install to the first restorable point", this::install);
      String all3 = "--storages 1 --proxies 1 --archives 1 --location datacenter=north";
      timed("a second host joins", () -> join("h2", all3));
      join("h3", all3);
      join("h4", "--location datacenter=south");
      hosts.succeed("h1", List.of("backstay volume delete vol0 --yes"));
      volumes.add(HostVolume.add(hosts, "vol1", "h1", "s0", "a1", "a3"));
      volumes.add(HostVolume.add(hosts, "vol2", "h2", "s1", "a2", "a3"));
      volumes.add(HostVolume.add(hosts, "vol3", "h3", "s2", "a0", "a3"));

      for (String host : HOSTS.reversed()) timed(host + " loses its power", () -> restart(host));
      timed("the network is cut between each two hosts", this::cutEach);
      timed("the hosts are upgraded one after the other", this::upgrade);
      for (HostVolume volume : volumes) volume.assertPointsAreWhatWasWritten(random);

      timed("h2 is lost with its disk", () -> replace(volumes.get(1)));
      addOperator();
      timed("h1 is lost with its disk", () -> takeOver(volumes.get(0)));
      asOperator(
          "backstay --dir /alice verify vol2",
          "backstay --dir /alice doctor",
          "backstay --dir /alice backup vol3",
          "backstay --dir /alice repair start vol3");
    } finally {
      volumes.forEach(HostVolume::close);
    }
  }

  private void install() throws IOException, InterruptedException {
    hosts.succeed(
        "h1",
        List.of(
            "apt-get install --yes --no-install-recommends /backstay.deb",
            "backstay up --gateways 0 --address h1 --location datacenter=north",
            "backstay volume add vol0 --size 16M",
            "backstay backup full vol0"));
  }

  private void join(String host, String servers) throws IOException, InterruptedException {
    String line =
        hosts.succeed(
            "h1",
            List.of(
                "test -e pass || { %s; backstay kit write kit --passphrase-file pass >&2; }"
                    .formatted(WRITE_PASSPHRASE),
                "backstay host invite %s %s".formatted(host, servers)));
    hosts.succeed(
        host,
        List.of(
            "apt-get install --yes --no-install-recommends /backstay.deb",
            "echo %s | backstay join -".formatted(line.strip())));
  }

  private void addOperator() throws IOException, InterruptedException {
    hosts.succeed(
        "h1", List.of("backstay group operator add alice --to /alice", "tar -C / -cf /keys alice"));
    Files.copy(hosts.pathOn("h1", "/keys"), hosts.pathOn(OPERATORS, "/keys"));
    asOperator(
        "apt-get install --yes --no-install-recommends /backstay.deb",
        "tar -C / -xf /keys",
        "backstay --dir /alice status");
  }

  private void asOperator(String... lines) throws IOException, InterruptedException {
    hosts.succeed(OPERATORS, List.of(lines));
  }

  /** No command is needed: the group starts when the host boots. */
  private void restart(String host) throws IOException, InterruptedException {
    hosts.succeed("kill", host);
    Instant powerLoss = Env.system().now();
    hosts.succeed("up", host);
    awaitHealthy("h1");
    int index = HOSTS.indexOf(host);
    if (index < volumes.size()) volumes.get(index).assertFirstPointAfter(powerLoss);
  }

  private void awaitHealthy(String host) throws IOException, InterruptedException {
    long end = Env.system().nanoTime() + REPAIRED_MAX.toNanos();
    while (true) {
      RealHosts.CommandResult commandResult = hosts.run(host, "backstay doctor");
      if (commandResult.exit() == 0) break;
      assertThat(Env.system().nanoTime()).as("%s", commandResult).isLessThan(end);
      Env.system().sleep(POLL_INTERVAL);
    }
    for (HostVolume volume : volumes) volume.awaitProtected();
  }

  private void cutEach() throws IOException, InterruptedException {
    for (int i = 0; i < HOSTS.size(); i++)
      for (int k = i + 1; k < HOSTS.size(); k++) {
        hosts.succeed("cut", HOSTS.get(i), HOSTS.get(k));
        Env.system().sleep(CUT);
        hosts.succeed("join", HOSTS.get(i), HOSTS.get(k));
      }
    awaitHealthy("h1");
  }

  /** The later version is the same program with a different build id (rule N12). */
  private void upgrade() throws IOException, InterruptedException {
    String upgrade = "backstay host upgrade --yes";
    String build = "/usr/lib/backstay/.app/current/build";
    String install = "cp -n %1$s /former; echo 11111111 >%1$s".formatted(build);
    assertThat(hosts.run("h2", install, upgrade).err())
        .contains("the catalog's host, h1, is running a different version");
    hosts.succeed("h4", List.of("backstay down"));
    assertThat(hosts.run("h1", install, upgrade).err()).contains("a3 on h4 does not answer");
    hosts.succeed("h4", List.of("backstay up"));
    awaitHealthy("h4");
    for (String host : List.of("h1", "h2")) hosts.succeed(host, List.of(upgrade));
    assertThat(hosts.run("h1", "backstay host upgrade --finish").err())
        .contains("on h3", "on h4")
        .doesNotContain("on h2");
    awaitHealthy("h1");

    for (String host : List.of("h2", "h1")) // back to the previous version
    hosts.succeed(host, List.of("cp /former " + build, "backstay server restart --yes"));
    assertThat(hosts.succeed("h1", List.of("backstay -o json server list")))
        .doesNotContain("11111111");
    awaitHealthy("h1");
  }

  /** A new host takes the name of the lost one. */
  private void replace(HostVolume lost) throws IOException, InterruptedException {
    Instant at = lose("h2", lost);
    hosts.succeed("up", "h2");
    hosts.copyPackage("h2");
    join("h2", "");
    hosts.succeed("h1", List.of("backstay recover run --yes"));
    missing(lost.assertRecovered(at, "h1"));
  }

  /** The first host has the catalog, the keys and Temporal. */
  private void takeOver(HostVolume lost) throws IOException, InterruptedException {
    Instant at = lose("h1", lost);
    hosts.succeed(
        "h2",
        List.of(
            WRITE_PASSPHRASE,
            "backstay kit restore --passphrase-file pass",
            "backstay recover run --yes"));
    missing(lost.assertRecovered(at, "h2"));
  }

  private Instant lose(String host, HostVolume itsVolume) throws IOException, InterruptedException {
    hosts.succeed("wipe", host);
    itsVolume.close();
    return Env.system().now();
  }

  private static void missing(Duration newest) {
    System.out.printf("writes of the last %d ms are missing%n", newest.toMillis());
  }
}
