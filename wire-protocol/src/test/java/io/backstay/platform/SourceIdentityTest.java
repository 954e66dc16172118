package io.backstay.platform;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class SourceIdentityTest {
  private static boolean mayGrow(String device) {
    return new SourceIdentity(device, "").canAutoGrow();
  }

  /** A block device with a different size may be a different device. */
  @Test
  void volumesGrowWithTheirFilesAndVirtualMachineDisks() {
    assertThat(mayGrow("file 12 34")).isTrue();
    assertThat(mayGrow(DeviceProvider.DISK_OF_VM + "be1293b6: vda")).isTrue();
    assertThat(mayGrow("serial 4711")).isFalse();
  }
}
