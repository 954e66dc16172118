package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.FuzzCorpus;
import java.io.IOException;
import org.junit.jupiter.api.Test;

/** A Jazzer target. The input is the archive that follows a stored VM definition. */
public class VmConfigBundleFuzzTest {
  private static final int ARCHIVE_OFFSET = 256 << 10;

  public static void fuzzerTestOneInput(byte[] input) {

    byte[] point = new byte[ARCHIVE_OFFSET + input.length];
    System.arraycopy(input, 0, point, ARCHIVE_OFFSET, input.length);
    try {
      assertThat(VmConfigBundle.decode(point).files().keySet())
          .noneMatch(name -> name.contains("/../") || name.startsWith("/"));
    } catch (IOException e) {
      // The point is refused.
    }
  }

  @Test
  void everyKnownInputIsReadOrRefused() throws Exception {
    FuzzCorpus.replay(getClass(), VmConfigBundleFuzzTest::fuzzerTestOneInput);
  }
}
