package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.fake.CaseSampler;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Catalog nodes on three hosts, and the volumes and an operator on a fourth, all installed from the
 * package. Each fault strikes while a client writes, a backup and a restore are running, another
 * run is being cancelled, and a schedule is about to be due. Nobody repairs anything. Prints the
 * times for the table in docs/recovering-hosts.md.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Execution(ExecutionMode.SAME_THREAD)
@Tag("hosts")
class AnyHostDiesIT {
  private static final List<String> NODES = List.of("h1", "h2", "h3");
  private static final String DATA = "h4";
  private static final List<String> ALL = List.of("h1", "h2", "h3", DATA);
  private static final String INSTALL =
      "apt-get install --yes --no-install-recommends /backstay.deb";
  private static final String WRITE_PASSPHRASE = "echo 'a long passphrase' >pass";
  private static final String NOTIFIED = "/var/lib/backstay/told";
  private static final Duration AWAIT_MAX = Duration.ofMinutes(5);

  /** Time for starting the runs of a trial. */
  private static final Duration LEAD = Duration.ofSeconds(20);

  private final Env env = Env.system();
  private final List<String> acknowledged = new ArrayList<>();
  private RealHosts hosts;
  private HostVolume written;
  private int trials;

  private interface Phase {
    void run() throws IOException, InterruptedException;
  }

  private interface Fault {
    void on(String host) throws IOException, InterruptedException;
  }

  private interface Condition {
    boolean holds() throws IOException, InterruptedException;
  }

  @BeforeAll
  void install(@TempDir Path scratch) throws Exception {
    hosts = RealHosts.fresh(scratch, ALL.toArray(String[]::new));

    hosts.copyPackage(ALL.toArray(String[]::new));
    on(
        "h1",
        INSTALL,
        "backstay up --gateways 0 --address h1",
        WRITE_PASSPHRASE,
        "backstay kit write kit --passphrase-file pass");
    join("h2", "--archives 0 --workers 1");
    join("h3", "--archives 0 --workers 1");
    join(DATA, "--storages 1 --proxies 1 --archives 1");
    on("h1", "backstay group operator add alice --to /alice", "tar -C / -cf /keys alice");
    Files.copy(hosts.pathOn("h1", "/keys"), hosts.pathOn(DATA, "/keys"));
    on(DATA, "tar -C / -xf /keys");
    written = HostVolume.add(hosts, "written", DATA, "s1", "a1");
    for (String volume : List.of("still", "changed", "cancelled", "scheduled")) {
      on(DATA, fill(volume), "chown backstay /srv/" + volume);
      asOperator(
          "volume add %1$s --kind plain --data /srv/%1$s --server s1 --archive a1"
              .formatted(volume));
      asOperator("backup full " + volume);
    }
    timed("catalog add, killed again and again", () -> killedUntilDone("h1", "catalog add h2 h3"));
    // 'catalog add' rewrites certificates as root. Servers must still own them to renew them.
    for (String host : NODES)
      assertThat(on(host, "find /var/lib/backstay/group/certs -name '[cw]*.crt' ! -user backstay"))
          .isEmpty();
    for (String host : NODES)
      on(host, "backstay notify set --command '(cat; echo) >>%s'".formatted(NOTIFIED));
    awaitHealthy();
  }

  private static String fill(String volume) {
    return "dd if=/dev/urandom of=/srv/%s bs=1M count=16 conv=notrunc status=none"
        .formatted(volume);
  }

  private void join(String host, String servers) throws IOException, InterruptedException {
    String line = on("h1", "backstay host invite %s %s".formatted(host, servers));
    on(host, INSTALL, "echo %s | backstay join -".formatted(line.strip()));
  }

  @AfterAll
  void stop() throws Exception {
    if (written != null) written.close();
    if (hosts != null) hosts.close();
  }

  @Test
  @Order(1)
  void eachHostLosesPower() throws Exception {
    for (String host : NODES)
      outage(
          "loses power",
          host,
          victim -> hosts.succeed("kill", victim),
          victim -> hosts.succeed("up", victim));
  }

  @Test
  @Order(2)
  void aHostFreezesAndWakesUp() throws Exception {
    for (String host : withRoles())
      outage(
          "freezes",
          host,
          victim -> hosts.succeed("freeze", victim),
          victim -> hosts.succeed("thaw", victim));
  }

