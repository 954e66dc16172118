package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.device.ProgramRunner;
import io.backstay.host.supervisor.ProcessIdentity;
import io.backstay.host.supervisor.ProcessTable;
import io.backstay.model.VmDisk;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.CannotFreezeException;
import io.backstay.platform.ChangeStamp;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.FrozenDisk;
import io.backstay.platform.FrozenDisk.ChangedExtents;
import io.backstay.platform.FrozenDisk.Consistency;
import io.backstay.vm.Libvirt.QemuCommand;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Rules V1, V5 and V6, with a real virtual machine that writes continuously. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("vm")
class RunningVmDisksIT {
  private TestVm vm;
  private DeviceProvider devices;
  private List<String> disks;

  @BeforeAll
  void start(@TempDir Path directory) throws Exception {
    vm = TestVm.start(directory);
    devices = devices();
    String uuid = vm.virsh("domuuid", "web");
    disks = Stream.of("vda", "vdb").map(target -> new VmDisk(uuid, target).pseudoPath()).toList();
    vm.awaitWrites(50);
  }

  @AfterAll
  void stop() throws Exception {
    if (vm != null) vm.close();
  }

  private DeviceProvider devices() {
    return TestVm.devices(vm.path(), vm.directory());
  }

  private FrozenDisk freeze(int disk) throws IOException {
    return devices.freeze(disks.get(disk), disks).orElseThrow();
  }

  private static byte[] read(BlockDevice device) throws IOException {
    byte[] all = new byte[(int) device.sizeBytes()];
    for (long at = 0; (at = device.nextDataOffset(at)) < all.length; ) {
      int length = (int) Math.min(1 << 20, all.length - at);
      device.read(at, ByteBuffer.wrap(all, (int) at, length));
      at += length;
    }
    return all;
  }

  @Test
  void allDisksOfAVmAreReadAsOfTheSameMoment() throws Exception {
    FrozenDisk first = freeze(0);
    vm.awaitWrites(50);
    FrozenDisk second = freeze(1);
    assertThat(second.freezeInfo()).isEqualTo(first.freezeInfo());
    first.device().close(); // simulates a lost connection
    FrozenDisk again = freeze(0);
    assertThat(again.freezeInfo()).isEqualTo(first.freezeInfo());
    long moment = vm.lastConsistentWrite(read(again.device()), read(second.device()));
    again.onPointCommitted();
    second.onPointCommitted();
    assertThat(vm.leftoverFiles()).isEmpty();

    FrozenDisk later = freeze(0);
    assertThat(later.freezeInfo()).isNotEqualTo(first.freezeInfo());
    assertThat(vm.lastConsistentWrite(read(later.device()), read(freeze(1).device())))
        .isGreaterThan(moment);
    later.onPointCommitted();
    freeze(1).onPointCommitted();
  }

  /** Rules V3 and V4. */
  @Test
  void onlyRangesThatTheGuestWroteCountAsChanged() throws Exception {
    List<FrozenDisk> before = List.of(freeze(0), freeze(1));
    ChangeStamp earlier = before.getFirst().freezeInfo().orElseThrow().stamp();
    List<byte[]> copies = new ArrayList<>();
    for (FrozenDisk disk : before) {
      copies.add(read(disk.device()));
      assertThat(disk.changesSince(new ChangeStamp("VM 0123456789abcdef"))).isEmpty();
    }
    before.forEach(FrozenDisk::onPointCommitted);
    vm.awaitWrites(100);

    for (int disk = 0; disk < 2; disk++) {
      FrozenDisk now = freeze(disk);
      ChangedExtents changes = now.changesSince(earlier).orElseThrow();
      byte[] copy = copies.get(disk);
      int changed = 0;
      for (long at = 0; (at = changes.nextChangedOffset(at)) < copy.length; at += 1 << 20) {
        now.device().read(at, ByteBuffer.wrap(copy, (int) at, 1 << 20));
        changed++;
      }
      assertThat(changed).isBetween(2, 9); // the ranges that the guest writes, and the last range
    }
    vm.lastConsistentWrite(copies.getFirst(), copies.getLast());
    freeze(0).onAbandoned();
    freeze(1).onAbandoned();

    // The failed backup has not discarded the tracked changes.
    assertThat(freeze(0).changesSince(earlier)).isPresent();
    freeze(0).onPointCommitted();
    freeze(1).onPointCommitted();
    assertThat(freeze(0).changesSince(earlier)).isEmpty();
    freeze(0).onPointCommitted();
    freeze(1).onPointCommitted();
  }

