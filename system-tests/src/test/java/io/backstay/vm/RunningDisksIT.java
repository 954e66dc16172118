package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.device.Tools;
import io.backstay.host.supervisor.ProcessIdentity;
import io.backstay.host.supervisor.ProcessTable;
import io.backstay.model.VmDisk;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.CannotFreezeException;
import io.backstay.seam.ChangeStamp;
import io.backstay.seam.DeviceFacts;
import io.backstay.seam.Devices;
import io.backstay.seam.FrozenDisk;
import io.backstay.seam.FrozenDisk.Changes;
import io.backstay.seam.FrozenDisk.Consistency;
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
class RunningDisksIT {
  private TestMachine machine;
  private Devices devices;
  private List<String> disks;

  @BeforeAll
  void start(@TempDir Path directory) throws Exception {
    machine = TestMachine.start(directory);
    devices = devices();
    String uuid = machine.virsh("domuuid", "web");
    disks = Stream.of("vda", "vdb").map(target -> new VmDisk(uuid, target).path()).toList();
    machine.awaitWrites(50);
  }

  @AfterAll
  void stop() throws Exception {
    if (machine != null) machine.close();
  }

  private Devices devices() {
    return TestMachine.devices(machine.path(), machine.directory());
  }

  private FrozenDisk freeze(int disk) throws IOException {
    return devices.freeze(disks.get(disk), disks).orElseThrow();
  }

  private static byte[] read(BlockDevice device) throws IOException {
    byte[] all = new byte[(int) device.sizeBytes()];
    for (long at = 0; (at = device.nextData(at)) < all.length; ) {
      int length = (int) Math.min(1 << 20, all.length - at);
      device.read(at, ByteBuffer.wrap(all, (int) at, length));
      at += length;
    }
    return all;
  }

  @Test
  void allDisksOfAMachineAreReadAsOfTheSameMoment() throws Exception {
    FrozenDisk first = freeze(0);
    machine.awaitWrites(50);
    FrozenDisk second = freeze(1);
    assertThat(second.moment()).isEqualTo(first.moment());
    first.device().close(); // simulates a lost connection
    FrozenDisk again = freeze(0);
    assertThat(again.moment()).isEqualTo(first.moment());
    long moment = machine.moment(read(again.device()), read(second.device()));
    again.committed();
    second.committed();
    assertThat(machine.leftFiles()).isEmpty();

    FrozenDisk later = freeze(0);
    assertThat(later.moment()).isNotEqualTo(first.moment());
    assertThat(machine.moment(read(later.device()), read(freeze(1).device())))
        .isGreaterThan(moment);
    later.committed();
    freeze(1).committed();
  }

  /** Rules V3 and V4. */
  @Test
  void onlyRangesThatTheGuestWroteCountAsChanged() throws Exception {
    List<FrozenDisk> before = List.of(freeze(0), freeze(1));
    ChangeStamp earlier = before.getFirst().moment().orElseThrow().stamp();
    List<byte[]> copies = new ArrayList<>();
    for (FrozenDisk disk : before) {
      copies.add(read(disk.device()));
      assertThat(disk.since(new ChangeStamp("VM 0123456789abcdef"))).isEmpty();
    }
    before.forEach(FrozenDisk::committed);
    machine.awaitWrites(100);

    for (int disk = 0; disk < 2; disk++) {
      FrozenDisk now = freeze(disk);
      Changes changes = now.since(earlier).orElseThrow();
      byte[] copy = copies.get(disk);
      int changed = 0;
      for (long at = 0; (at = changes.next(at)) < copy.length; at += 1 << 20) {
        now.device().read(at, ByteBuffer.wrap(copy, (int) at, 1 << 20));
        changed++;
      }
      assertThat(changed).isBetween(2, 9); // the ranges that the guest writes, and the last range
    }
    machine.moment(copies.getFirst(), copies.getLast());
    freeze(0).abandoned();
    freeze(1).abandoned();

    // The failed backup has not discarded the tracked changes.
    assertThat(freeze(0).since(earlier)).isPresent();
    freeze(0).committed();
    freeze(1).committed();
    assertThat(freeze(0).since(earlier)).isEmpty();
    freeze(0).committed();
    freeze(1).committed();
  }

