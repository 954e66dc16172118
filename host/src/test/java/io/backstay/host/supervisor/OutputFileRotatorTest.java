package io.backstay.host.supervisor;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.host.group.GroupLayout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class OutputFileRotatorTest {
  /** Rule G10. Regression test: only the servers' files were rotated. */
  @Test
  void theOutputOfEveryProcessIsRotated(@TempDir Path directory) throws IOException {
    GroupLayout layout = new GroupLayout(directory);
    Path logs = Files.createDirectories(layout.processOutputFile("a0").getParent());
    Files.writeString(layout.processOutputFile("s0"), "short");
    for (int round = 0; round < 2; round++) {
      for (String process : List.of("a0", "notify"))
        Files.write(layout.processOutputFile(process), new byte[(int) OutputFileRotator.BYTES_MAX]);
      OutputFileRotator.rotate(layout);
    }
    assertThat(logs.toFile().list())
        .containsExactlyInAnyOrder("a0.out", "a0.out.1", "notify.out", "notify.out.1", "s0.out");
    assertThat(layout.processOutputFile("notify")).isEmptyFile();
    assertThat(layout.processOutputFile("s0")).hasContent("short");
  }
}