  /** Otherwise a backup would miss what the guest wrote (rule V4). */
  @ParameterizedTest
  @ValueSource(strings = {"clear", "disable", "remove", "remove add"})
  void aModifiedBitmapIsNotUsed(String commands) throws Exception {
    List<FrozenDisk> before = List.of(freeze(0), freeze(1));
    ChangeStamp earlier = before.getFirst().freezeInfo().orElseThrow().stamp();
    before.forEach(FrozenDisk::onPointCommitted);
    Libvirt libvirt = new Libvirt(new ProgramRunner(vm.path()));
    String uuid = vm.virsh("domuuid", "web");
    JsonNode first =
        libvirt
            .sendQmp(uuid, new QemuCommand("query-block", Map.of()))
            .getFirst()
            .at("/0/inserted");
    for (JsonNode bitmap : first.path("dirty-bitmaps")) {
      Map<String, Object> which =
          Map.of("node", first.path("node-name").asText(), "name", bitmap.path("name").asText());
      for (String command : commands.split(" "))
        libvirt.sendQmp(uuid, new QemuCommand("block-dirty-bitmap-" + command, which));
    }
    vm.awaitWrites(20);

    List<FrozenDisk> now = List.of(freeze(0), freeze(1));
    List<Boolean> trusted =
        now.stream().map(disk -> disk.changesSince(earlier).isPresent()).toList();
    now.forEach(FrozenDisk::onPointCommitted);
    assertThat(trusted)
        .as("the changed bitmap, and that of the other disk")
        .containsExactly(false, true);
  }

  /** QEMU would hang for good (rule V5). */
  @Test
  void theJobIsNotAbortedDuringAHandshake() throws Exception {
    List<FrozenDisk> frozen = List.of(freeze(0), freeze(1));
    String scratch =
        vm.leftoverFiles().stream()
            .filter(name -> name.endsWith("vda.scratch"))
            .findFirst()
            .orElseThrow();
    Path flag = Files.createFile(vm.directory().resolve(scratch + ".handshake.scratch"));

    CompletableFuture<Void> ending =
        CompletableFuture.runAsync(() -> frozen.forEach(FrozenDisk::onAbandoned));
    while (vm.leftoverFiles().stream().anyMatch(name -> name.endsWith(".nbd"))) vm.awaitWrites(1);
    vm.awaitWrites(50);

    assertThat(vm.virsh("backup-dumpxml", "web")).contains("vda");
    Files.delete(flag);
    ending.join();
    assertThat(vm.leftoverFiles()).isEmpty();
  }

  /** QEMU would crash when the backup ends (rule V5). */
  @Test
  void disksWithIothreadsAreRefusedOnAnOldQemu() throws Exception {
    Assumptions.assumeTrue(new Libvirt(new ProgramRunner(vm.path())).qemuVersion() < 10);
    Path file = Files.write(vm.directory().resolve("threads.img"), new byte[1 << 20]);
    String description =
        """
        <domain type='qemu'><name>threads</name><memory unit='MiB'>32</memory>
          <iothreads>1</iothreads><os><type arch='x86_64' machine='pc'>hvm</type></os>
          <devices><disk type='file' device='disk'><driver name='qemu' type='raw' iothread='1'/>
            <source file='%s'/><target dev='vda' bus='virtio'/></disk></devices>
        </domain>
        """;
    Path xml = vm.directory().resolve("threads.xml");
    vm.virsh("create", Files.writeString(xml, description.formatted(file)).toString());
    try {
      String disk = new VmDisk(vm.virsh("domuuid", "threads"), "vda").pseudoPath();
      assertThatThrownBy(() -> devices.freeze(disk, List.of(disk)))
          .isInstanceOf(CannotFreezeException.class)
          .hasMessageContaining("iothreads");
    } finally {
      vm.virsh("destroy", "threads");
    }
  }

