package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.vm.VirtualMachine.Disk;
import io.backstay.vm.VmDefinition.RestoredDisk;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Libvirt's definition of a running VM (rules V6, V8 and V9). */
class VmDefinitionTest {
  private static final Map<String, RestoredDisk> RESTORED =
      Map.of(
          "vda",
          new RestoredDisk(
              Path.of("/srv/new/vda.img"), VmDefinition.DiskFormat.RAW, Optional.empty()));

  private static final String XML =
      """
      <domain type='kvm' id='7'>
        <name>web</name>
        <uuid>be1293b6-bb1d-4feb-912d-2115ec49db1e</uuid>
        <os><nvram>/var/lib/libvirt/qemu/nvram/web_VARS.fd</nvram></os>
        <devices>
          <disk type='file' device='disk'>
            <driver name='qemu' type='qcow2' iothread='1'/>
            <source file='/srv/images/web.snap1' index='5'/>
            <backingStore type='file' index='2'>
              <format type='qcow2'/><source file='/srv/images/web.qcow2'/>
            </backingStore>
            <target dev='vda' bus='virtio'/>
            <alias name='virtio-disk0'/>
          </disk>
          <disk type='block' device='disk'>
            <source dev='/dev/vg0/data' index='1'/><target dev='vdb' bus='virtio'/>
          </disk>
          <disk type='file' device='cdrom'><target dev='sda' bus='sata'/><readonly/></disk>
          <interface type='network'>
            <mac address='52:54:00:aa:bb:cc'/><source network='default'/>
          </interface>
          <channel type='unix'>
            <source mode='bind' path='/run/libvirt/qemu/channel/7-web/org.qemu.guest_agent.0'/>
            <target type='virtio' name='org.qemu.guest_agent.0'/>
          </channel>
          <serial type='file'><source path='/var/log/web.console'/><target port='0'/></serial>
        </devices>
      </domain>
      """;

  @Test
  void onlyWritableDrivesCountAsDisks() throws Exception {
    VirtualMachine vm = VirtualMachine.parse(XML);
    assertThat(vm.isRunning()).isTrue();
    assertThat(vm.hasAgent()).isTrue();
    assertThat(vm.disks()).extracting(Disk::target).containsExactly("vda", "vdb");
    assertThat(vm.disk("vda").orElseThrow().source()).contains("/srv/images/web.snap1");
    assertThat(vm.disk("vda").orElseThrow().hasIoThread()).isTrue();
    assertThat(vm.disk("vdb").orElseThrow().source()).contains("/dev/vg0/data");
  }

  @Test
  void aCopyHasANewIdentityAndNoConnection() throws Exception {
    Path disk = Path.of("/srv/new/test-vda.img");
    VmDefinition copy =
        new VmDefinition(XML)
            .asClone(
                "test",
                Map.of(
                    "vda", new RestoredDisk(disk, VmDefinition.DiskFormat.RAW, Optional.empty())));
    VirtualMachine vm = VirtualMachine.parse(copy.xml());
    assertThat(vm.name()).isEqualTo("test");
    assertThat(vm.disks()).extracting(Disk::target).containsExactly("vda");
    assertThat(vm.disk("vda").orElseThrow().source()).contains(disk.toString());
    assertThat(copy.xml())
        .contains("<link state=\"down\"/>", "type=\"raw\"", "dev=\"sda\"")
        .doesNotContain("be1293b6", "52:54:00", "qcow2", "web_VARS", "7-web", "vg0", "web.console");
  }