  @Test
  @Order(3)
  void aHostIsCutOff() throws Exception {
    for (String host : withRoles()) outage("is cut off", host, from("cut"), from("join"));
  }

  @Test
  @Order(4)
  void aHostCannotConnectToTheOthers() throws Exception {
    for (String host : withRoles()) outage("cannot connect", host, from("block"), from("join"));
  }

  @Test
  @Order(5)
  void theOthersCannotConnectToAHost() throws Exception {
    for (String host : withRoles()) outage("accepts no connections", host, to("block"), to("join"));
  }

  @Test
  @Order(6)
  void aHostBootsWithAWrongClock() throws Exception {
    for (String host : withRoles())
      trial(
          "has a wrong clock",
          host,
          victim -> reboot(victim, "+1h"),
          victim -> {
            await("a finding about the clock", () -> findingKinds().contains("clock-skewed"));
            awaitNotification(victim, cause -> cause.contains("the clock of " + victim));
          },
          victim -> reboot(victim, "+0"));
  }

  /** The host is back before anyone is notified, with an older Raft log and Temporal database. */
  @Test
  @Order(7)
  void aHostIsRolledBackToASnapshot() throws Exception {
    for (String host : withRoles()) {
      hosts.succeed("snapshot", host);
      awaitHealthy();
      trial(
          "is rolled back",
          host,
          victim -> {
            hosts.succeed("rollback", victim);
            hosts.succeed("up", victim);
          },
          _ -> {},
          _ -> {});
    }
  }

  /** Rule C15. */
  @Test
  @Order(8)
  void twoNodesAreLostAndTheRecoveryIsKilledAgainAndAgain() throws Exception {
    acknowledge("before-two");
    assertThat(hosts.run("h1", "backstay catalog recover --lost h2,h3 --yes").err())
        .contains("the catalog works");
    hosts.succeed("kill", "h2", "h3");
    await("the leader to step down", () -> hosts.run("h1", "backstay catalog status").exit() == 8);
    assertThat(operator("schedule add minority --run snapshot --volumes written --every 7d").exit())
        .isNotZero();

    timed(
        "two nodes are lost, and the recovery is killed again and again",
        () -> killedUntilDone("h1", "catalog recover --lost h2,h3 --yes"));
    asOperator("snapshot take written");
    hosts.succeed("up", "h2", "h3");
    await("the hosts to boot", () -> hosts.run("h1", "backstay catalog add h2 h3").exit() == 0);
    awaitHealthy();
    assertNothingIsLost();
  }

  /** Rule C16. */
  @Test
  @Order(9)
  void allThreeNodesAreLost() throws Exception {
    acknowledge("before-three");
    await(
        "a copy of the change",
        () ->
            on(DATA, "grep -rla before-three /var/lib/backstay/group/servers || true")
                .contains("catalog"));
    hosts.succeed("wipe", "h1", "h2", "h3");
    timed(
        "all three nodes are lost",
        () ->
            on(
                DATA,
                WRITE_PASSPHRASE,
                "backstay kit restore --passphrase-file pass",
                "backstay snapshot take written"));
    assertThat(
            Cbor.jsonMapper()
                .readTree(on(DATA, "backstay -o json schedule list"))
                .findValuesAsText("schedule"))
        .containsExactlyInAnyOrderElementsOf(acknowledged);
    on(DATA, "backstay restore still --to /srv/last", "cmp /srv/still /srv/last");
  }

  /** The active host and the leader's host. They are the ones whose loss interrupts anything. */
  private Set<String> withRoles() throws IOException, InterruptedException {
    JsonNode status = asOperator("catalog status");
    return new LinkedHashSet<>(List.of(status.path("activeHost").asText(), leadersHost(status)));
  }

  private static String leadersHost(JsonNode status) {
    for (JsonNode node : status.path("nodes"))
      if (node.path("name").equals(status.path("leader"))) return node.path("host").asText();
    throw new AssertionError(status);
  }

  private Fault from(String verb) {
    return host -> {
      for (String other : ALL) if (!other.equals(host)) hosts.succeed(verb, host, other);
    };
  }

  private Fault to(String verb) {
    return host -> {
      for (String other : ALL) if (!other.equals(host)) hosts.succeed(verb, other, host);
    };
  }

