package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.fake.CaseSampler;
import io.backstay.fake.Prerequisites;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/**
 * Invariant 1 with real processes (rules L1 to L4): clients use a logged volume while its storage
 * gets SIGKILL repeatedly. They reconnect and lose no write. CI kills it three times, {@code
 * -Psoak} twenty times.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("kill")
class KilledStorageIT {
  private static final int KILLS = CaseSampler.isSoak() ? 20 : 3;
  private static final String POSTGRES =
      "setpriv --reuid postgres --regid postgres --clear-groups ";

  private Path directory;
  @AutoClose private LiveGroup group;

  @BeforeAll
  void start(@TempDir Path made) throws IOException, InterruptedException {
    Prerequisites.requirePrograms("nbdkit", "nbdfuse", "fio");
    directory = made;
    group = LiveGroup.create(directory.resolve("group"));
  }

  /** Serves a new volume, and returns its address. */
  private String volume(String name, String size) throws IOException, InterruptedException {
    group.runChecked("volume", "add", name, "--kind", "logged", "--size", size);
    return show(name).path("nbdUri").asText();
  }

  /** Kills the storage several times, waiting each time until it serves the volume again. */
  private void killAgainAndAgain(String volume) throws IOException, InterruptedException {
    for (int i = 0; i < KILLS; i++) {
      group.killAndAwaitNext("s0");
      while (!show(volume).hasNonNull("nbdUri")) Env.system().sleep(LiveGroup.QUERY_INTERVAL);
      // Let clients write for as long as a JVM needs to start, before the next kill.
      group.start("volume", "list").await();
    }
  }

  /** A client that connects while the volume is not served fails immediately. */
  private void awaitWrites(String volume) throws IOException, InterruptedException {
    while (show(volume).at("/log/usedBytes").asLong() == 0)
      Env.system().sleep(LiveGroup.QUERY_INTERVAL);
  }

  private JsonNode show(String volume) throws IOException, InterruptedException {
    return group.runChecked("volume", "show", volume).path("volume");
  }

  @Test
  void aWritingClientSurvivesAllKills() throws Exception {
    Path own = Files.createDirectory(directory.resolve("writes"));
    try (NbdDisk disk = NbdDisk.reconnecting(own, volume("writes", "1G"))) {
      Process writes =
          fio(own, disk, "--rw=randwrite", "--fsync=32", "--do_verify=0", "--loops=1000");
      awaitWrites("writes");
      killAgainAndAgain("writes");
      assertThat(writes.isAlive())
          .as("it survived all kills: %s", Files.readString(own.resolve("fio.txt")))
          .isTrue();
      writes.destroy();
      writes.waitFor();
    }
  }

  @Test
  void everyAcknowledgedWriteIsReadBack() throws Exception {
    Path own = Files.createDirectory(directory.resolve("fio"));
    try (NbdDisk disk = NbdDisk.reconnecting(own, volume("fio", "1G"))) {
      Process whole = fio(own, disk, "--rw=randwrite", "--do_verify=1");
      awaitWrites("fio");
      killAgainAndAgain("fio");
      assertThat(whole.waitFor()).as(Files.readString(own.resolve("fio.txt"))).isZero();
    }
  }

  private static Process fio(Path own, NbdDisk disk, String... more) throws IOException {
    List<String> line =
        new ArrayList<>(
            List.of(
                "fio",
                "--name=v",
                "--ioengine=nbd",
                "--uri=" + disk.uri(),
                "--bs=4k",
                "--iodepth=8",
                "--size=64m",
                "--verify=crc32c",
                "--verify_fatal=1",
                "--verify_state_save=0"));
    line.addAll(List.of(more));
    return new ProcessBuilder(line)
        .directory(own.toFile())
        .redirectErrorStream(true)
        .redirectOutput(own.resolve("fio.txt").toFile())
        .start();
  }

  @Test
  void aDatabaseSeesNothingButPauses() throws Exception {
    Prerequisites.requirePrograms("setpriv", "losetup", "pgbench");
    Prerequisites.requireRoot();
    String uri = volume("pg", "2G");
    Path own = Files.createDirectory(directory.resolve("pg"));
    NbdDisk.shellOutput("chmod a+rx %s %s".formatted(directory, own));
    String bin = NbdDisk.shellOutput("ls -d /usr/lib/postgresql/*/bin | tail -1").strip() + "/";
    try (NbdDisk disk = NbdDisk.reconnecting(own, uri)) {
      String loop = disk.attach();
      Path mounted = Files.createDirectory(own.resolve("mounted"));
      NbdDisk.shellOutput("mkfs.ext4 -q %s && mount %s %s".formatted(loop, loop, mounted));
      Path data = mounted.resolve("data");
      NbdDisk.shellOutput("install -d -o postgres -g postgres -m 700 " + data);
      String connect = " -h %s postgres".formatted(data);
      NbdDisk.shellOutput(POSTGRES + bin + "initdb -A trust -D " + data);
      String options = "-k %s -c listen_addresses=".formatted(data);
      NbdDisk.shellOutput(
          POSTGRES
              + bin
              + "pg_ctl -w -D %s -o '%s' -l %s start".formatted(data, options, data + "/log"));
      NbdDisk.shellOutput(POSTGRES + bin + "pgbench -i -s 2" + connect);

      Process bench =
          new ProcessBuilder(
                  "bash", "-c", "exec " + POSTGRES + bin + "pgbench -n -c 4 -T 100000" + connect)
              .directory(own.toFile())
              .redirectErrorStream(true)
              .redirectOutput(own.resolve("pgbench.txt").toFile())
              .start();
      killAgainAndAgain("pg");
      assertThat(bench.isAlive())
          .as("no client saw an error: %s", Files.readString(own.resolve("pgbench.txt")))
          .isTrue();
      bench.destroy();
      bench.waitFor();

      String sums =
          NbdDisk.shellOutput(
              POSTGRES
                  + bin
                  + "psql -At -c 'select count(*) from (select sum(abalance) s from"
                  + " pgbench_accounts union select sum(bbalance) from pgbench_branches union"
                  + " select sum(tbalance) from pgbench_tellers union select sum(delta) from"
                  + " pgbench_history) x'"
                  + connect);
      assertThat(sums.strip()).as("all four sums are one").isEqualTo("1");
      long pid = Long.parseLong(Files.readAllLines(data.resolve("postmaster.pid")).getFirst());
      ProcessHandle server = ProcessHandle.of(pid).orElseThrow();
      NbdDisk.shellOutput(POSTGRES + bin + "pg_ctl -w -D %s -m fast stop".formatted(data));
      // pg_ctl returns before the server has exited and released the file system.
      server.onExit().join();
      NbdDisk.shellOutput("umount " + mounted);
      assertThat(NbdDisk.shellOutput("e2fsck -fn " + loop)).contains("Pass 5");
    }
  }
}
