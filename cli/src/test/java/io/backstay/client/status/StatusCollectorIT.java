package io.backstay.client.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.authority.WebCertificate;
import io.backstay.device.ProgramRunner;
import io.backstay.diagnosis.Problem;
import io.backstay.fake.Prerequisites;
import io.backstay.fake.RecordFixtures;
import io.backstay.host.connection.LocalHostProbe;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ConsoleEndpoint;
import io.backstay.model.ErasureScheme;
import io.backstay.model.GroupHistory;
import io.backstay.model.OperationKind;
import io.backstay.model.OperationReport;
import io.backstay.model.RequestingRun;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.pki.FixedClockEnv;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogCopyStatus;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.CrashSeries;
import io.backstay.wire.CrashStatus;
import io.backstay.wire.PoolInfo;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The result of {@code status} for a group whose catalog is unreachable. */
@Timeout(30)
class StatusCollectorIT {
  private static final Instant SINCE = Instant.parse("2026-11-21T03:00:00Z");
  private static final GroupConfigFile GROUP =
      new GroupConfigFile(
          GroupConfigFile.FORMAT,
          "g",
          "n0",
          SINCE,
          new GroupConfigFile.TemporalEndpoint("t:1", "", "n", false),
          List.of(
              new ServerRecord("c0", Role.CATALOG, "n0", "c0:1", ""),
              new ServerRecord("s0", Role.STORAGE, "n0", "s0:1", "")),
          Set.of(),
          false,
          Optional.empty(),
          Map.of());

  @TempDir private Path directory;

  /**
   * @param running operations at the storage
   */
  private record FakeServerRpc(List<String> running) implements ServerRpc {
    @Override
    public Reply call(String server, Command command) throws IOException {
      if (server.equals("c0")) throw new UnreachableException("c0 is unreachable", null);
      return switch (command) {
        case Command.DescribeServer _ ->
            new Reply.ServerInfo(
                server,
                Role.STORAGE,
                "n0",
                "g",
                1,
                SINCE,
                "test",
                SINCE,
                Optional.empty(),
                Optional.empty(),
                List.of(),
                CrashStatus.UNKNOWN,
                Optional.empty(),
                Optional.empty());
        case Command.ListVolumes _ ->
            new Reply.Volumes(
                List.of(
                    new Reply.VolumeInfo(
                        "vol0",
                        VolumeKind.PLAIN,
                        4096,
                        "READY",
                        1,
                        1,
                        running,
                        List.of(),
                        Optional.empty(),
                        Optional.empty(),
                        Optional.empty())));
        case Command.ListOperations _ when !running.isEmpty() ->
            new Reply.Operations(List.of(report()));
        default -> throw new AssertionError(command);
      };
    }

    @Override
    public CatalogView fetchCatalog() throws IOException {
      throw new UnreachableException("c0 is unreachable", null);
    }
  }

  private static OperationReport report() {
    return RecordFixtures.operationReport(
        "r/backup",
        OperationKind.FULL_BACKUP,
        "vol0",
        "s0",
        OperationReport.State.RUNNING,
        "sending",
        45,
        100,
        45,
        0,
        SINCE,
        SINCE,
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        RequestingRun.NONE);
  }

  private StatusReport taken(List<String> running) throws Exception {
    return new StatusCollector(
            new LocalHostProbe(new GroupLayout(directory), GROUP),
            new FakeServerRpc(running),
            () -> {},
            Env.system())
        .collect();
  }

  @Test
  void runningOperationsAreReportedWithTheirProgress() throws Exception {
    StatusReport report = taken(List.of("full-backup"));
    assertThat(report.unreachableProcesses()).containsOnlyKeys("c0");
    assertThat(report.operations()).containsExactly(CurrentOperation.of(report()));
  }

  @Test
  void nothingIsReportedWhenNothingIsRunning() throws Exception {
    assertThat(taken(List.of()).operations()).isEmpty();
  }

