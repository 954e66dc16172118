package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Three hosts, installed from the package, where commands are run on the wrong host or
 * concurrently. Reports must be accurate on each host (rules N3, N7, N8 and N11).
 */
@Tag("hosts")
class HostMistakesIT {
  private static final String GROUP = "/var/lib/backstay/group";
  private static final String TAKE_OVER = "backstay kit restore --passphrase-file /pass";

  @TempDir private Path scratch;
  private RealHosts hosts;

  @Test
  @Timeout(value = 30, unit = TimeUnit.MINUTES)
  void mistakesAreHarmlessAndReportsAreAccurate() throws Exception {
    try (RealHosts all = RealHosts.fresh(scratch, "h1", "h2", "h3")) {
      hosts = all;
      hosts.copyPackage("h1", "h2", "h3");
      for (String host : List.of("h1", "h2", "h3"))
        on(host, "dpkg -i /backstay.deb", "echo 'a long passphrase' >/pass");
      theFirstHostGetsItsNameWithItsAddress();
      anInvitationOnTheWrongHostChangesNothing();
      on("h1", "backstay replicate vol --to a1");
      Assertions.assertAll(
          this::answersNameTheirHost,
          this::aJoinedHostSeesAMissingSource,
          this::aPolicyCoversEveryCopy,
          this::aFullArchiveIsCritical,
          this::serversRunAgainAfterAReinstallation,
          this::aJoinedHostKnowsWhatItHasWhileTheFirstIsOff,
          () -> aReturnedHostGetsItsSourceBack(onlyOneHostTakesOver()));
    }
  }

  private String on(String host, String... lines) throws IOException, InterruptedException {
    return hosts.succeed(host, List.of(lines));
  }

