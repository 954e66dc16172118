package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.device.ProgramRunner;
import io.backstay.fake.Await;
import io.backstay.fake.Prerequisites;
import io.backstay.fake.SchemaValidator;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * A group backs up a virtual machine that writes continuously, and restores it (rules V1, V2, V3,
 * V5, V8 and V9).
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("vm")
@Tag("gate")
class RunningVmIT {
  @TempDir private Path directory;

  private static long newest(VmGroup group, TestVm vm) throws IOException {
    return vm.lastConsistentWrite(
        group.read("web-vda", group.points("web-vda").lastEntry().getValue()),
        group.read("web-vdb", group.points("web-vdb").lastEntry().getValue()));
  }

  @Test
  void backupsSurviveAKillAndEveryKindOfRestoreWorks() throws Exception {
    Prerequisites.requireTemporal();
    try (TestVm vm = TestVm.start(Files.createDirectory(directory.resolve("vm")));
        VmGroup group = VmGroup.up(directory, vm)) {
      JsonNode added = group.runForked("vm", "add", "web");
      assertThat(SchemaValidator.of("vm-add").violations(added)).isEmpty();
      assertThat(added.path("volumes").toString())
          .isEqualTo("[\"web-vda\",\"web-vdb\",\"web-definition\"]");

      CompletableFuture<LiveGroup.CommandResult> backup =
          CompletableFuture.supplyAsync(
              () -> group.backstay("backup", "full", "web-*", "--rate-limit", "2MiB/s"));
      while (vm.leftoverFiles().isEmpty() && !backup.isDone())
        Env.system().sleep(Duration.ofMillis(100));
      group.kill("s0");
      backup.join().successJson("backup-several");
      long first = newest(group, vm);

      Path noted = directory.resolve("noted");
      group
          .backstay(
              "volume",
              "set",
              "web-vda",
              "--before-cut",
              "echo before >>" + noted,
              "--after-cut",
              "echo after $BACKSTAY_VOLUME >>" + noted)
          .successJson("volume-hooks");
      vm.awaitWrites(20);
      CompletableFuture<LiveGroup.CommandResult> other =
          CompletableFuture.supplyAsync(() -> group.backstay("backup", "hash", "web-vdb"));
      JsonNode compared = group.backstay("backup", "hash", "web-vda").successJson("backup-hash");
      other.join().successJson("backup-hash");
      assertThat(compared.path("bytesCompared").asLong()).isLessThan(10 << 20);
      assertThat(
              group
                  .backstay("point", "list", "web-vda")
                  .successJson("point-list")
                  .get(0)
                  .path("proof"))
          .hasToString("\"crash-consistent\"");
      assertThat(noted).hasContent("before\nafter web-vda\n");
      long second = newest(group, vm);
      assertThat(second).isGreaterThan(first);
      assertThat(vm.leftoverFiles()).isEmpty();

      readsAFile(group);
      // The second backup has no definition; the first backup's definition is still valid.
      restoresAnotherVm(group, vm, second);
      runsBesideTheOriginal(vm);
      startsAnotherVmImmediately(group, vm, directory.resolve("copies"));

      JsonNode listed = group.runForked("vm", "list");
      assertThat(SchemaValidator.of("vm-list").violations(listed)).isEmpty();
      JsonNode web = listed.get(listed.findValuesAsText("name").indexOf("web"));
      assertThat(web.at("/disks/1/volume").asText()).isEqualTo("web-vdb");
      assertThat(web.at("/disks/1/newestRestorable/gid").asLong()).isPositive();
      goesBackInPlace(group, vm, second);
    }
  }

  /** Rule V10. */
  private void readsAFile(VmGroup group) throws Exception {
    ProgramRunner programRunner = new ProgramRunner(System.getenv("PATH"));
    List<String> needed = List.of("mkfs.ext4", "7zz", "nbdfuse", "nbdkit", "fusermount3");
    if (programRunner.missingPrograms(needed).isPresent()
        || !Files.isWritable(Path.of("/dev/fuse"))) return;
    Path found = directory.resolve("found");
    group
        .backstay("file", "get", "web-vdb", "/etc/motd", "--to", found.toString())
        .successJson("file-get");
    assertThat(found.resolve("motd")).hasContent(TestVm.MESSAGE);
  }

