package io.backstay.diff;

import io.backstay.fake.FuzzCorpus;
import io.backstay.wdiff.MalformedDiffException;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A Jazzer target. The input is a wdiff in either format. */
public class WdiffFuzzTest {

  public static void fuzzerTestOneInput(byte[] input) throws IOException {

    for (boolean isIndexed : List.of(false, true))
      try (MergingDiffReader diff =
          isIndexed ? WdiffFixtures.indexedReader(input) : WdiffFixtures.merge(input)) {
        WdiffFixtures.image(65536, 0, diff);
      } catch (MalformedDiffException e) {
        // The file is refused.
      }
  }

  @Test
  void everyKnownInputIsReadOrRefused() throws Exception {
    FuzzCorpus.replay(getClass(), WdiffFuzzTest::fuzzerTestOneInput);
  }
}
