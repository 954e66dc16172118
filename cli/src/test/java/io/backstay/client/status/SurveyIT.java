package io.backstay.client.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.authority.WebCertificate;
import io.backstay.device.Tools;
import io.backstay.diagnosis.Problem;
import io.backstay.host.connection.LocalProbe;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Layout;
import io.backstay.model.CatalogMark;
import io.backstay.model.History;
import io.backstay.model.OperationKind;
import io.backstay.model.OperationReport;
import io.backstay.model.PoolScheme;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RequestingRun;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.model.WebAddress;
import io.backstay.pki.FixedTime;
import io.backstay.seam.Time;
import io.backstay.twin.Brief;
import io.backstay.twin.Prerequisites;
import io.backstay.wire.CatalogFacts;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Crashes;
import io.backstay.wire.PoolFacts;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.Stability;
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
class SurveyIT {
  private static final Instant SINCE = Instant.parse("2026-11-21T03:00:00Z");
  private static final GroupFile GROUP =
      new GroupFile(
          GroupFile.FORMAT,
          "g",
          "n0",
          SINCE,
          new GroupFile.TemporalPlace("t:1", "", "n", false),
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
  private record Answers(List<String> running) implements Servers {
    @Override
    public Reply call(String server, Command command) throws IOException {
      if (server.equals("c0")) throw new UnreachableException("c0 is away", null);
      return switch (command) {
        case Command.Describe _ ->
            new Reply.ServerFacts(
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
                Stability.UNKNOWN,
                Optional.empty());
        case Command.ListVolumes _ ->
            new Reply.Volumes(
                List.of(
                    new Reply.VolumeFacts(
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
    public CatalogView catalog() throws IOException {
      throw new UnreachableException("c0 is away", null);
    }
  }

  private static OperationReport report() {
    return Brief.operationReport(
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
        RequestingRun.NOBODY);
  }

  private StatusReport taken(List<String> running) throws Exception {
    return new Survey(
            new LocalProbe(new Layout(directory), GROUP),
            new Answers(running),
            () -> {},
            Time.system())
        .take();
  }

  @Test
  void runningOperationsAreReportedWithTheirProgress() throws Exception {
    StatusReport report = taken(List.of("full-backup"));
    assertThat(report.notUp()).containsOnlyKeys("c0");
    assertThat(report.operations()).containsExactly(CurrentOperation.of(report()));
  }

  @Test
  void nothingIsReportedWhenNothingIsRunning() throws Exception {
    assertThat(taken(List.of()).operations()).isEmpty();
  }

  @Test
  void aConsoleCertificateIsReportedTwoWeeksBeforeItExpires() throws Exception {
    Tools tools = new Tools(System.getenv("PATH"));
    Prerequisites.requirePrograms("openssl");
    WebAddress.Tls files = new WebAddress.Tls(directory + "/chain.pem", directory + "/key.pem");
    tools.run("openssl", "ecparam", "-name", "prime256v1", "-genkey", "-out", files.keyFile());
    tools.run(
        "openssl",
        "req",
        "-x509",
        "-subj",
        "/CN=c",
        "-key",
        files.keyFile(),
        "-out",
        files.certificateFile());
    GroupFile group =
        new GroupFile(
                GroupFile.FORMAT,
                "g",
                "n0",
                SINCE,
                GROUP.temporal(),
                List.of(GROUP.catalog(), new ServerRecord("g0", Role.GATEWAY, "n0", "g0:1", "")),
                Set.of(),
                false,
                Optional.empty(),
                Map.of())
            .withConsoles(
                Map.of("g0", new WebAddress("127.0.0.1:1", Optional.empty(), Optional.of(files))));
    Instant end = WebCertificate.read(files).end();

    for (int days : List.of(15, 13, -1)) {
      Time time = new FixedTime(end.minus(Duration.ofDays(days)));
      StatusReport report =
          new Survey(
                  new LocalProbe(new Layout(directory), group),
                  new Answers(List.of()),
                  () -> {},
                  time)
              .take();
      assertThat(report.problems())
          .filteredOn(one -> one.kind() == Problem.Kind.CONSOLE_CERTIFICATE_EXPIRING)
          .hasSize(days > 14 ? 0 : 1);
    }
  }

  private static final int MANY = 500;

  /** A storage that has lost all of its volumes, so each of them needs a closer look. */
  private static final class LostVolumes implements Servers {
    private final List<Command> calls = new CopyOnWriteArrayList<>();

    @Override
    public Reply call(String server, Command command) throws IOException {
      calls.add(command);
      return switch (command) {
        case Command.ListSchedules _ -> new Reply.Schedules(List.of(), Map.of());
        case Command.ListVolumes _ -> new Reply.Volumes(List.of());
        case Command.Describe _ -> new Answers(List.of()).call("s0", command);
        default -> new Reply.Done();
      };
    }

    @Override
    public CatalogView catalog() {
      Map<String, ProtectionRecord> volumes = new HashMap<>();
      for (int i = 0; i < MANY; i++)
        volumes.put(
            "v" + i,
            ProtectionRecord.builder()
                .version(1)
                .volume("v" + i)
                .kind(VolumeKind.PLAIN)
                .sizeBytes(4096)
                .device("/dev/v" + i)
                .storage("s0")
                .archives(List.of("a0"))
                .primary("a0")
                .build());
      CatalogMark mark = new CatalogMark(History.first(new Random(1)), 1);
      return Brief.catalogView(mark, "g", SINCE, GROUP.servers(), volumes, Map.of(), List.of());
    }
  }

  /** Rule G9. */
  @Test
  void theNumberOfCallsDoesNotDependOnTheNumberOfVolumes() throws Exception {
    LostVolumes servers = new LostVolumes();

    StatusReport report =
        new Survey(new LocalProbe(new Layout(directory), GROUP), servers, () -> {}, Time.system())
            .take();

    assertThat(report.volumes()).hasSize(MANY);
    assertThat(servers.calls).hasSize(5).hasAtLeastOneElementOfType(Command.AskAboutPaths.class);
  }

  @Test
  void theDiskOfAPooledArchivesOwnDirectoryIsWatchedToo() throws Exception {
    PoolFacts.Repair idle =
        new PoolFacts.Repair(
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
    PoolFacts pool =
        new PoolFacts(PoolScheme.DEFAULT, PoolFacts.State.HEALTHY, "", 2, List.of(), idle)
            .withOwnDisk(Optional.of(Brief.diskFacts(5 << 20, 100 << 20, Optional.empty())));
    Reply facts =
        new Reply.ServerFacts(
            "a0",
            Role.ARCHIVE,
            "n0",
            "g",
            1,
            SINCE,
            "test",
            SINCE.plus(Duration.ofDays(36500)),
            Optional.of(Brief.diskFacts(1L << 40, 2L << 40, Optional.empty())),
            Optional.empty(),
            List.of(),
            Stability.UNKNOWN,
            Optional.of(pool));
    Servers servers =
        new Servers() {
          @Override
          public Reply call(String server, Command command) throws IOException {
            if (server.equals("a0") && command instanceof Command.Describe) return facts;
            if (command instanceof Command.ListVolumes) return new Reply.Volumes(List.of());
            throw new UnreachableException(server + " is away", null);
          }

          @Override
          public CatalogView catalog() throws IOException {
            throw new UnreachableException("c0 is away", null);
          }
        };
    GroupFile group =
        GROUP.with(
            List.of(
                GROUP.servers().getFirst(),
                new ServerRecord("a0", Role.ARCHIVE, "n0", "a0:1", "")));

    StatusReport report =
        new Survey(
                new LocalProbe(new Layout(directory), group),
                servers,
                () -> {},
                new FixedTime(SINCE))
            .take();

    assertThat(report.problems())
        .filteredOn(one -> one.kind() == Problem.Kind.DISK_FILLING)
        .singleElement()
        .satisfies(one -> {
          assertThat(one.evidence().getFirst()).contains("indexes and exports is nearly full");
          assertThat(one.remedy().task().orElseThrow()).endsWith("/servers/a0");
        });
  }

  /** Rule W15. */
  @Test
  void aGatewayCannotDiscreditOtherServers() throws Exception {
    History history = History.first(new Random(1));
    List<ServerRecord> all = new ArrayList<>(GROUP.servers());
    all.add(new ServerRecord("g0", Role.GATEWAY, "n1", "n1:1", ""));
    all.add(new ServerRecord("p0", Role.PROXY, "n1", "n1:2", ""));
    Reply lies =
        new Reply.ServerFacts(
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
                new CatalogFacts(
                    new CatalogMark(history, 99), Optional.of(new CatalogMark(history, 1)))),
            List.of(new Reply.OlderCopy("s0", "n9:1", SINCE)),
            new Stability(
                List.of(new Crashes("p0", 9, SINCE, SINCE, Crashes.Cause.SIGNAL, "")),
                List.of(),
                List.of(),
                0),
            Optional.empty());
    Servers servers =
        new Servers() {
          @Override
          public Reply call(String server, Command command) {
            if (command instanceof Command.ListSchedules)
              return new Reply.Schedules(List.of(), Map.of());
            return server.equals("g0") ? lies : new Reply.Done();
          }

          @Override
          public CatalogView catalog() {
            return Brief.catalogView(
                new CatalogMark(history, 1), "g", SINCE, all, Map.of(), Map.of(), List.of());
          }
        };

    StatusReport report =
        new Survey(
                new LocalProbe(new Layout(directory), GROUP),
                servers,
                () -> {},
                new FixedTime(SINCE))
            .take();

    assertThat(report.problems())
        .extracting(Problem::about)
        .contains("g0")
        .doesNotContain("c0", "s0", "p0");
  }
}
