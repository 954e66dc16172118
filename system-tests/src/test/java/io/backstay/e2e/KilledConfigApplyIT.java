package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.cli.LiveGroup;
import io.backstay.fake.FreePorts;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Rule CF2: {@code config apply} is killed in each step, and repeated. */
@Tag("kill")
@Timeout(value = 30, unit = TimeUnit.MINUTES)
class KilledConfigApplyIT {
  private static final String FILE =
      """
      passphraseFile: %1$s/pass
      hosts:
        h1: {storages: [s0, s1], proxies: [p0], archives: [a0, a1], location: {rack: r1}}
      servers:
        s0: {nbdListen: "127.0.0.1:%2$d"}
      buckets:
        usb: {url: %1$s/usb}
      volumes:
        old:
          size: 32M
          archives: [a0, a1]
          cutInterval: 2s
          share: false
          beforeCut: sync
          retention: {a1: {keepDaily: 7}, usb: {keepLast: 3}}
        raid: {size: 16M, storage: s0, standbys: {s1: {}}, archives: [a0], replicas: [a1]}
        disk: {kind: plain, device: %1$s/disk.img, storage: s1, archives: [a1, a0]}
      policies:
        changed: {volumes: [old], every: 300d, keep: 30d, copies: [usb]}
        added: {volumes: [disk, raid], every: 300d, keep: 14d}
      schedules:
        check: {run: verify, volumes: ["*"], every: 300d}
      notifications:
        log: {command: cat}
      """;

  /** From a step that takes milliseconds to one that starts servers. */
  private static final List<Integer> DELAYS_MILLIS = List.of(0, 30, 150, 600);

  @TempDir private Path directory;

  @Test
  void theGroupMatchesTheFileAndIsHealthy() throws Exception {
    try (LiveGroup group = LiveGroup.create(directory.resolve("group"))) {
      group.runChecked("volume", "add", "old", "--size", "16M");
      for (String policy : List.of("changed", "pruned"))
        group.runChecked(
            "policy", "add", policy, "--volumes", "old", "--every", "365d", "--keep", "60d");
      int port = FreePorts.next();
      Files.writeString(directory.resolve("pass"), "walnut orbit candle fjord");
      Files.createDirectory(directory.resolve("usb"));
      Files.write(directory.resolve("disk.img"), new byte[1 << 20]);
      String file =
          Files.writeString(directory.resolve("group.yaml"), FILE.formatted(directory, port))
              .toString();

      // To add servers, config apply restarts the supervisor. Kill it in the middle of that.
      for (String progress : List.of("supervisor stopped", "starting the supervisor"))
        assertThat(killAfter(progress, group, file, 0)).isTrue();
      int kills = 0;
      while (killAfter("[1/", group, file, DELAYS_MILLIS.get(kills % DELAYS_MILLIS.size()))) {
        kills++;
        // A killed command may have stopped a server or the supervisor.
        group.pollUntil(
            "all servers", () -> group.run("config", "export").exitCode(), exit -> exit == 0);
      }

      System.out.println(kills + " kills");
      assertThat(kills).isGreaterThan(8);
      group.runChecked("config", "diff", file, "--prune");
      new Socket("127.0.0.1", port).close();
      assertThat(group.runChecked("schedule", "list").findValuesAsText("schedule"))
          .noneMatch(name -> name.startsWith("pruned"))
          .contains("changed-keep-usb", "added-keep-a1");
      group.runChecked("backup", "disk");
      group.awaitFindings(
          "only copies in one rack", kinds -> kinds.stream().allMatch("copies-not-spread"::equals));
      for (String volume : List.of("old", "raid", "disk"))
        group.runChecked("verify", volume, "--archive", "a1");
    }
  }

  /**
   * Kills the command once it has printed this progress. Returns false if it ended before it could
   * be killed.
   */
  private static boolean killAfter(String progress, LiveGroup group, String file, int delayMillis)
      throws Exception {
    LiveGroup.RunningCommand apply = group.start("config", "apply", file, "--prune", "--yes");
    while (apply.process().isAlive() && !Files.readString(apply.err()).contains(progress))
      group.env().sleep(Duration.ofMillis(2));
    if (apply.process().waitFor(delayMillis, TimeUnit.MILLISECONDS)) {
      apply.await().successJson("config-apply");
      return false;
    }
    apply.process().destroyForcibly().waitFor();
    System.out.print(Files.readString(apply.err()));
    return true;
  }
}
