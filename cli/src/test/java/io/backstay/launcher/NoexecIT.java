package io.backstay.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.launcher.ScriptRunner.Outcome;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Everything runs on a host where no file in the temporary or home directory can be executed. */
class NoexecIT {
  @TempDir Path directory;

  @Test
  void systemCallsWorkWhereTemporaryFilesMayNotBeExecuted() throws IOException {
    Path launcher = Path.of(System.getProperty("backstay.launcher"));
    Assumptions.assumeTrue(System.getProperty("user.name").equals("root"), "not root");
    Path wdiff =
        Path.of(System.getProperty("backstay.root", ".."))
            .toAbsolutePath()
            .resolve("wire-protocol/src/test/resources/walb/s4096.sorted.zstd.wdiff");
    Path image = Files.write(directory.resolve("image"), new byte[1 << 20]);
    Path home = Files.createDirectory(directory.resolve("home"));
    Path script =
        ScriptRunner.executable(
            directory.resolve("noexec.sh"),
            "#!/bin/bash",
            "set -e",
            "mount -t tmpfs -o noexec none " + home,
            "export HOME=%s BACKSTAY_JAVA_OPTS=-Djava.io.tmpdir=%s".formatted(home, home),
            "exec %s \"$@\"".formatted(launcher));
    Path unshared =
        ScriptRunner.executable(
            directory.resolve("unshared.sh"),
            "#!/bin/bash",
            "exec unshare --mount %s \"$@\"".formatted(script));
    Outcome outcome =
        new ScriptRunner(unshared, Path.of("/usr/sbin"))
            .with("BACKSTAY_NO_BUILD", 1)
            .with("BACKSTAY_JAVA_HOME", System.getProperty("java.home"))
            .run("tool", "apply-wdiff", image.toString(), wdiff.toString());
    assertThat(outcome.code()).as(outcome.err()).isZero();
  }
}