  private void reboot(String host, String clock) throws IOException, InterruptedException {
    hosts.succeed("clock", host, clock);
    hosts.succeed("kill", host);
    hosts.succeed("up", host);
  }

  private void outage(String what, String host, Fault begin, Fault end)
      throws IOException, InterruptedException {
    for (String node : NODES) on(node, "rm -f " + NOTIFIED);
    // Ignore the warning about single copies, which a host sends when it takes over notifications.
    Fault notified = victim -> awaitNotification(victim, cause -> !cause.contains("only copy"));
    trial(what, host, begin, notified, end);
  }

  private void trial(String what, String host, Fault begin, Fault meanwhile, Fault end)
      throws IOException, InterruptedException {
    JsonNode before = asOperator("catalog status");
    String schedule = "due-" + ++trials;
    on(DATA, fill("scheduled"));
    int points = scheduledPoints();
    Instant due = env.now().plus(LEAD).plusSeconds(60).truncatedTo(ChronoUnit.MINUTES);
    acknowledge(
        schedule,
        "--run backup-hash --volumes scheduled --time-zone UTC --at "
            + LocalTime.ofInstant(due, ZoneOffset.UTC));
    env.sleep(Duration.between(env.now(), due.minus(LEAD)));
    startRuns();

    long begun = env.nanoTime();
    begin.on(host);
    try {
      // The leader answers only after a majority has confirmed it.
      asOperator("catalog export /srv/export-" + trials);
      long answered = env.nanoTime();
      acknowledge("during-" + trials);
      asOperator("snapshot take written");
      System.out.printf(
          "| %s%s%s %s | catalog after %d s | run after %d s |%n",
          host,
          host.equals(leadersHost(before)) ? ", leading," : "",
          host.equals(before.path("activeHost").asText()) ? " active," : "",
          what,
          seconds(answered - begun),
          seconds(env.nanoTime() - begun));
      awaitRuns();
      // Count restore points, because a failover erases Temporal's record of finished runs.
      await("the run of " + schedule, () -> scheduledPoints() > points);
      assertRestores("scheduled");
      meanwhile.on(host);
    } finally {
      end.on(host);
    }
    awaitHealthy();
    assertNothingIsLost();
  }

  /** The commands keep waiting in the background, and write their exit codes to files. */
  private void startRuns() throws IOException, InterruptedException {
    String waiting =
        "(set +e; backstay --dir /alice -o json %2$s --rate-limit 400KiB/s; echo $? >/srv/%1$s.exit) &>/srv/%1$s.out &";
    on(
        DATA,
        "rm -f /srv/*.exit /srv/*.restored",
        fill("changed"),
        fill("cancelled"),
        waiting.formatted("backup", "backup hash changed"),
        waiting.formatted("restore", "restore still --to h4:/srv/still.restored"));
    String slow =
        asOperator("backup hash cancelled --rate-limit 10KiB/s --detach")
            .path("workflowId")
            .asText();
    await(
        "the runs to start",
        () ->
            asOperator("run list --open")
                .findValuesAsText("volume")
                .containsAll(List.of("changed", "still")));
    asOperator("run cancel --detach " + slow);
  }

  private void awaitRuns() throws IOException, InterruptedException {
    for (String run : List.of("backup", "restore")) {
      Path exit = hosts.pathOn(DATA, "/srv/%s.exit".formatted(run));
      await("the " + run, () -> Files.exists(exit) && Files.size(exit) > 0);
      // The command cannot learn the result of a run that finished just before a failover. The
      // comparisons below still check that the run succeeded.
      String output = on(DATA, "cat /srv/%s.out".formatted(run));
      if (Files.readString(exit).equals("0\n")) continue;
      JsonNode error = Cbor.jsonMapper().readTree(output.lines().toList().getLast()).path("error");
      assertThat(error.path("code").asText()).as(output).isEqualTo("outcome-unknown");
    }
    on(DATA, "cmp /srv/still /srv/still.restored");
    assertRestores("changed");
  }

  private void assertRestores(String volume) throws IOException, InterruptedException {
    asOperator("restore %1$s --to h4:/srv/%1$s.restored".formatted(volume));
    on(DATA, "cmp /srv/%1$s /srv/%1$s.restored".formatted(volume));
  }