  /** Otherwise a backup would miss what the guest wrote (rule V4). */
  @ParameterizedTest
  @ValueSource(strings = {"clear", "disable", "remove", "remove add"})
  void aModifiedBitmapIsNotUsed(String commands) throws Exception {
    List<FrozenDisk> before = List.of(freeze(0), freeze(1));
    ChangeStamp earlier = before.getFirst().moment().orElseThrow().stamp();
    before.forEach(FrozenDisk::committed);
    Libvirt libvirt = new Libvirt(new Tools(machine.path()));
    String uuid = machine.virsh("domuuid", "web");
    JsonNode first =
        libvirt.qemu(uuid, new QemuCommand("query-block", Map.of())).getFirst().at("/0/inserted");
    for (JsonNode bitmap : first.path("dirty-bitmaps")) {
      Map<String, Object> which =
          Map.of("node", first.path("node-name").asText(), "name", bitmap.path("name").asText());
      for (String command : commands.split(" "))
        libvirt.qemu(uuid, new QemuCommand("block-dirty-bitmap-" + command, which));
    }
    machine.awaitWrites(20);

    List<FrozenDisk> now = List.of(freeze(0), freeze(1));
    List<Boolean> trusted = now.stream().map(disk -> disk.since(earlier).isPresent()).toList();
    now.forEach(FrozenDisk::committed);
    assertThat(trusted)
        .as("the changed bitmap, and that of the other disk")
        .containsExactly(false, true);
  }

  /** QEMU would hang for good (rule V5). */
  @Test
  void theJobIsNotAbortedDuringAHandshake() throws Exception {
    List<FrozenDisk> frozen = List.of(freeze(0), freeze(1));
    String scratch =
        machine.leftFiles().stream()
            .filter(name -> name.endsWith("vda.scratch"))
            .findFirst()
            .orElseThrow();
    Path flag = Files.createFile(machine.directory().resolve(scratch + ".handshake.scratch"));

    CompletableFuture<Void> ending =
        CompletableFuture.runAsync(() -> frozen.forEach(FrozenDisk::abandoned));
    while (machine.leftFiles().stream().anyMatch(name -> name.endsWith(".nbd")))
      machine.awaitWrites(1);
    machine.awaitWrites(50);

    assertThat(machine.virsh("backup-dumpxml", "web")).contains("vda");
    Files.delete(flag);
    ending.join();
    assertThat(machine.leftFiles()).isEmpty();
  }

  /** QEMU would crash when the backup ends (rule V5). */
  @Test
  void disksWithIothreadsAreRefusedOnAnOldQemu() throws Exception {
    Assumptions.assumeTrue(new Libvirt(new Tools(machine.path())).qemuVersion() < 10);
    Path file = Files.write(machine.directory().resolve("threads.img"), new byte[1 << 20]);
    String description =
        """
        <domain type='qemu'><name>threads</name><memory unit='MiB'>32</memory>
          <iothreads>1</iothreads><os><type arch='x86_64' machine='pc'>hvm</type></os>
          <devices><disk type='file' device='disk'><driver name='qemu' type='raw' iothread='1'/>
            <source file='%s'/><target dev='vda' bus='virtio'/></disk></devices>
        </domain>
        """;
    Path xml = machine.directory().resolve("threads.xml");
    machine.virsh("create", Files.writeString(xml, description.formatted(file)).toString());
    try {
      String disk = new VmDisk(machine.virsh("domuuid", "threads"), "vda").path();
      assertThatThrownBy(() -> devices.freeze(disk, List.of(disk)))
          .isInstanceOf(CannotFreezeException.class)
          .hasMessageContaining("iothreads");
    } finally {
      machine.virsh("destroy", "threads");
    }
  }

