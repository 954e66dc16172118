package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.device.ProgramRunner;
import io.backstay.fake.Await;
import io.backstay.fake.Prerequisites;
import io.backstay.platform.Env;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * The continuous backup of a running VM, from the command to the restored disks (rules V19, V21,
 * V25, V26 and V27).
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("vm")
class ContinuousVmIT {
  @TempDir private Path directory;
  private TestVm vm;
  private VmGroup group;

  private void start(String... options) throws Exception {
    Prerequisites.requireTemporal();
    vm = TestVm.start(Files.createDirectory(directory.resolve("vm")));
    group = VmGroup.up(directory, vm, options);
  }

  @AfterEach
  void stop() throws Exception {
    try (var _ = vm;
        var _ = group) {
      if (group != null) System.out.println(group.processes().logs());
    }
  }

  private void addContinuous(String... options) {
    group
        .backstay(
            Stream.concat(
                    Stream.of("vm", "add", "web", "--continuous", "--cut-interval", "2s"),
                    Stream.of(options))
                .toArray(String[]::new))
        .successJson("vm-add");
  }

  @Test
  @Tag("gate")
  void eachMomentIsExactAndCanBeRestoredByItsTime() throws Exception {
    start();
    addContinuous();
    group.awaitContinuousPoint("a0");
    group.awaitContinuousPoint("a0");
    assertThat(group.backstay("status").successJson("status").findValuesAsText("protection"))
        .containsOnly("CONTINUOUS");
    assertThat(group.backstay("policy", "list").json().findValuesAsText("keep"))
        .containsExactly("48 hours, 14 days");
    Await.until(
        "the metric that the alert rules use",
        () ->
            group
                .processes()
                .metrics()
                .lines()
                .anyMatch(line ->
                    line.matches("backstay_vm_continuous\\{group=.*volume=\"web-vda\".*\\} 1.0")));

    group.backstay("vm", "pause", "web").successJson("vm-pause");
    assertThat(vm.hasCycleNodes()).isFalse();
    NavigableMap<Instant, Long> moments = group.verifyMoments(Instant.MIN);
    Map.Entry<Instant, Long> wanted = moments.lowerEntry(moments.lastKey());

    assertThat(List.copyOf(moments.values())).hasSizeGreaterThan(3).isSorted();
    assertThat(restoreCopy("--at", wanted.getKey().toString()))
        .isEqualTo(wanted.getValue())
        .isLessThan(moments.lastEntry().getValue());
    assertThat(vm.errors()).isZero();
  }

  /** Returns the last write in the copy. */
  private long restoreCopy(String... options) throws Exception {
    JsonNode disks =
        group
            .backstay(
                Stream.concat(
                        Stream.of("vm", "restore", "web", "--as", "copy", "--format", "raw"),
                        Stream.of(options))
                    .toArray(String[]::new))
            .successJson("vm-restore")
            .path("disks");
    return vm.lastConsistentWrite(
        Files.readAllBytes(Path.of(disks.path("vda").asText())),
        Files.readAllBytes(Path.of(disks.path("vdb").asText())));
  }

  @Test
  void whatCannotWorkIsRefusedBeforeAnythingIsAdded() throws Exception {
    start();
    Path disk = Files.write(directory.resolve("shared"), new byte[1 << 20]);
    vm.define(
        "cluster",
        "",
        "<disk type='file'><driver type='raw'/><source file='%s'/><target dev='vda'/><shareable/></disk>"
            .formatted(disk));

    assertThat(group.runExpectingError("vm", "add", "cluster", "--continuous"))
        .contains("vda is shared", "--exclude vda");
    assertThat(group.runExpectingError("vm", "add", "web", "--continuous", "--cut-interval", "1s"))
        .contains("at least 2 seconds");
    assertThat(group.runExpectingError("vm", "add", "web", "--continuous", "--standby", "s0"))
        .contains("own host");
    assertThat(group.backstay("status").json().path("volumes")).isEmpty();

    // With --all, neither an unsupported VM nor one with a policy of its own affects the others.
    group.backstay("vm", "add", "cluster", "--schedule", "3650d").successJson("vm-add");
    assertThat(
            group
                .backstay("vm", "add", "--all", "--continuous")
                .successJson("vm-add")
                .path("warnings")
                .toString())
        .contains("cluster cannot be backed up continuously");
    assertThat(group.backstay("policy", "list").json().findValuesAsText("keep"))
        .containsOnlyOnce("48 hours, 14 days");
  }

  @Test
  void aScheduledVmBecomesContinuousAndBackWithItsPointsAndCopies() throws Exception {
    start("--archives", "2");
    group
        .backstay("vm", "add", "web", "--archive", "a0", "--schedule", "3650d", "--copy", "a1")
        .successJson("vm-add");
    Set<Instant> scheduled = group.points("web-vda").keySet();
    JsonNode policies = group.backstay("policy", "list").json();

    addContinuous();
    group.awaitContinuousPoint("a1");
    addContinuous("--schedule", "3650d", "--copy", "a1");
    group.awaitContinuousPoint("a1");
    group.backstay("vm", "add", "web", "--continuous", "no").successJson("vm-add");
    group.backstay("backup", "vm:web").successJson("backup-several");

    assertThat(
            group
                .backstay("run", "show", "hash-backup/web-vda")
                .json()
                .at("/result/bytesCompared")
                .asLong())
        .as("only the changes are read")
        .isBetween(1L, 10L << 20);
    assertThat(group.backstay("policy", "list").json()).isEqualTo(policies);
    assertThat(group.verifyMoments(Instant.MIN).keySet()).containsAll(scheduled);
    assertThat(group.newestPoint("web-vda", "a0").path("proof").asText())
        .isEqualTo("crash-consistent");
  }

