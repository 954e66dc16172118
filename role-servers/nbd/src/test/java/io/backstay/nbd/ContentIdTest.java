package io.backstay.nbd;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Rule AT5. */
class ContentIdTest {
  private static final ContentId ORIGINAL = new ContentId("0123456789ab", Optional.empty());
  private static final ContentId RESTORED = new ContentId("ba9876543210", Optional.of("a restore"));

  @Test
  void theIdMayBeOmittedOnlyUntilTheFirstChange() {
    for (String name : List.of("db", "")) {
      assertThat(ORIGINAL.findExportNameError("db", name)).isEmpty();
      assertThat(RESTORED.findExportNameError("db", name).orElseThrow())
          .contains("replaced by a restore");
    }
  }

  @Test
  void onlyTheCurrentIdIsAccepted() {
    assertThat(RESTORED.findExportNameError("db", RESTORED.exportName("db"))).isEmpty();
    assertThat(RESTORED.findExportNameError("db", ORIGINAL.exportName("db"))).isPresent();
    assertThat(ORIGINAL.findExportNameError("db", RESTORED.exportName("db"))).isPresent();
  }
}
