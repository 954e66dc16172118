package io.backstay.host.group;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.Prerequisites;
import io.backstay.model.BackstayException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Rule N12: a state file is opened only by the build that created it. */
class TemporalServerSetupIT {
  @TempDir private Path directory;
  private GroupLayout layout;

  @BeforeEach
  void make() throws Exception {
    layout = new GroupLayout(directory.resolve("group"));
    layout.createDirectories();
  }

  private Path script(String name, String line) throws IOException {
    Path file = directory.resolve(name);
    Files.createDirectories(file.getParent());
    Files.writeString(file, "#!/bin/sh\n" + line + "\n");
    return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwx------"));
  }

  /** Installs a release that ships this version of the Temporal server. */
  private Path install(String version) throws Exception {
    Path build =
        script(
            version, "echo 'temporal version 1-backstay (Server %s.7, UI 2)'".formatted(version));
    script("deployment/temporal/install.sh", "echo " + build);
    new TemporalServerSetup(
            layout, new ProcessLauncher(List.of(), Map.of(), Optional.of(directory)))
        .ensureBinary();
    return build;
  }

  @Test
  void theStateFileStaysWithItsOriginalBuildAfterAnUpgrade() throws Exception {
    Path former = install("1.29");
    Files.createFile(layout.temporalDatabaseFile());
    install("1.30");
    assertThat(TemporalServerSetup.recordedBinary(layout)).contains(former.toString());
    assertThat(layout.temporalVersionFile()).hasContent("1.29");

    Files.delete(former);
    assertThatThrownBy(() -> install("1.30"))
        .isInstanceOf(BackstayException.class)
        .hasMessageContaining("belongs to a different build");
  }

  @Test
  void theNextPackageDoesNotRemoveTheBuild() throws Exception {
    Prerequisites.requireTemporal();
    new TemporalServerSetup(layout, new ProcessLauncher(List.of(), Map.of(), Optional.empty()))
        .ensureBinary();
    Path kept = Path.of(TemporalServerSetup.recordedBinary(layout).orElseThrow());
    assertThat(kept).isEqualTo(layout.savedTemporalBinary()).isExecutable();
  }
}