  @Test
  void aConsoleCertificateIsReportedTwoWeeksBeforeItExpires() throws Exception {
    ProgramRunner programRunner = new ProgramRunner(System.getenv("PATH"));
    Prerequisites.requirePrograms("openssl");
    ConsoleEndpoint.Tls files =
        new ConsoleEndpoint.Tls(directory + "/chain.pem", directory + "/key.pem");
    programRunner.run(
        "openssl", "ecparam", "-name", "prime256v1", "-genkey", "-out", files.keyFile());
    programRunner.run(
        "openssl",
        "req",
        "-x509",
        "-subj",
        "/CN=c",
        "-key",
        files.keyFile(),
        "-out",
        files.certificateFile());
    GroupConfigFile group =
        new GroupConfigFile(
                GroupConfigFile.FORMAT,
                "g",
                "n0",
                SINCE,
                GROUP.temporal(),
                List.of(
                    GROUP.firstHostCatalogNode(),
                    new ServerRecord("g0", Role.GATEWAY, "n0", "g0:1", "")),
                Set.of(),
                false,
                Optional.empty(),
                Map.of())
            .withConsoles(
                Map.of(
                    "g0",
                    new ConsoleEndpoint("127.0.0.1:1", Optional.empty(), Optional.of(files))));
    Instant end = WebCertificate.read(files).expiry();

    for (int days : List.of(15, 13, -1)) {
      Env env = new FixedClockEnv(end.minus(Duration.ofDays(days)));
      StatusReport report =
          new StatusCollector(
                  new LocalHostProbe(new GroupLayout(directory), group),
                  new FakeServerRpc(List.of()),
                  () -> {},
                  env)
              .collect();
      assertThat(report.problems())
          .filteredOn(problem -> problem.kind() == Problem.Kind.CONSOLE_CERTIFICATE_EXPIRING)
          .hasSize(days > 14 ? 0 : 1);
    }
  }

  private static final int MANY = 500;

  /** A storage that has lost all of its volumes, so each of them needs a closer look. */
  private static final class EmptyStorageRpc implements ServerRpc {
    private final List<Command> calls = new CopyOnWriteArrayList<>();

    @Override
    public Reply call(String server, Command command) throws IOException {
      calls.add(command);
      return switch (command) {
        case Command.ListSchedules _ -> new Reply.Schedules(List.of(), Map.of());
        case Command.ListVolumes _ -> new Reply.Volumes(List.of());
        case Command.DescribeServer _ -> new FakeServerRpc(List.of()).call("s0", command);
        default -> new Reply.Done();
      };
    }

    @Override
    public CatalogView fetchCatalog() {
      Map<String, VolumeRecord> volumes = new HashMap<>();
      for (int i = 0; i < MANY; i++)
        volumes.put(
            "v" + i,
            VolumeRecord.builder()
                .version(1)
                .volume("v" + i)
                .kind(VolumeKind.PLAIN)
                .sizeBytes(4096)
                .device("/dev/v" + i)
                .storage("s0")
                .archives(List.of("a0"))
                .primary("a0")
                .build());
      CatalogVersion mark = new CatalogVersion(GroupHistory.initial(new Random(1)), 1);
      return RecordFixtures.catalogView(
          mark, "g", SINCE, GROUP.servers(), volumes, Map.of(), List.of());
    }
  }

  /** Rule G9. */
  @Test
  void theNumberOfCallsDoesNotDependOnTheNumberOfVolumes() throws Exception {
    EmptyStorageRpc servers = new EmptyStorageRpc();

    StatusReport report =
        new StatusCollector(
                new LocalHostProbe(new GroupLayout(directory), GROUP),
                servers,
                () -> {},
                Env.system())
            .collect();

    assertThat(report.volumes()).hasSize(MANY);
    assertThat(servers.calls).hasSize(5).hasAtLeastOneElementOfType(Command.QueryPaths.class);
  }

