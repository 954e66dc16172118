package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Rule V12: libvirt must not read a stored definition differently from us. */
class VmDefinitionSchemaTest {
  private static VmDefinition rebuilt(String devices) throws IOException {
    return VmDefinitionSchema.sanitize(
        new VmDefinition(
            "<domain><name>web</name><devices>%s</devices></domain>".formatted(devices)));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "<emulator><a>/tmp/evil</a></emulator>",
        "<emulator>/usr/bin/qemu-system-x86_64<a>/../../../tmp/evil</a></emulator>",
        "<emulator>/usr/bin/qemu-system-x86_64</emulator><emulator>/usr/bin/kvm</emulator>",
        "</devices><devices>",
        "<disk><source file='/a'/><source file='/b'/><target dev='vda'/></disk>",
        "<disk><target dev='vda'/></disk><disk><target dev='vda'/></disk>",
        "<disk><source xmlns:x='x' x:file='evil'/><target dev='vda'/></disk>"
      })
  void anAmbiguousDefinitionIsRefused(String devices) {
    assertThatThrownBy(() -> rebuilt(devices)).hasMessageContaining("libvirt did not write");
  }

  @Test
  void commentsAndInstructionsCannotSplitAPath() throws IOException {
    VmDefinition definition = rebuilt("<emulator>/tmp<!-- -->/<?x?>evil</emulator>");

    assertThat(definition.xml()).contains("<emulator>/tmp/evil</emulator>");
  }

  @Test
  void anUnknownElementNeedsApproval() throws IOException {
    VmHostRequirements needs = new VmHostRequirements(rebuilt("<teleporter to='elsewhere'/>"));

    assertThat(needs.resources(_ -> false))
        .singleElement()
        .asString()
        .contains("unknown setting", "teleporter");
  }

  @Test
  void aCopyCannotWriteToADriveOfTheOriginal() throws IOException {
    VmDefinition original =
        rebuilt(
            "<disk type='file' device='floppy'><source file='/floppy'/><target dev='fda'/></disk>");

    assertThat(original.asClone("copy", Map.of()).toVm().disks()).isEmpty();
  }
}
