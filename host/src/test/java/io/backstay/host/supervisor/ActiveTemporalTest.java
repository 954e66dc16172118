package io.backstay.host.supervisor;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.host.group.ActiveRole;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Launch;
import io.backstay.host.group.Layout;
import io.backstay.host.group.Member;
import io.backstay.host.group.ServerUser;
import io.backstay.model.ActiveHost;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Time;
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
class ActiveTemporalTest {
  private static final GroupFile GROUP =
      new GroupFile(
          GroupFile.FORMAT,
          "g",
          "h0",
          Instant.EPOCH,
          new GroupFile.TemporalPlace("127.0.0.1:2", "", "g", true),
          List.of(new ServerRecord("c0", Role.CATALOG, "h0", "127.0.0.1:1", "")),
          Set.of(),
          false,
          Optional.empty(),
          Map.of());

  @TempDir private Path directory;
  private Layout layout;

  @BeforeEach
  void temporalHasADatabase() throws IOException {
    layout = new Layout(directory);
    Files.createDirectories(layout.serverDirectory("c0"));
    Files.createDirectories(layout.temporalState().getParent());
    Files.writeString(layout.temporalState(), "runs");
  }

  private void activate(ActiveHost host) throws IOException {
    Files.write(
        layout.serverDirectory("c0").resolve(ServerProcess.ACTIVE_HOST),
        Cbor.json().writeValueAsBytes(host));
  }

  /** Lets the supervisor look once, and returns whether it tried to start Temporal. */
  private boolean startsTemporal() throws Exception {
    AtomicBoolean isStarting = new AtomicBoolean();
    Processes processes = new Processes(layout, ProcessTable.ofThisMachine());
    ProcessKeeper keeper =
        new ProcessKeeper(
            new Member(Member.TEMPORAL, List.of()),
            _ -> {
              isStarting.set(true);
              throw new IOException("this test starts no process");
            },
            new ServerUser(layout, GROUP, Set.of()),
            layout,
            Launch.asThisProcess(),
            processes,
            Time.system());
    new ActiveTemporal(layout, GROUP, keeper, processes, Time.system()).look();
    return isStarting.get();
  }

  @Test
  void theFirstHostIsActiveUntilTheCatalogNamesOne() throws Exception {
    assertThat(startsTemporal()).isTrue();
    assertThat(layout.temporalState()).hasContent("runs");
  }

  @Test
  void temporalIsNotStartedWhileAnotherHostIsActive() throws Exception {
    activate(new ActiveHost("c1", 1, Optional.empty()));
    assertThat(ActiveRole.read(layout, GROUP).isHere()).isFalse();
    assertThat(startsTemporal()).isFalse();
  }

  @Test
  void theActiveHostStartsNoTemporalIfTheGroupUsesAnExternalOne() throws Exception {
    activate(new ActiveHost("c0", 1, Optional.of("cluster:7233/g")));
    assertThat(ActiveRole.read(layout, GROUP).isHere()).isTrue();
    assertThat(startsTemporal()).isFalse();
  }

  @Test
  void aNewGenerationSetsTheDatabaseAsideOnce() throws Exception {
    activate(new ActiveHost("c0", 2, Optional.empty()));
    assertThat(startsTemporal()).isTrue();
    assertThat(layout.temporalState()).doesNotExist();
    assertThat(layout.temporal().resolve("former.db")).hasContent("runs");

    Files.writeString(layout.temporalState(), "new runs");
    assertThat(startsTemporal()).isTrue();
    assertThat(layout.temporalState()).hasContent("new runs");
  }
}
