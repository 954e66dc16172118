package io.backstay.cli.demo;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DemoDirectoryTest {
  private static final String NOBODY = "4194305"; // above the highest process id of Linux

  @TempDir private Path temporary;

  /**
   * The processes listed in a leftover directory are killed. Another user could create a link to a
   * directory that they can write to, such as /tmp itself.
   */
  @Test
  void aLinkIsNotTreatedAsALeftoverRuleU5() throws IOException {
    Path demo = Files.createDirectory(temporary.resolve("backstay-demo-1"));
    Files.writeString(demo.resolve("backstay-demo"), NOBODY);
    assertThat(DemoDirectory.isLeftoverDemo(demo)).isTrue();
    Path link = Files.createSymbolicLink(temporary.resolve("backstay-demo-2"), demo);
    assertThat(DemoDirectory.isLeftoverDemo(link)).isFalse();
  }
}
