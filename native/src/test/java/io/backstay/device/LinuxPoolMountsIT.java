package io.backstay.device;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.TmpfsDisks;
import io.backstay.platform.DeviceStack;
import io.backstay.platform.Directory;
import io.backstay.platform.PoolMounts;
import io.backstay.platform.UnusablePathException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Rule Q16. */
class LinuxPoolMountsIT {
  @RegisterExtension final TmpfsDisks disks = new TmpfsDisks();
  @TempDir Path directory;

  private final LinuxPoolMounts mounts = new LinuxPoolMounts(new ProgramRunner(""));

  private void assertRefused(String path, List<String> others, String reason) {
    assertThatThrownBy(() -> mounts.requireBlank(path, others))
        .isInstanceOf(UnusablePathException.class)
        .hasMessageContainingAll(path, reason);
  }

  @Test
  void aDirectoryIsNotADisk() {
    assertRefused(directory.toString(), List.of(), "no file system is mounted");
    assertRefused(directory + "/missing", List.of(), "no file system is mounted");
  }

  @Test
  void onlyInATestGroupDoesADirectoryStandInForADisk() throws IOException {
    String first = Files.createDirectory(directory.resolve("1.test-disk")).toString();
    String second = Files.createDirectory(directory.resolve("2.test-disk")).toString();
    assertRefused(first, List.of(), "no file system is mounted");

    PoolMounts ofTest = mounts.withFakeDisks();
    ofTest.requireBlank(first, List.of(second));
    ofTest.createPoolDirectory(first);
    assertThat(ofTest.openPoolDirectory(first)).isPresent();
    assertThatThrownBy(() -> ofTest.readSmartWarning(first)).hasMessageContaining("no local disk");
    assertThatThrownBy(() -> ofTest.openPoolDirectory(directory.toString()))
        .isInstanceOf(UnusablePathException.class);
  }

  @Test
  void whatIsInThePoolsDirectoryIsRecognizedByAnyName() throws IOException {
    Path pool = Files.createDirectory(directory.resolve(LinuxPoolMounts.DIRECTORY));
    Path link = Files.createSymbolicLink(directory.resolve("link"), pool);
    assertThat(DeviceStackResolver.resolve(pool).containers())
        .as("only the name")
        .doesNotContain(DeviceStack.POOL);
    Files.createFile(pool.resolve("label"));
    for (Path path : List.of(pool, pool.resolve("label"), link.resolve("new/file")))
      assertThat(DeviceStackResolver.resolve(path).containers())
          .as("%s", path)
          .contains(DeviceStack.POOL);
    assertThat(DeviceStackResolver.resolve(directory.resolve("beside")).containers())
        .doesNotContain(DeviceStack.POOL);
  }

  @Test
  void aDiskIsBlankUntilSomethingIsStoredOnIt() throws IOException {
    List<String> paths = disks.mount(2, 1);
    String path = paths.getFirst();
    Files.createDirectory(Path.of(path, "lost+found"));
    assertThat(mounts.openPoolDirectory(path)).isEmpty();

    Directory pool = mounts.createPoolDirectory(path);
    mounts.requireBlank(path, List.of(path, paths.getLast(), directory.toString()));

    pool.writeAtomically("label", new byte[1]);
    assertRefused(path, List.of(), "contains backstay-pool");
    Files.createFile(Path.of(paths.getLast(), ".hidden"));
    assertRefused(paths.getLast(), List.of(), "contains .hidden");
  }

  @Test
  void aSecondMountOrALinkIsTheSameDisk() throws IOException {
    String path = disks.mount(1, 1).getFirst();
    String link = Files.createSymbolicLink(directory.resolve("link"), Path.of(path)).toString();
    assertRefused(path, List.of(TmpfsDisks.hiddenPath(path)), "would fail together");
    assertRefused(link, List.of(path), "would fail together");
  }

  @Test
  void nothingIsWrittenWhileTheDiskIsUnmounted() throws IOException {
    String path = disks.mount(1, 1).getFirst();
    Directory pool = mounts.createPoolDirectory(path);
    pool.writeAtomically("label", new byte[1]);

    disks.remove(path);
    assertThatThrownBy(() -> pool.child("shards")).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> mounts.openPoolDirectory(path))
        .isInstanceOf(UnusablePathException.class);
    assertThatThrownBy(() -> mounts.createPoolDirectory(path))
        .isInstanceOf(UnusablePathException.class);
    assertThat(Path.of(path)).isEmptyDirectory();

    disks.reinsert(path);
    assertThat(mounts.openPoolDirectory(path).orElseThrow().list()).containsExactly("label");
  }

  @Test
  void smartWarnsOfAFailingDiskAndOfBadSectors() throws IOException {
    String sectors =
        """
        {"smart_status": {"passed": true}, "ata_smart_attributes": {"table": [
          {"id": 9, "name": "Power_On_Hours", "raw": {"value": 900, "string": "900"}},
          {"id": 5, "name": "Reallocated_Sector_Ct", "raw": {"value": %1$d, "string": "%1$d"}}]}}
        """;
    assertThat(smart(sectors.formatted(0))).isEmpty();
    assertThat(smart(sectors.formatted(8))).hasValue("SMART of /dev/x: Reallocated_Sector_Ct is 8");
    assertThat(smart("{\"smart_status\": {\"passed\": false}}")).isPresent();
  }

  @Test
  void aDiskThatSmartCannotReadIsNotReportedAsFine() {
    String denied = "{\"smartctl\": {\"messages\": [{\"string\": \"Permission denied\"}]}}";
    assertThatThrownBy(() -> smart(denied)).hasMessage("Permission denied");
    assertThatThrownBy(() -> smart("")).hasMessage("/dev/x reports no health");
    assertThatThrownBy(() -> smart("unknown option")).hasMessageContaining("no JSON");
  }

  private Optional<String> smart(String answer) throws IOException {
    Path program = directory.resolve("smartctl");
    Files.writeString(program, "#!/bin/sh\necho '%s'\nexit 8\n".formatted(answer));
    Files.setPosixFilePermissions(program, PosixFilePermissions.fromString("rwx------"));
    return new SmartctlReader(new ProgramRunner(directory + ":" + System.getenv("PATH")))
        .warning("/dev/x");
  }
}
