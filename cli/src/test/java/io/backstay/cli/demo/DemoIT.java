package io.backstay.cli.demo;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.fake.Prerequisites;
import io.backstay.host.group.ProcessLauncher;
import io.backstay.host.supervisor.ProcessTable;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

@Execution(ExecutionMode.CONCURRENT)
class DemoIT {
  @TempDir Path directory;

  @Test
  void theFirstDemoNeedsNoTemporalServerAndLeavesNothingBehind() throws Exception {
    Path leftover = Files.createDirectory(directory.resolve("demo"));
    Files.writeString(leftover.resolve("backstay-demo"), Long.toString(deadProcess()));
    Files.writeString(leftover.resolve("old"), "of a demo that was killed");
    Path cache = directory.resolve("cache");
    Path out = directory.resolve("out");
    Path err = directory.resolve("err");
    ProcessBuilder builder =
        new ProcessBuilder(
                ProcessLauncher.fromCurrentProcess()
                    .command("demo", "-o", "json", "--dir", leftover.toString()))
            .redirectOutput(out.toFile())
            .redirectError(err.toFile());
    builder.environment().putAll(ProcessLauncher.fromCurrentProcess().environment());
    builder
        .environment()
        .putAll(Map.of("BACKSTAY_TEMPORAL", "", "XDG_CACHE_HOME", cache.toString()));

    LiveGroup.CommandResult demo =
        new LiveGroup.RunningCommand("demo", builder.start(), out, err).await();

    assertCompleted(demo.successJson("demo"), leftover);
    assertThat(demo.err())
        .containsSubsequence(
            "ext4",
            "SDK's test server",
            "no web UI",
            "files are back",
            "SIGKILL",
            "recover run",
            "To protect your own disk");
    assertThat(cache.resolve("backstay/temporal")).doesNotExist();
  }

  @Test
  @Tag("kill")
  void theDemoRunsOnTheRealServerWithACopyOfAnyImage() throws Exception {
    Prerequisites.requireTemporal();
    byte[] content = new byte[3_000_001];
    new Random(1).nextBytes(content);
    Path image = Files.write(directory.resolve("my.img"), content);
    Path place = directory.resolve("demo");

    JsonNode result =
        new LiveGroup(directory.resolve("unused"))
            .backstay("--dir", place.toString(), "demo", "--image", image.toString())
            .successJson("demo");

    assertCompleted(result, place);
    assertThat(result.path("uiUrl").asText()).startsWith("http");
    assertThat(result.path("sizeBytes").asLong()).isEqualTo((3 << 20) + DemoFileStore.SPACE_BYTES);
    assertThat(image).hasBinaryContent(content);
  }

  @Test
  void anImageInTheDirectoryOfAnEarlierDemoIsNotDeleted() throws Exception {
    Files.writeString(directory.resolve("backstay-demo"), Long.toString(deadProcess()));
    Path image = Files.writeString(directory.resolve("my.img"), "precious");

    LiveGroup.CommandResult demo =
        new LiveGroup(directory.resolve("unused"))
            .backstay("--dir", directory.toString(), "demo", "--image", image.toString());

    assertThat(demo.exitCode()).isEqualTo(4);
    assertThat(image).hasContent("precious");
  }

  @Test
  void aDemoThatIsRunningOrWasKeptIsNotReplaced() throws Exception {
    for (String owner : List.of("kept", Long.toString(ProcessHandle.current().pid()))) {
      Path marker = Files.writeString(directory.resolve("backstay-demo"), owner);

      LiveGroup.CommandResult demo =
          new LiveGroup(directory.resolve("unused"))
              .backstay("--dir", directory.toString(), "demo");

      assertThat(demo.exitCode()).isEqualTo(4);
      assertThat(marker).hasContent(owner);
    }
  }

  private static void assertCompleted(JsonNode result, Path place) {
    long sizeBytes = result.path("sizeBytes").asLong();
    assertThat(result.at("/continuousBackup/files").asInt()).isGreaterThan(100);
    assertThat(result.at("/resumedBackup/killedAtBytes").asLong())
        .isBetween(sizeBytes / 8, sizeBytes - 1);
    assertThat(result.at("/resumedBackup/bytesResent").asLong()).isLessThan(sizeBytes / 4);
    assertThat(result.at("/lostArchive/recoverySeconds").asDouble()).isPositive();
    assertThat(place).doesNotExist();
    for (String server : List.of("temporal", "a0", "w0")) {
      String config = place.resolve("group/configs/%s.json".formatted(server)).toString();
      assertThat(ProcessTable.ofThisHost().findByArguments(List.of(config))).isEmpty();
    }
  }

  private static long deadProcess() throws Exception {
    Process process = new ProcessBuilder("true").start();
    process.waitFor();
    return process.pid();
  }

  @Test
  void aDirectoryThatHoldsSomethingElseIsNotTouched() throws Exception {
    Path own = Files.createDirectory(directory.resolve("mine"));
    Files.writeString(own.resolve("thesis"), "precious");
    LiveGroup.CommandResult demo =
        new LiveGroup(directory.resolve("unused")).backstay("--dir", own.toString(), "demo");
    assertThat(demo.exitCode()).isEqualTo(4);
    assertThat(own.resolve("thesis")).hasContent("precious");
  }
}
