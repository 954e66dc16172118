package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.cli.LiveGroup;
import io.backstay.device.ProgramRunner;
import io.backstay.fake.Await;
import io.backstay.fake.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Each part of a volume exists twice: storage, proxy and archive. For each pair of servers, one
 * volume loses its files at both, while its newest write is still at a proxy. One {@code recover
 * run} must recover every byte that some copy still had, and report what is lost (rules P6 and
 * P13).
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("kill")
class LostPairsIT {
  private static final List<String> SERVERS = List.of("s0", "s1", "p0", "p1", "a0", "a1");
  private static final List<String> ARCHIVES = List.of("a0", "a1");
  private static final int MIB = 1 << 20;

  /** This volume loses the storage's files and, at the primary archive, only the diffs. */
  private static final String DIFFS = "s0-s1-diffs";

  private final ProgramRunner programRunner = new ProgramRunner(System.getenv("PATH"));
  @AutoClose private LiveGroup group;
  private Path directory;

  /** Each volume is named after the servers at which it loses its files. */
  static List<String> volumes() {
    List<String> volumes = new ArrayList<>(List.of(DIFFS));
    for (int i = 0; i < SERVERS.size(); i++)
      for (String second : SERVERS.subList(i + 1, SERVERS.size()))
        volumes.add(SERVERS.get(i) + "-" + second);
    return volumes;
  }

  @BeforeAll
  void lose(@TempDir Path given) throws Exception {
    Prerequisites.requirePrograms("qemu-io");
    directory = given;
    group =
        LiveGroup.create(
            directory.resolve("g"), "--storages", "2", "--proxies", "2", "--archives", "2");
    for (String volume : volumes()) {
      group.runChecked(
          "volume",
          "add",
          volume,
          "--kind",
          "logged",
          "--size",
          "4M",
          "--server",
          "s0",
          "--archive",
          "a0,a1",
          "--proxy",
          "p0,p1");
      group.runChecked("backup", "full", volume);
      group.runChecked("volume", "standby", "add", volume, "--server", "s1");
      write(volume, 1);
      group.runChecked("snapshot", "take", volume, "--label", "first");
    }
    write(DIFFS, 2);
    for (String volume : volumes())
      Await.until(
          "the snapshot at a1",
          () -> group.backstay("point", "list", volume, "--archive", "a1").out().contains("first"));
    group.runChecked("snapshot", "take", DIFFS);
    Await.until(
        "both archives have all diffs",
        () ->
            group.runChecked("volume", "show", DIFFS).findValuesAsText("behindDiffs").stream()
                .allMatch("0"::equals));
    for (String archive : ARCHIVES) LiveGroup.signal("STOP", group.pid(archive));
    for (String volume : volumes()) if (!volume.equals(DIFFS)) write(volume, 2);
    Await.until(
        "the proxy has the writes",
        () ->
            group.backstay("status").json().findValuesAsText("unsentBytes").stream()
                    .filter("0"::equals)
                    .count()
                == volumes().size());
    List<Long> processes = SERVERS.stream().map(group::pid).toList();
    for (long process : processes) LiveGroup.signal("STOP", process);
    for (String volume : volumes()) for (String part : volume.split("-")) removeFiles(volume, part);
    for (long process : processes) LiveGroup.signal("KILL", process);
    group.runChecked("up");
  }

  private void write(String volume, int number) throws Exception {
    for (String storage : List.of("s0", "s1"))
      programRunner.run(
          "qemu-io",
          "-f",
          "raw",
          "-c",
          "write -P %d %dM 1M".formatted(number, number),
          uri(volume, storage));
  }

  private String uri(String volume, String storage) {
    return "nbd+unix:///%s?socket=%s/servers/%s/nbd/%1$s.sock"
        .formatted(volume, group.directory(), storage);
  }

  private void removeFiles(String volume, String part) throws IOException {
    String role =
        Map.of('s', "storage", 'p', "proxy", 'a', "archive", 'd', "archive").get(part.charAt(0));
    Path files =
        group
            .directory()
            .resolve(
                "servers/%s/%s/volumes/%s"
                    .formatted(part.equals("diffs") ? "a0" : part, role, volume));
    if (part.equals("diffs")) files = files.resolve("diffs");
    // The second proxy has no files for a volume as long as the first one is working.
    if (!part.equals("p1") || Files.exists(files))
      Files.move(files, directory.resolve(volume + "." + part));
  }

  private static byte[] after(int writes) {
    byte[] content = new byte[4 * MIB];
    for (int number = 1; number <= writes; number++)
      Arrays.fill(content, number * MIB, (number + 1) * MIB, (byte) number);
    return content;
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("volumes")
  void oneRunRecoversEverythingThatACopyHad(String volume) throws Exception {
    boolean losesHistory = volume.equals("a0-a1");

    LiveGroup.CommandResult recovery =
        group.backstay("recover", "run", volume, "--yes", "--max-wait", "2m");

    // Findings about this host, such as a disk that other programs fill, do not count.
    LiveGroup.CommandResult doctor = group.backstay("doctor", volume);
    assertThat(recovery.json().path("proven").asBoolean(true)).as("%s", recovery).isTrue();
    assertThat(recovery.exitCode()).as("%s%n%s", recovery, doctor).isIn(0, 10);
    assertThat(doctor.json().findValuesAsText("volume"))
        .as("%s%n%s", recovery, doctor)
        .doesNotContain(volume);
    String current = group.runChecked("volume", "show", volume).at("/volume/nbdUri").asText();
    Path served = directory.resolve(volume + ".served");
    programRunner.run("qemu-img", "convert", "-f", "raw", current, served.toString());
    assertThat(served).hasBinaryContent(after(2));
    group.runChecked("snapshot", "take", volume, "--label", "last");
    for (String archive : ARCHIVES) {
      Await.until(
          "the snapshot at " + archive,
          () ->
              group.backstay("point", "list", volume, "--archive", archive).out().contains("last"));
      assertThat(restored(volume, archive, "last")).hasBinaryContent(after(2));
      if (!losesHistory) assertThat(restored(volume, archive, "first")).hasBinaryContent(after(1));
    }
    String lost = recovery.json().path("lost").toString();
    assertThat(lost.contains("all earlier points")).as(lost).isEqualTo(losesHistory);
    assertThat(lost.contains("writes after")).as(lost).isEqualTo(volume.startsWith("s0-s1"));
    assertThat(lost.contains("starts out empty")).as(lost).isEqualTo(volume.startsWith("s"));
    if (volume.matches("p1-a.")) assertThat(lost).isEmpty();
  }

  private Path restored(String volume, String archive, String label) {
    Path file = directory.resolve("%s.%s.%s".formatted(volume, archive, label));
    group.runChecked(
        "restore", volume, "--archive", archive, "--label", label, "--to", file.toString());
    return file;
  }
}