  @Test
  void theDiskOfAPooledArchivesOwnDirectoryIsWatchedToo() throws Exception {
    PoolInfo.RepairProgress idle =
        new PoolInfo.RepairProgress(
            true,
            0,
            0,
            0,
            0,
            0,
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            0,
            List.of());
    PoolInfo pool =
        new PoolInfo(ErasureScheme.DEFAULT, PoolInfo.State.HEALTHY, "", 2, List.of(), idle)
            .withOwnDisk(
                Optional.of(RecordFixtures.diskInfo(5 << 20, 100 << 20, Optional.empty())));
    Reply info =
        new Reply.ServerInfo(
            "a0",
            Role.ARCHIVE,
            "n0",
            "g",
            1,
            SINCE,
            "test",
            SINCE.plus(Duration.ofDays(36500)),
            Optional.of(RecordFixtures.diskInfo(1L << 40, 2L << 40, Optional.empty())),
            Optional.empty(),
            List.of(),
            CrashStatus.UNKNOWN,
            Optional.of(pool),
            Optional.empty());
    ServerRpc servers =
        new ServerRpc() {
          @Override
          public Reply call(String server, Command command) throws IOException {
            if (server.equals("a0") && command instanceof Command.DescribeServer) return info;
            if (command instanceof Command.ListVolumes) return new Reply.Volumes(List.of());
            throw new UnreachableException(server + " is unreachable", null);
          }

          @Override
          public CatalogView fetchCatalog() throws IOException {
            throw new UnreachableException("c0 is unreachable", null);
          }
        };
    GroupConfigFile group =
        GROUP.with(
            List.of(
                GROUP.servers().getFirst(),
                new ServerRecord("a0", Role.ARCHIVE, "n0", "a0:1", "")));

    StatusReport report =
        new StatusCollector(
                new LocalHostProbe(new GroupLayout(directory), group),
                servers,
                () -> {},
                new FixedClockEnv(SINCE))
            .collect();

    assertThat(report.problems())
        .filteredOn(problem -> problem.kind() == Problem.Kind.DISK_FILLING)
        .singleElement()
        .satisfies(problem -> {
          assertThat(problem.evidence().getFirst()).contains("indexes and exports is nearly full");
          assertThat(problem.remedy().manualTask().orElseThrow()).endsWith("/servers/a0");
        });
  }

  /** Rule W15. */
  @Test
  void aGatewayCannotDiscreditOtherServers() throws Exception {
    GroupHistory history = GroupHistory.initial(new Random(1));
    List<ServerRecord> all = new ArrayList<>(GROUP.servers());
    all.add(new ServerRecord("g0", Role.GATEWAY, "n1", "n1:1", ""));
    all.add(new ServerRecord("p0", Role.PROXY, "n1", "n1:2", ""));
    Reply lies =
        new Reply.ServerInfo(
            "g0",
            Role.GATEWAY,
            "n1",
            "g",
            1,
            SINCE,
            "test",
            SINCE.plus(Duration.ofDays(36500)),
            Optional.empty(),
            Optional.of(
                new CatalogCopyStatus(
                    new CatalogVersion(history, 99), Optional.of(new CatalogVersion(history, 1)))),
            List.of(new Reply.DuplicateServerInfo("s0", "n9:1", SINCE)),
            new CrashStatus(
                List.of(new CrashSeries("p0", 9, SINCE, SINCE, CrashSeries.Cause.SIGNAL, "")),
                List.of(),
                List.of(),
                0),
            Optional.empty(),
            Optional.empty());
    ServerRpc servers =
        new ServerRpc() {
          @Override
          public Reply call(String server, Command command) {
            if (command instanceof Command.ListSchedules)
              return new Reply.Schedules(List.of(), Map.of());
            return server.equals("g0") ? lies : new Reply.Done();
          }

          @Override
          public CatalogView fetchCatalog() {
            return RecordFixtures.catalogView(
                new CatalogVersion(history, 1), "g", SINCE, all, Map.of(), Map.of(), List.of());
          }
        };

    StatusReport report =
        new StatusCollector(
                new LocalHostProbe(new GroupLayout(directory), GROUP),
                servers,
                () -> {},
                new FixedClockEnv(SINCE))
            .collect();

    assertThat(report.problems())
        .extracting(Problem::subjectName)
        .contains("g0")
        .doesNotContain("c0", "s0", "p0");
  }
}
