package io.backstay.host.attach;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class AttachmentSpecTest {
  @Test
  void valuesThatCouldAlterASystemdUnitAreRefused() {
    for (String point : List.of("/", "srv", "/srv\n[Unit]", "/srv/%h", "/srv\\"))
      assertThatThrownBy(() -> new AttachmentSpec("db", Optional.of(point), ""))
          .as(point)
          .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> new AttachmentSpec("db", Optional.of("/srv"), "ro\nWhere=/etc"))
        .isInstanceOf(IllegalArgumentException.class);
    assertThat(new AttachmentSpec("db", Optional.of("/srv/my db"), "noatime,commit=5").mountPoint())
        .contains("/srv/my db");
  }

  @Test
  void aBackendIdentifierSurvivesTheKernelAndOtherIdentifiersAreIgnored() {
    DeviceOwnerTag id = new DeviceOwnerTag("0a1b2c3d", "my-db_1", "0123456789ab", "00ff");
    assertThat(DeviceOwnerTag.parse(id.encode())).contains(id);
    assertThat(DeviceOwnerTag.parse(id.encode() + " (deleted)")).isEmpty();
    assertThat(DeviceOwnerTag.parse("rbd:pool:image:1:2")).isEmpty();
  }
}
