package io.backstay.roles;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Tag("campaign")
class ProxyBacklogBenchmarkIT {
  /** Rule G1. The heap is a quarter of a server's, and too small to hold one object per diff. */
  @Test
  @Timeout(900)
  void aBacklogOfThreeDaysSurvivesARestartAndDrainsInASmallHeap(@TempDir Path directory)
      throws Exception {
    Path output = directory.resolve("output");
    Process proxy =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx24m",
                "-XX:MaxDirectMemorySize=216m",
                "-XX:+UseSerialGC",
                "-XX:+ExitOnOutOfMemoryError",
                "--enable-native-access=ALL-UNNAMED",
                "-cp",
                System.getProperty(
                    "surefire.test.class.path", System.getProperty("java.class.path")),
                ProxyBacklogBenchmark.class.getName(),
                directory.resolve("proxy").toString(),
                "1",
                "52000")
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      int exit = proxy.waitFor();
      assertThat(exit).as(Files.readString(output, UTF_8)).isZero();
    } finally {
      proxy.destroyForcibly().waitFor();
    }
  }
}