  private RealHosts.CommandResult run(String host, String line) {
    try {
      return hosts.run(host, line);
    } catch (IOException | InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  private void theFirstHostGetsItsNameWithItsAddress() throws Exception {
    on(
        "h1",
        "backstay up --gateways 0",
        "head -c 16M /dev/urandom >/vol.img",
        "backstay volume add vol --kind plain --device /vol.img",
        "backstay down",
        "backstay up --address h1",
        "backstay backup full vol",
        "backstay restore vol --to h1:/back.img",
        "cmp /vol.img /back.img",
        "backstay kit write /kit --passphrase-file /pass");
  }

  private void anInvitationOnTheWrongHostChangesNothing() throws Exception {
    on("h2", "backstay join " + on("h1", "backstay host invite h2").strip());
    String line = on("h1", "backstay host invite h3").strip();
    String before = on("h2", "cat %s/group.json".formatted(GROUP));

    assertThat(run("h2", "backstay join " + line).err())
        .contains("the invitation is for another host");

    assertThat(on("h2", "cat %s/group.json".formatted(GROUP))).isEqualTo(before);
    on("h3", "backstay join " + line);
    assertThat(run("h3", "backstay kit write /kit --passphrase-file /pass").err())
        .contains("stored only on the first host");
  }

  private void answersNameTheirHost() throws Exception {

    assertThat(
            on(
                "h1",
                "backstay export open vol --archive a1 --name e",
                "backstay export close vol e"))
        .contains("on host h2");
    assertThat(run("h2", "backstay run list").err())
        .contains("no operator key", "ssh h1")
        .doesNotContain("not answer");
  }

  private void aJoinedHostSeesAMissingSource() throws Exception {
    on("h1", "mv /vol.img /away.img");
    try {
      Await.until(
          "h2 reports it", () -> run("h2", "backstay doctor").out().contains("vol: storage-lost"));
    } finally {
      on("h1", "mv /away.img /vol.img");
    }
  }

  private void aPolicyCoversEveryCopy() throws Exception {
    assertThat(on("h1", "backstay policy add p --volumes vol --every 1d --keep 14d 2>&1"))
        .contains("a1 keeps points according to the shared policy");

    assertThat(on("h1", "backstay retention apply vol --archive a1 --dry-run"))
        .doesNotContain("no policy", "no retention policy");
    assertThat(run("h1", "backstay doctor").out()).doesNotContain("schedule-", "retention-");
    on("h1", "backstay policy remove p");
  }

  private void aFullArchiveIsCritical() throws Exception {
    String archive = GROUP + "/servers/a2";
    on(
        "h3",
        "backstay down",
        "mv %1$s /a2 && mkdir %1$s".formatted(archive),
        "mount -t tmpfs -o size=$(($(du -sm /a2 | cut -f1) + 120))m,mode=700 tmpfs " + archive,
        "cp -a /a2/. " + archive,
        "backstay up",
        // The archive shrank its reserve file at startup. Shrink the disk, to leave 120 MiB free.
        "mount -o remount,size=$(($(du -sm %1$s | cut -f1) + 120))m %1$s".formatted(archive));
    on(
        "h1",
        "truncate -s 160M /big.img",
        "backstay volume add big --kind plain --device /big.img --archive a2",
        "backstay backup full big",
        "head -c 160M /dev/urandom | dd of=/big.img conv=notrunc,fsync bs=1M iflag=fullblock",
        "backstay backup hash big --detach");

    Await.until("check is critical", () -> run("h1", "backstay check big").exit() == 2);

    assertThat(run("h2", "backstay check big").out()).contains("a2 on h3", "no space left");
    assertThat(run("h2", "backstay doctor").out())
        .containsOnlyOnce("disk-full")
        .contains("hash-backup of big");
    on("h3", "mount -o remount,size=900m " + archive);
    on(
        "h1",
        "backstay run wait hash-backup/big",
        "backstay check big",
        "backstay volume delete big --yes");
  }

  private void serversRunAgainAfterAReinstallation() throws Exception {
    on("h3", "dpkg -r backstay", "dpkg -i /backstay.deb", "pgrep -f configs/[a]2.json");
  }

  private void aJoinedHostKnowsWhatItHasWhileTheFirstIsOff() throws Exception {
    on(
        "h1",
        "head -c 4M /dev/urandom >/late.img",
        "backstay volume add late --kind plain --device /late.img --archive a0",
        "backstay backup full late");
    on("h2", "backstay volume list");
    on("h1", "backstay replicate late --to a1");
    String copy =
        "tr -cd a-z0-9 <%s/servers/a1/catalog-copy | grep -o replicas | wc -l".formatted(GROUP);
    Await.until(
        "the copy of a1 has both replicas", () -> run("h2", copy).out().strip().equals("2"));
    hosts.succeed("kill", "h1");

    String doctor = run("h2", "backstay doctor").out();

    assertThat(doctor)
        .containsOnlyOnce("-unreachable")
        .contains("none of the servers on host h1 is responding")
        .containsOnlyOnce("vol: take over")
        .doesNotContain("no other", "ssh h1 backstay restore");
    assertThat(run("h2", "backstay status").out()).doesNotContainPattern("(?m)^temporal .* UP ");
  }

  /** Returns the host that has taken over. */
  private String onlyOneHostTakesOver() throws Exception {
    var other = CompletableFuture.supplyAsync(() -> run("h3", TAKE_OVER));
    List<RealHosts.CommandResult> answers = List.of(run("h2", TAKE_OVER), other.join());

    assertThat(answers)
        .extracting(RealHosts.CommandResult::exit)
        .as("%s", answers)
        .containsExactlyInAnyOrder(0, 4);
    String winner = answers.getFirst().exit() == 0 ? "h2" : "h3";
    String loser = winner.equals("h2") ? "h3" : "h2";
    assertThat(run(loser, TAKE_OVER).exit()).as("later").isEqualTo(4);
    RealHosts.CommandResult recovery = run(winner, "backstay recover run --yes");
    assertThat(recovery.exit()).as("%s", recovery).isIn(0, 10);
    assertThat(run(loser, "backstay doctor").out())
        .doesNotContain("history-diverged", "server-cloned", "catalog-");
    return winner;
  }

  private void aReturnedHostGetsItsSourceBack(String first) throws Exception {
    hosts.succeed("up", "h1");
    assertThat(run("h1", "backstay up").err())
        .contains("another host has taken over", "host invite h1 --storages 1");
    String line = on(first, "backstay host invite h1 --storages 1").strip();
    on(
        "h1",
        "mv %1$s %1$s.old".formatted(GROUP),
        "backstay join " + line,
        "head -c 1M /dev/urandom | dd of=/vol.img conv=notrunc");

    assertThat(run("h1", "backstay doctor").out())
        .contains("vol: source-moved", "volume set vol --device h1:/vol.img");
    on(
        first,
        "backstay volume set vol --device h1:/vol.img",
        "backstay volume set late --device %s:/late.img".formatted(first),
        "backstay backup hash vol",
        "backstay restore vol --to h1:/again.img");

    on("h1", "cmp /vol.img /again.img");
    // Both archives are on one host now if h2 won the race, and doctor rightly says so.
    assertThat(run(first, "backstay doctor").out())
        .doesNotContainPattern("(vol|late): (?!copies-not-spread)");
    on(first, "backstay volume delete vol --yes");
    assertThat(run(first, "backstay doctor").out()).doesNotContain("volume-unknown");
  }
}