  /** The VM gets its previous disks back in the same way. */
  @Test
  void theOriginalWithRestoredDisksIsTheSameVm() throws Exception {
    Path disk = Path.of("/srv/new/web-vda.img");
    VmDefinition restored =
        new VmDefinition(XML)
            .withDisks(
                "web2",
                Map.of(
                    "vda", new RestoredDisk(disk, VmDefinition.DiskFormat.RAW, Optional.empty())),
                Optional.of(new VmDefinition(XML)));
    VirtualMachine vm = VirtualMachine.parse(restored.xml());
    assertThat(vm.name()).isEqualTo("web2");
    assertThat(vm.uuid()).startsWith("be1293b6");
    assertThat(vm.disk("vda").orElseThrow().source()).contains(disk.toString());
    assertThat(vm.disk("vdb").orElseThrow().source()).contains("/dev/vg0/data");
    assertThat(restored.xml()).contains("52:54:00", "web_VARS").doesNotContain("snap1", "<link");
  }

  @Test
  void drivesThatAreNotRestoredAreLeftUnchanged() throws Exception {
    String now =
        XML.replace("/dev/vg0/data", "/dev/vg0/snapshot")
            .replace(
                "<target dev='sda' bus='sata'/><readonly/>",
                "<source file='/new.iso'/><target dev='sdb' bus='sata'/><readonly/>");

    VmDefinition restored =
        new VmDefinition(XML).withDisks("web", RESTORED, Optional.of(new VmDefinition(now)));

    assertThat(restored.xml())
        .contains("/dev/vg0/snapshot", "/new.iso")
        .doesNotContain("/dev/vg0/data", "\"sda\"");
  }

  @Test
  void aVmThatNoLongerExistsGetsOnlyRestoredDisks() throws Exception {
    VmDefinition restored = new VmDefinition(XML).withDisks("web", RESTORED, Optional.empty());

    assertThat(VirtualMachine.parse(restored.xml()).disks())
        .extracting(Disk::target)
        .containsExactly("vda");
  }

  @Test
  void theBackupHasTheDisksOfTheRunningVm() throws Exception {
    VmDefinition running = new VmDefinition(XML.replace("'vdb'", "'vdc'"));

    VmDefinition stored = new VmDefinition(XML).withDrivesOf(running);

    assertThat(VirtualMachine.parse(stored.xml()).disks())
        .extracting(Disk::target)
        .containsExactly("vda", "vdc");
  }

  @Test
  void aRestoredDiskIsAttachedEvenIfTheDefinitionIsOlder() throws Exception {
    VmDefinition copy = new VmDefinition(XML.replace("'vda'", "'vdc'")).asClone("test", RESTORED);

    assertThat(VirtualMachine.parse(copy.xml()).disk("vda").orElseThrow().source())
        .contains("/srv/new/vda.img");
  }

  @Test
  void anEncryptedBackingFileCannotBeReadWhileTheVmIsOff() throws Exception {
    String luks = "<encryption format='luks'><secret type='passphrase' uuid='1'/></encryption>";
    VirtualMachine vm =
        VirtualMachine.parse(
            XML.replace("<format type='qcow2'/>", luks)
                .replace("<target dev='vdb'", luks + "<target dev='vdb'"));

    assertThat(vm.disk("vda").orElseThrow().obstacle()).isPresent();
    assertThat(vm.disk("vdb").orElseThrow().obstacle()).isEmpty();
    assertThat(vm.disk("vdb").orElseThrow().secret()).contains("1");
  }

  /** Rule V9. */
  @Test
  void aCopyCanStartOnTopOfAnExport() throws Exception {
    RestoredDisk disk =
        new RestoredDisk(
            Path.of("/srv/new/test-vda.qcow2"),
            VmDefinition.DiskFormat.QCOW2,
            Optional.of(Path.of("/srv/test-vda")));
    assertThat(new VmDefinition(XML).asClone("test", Map.of("vda", disk)).xml())
        .contains(
            "<source name=\"test-vda\" protocol=\"nbd\"><host socket=\"/srv/test-vda\""
                + " transport=\"unix\"/>");
  }

  /** Rule V17. */
  @Test
  void aRehearsalHasNoNetworkButAScreen() throws Exception {
    assertThat(new VmDefinition(XML).asClone("test", RESTORED).asIsolated().xml())
        .contains("<video>")
        .doesNotContain("<interface");
  }
}
