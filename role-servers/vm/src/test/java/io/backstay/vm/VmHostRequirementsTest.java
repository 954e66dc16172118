package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A definition from another host must not gain power over this one unnoticed (rule V12). */
class VmHostRequirementsTest {
  private static final String USUAL =
      """
      <domain type='kvm'>
        <name>web</name>
        <description>see http://wiki/web</description>
        <metadata><os:os xmlns:os='http://libosinfo.org/' id='http://debian.org/debian/12'/></metadata>
        <resource><partition>/machine</partition></resource>
        <os>
          <boot dev='hd'/>
          <loader readonly='yes' type='pflash'>/usr/share/OVMF/OVMF_CODE_4M.fd</loader>
          <nvram template='/usr/share/OVMF/OVMF_VARS_4M.fd'>/new/nvram.fd</nvram>
        </os>
        <devices>
          <emulator>/usr/bin/qemu-system-x86_64</emulator>
          <disk type='file'><source file='/new/vda.qcow2'/><target dev='vda'/>
            <backingStore type='network'><source protocol='nbd' name='vda'>
              <host transport='unix' socket='/new/socket'/></source></backingStore></disk>
          <interface type='bridge'><source bridge='br0'/><target dev='vnet0'/></interface>
          <rng model='virtio'><backend model='random'>/dev/urandom</backend></rng>
          <graphics type='vnc' passwd='a/b'/>
          %s
        </devices>
      </domain>
      """;

  private static Set<String> resources(String more) throws IOException {
    return new VmHostRequirements(new VmDefinition(USUAL.formatted(more)))
        .resources(path -> path.startsWith("/new/"));
  }

  @Test
  void aUsualDefinitionNeedsNoApproval() throws Exception {
    assertThat(resources("")).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "<qemu:commandline xmlns:qemu='q'><qemu:arg value='evil'/></qemu:commandline>",
        "<commandline xmlns='q'><arg value='evil'/></commandline>",
        "<emulator>/tmp/evil</emulator>",
        "<emulator><![CDATA[/tmp/evil]]></emulator>",
        "<loader readonly='yes'>/usr/share/../../etc/evil</loader>",
        "<loader readonly='no'>/usr/share/evil</loader>",
        "<nvram>/usr/share/evil</nvram>",
        "<disk type='block' device='cdrom'><source dev='/dev/evil'/></disk>",
        "<disk type='volume' device='cdrom'><source pool='default' volume='evil'/></disk>",
        "<disk type='network' device='cdrom'><source protocol='nbd' name='evil'/></disk>",
        "<serial type='file'><source path='evil'/></serial>",
        "<serial type='tcp'><source host='evil' service='22'/></serial>",
        "<tpm><backend type='passthrough' version='evil'/></tpm>",
        "<rng><backend model='egd' type='tcp'><source host='evil'/></backend></rng>",
        "<filesystem><source name='evil'/></filesystem>",
        "<hostdev type='pci'><source><address domain='evil'/></source></hostdev>",
        "<interface type='direct'><source dev='evil'/></interface>",
        "<rng><backend model='random'>/etc/evil</backend></rng>",
        "<seclabel type='static' model='dac'><label>evil</label></seclabel>"
      })
  void anythingThatReachesIntoTheHostIsShown(String piece) throws Exception {
    assertThat(resources(piece)).singleElement().asString().contains("evil");
  }

  @Test
  void aCopyMayShareOnlyWhatItReads() throws Exception {
    assertThat(resources("<disk type='file' device='cdrom'><source file='/iso'/></disk>"))
        .allMatch(VmHostRequirements::isShareable);
    assertThat(resources("<memory model='nvdimm'><source><path>/pmem</path></source></memory>"))
        .singleElement()
        .matches(resource -> !VmHostRequirements.isShareable(resource));
  }

  @Test
  void aDefinitionThatRefersToANewFileIsNoticed() throws Exception {
    String hostile =
        "</devices><devices><disk><driver type='qcow2'/><source file='/new/sda.iso'/></disk>";

    assertThat(
            new VmHostRequirements(new VmDefinition(USUAL.formatted(hostile)))
                .anyPathMatches("/new/sda.iso"::equals))
        .isTrue();
    assertThat(
            new VmHostRequirements(new VmDefinition(USUAL.formatted("")))
                .anyPathMatches("/new/sda.iso"::equals))
        .isFalse();
  }
}