  private void restoresAnotherVm(VmGroup group, TestVm vm, long moment) throws Exception {
    Path copies = Files.createDirectory(directory.resolve("copies"));
    // Other users may write here, so the restore must not use this directory for the definition.
    Path ofOthers = Files.createDirectories(copies.resolve(".web-test.definition/of-others"));
    JsonNode copy =
        group
            .backstay("vm", "restore", "web", "--as", "web-test", "--to", copies.toString())
            .successJson("vm-restore");
    assertThat(Instant.parse(copy.path("time").asText()))
        .isEqualTo(group.points("web-vda").lastKey());
    assertThat(
            vm.lastConsistentWrite(
                vm.readRaw(copies.resolve("web-test-vda.qcow2")),
                Files.readAllBytes(copies.resolve("web-test-vdb.img"))))
        .isEqualTo(moment);
    Files.delete(ofOthers);
    Files.delete(ofOthers.getParent());
    try (var files = Files.list(copies)) {
      assertThat(files).hasSize(2);
    }
  }

  private static void runsBesideTheOriginal(TestVm vm) throws Exception {
    vm.virsh("start", "web-test");
    for (String name : new String[] {"web", "web-test"})
      assertThat(vm.virsh("domstate", name)).isEqualTo("running");
    vm.virsh("destroy", "web-test");
  }

  /** The VM's previous disks are left unchanged (rule V6). */
  private void goesBackInPlace(VmGroup group, TestVm vm, long moment) throws Exception {
    assertThat(group.runExpectingError("vm", "restore", "web", "--in-place"))
        .contains("must be shut down");
    vm.switchOff();
    List<byte[]> before = vm.disks();
    JsonNode back =
        group.runForked(
            "vm", "restore", "web", "--in-place", "--to", directory.resolve("copies").toString());
    assertThat(SchemaValidator.of("vm-restore").violations(back)).isEmpty();
    List<byte[]> restored = vm.disks();
    assertThat(vm.lastConsistentWrite(restored.getFirst(), restored.getLast())).isEqualTo(moment);
    vm.virsh("start", "web");
    vm.switchOff();
    vm.virsh("define", back.path("former").asText());
    assertThat(Arrays.deepEquals(vm.disks().toArray(), before.toArray())).isTrue();
  }

  /**
   * The new VM's disks are complete when the command finishes, so the archive is no longer needed.
   */
  private void startsAnotherVmImmediately(VmGroup group, TestVm vm, Path copies) throws Exception {
    Path held = vm.installVirshHook("blockpull", "exit 1");
    group.backstay(
        "vm", "restore", "web", "--as", "now", "--start", "--to", copies.toString(), "--detach");
    Await.until(
        "the start",
        () ->
            group
                .backstay("status")
                .json()
                .path("operations")
                .toString()
                .contains("now is running"));
    for (String server : List.of("s0", "a0", "w0")) group.kill(server);
    // A guest that is switched off before its data has arrived gets that data all the same.
    vm.virsh("destroy", "now");
    CompletableFuture<LiveGroup.CommandResult> repeated =
        CompletableFuture.supplyAsync(() -> group.backstay("run", "wait", "restore-vm/web/s0/now"));
    Await.until("the paused start", () -> vm.isActive("now"));
    Files.delete(held);
    repeated.join().successJson("vm-restore");
    assertThat(vm.virsh("domstate", "now")).isEqualTo("shut off");
    assertThat(copies).isDirectoryNotContaining("glob:**/.backstay-*");
    vm.virsh("start", "now");
    vm.virsh("destroy", "now");
    for (String target : new String[] {"vda", "vdb"})
      vm.assertStandaloneDisk(copies.resolve("now-%s.qcow2".formatted(target)));
  }
}
