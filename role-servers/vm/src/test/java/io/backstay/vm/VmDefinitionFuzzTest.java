package io.backstay.vm;

import io.backstay.fake.FuzzCorpus;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** A Jazzer target. The input is a stored VM definition. */
public class VmDefinitionFuzzTest {

  public static void fuzzerTestOneInput(byte[] input) {

    try {
      VmDefinition rebuilt =
          VmDefinitionSchema.sanitize(new VmDefinition(new String(input, StandardCharsets.UTF_8)));
      var disk =
          new VmDefinition.RestoredDisk(
              Path.of("/new/vda"), VmDefinition.DiskFormat.QCOW2, Optional.empty());
      Map<String, VmDefinition.RestoredDisk> disks = new HashMap<>();
      rebuilt.toVm().disks().forEach(original -> disks.put(original.target(), disk));
      new VmHostRequirements(rebuilt.asClone("copy", disks).asIsolated())
          .resources("/new/vda"::equals);
      rebuilt.withDisks("web", disks, Optional.of(rebuilt)).withNvram(Path.of("/new/nvram"));
    } catch (IOException e) {
      // The definition is refused.
    }
  }

  @Test
  void everyKnownInputIsReadOrRefused() throws Exception {
    FuzzCorpus.replay(getClass(), VmDefinitionFuzzTest::fuzzerTestOneInput);
  }
}
