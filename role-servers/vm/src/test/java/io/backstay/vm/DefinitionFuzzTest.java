package io.backstay.vm;

import io.backstay.twin.FuzzCorpus;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** A Jazzer target. The input is a stored VM definition. */
public class DefinitionFuzzTest {

  public static void fuzzerTestOneInput(byte[] input) {

    try {
      Definition rebuilt =
          DefinitionSchema.rebuild(new Definition(new String(input, StandardCharsets.UTF_8)));
      var disk =
          new Definition.NewDisk(Path.of("/new/vda"), Definition.Kind.QCOW2, Optional.empty());
      Map<String, Definition.NewDisk> disks = new HashMap<>();
      rebuilt.machine().disks().forEach(original -> disks.put(original.target(), disk));
      new HostNeeds(rebuilt.copy("copy", disks).isolated()).resources("/new/vda"::equals);
      rebuilt.withDisks("web", disks, Optional.of(rebuilt)).withNvram(Path.of("/new/nvram"));
    } catch (IOException e) {
      // The definition is refused.
    }
  }

  @Test
  void everyKnownInputIsReadOrRefused() throws Exception {
    FuzzCorpus.replay(getClass(), DefinitionFuzzTest::fuzzerTestOneInput);
  }
}