  private void acknowledge(String schedule) throws IOException, InterruptedException {
    acknowledge(schedule, "--run snapshot --volumes written --every 7d");
  }

  private void acknowledge(String schedule, String options)
      throws IOException, InterruptedException {
    asOperator("schedule add %s %s".formatted(schedule, options));
    acknowledged.add(schedule);
  }

  private int scheduledPoints() throws IOException, InterruptedException {
    return asOperator("point list scheduled").size();
  }

  private void awaitNotification(String victim, Predicate<String> isExpectedCause)
      throws IOException, InterruptedException {
    await(
        "a notification about " + victim,
        () -> {
          for (String host : NODES) {
            // A host without power has no files to read.
            if (host.equals(victim) && !hosts.isUp(host)) continue;
            Path notified = hosts.pathOn(host, NOTIFIED);
            if (Files.exists(notified)
                && Files.readAllLines(notified).stream()
                    .filter(line -> line.startsWith("Cause:"))
                    .anyMatch(isExpectedCause)) return true;
          }
          return false;
        });
  }

  /** {@code doctor} also compares the nodes' states at the same index. */
  private void awaitHealthy() throws IOException, InterruptedException {
    await("three healthy nodes", () -> operator("catalog status").exit() == 0);
    // The volumes have no second copy here.
    await("a healthy group", () -> findingKinds().stream().allMatch("copies-not-spread"::equals));
  }

  private List<String> findingKinds() throws IOException, InterruptedException {
    return Cbor.jsonMapper()
        .readTree(operator("-o json doctor").out())
        .get("findings")
        .findValuesAsText("kind");
  }

  private void assertNothingIsLost() throws IOException, InterruptedException {
    assertThat(asOperator("schedule list").findValuesAsText("schedule"))
        .containsExactlyInAnyOrderElementsOf(acknowledged);
    // The cancelled run would need half an hour.
    await(
        "the cancelled run to be gone",
        () -> !asOperator("run list --open").findValuesAsText("volume").contains("cancelled"));
    written.awaitProtected();
    written.assertPointsAreWhatWasWritten(new Random(CaseSampler.seed()));
    for (String host : NODES)
      System.out.printf(
          "the node on %s used at most %s",
          host,
          on(
              host,
              "awk '/VmHWM/ { print int($2 / 1024), \"MiB\" }' /proc/$(pgrep -f 'server [r]un.*/c[0-9]')/status || true"));
  }

  /** Kills each attempt a little later than the last, so that every step is interrupted. */
  private void killedUntilDone(String host, String command)
      throws IOException, InterruptedException {
    for (double seconds = 1; ; seconds *= 1.3) {
      RealHosts.CommandResult commandResult =
          hosts.run(
              host, "timeout --foreground -s KILL %.1f backstay %s".formatted(seconds, command));
      if (commandResult.exit() == 137) continue;
      // The last attempt may have been killed after its final step.
      if (commandResult.exit() != 0)
        assertThat(commandResult.err()).as("%s", commandResult).contains("the catalog works");
      return;
    }
  }

  private String on(String host, String... lines) throws IOException, InterruptedException {
    return hosts.succeed(host, List.of(lines));
  }

  private RealHosts.CommandResult operator(String command)
      throws IOException, InterruptedException {
    return hosts.run(DATA, "backstay --dir /alice " + command);
  }

  private JsonNode asOperator(String command) throws IOException, InterruptedException {
    return Cbor.jsonMapper().readTree(on(DATA, "backstay --dir /alice -o json " + command));
  }

  private void await(String what, Condition condition) throws IOException, InterruptedException {
    long end = env.nanoTime() + AWAIT_MAX.toNanos();
    while (!condition.holds()) {
      if (env.nanoTime() - end > 0)
        throw new AssertionError("no sign of %s%n%s".formatted(what, operator("doctor")));
      env.sleep(Duration.ofSeconds(1));
    }
  }

  private void timed(String what, Phase phase) throws IOException, InterruptedException {
    long begun = env.nanoTime();
    phase.run();
    System.out.printf("| %s | %d s |%n", what, seconds(env.nanoTime() - begun));
  }

  private static long seconds(long nanos) {
    return Duration.ofNanos(nanos).toSeconds();
  }
}