  /** The VM's start is not delayed, and no earlier state is used afterwards (rules V4 and V5). */
  @Test
  void aMachineThatIsOffCanBeReadAndStarted() throws Exception {
    machine.switchOff();
    List<FrozenDisk> off = List.of(freeze(0), freeze(1));
    ChangeStamp earlier = off.getFirst().moment().orElseThrow().stamp();
    machine.moment(read(off.getFirst().device()), read(off.getLast().device()));
    assertThat(off.getFirst().consistency()).isEqualTo(Consistency.AS_AFTER_A_CRASH);
    assertThat(off.getFirst().since(earlier)).isEmpty();
    off.getFirst().committed();

    machine.switchOn();
    assertThatThrownBy(off.getLast()::consistency).hasMessageContaining("started");
    FrozenDisk running = freeze(1);
    assertThat(running.moment()).isNotEqualTo(off.getFirst().moment());
    assertThat(running.since(earlier)).isEmpty();
    machine.moment(read(freeze(0).device()), read(running.device()));
    running.committed();
    freeze(0).committed();
    machine.awaitWrites(20);
  }

  /**
   * If libvirt wrongly lists a running VM as off, a backup must fail instead of retrying forever.
   */
  @Test
  void aBackupFailsIfADiskChangesWhileItsMachineIsOff() throws Exception {
    machine.switchOff();
    FrozenDisk first = freeze(0);
    String file = machine.machine().disks().getFirst().source().orElseThrow();
    Files.write(Path.of(file), new byte[512], StandardOpenOption.APPEND);

    assertThatThrownBy(() -> freeze(0))
        .isInstanceOf(CannotFreezeException.class)
        .hasMessageContainingAll(file, "lists VM web as shut off");
    first.abandoned();
    machine.switchOn();
    freeze(1).committed();
    freeze(0).committed();
    machine.awaitWrites(20);
  }

  /** The hooks run once for all disks (rule V7). */
  @Test
  void theAdministratorsHooksRunBeforeAndAfterTheMoment() throws Exception {
    Path hooks = Files.createDirectory(machine.directory().resolve("hooks"));
    Path noted = machine.directory().resolve("noted");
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
    first.abandoned();
    second.abandoned();
    devices.forget("web-vdb");
    assertThat(hooks).isEmptyDirectory();
  }

  @Test
  void leftoversOfAKilledServerAreRemoved() throws Exception {
    freeze(0);
    List<ProcessIdentity> guards =
        ProcessTable.ofThisMachine()
            .withArguments(List.of("backstay-guard", disks.getFirst().substring(4, 40)));
    assertThat(guards).isNotEmpty();
    for (ProcessIdentity guard : guards)
      ProcessHandle.of(guard.pid()).ifPresent(ProcessHandle::destroyForcibly);
    devices = devices();
    FrozenDisk disk = freeze(0);
    assertThat(machine.leftFiles()).hasSize(3);
    machine.moment(read(disk.device()), read(freeze(1).device()));
    disk.committed();
    freeze(1).committed();
    assertThat(machine.leftFiles()).isEmpty();
  }

  @Test
  void theSizeIsTheDiskSizeNotTheFileSize() throws Exception {
    DeviceFacts facts = devices.examine(disks.getFirst());
    assertThat(facts.sizeBytes()).isEqualTo(32 << 20);
    assertThat(devices.examine(disks.getFirst().replace("vda", "vdx")).kind())
        .isEqualTo(DeviceFacts.Kind.ABSENT);
  }

  @Test
  void anUnknownMachineIsRefused() {
    String other = new VmDisk("00000000-0000-4000-8000-000000000000", "vda").path();
    assertThatThrownBy(() -> devices.freeze(other, List.of(other)))
        .isInstanceOf(CannotFreezeException.class);
  }
}
