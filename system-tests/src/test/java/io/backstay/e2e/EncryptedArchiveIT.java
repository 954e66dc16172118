package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.device.FileDirectory;
import io.backstay.fake.CaseSampler;
import io.backstay.fake.TmpfsDisks;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.space.SpaceReserve;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Rule Z10, with real processes. */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("pool")
class EncryptedArchiveIT {
  private static final int MIB = 1 << 20;
  private static final int MARKER_BYTES = 32;

  @RegisterExtension private final TmpfsDisks mounts = new TmpfsDisks();
  @TempDir private Path directory;
  private final Random random = new Random(CaseSampler.seed());
  private final List<String> markers = new ArrayList<>();
  private final Map<String, byte[]> points = new LinkedHashMap<>();
  private final byte[] guest = new byte[4 * MIB];
  private Path home;
  private Path source;
  private String passphrase;

  @BeforeEach
  void createFiles() throws IOException {
    home = directory.resolve("group");
    source = Files.write(directory.resolve("source"), guest);
    passphrase =
        "--passphrase-file="
            + Files.writeString(directory.resolve("phrase"), "walnut orbit candle fjord");
  }

  @Test
  void theDataDisksRevealNothingButRestoreEveryPointWithThePassphrase() throws Exception {
    List<String> disks = mounts.mount(4, 768);
    Path plainDisk = Path.of(disks.getFirst());
    mountFirstArchive(plainDisk);
    try (LiveGroup group =
        LiveGroup.create(
            home,
            "--encrypt",
            "--archives=2",
            "--erasure-code=2+1",
            "--disks=a1=" + String.join(",", disks.subList(1, 4)))) {
      addVolume(group);
      assertThat(group.runJson("backup", "full", "vol0").error().toString())
          .contains("backstay kit write");
      assertThat(findings(group)).contains("encryption-kit-missing");
      group.runChecked("kit", "write", directory.resolve("kit").toString(), passphrase);
      backUpAndReplicate(group);
      assertThat(findings(group)).doesNotContain("encryption-");
      group.runChecked("down");
      for (String disk : disks) assertThat(markersIn(Path.of(disk))).as(disk).isEmpty();

      for (String archive : List.of("a0", "a1")) assertConverts(group, archive);
      assertAWrongKeyChangesNothing(group, plainDisk);
    }

    Files.move(home, directory.resolve("lost"));
    mountFirstArchive(plainDisk);
    try (LiveGroup group = new LiveGroup(home)) {
      group.runChecked(
          "kit", "restore", disks.getLast() + "/backstay-pool/recovery.kit", passphrase);
      group.runChecked("recover", "run", "--yes");
      for (String archive : List.of("a0", "a1")) assertRestoresEveryPoint(group, archive);
    }
  }

  private void mountFirstArchive(Path disk) throws IOException {
    FileDirectory.openOrCreate(home.resolve("servers"));
    Files.setPosixFilePermissions(disk, PosixFilePermissions.fromString("rwx------"));
    Files.createSymbolicLink(home.resolve("servers/a0"), disk);
  }

  private void assertConverts(LiveGroup group, String archive) {
    Path target = directory.resolve("converted-" + archive);
    group.runChecked(
        "tool", "convert", home + "/configs/" + archive + ".json", "vol0", "--to=" + target);
    assertThat(target.resolve("image-000000.raw"))
        .hasBinaryContent(points.values().iterator().next());
  }

  private void assertAWrongKeyChangesNothing(LiveGroup group, Path disk) throws Exception {
    Map<Path, String> before = contents(disk.resolve("archive"));
    Path key = home.resolve("keys/a0.secret");
    String[] run = {"server", "run", "--config", home + "/configs/a0.json"};
    Files.delete(key);
    assertThat(group.start(run).await().toString()).contains("key is missing");
    Files.copy(home.resolve("keys/a1.secret"), key);
    assertThat(group.start(run).await().toString()).contains("encrypted with another key");
    assertThat(contents(disk.resolve("archive")).equals(before)).isTrue();
  }

  @Test
  void onlyTheUnencryptedOneOfTwoHostsShowsTheGuestsData() throws Exception {
    Path other = directory.resolve("h2");
    try (LiveGroup group = LiveGroup.create(home, "--address=127.0.0.1");
        LiveGroup joined = new LiveGroup(other)) {
      assertThat(group.runJson("up", "--encrypt").error().toString())
          .contains("only a new archive");
      group.runChecked("kit", "write", directory.resolve("kit").toString(), passphrase);
      JsonNode invitation =
          group.runChecked(
              "host", "invite", "h2", "--address=127.0.0.2", "--workers=0", "--encrypt");
      joined.runChecked(
          "join", invitation.path("line").asText(), "--while=" + ProcessHandle.current().pid());
      addVolume(group);
      backUpAndReplicate(group);
      assertRestoresEveryPoint(group, "a1");
      assertThat(findings(group)).contains("encryption-key-exposed/a1");
    }
    assertThat(markersIn(home.resolve("servers/a0"))).isEqualTo(markers);
    assertThat(markersIn(other)).isEmpty();
    RecoveryKit kit =
        RecoveryKit.decrypt(
            Files.readAllBytes(other.resolve("servers/a1/recovery.kit")),
            KitKey.read(home).orElseThrow());
    assertThat(other.resolve("keys/a1.secret")).hasBinaryContent(kit.files().get("keys/a1.secret"));
  }

  private void addVolume(LiveGroup group) {
    group.runChecked("volume", "add", "vol0", "--kind=plain", "--device=" + source, "--archive=a0");
  }

  /** Each backup gets a MiB of incompressible data, whose first bytes are its marker. */
  private void backUpAndReplicate(LiveGroup group) throws IOException {
    for (String kind : List.of("full", "hash", "hash")) {
      byte[] data = new byte[MIB];
      random.nextBytes(data);
      System.arraycopy(data, 0, guest, markers.size() * MIB, MIB);
      markers.add(new String(data, 0, MARKER_BYTES, StandardCharsets.ISO_8859_1));
      Files.write(source, guest);
      points.put(group.runChecked("backup", kind, "vol0").findValue("gid").asText(), guest.clone());
      group.runChecked("replicate", "vol0", "--to=a1", "--archive=a0");
    }
  }

  private void assertRestoresEveryPoint(LiveGroup group, String archive) {
    points.forEach((gid, expected) -> {
      Path target = directory.resolve(archive + "-" + gid);
      String host =
          group.runChecked("status").findParents("name").stream()
              .filter(server -> server.path("name").asText().equals(archive))
              .findFirst()
              .orElseThrow()
              .path("host")
              .asText();
      group.runChecked(
          "restore", "vol0", "--gid=" + gid, "--archive=" + archive, "--to=" + host + ":" + target);
      assertThat(target).hasBinaryContent(expected);
    });
  }

  private static String findings(LiveGroup group) {
    return group.runJson("doctor").json().toString();
  }

  private List<String> markersIn(Path root) throws IOException {
    Collection<String> files = contents(root).values();
    return markers.stream()
        .filter(marker -> files.stream().anyMatch(file -> file.contains(marker)))
        .toList();
  }

  /** Leaves out the space reserves, which are large and never written. */
  private static Map<Path, String> contents(Path root) throws IOException {
    Map<Path, String> contents = new TreeMap<>();
    try (Stream<Path> files = Files.walk(root)) {
      for (Path file : files.filter(Files::isRegularFile).toList())
        if (!file.endsWith(SpaceReserve.FILE))
          contents.put(file, Files.readString(file, StandardCharsets.ISO_8859_1));
    }
    return contents;
  }
}
