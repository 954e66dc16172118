package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.platform.BlockDevice;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.zip.ZipException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Rules V8 and V14. */
class VmConfigBundleTest {
  private static final VmDefinition DEFINITION =
      new VmDefinition("<domain><name>web</name></domain>");

  private static VmConfigBundle with(String name, byte[] content) {
    return new VmConfigBundle(
        DEFINITION, Optional.of(Set.of("vdb", "vda")), new TreeMap<>(Map.of(name, content)));
  }

  @Test
  void everythingIsReadBackFromTheDisk() throws Exception {
    byte[] keys = new byte[3 << 20];
    new Random(1).nextBytes(keys);
    byte[] disk = new byte[VmConfigBundle.SIZE_BYTES];
    Arrays.fill(disk, (byte) 1);
    BlockDevice device = with("tpm/tpm2/tpm2-00.permall", keys).asBlockDevice();
    for (int at = 0; at < disk.length; at += 1 << 20)
      device.read(at, ByteBuffer.wrap(disk, at, 1 << 20));

    VmConfigBundle read = VmConfigBundle.decode(disk);

    assertThat(read.definition()).isEqualTo(DEFINITION);
    assertThat(read.disks()).contains(Set.of("vda", "vdb"));
    assertThat(read.filesUnder(VmConfigBundle.TPM).get("tpm2/tpm2-00.permall")).isEqualTo(keys);
    assertThat(disk[disk.length - 1]).isZero();
  }

  @Test
  void aPointOfAnEarlyReleaseHasOnlyTheDefinition() throws Exception {
    VmConfigBundle read =
        VmConfigBundle.decode(
            Arrays.copyOf(DEFINITION.xml().getBytes(StandardCharsets.UTF_8), 1 << 18));

    assertThat(read).isEqualTo(new VmConfigBundle(DEFINITION, Optional.empty(), new TreeMap<>()));
  }

  @ParameterizedTest
  @ValueSource(strings = {"tpm/../shadow", "tpm/a/../../b", "media/../x", "/etc/shadow"})
  void aNameThatLeadsOutOfItsDirectoryIsRejected(String name) throws Exception {
    byte[] bytes = with(name, new byte[1]).encode();

    assertThatThrownBy(() -> VmConfigBundle.decode(bytes)).isInstanceOf(ZipException.class);
  }
}
