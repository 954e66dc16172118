package io.backstay.host.supervisor;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.host.group.ActiveHostStatus;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.ProcessLauncher;
import io.backstay.host.group.ProcessSpec;
import io.backstay.host.group.ServerSystemUser;
import io.backstay.model.ActiveTemporalHost;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import io.backstay.server.ServerProcess;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Temporal runs only on the active host, and each generation begins empty (rule C12). */
class TemporalControllerTest {
  private static final GroupConfigFile GROUP =
      new GroupConfigFile(
          GroupConfigFile.FORMAT,
          "g",
          "h0",
          Instant.EPOCH,
          new GroupConfigFile.TemporalEndpoint("127.0.0.1:2", "", "g", true),
          List.of(new ServerRecord("c0", Role.CATALOG, "h0", "127.0.0.1:1", "")),
          Set.of(),
          false,
          Optional.empty(),
          Map.of());

  @TempDir private Path directory;
  private GroupLayout layout;

  @BeforeEach
  void temporalHasADatabase() throws IOException {
    layout = new GroupLayout(directory);
    Files.createDirectories(layout.serverDirectory("c0"));
    Files.createDirectories(layout.temporalDatabaseFile().getParent());
    Files.writeString(layout.temporalDatabaseFile(), "runs");
  }

  private void activate(ActiveTemporalHost host) throws IOException {
    Files.write(
        layout.serverDirectory("c0").resolve(ServerProcess.ACTIVE_HOST),
        Cbor.jsonMapper().writeValueAsBytes(host));
  }

  /** Lets the supervisor look once, and returns whether it tried to start Temporal. */
  private boolean startsTemporal() throws Exception {
    AtomicBoolean isStarting = new AtomicBoolean();
    ProcessRegistry processes = new ProcessRegistry(layout, ProcessTable.ofThisHost());
    ProcessWatchdog keeper =
        new ProcessWatchdog(
            new ProcessSpec(ProcessSpec.TEMPORAL, List.of()),
            _ -> {
              isStarting.set(true);
              throw new IOException("this test starts no process");
            },
            new ServerSystemUser(layout, GROUP, Set.of()),
            layout,
            ProcessLauncher.fromCurrentProcess(),
            processes,
            Env.system());
    new TemporalController(layout, GROUP, keeper, processes, Env.system()).reconcile();
    return isStarting.get();
  }

  @Test
  void theFirstHostIsActiveUntilTheCatalogNamesOne() throws Exception {
    assertThat(startsTemporal()).isTrue();
    assertThat(layout.temporalDatabaseFile()).hasContent("runs");
  }

  @Test
  void temporalIsNotStartedWhileAnotherHostIsActive() throws Exception {
    activate(new ActiveTemporalHost("c1", 1, Optional.empty()));
    assertThat(ActiveHostStatus.read(layout, GROUP).isThisHostActive()).isFalse();
    assertThat(startsTemporal()).isFalse();
  }

  @Test
  void theActiveHostStartsNoTemporalIfTheGroupUsesAnExternalOne() throws Exception {
    activate(new ActiveTemporalHost("c0", 1, Optional.of("cluster:7233/g")));
    assertThat(ActiveHostStatus.read(layout, GROUP).isThisHostActive()).isTrue();
    assertThat(startsTemporal()).isFalse();
  }

  @Test
  void aNewGenerationQuarantinesTheDatabaseOnce() throws Exception {
    activate(new ActiveTemporalHost("c0", 2, Optional.empty()));
    assertThat(startsTemporal()).isTrue();
    assertThat(layout.temporalDatabaseFile()).doesNotExist();
    assertThat(layout.temporalDirectory().resolve("former.db")).hasContent("runs");

    Files.writeString(layout.temporalDatabaseFile(), "new runs");
    assertThat(startsTemporal()).isTrue();
    assertThat(layout.temporalDatabaseFile()).hasContent("new runs");
  }
}
