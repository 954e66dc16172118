package io.backstay.host.supervisor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupSetup;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.host.group.ProcessLauncher;
import io.backstay.host.group.ServerSystemUser;
import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TemporalDatabaseRecoveryTest {
  @TempDir private Path directory;
  private GroupLayout layout;
  private GroupConfigFile group;

  @BeforeEach
  void createGroup() throws Exception {
    layout = new GroupLayout(directory.resolve("group"));
    try (GroupSetup setup = new GroupSetup(layout, Env.system())) {
      group = setup.createOrUpdateFiles(GroupStartOptions.DEFAULT);
    }
  }

  private TemporalDatabaseRecovery database(String binary, Env env) {
    ProcessLauncher launch = new ProcessLauncher(List.of(), Map.of(), Optional.empty());
    ServerSystemUser user = new ServerSystemUser(layout, group, Set.of());
    return new TemporalDatabaseRecovery(layout, launch, user, group.temporal(), binary, env);
  }

  /**
   * The server is tested on a copy of the database. On a full disk, the copy would be incomplete.
   */
  @Test
  void aDatabaseThatCannotBeCopiedIsNotReplaced() throws Exception {
    Files.createDirectory(layout.temporalDatabaseFile()); // 'cp' refuses a directory
    assertThatThrownBy(database("false", Env.system())::replaceIfDamaged)
        .isInstanceOf(IOException.class)
        .hasMessageContaining("could not be copied");
    assertThat(layout.temporalDatabaseFile()).exists();
  }

  @Test
  void aDatabaseIsKeptIfAnotherFaultIsRepairedDuringTheCheck() throws Exception {
    Path failed = directory.resolve("failed");
    Path running = directory.resolve("running");
    Path failsOnce = directory.resolve("server");
    Files.writeString(
        failsOnce,
        """
        #!/bin/sh
        if mkdir '%s'; then exit 1; fi
        touch '%s'
        exec sleep 600
        """
            .formatted(failed, running));
    Files.setPosixFilePermissions(failsOnce, PosixFilePermissions.fromString("rwx------"));
    // The fake server never responds, so advance the clock past the startup timeout.
    Env impatient =
        new ForwardingEnv(Env.system()) {
          private Duration skipped = Duration.ZERO;

          @Override
          public synchronized long nanoTime() {
            if (Files.exists(running)) skipped = skipped.plusMinutes(1);
            return delegate.nanoTime() + skipped.toNanos();
          }
        };
    Files.writeString(layout.temporalDatabaseFile(), "runs");

    database(failsOnce.toString(), impatient).replaceIfDamaged();

    assertThat(running).exists();
    assertThat(layout.temporalDatabaseFile()).hasContent("runs");
  }
}
