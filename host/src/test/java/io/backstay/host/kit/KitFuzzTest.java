package io.backstay.host.kit;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.FuzzCorpus;
import io.backstay.model.BackstayException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** A Jazzer target. The input is a recovery kit after its decryption. */
public class KitFuzzTest {

  public static void fuzzerTestOneInput(byte[] input) {

    try {
      assertThat(RecoveryKit.unpack(input).files().keySet())
          .allMatch(name -> Path.of("/group").resolve(name).normalize().startsWith("/group"));
    } catch (BackstayException e) {
      // The kit is refused.
    }
  }

  @Test
  void everyKnownInputIsReadOrRefused() throws Exception {
    FuzzCorpus.replay(getClass(), KitFuzzTest::fuzzerTestOneInput);
  }
}