  /** The VM's start is not delayed, and no earlier state is used afterwards (rules V4 and V5). */
  @Test
  void aVmThatIsOffCanBeReadAndStarted() throws Exception {
    vm.switchOff();
    List<FrozenDisk> off = List.of(freeze(0), freeze(1));
    ChangeStamp earlier = off.getFirst().freezeInfo().orElseThrow().stamp();
    vm.lastConsistentWrite(read(off.getFirst().device()), read(off.getLast().device()));
    assertThat(off.getFirst().consistencyAfterRead()).isEqualTo(Consistency.CRASH_CONSISTENT);
    assertThat(off.getFirst().changesSince(earlier)).isEmpty();
    off.getFirst().onPointCommitted();

    vm.switchOn();
    assertThatThrownBy(off.getLast()::consistencyAfterRead).hasMessageContaining("started");
    FrozenDisk running = freeze(1);
    assertThat(running.freezeInfo()).isNotEqualTo(off.getFirst().freezeInfo());
    assertThat(running.changesSince(earlier)).isEmpty();
    vm.lastConsistentWrite(read(freeze(0).device()), read(running.device()));
    running.onPointCommitted();
    freeze(0).onPointCommitted();
    vm.awaitWrites(20);
  }

  /**
   * If libvirt wrongly lists a running VM as off, a backup must fail instead of retrying forever.
   */
  @Test
  void aBackupFailsIfADiskChangesWhileItsVmIsOff() throws Exception {
    vm.switchOff();
    FrozenDisk first = freeze(0);
    String file = vm.vm().disks().getFirst().source().orElseThrow();
    Files.write(Path.of(file), new byte[512], StandardOpenOption.APPEND);

    assertThatThrownBy(() -> freeze(0))
        .isInstanceOf(CannotFreezeException.class)
        .hasMessageContainingAll(file, "lists VM web as shut off");
    first.onAbandoned();
    vm.switchOn();
    freeze(1).onPointCommitted();
    freeze(0).onPointCommitted();
    vm.awaitWrites(20);
  }

  /** The hooks run once for all disks (rule V7). */
  @Test
  void theAdministratorsHooksRunBeforeAndAfterTheMoment() throws Exception {
    Path hooks = Files.createDirectory(vm.directory().resolve("hooks"));
    Path noted = vm.directory().resolve("noted");
    Files.writeString(
        hooks.resolve("web-vdb.json"),
        """
        {"volume": "web-vdb", "device": "%1$s",
          "beforeCut": "echo before >>%2$s", "afterCut": "echo after >>%2$s"}
        """
            .formatted(disks.getLast(), noted));
    FrozenDisk first = freeze(0);
    FrozenDisk second = freeze(1);
    assertThat(Files.readAllLines(noted)).containsExactly("before", "after");
    first.onAbandoned();
    second.onAbandoned();
    devices.removeHostConfig("web-vdb");
    assertThat(hooks).isEmptyDirectory();
  }

  @Test
  void leftoversOfAKilledServerAreRemoved() throws Exception {
    freeze(0);
    List<ProcessIdentity> guards =
        ProcessTable.ofThisHost()
            .findByArguments(List.of("backstay-guard", disks.getFirst().substring(4, 40)));
    assertThat(guards).isNotEmpty();
    for (ProcessIdentity guard : guards)
      ProcessHandle.of(guard.pid()).ifPresent(ProcessHandle::destroyForcibly);
    devices = devices();
    FrozenDisk disk = freeze(0);
    assertThat(vm.leftoverFiles()).hasSize(3);
    vm.lastConsistentWrite(read(disk.device()), read(freeze(1).device()));
    disk.onPointCommitted();
    freeze(1).onPointCommitted();
    assertThat(vm.leftoverFiles()).isEmpty();
  }

  @Test
  void theSizeIsTheDiskSizeNotTheFileSize() throws Exception {
    DeviceInfo info = devices.examine(disks.getFirst());
    assertThat(info.sizeBytes()).isEqualTo(32 << 20);
    assertThat(devices.examine(disks.getFirst().replace("vda", "vdx")).kind())
        .isEqualTo(DeviceInfo.Kind.ABSENT);
  }

  @Test
  void anUnknownVmIsRefused() {
    String other = new VmDisk("00000000-0000-4000-8000-000000000000", "vda").pseudoPath();
    assertThatThrownBy(() -> devices.freeze(other, List.of(other)))
        .isInstanceOf(CannotFreezeException.class);
  }
}