  @Test
  void aShutdownIsBackedUpAndThePointsResumeAfterTheStart() throws Throwable {
    start();
    addContinuous();

    vm.switchOff();
    awaitLastWrites();

    // The storage server does not see this run of the VM.
    group.withoutRestarts(() -> {
      group.kill("s0");
      vm.switchOn();
      vm.awaitWrites(20);
      vm.switchOff();
    });
    awaitLastWrites();

    vm.switchOn();
    Instant started = Env.system().now();
    group.awaitContinuousPoint("a0");
    assertThat(group.verifyMoments(started)).hasSizeGreaterThan(1);
  }

  @Test
  void anIdleGuestStaysUpToDateAndDoctorExplainsAPause() throws Exception {
    start();
    addContinuous();
    vm.virsh("suspend", "web");
    Await.until(
        "a report of no writes", () -> group.newestPoint("web-vda", "a0").hasNonNull("quietUntil"));
    assertThat(group.findings()).doesNotContain("vm-continuous-late");

    group.backstay("vm", "pause", "web", "--for", "1h").successJson("vm-pause");
    Await.slowlyUntil("the finding", () -> group.findings().contains("vm-continuous-late"));
    assertThat(group.backstay("doctor").out()).contains("paused until");
    assertThat(group.backstay("check").exitCode()).isOne();
    Set<Instant> points = group.points("web-vda").keySet();

    group.backstay("vm", "resume", "web").successJson("vm-pause");
    Await.until("its end", () -> !group.findings().contains("vm-continuous-late"));
    assertThat(group.points("web-vda").keySet()).isEqualTo(points);
  }

  @Test
  void newDisksAndDefinitionsAreCapturedAndFilesCanBeRestored() throws Exception {
    start();
    addContinuous();
    Path added = Files.write(directory.resolve("vm/third"), new byte[1 << 20]);
    vm.virsh("attach-disk", "web", added.toString(), "sdc", "--targetbus", "usb");
    Await.until(
        "a point of the new disk",
        () -> group.newestPoint("web-sdc", "a0").path("proof").asText().equals("continuous"));
    vm.virsh("desc", "web", "--config", "a new description");
    group.awaitContinuousPoint("a0");
    group.awaitContinuousPoint("a0");

    restoreCopy();
    assertThat(vm.virsh("dumpxml", "copy")).contains("a new description", "copy-sdc");
    Path found = directory.resolve("found");
    group.runForked("file", "get", "web-vdb", "/etc/motd", "--to", found.toString());
    assertThat(found.resolve("motd")).hasContent(TestVm.MESSAGE);
  }

  @Test
  void volumesThatAreUploadedAtDifferentTimesCanBeRestoredTogether() throws Exception {
    start("--archives", "2");
    addContinuous("--archive", "a0");
    group.processes().addDirectoryBucket("offsite", directory);
    List<String> volumes = List.of("web-vda", "web-vdb", "web-definition");
    for (String volume : volumes) {
      group.awaitContinuousPoint("a0");
      group.backstay("replicate", volume, "--to", "offsite").successJson("replicate");
    }
    String time = group.newestPoint("web-vda", "offsite").path("time").asText();
    assertThat(
            group
                .backstay("point", "list", "web-vdb", "--archive", "offsite")
                .json()
                .findValuesAsText("time"))
        .contains(time);

    for (String volume : volumes)
      group
          .backstay("replicate", volume, "--archive", "offsite", "--to", "a1", "--at", time)
          .successJson("replicate");

    assertThat(restoreCopy("--archive", "a1", "--at", time))
        .isEqualTo(group.verifyMoments(Instant.MIN).get(Instant.parse(time)));
  }

  @Test
  void aPauseEndsTheJobOfARunningBackupWhichThenStartsOver() throws Exception {
    start();
    addContinuous();
    Libvirt libvirt = new Libvirt(new ProgramRunner(vm.path()));
    group.runForked("backup", "full", "vm:web", "--rate-limit", "1MiB/s", "--detach");
    while (!libvirt.hasJob("web")) vm.awaitWrites(5);

    group.backstay("vm", "pause", "web").successJson("vm-pause");
    assertThat(libvirt.hasJob("web")).isFalse();
    vm.snapshot();
    Instant resumed = Env.system().now();
    group.backstay("vm", "resume", "web").successJson("vm-pause");

    group.runForked("run", "wait", "for-each-volume/FullBackup/vm:web");
    group.awaitContinuousPoint("a0");
    assertThat(group.verifyMoments(resumed)).hasSizeGreaterThan(1);
    assertThat(vm.errors()).isZero();
  }

  private void awaitLastWrites() throws Exception {
    Await.until(
        "the last backup",
        () ->
            group
                .backstay("vm", "list")
                .json()
                .at("/0/continuous/status/state")
                .asText()
                .equals("INACTIVE"));
    group.backstay("vm", "list").successJson("vm-list");
    assertThat(
            Arrays.mismatch(
                group.read("web-vdb", group.points("web-vdb").lastEntry().getValue()),
                vm.disks().get(1)))
        .as("the first difference")
        .isEqualTo(-1);
  }
}
