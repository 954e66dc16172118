package io.backstay.cli.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.activity.MemoryServers;
import io.backstay.authority.Signer;
import io.backstay.client.connection.ClientConnection;
import io.backstay.client.console.AccessTokenClient;
import io.backstay.client.console.ConsoleRequestHandler;
import io.backstay.client.console.ConsoleRunStarter;
import io.backstay.client.console.TemporalLinks;
import io.backstay.fake.SchemaValidator;
import io.backstay.gateway.GatewayFixture;
import io.backstay.gateway.GatewayFixture.HttpResult;
import io.backstay.model.AccessToken.Right;
import io.backstay.model.AuditEntry;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ScheduleRecord.Recurrence;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.model.TokenPermittedRun;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import io.backstay.platform.SourceIdentity;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.RunKey;
import io.backstay.worker.TemporalClientConfig;
import io.backstay.worker.TemporalRunClient;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.restore.RestoreWorkflow;
import io.grpc.Server;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.temporal.internal.testservice.GRPCServerHelper;
import io.temporal.internal.testservice.TestServicesStarter;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Rules W10 and W11, with two workers and Temporal's test server. Nobody executes the runs. */
class ConsoleRequestHandlerIT {
  private static final String SECRET = "c2lnbmVkLWJ5LWFuLW9wZXJhdG9y";

  private final MemoryServers servers = new MemoryServers(Env.system());
  private final Map<String, ConsoleRequestHandler> workers = new ConcurrentHashMap<>();
  private final List<AuditEntry> log = new CopyOnWriteArrayList<>();
  private final AtomicInteger temporalUses = new AtomicInteger();
  private final TestServicesStarter services = new TestServicesStarter(true, 0);
  private volatile boolean isTemporalDown;
  private Server temporal;
  private TemporalRunClient runs;
  private GatewayFixture group;

  @BeforeEach
  void start(@TempDir Path directory) throws Exception {
    var builder = NettyServerBuilder.forAddress(new InetSocketAddress("127.0.0.1", 0));
    GRPCServerHelper.registerServicesAndHealthChecks(services.getServices(), builder);
    temporal = builder.build().start();
    runs =
        TemporalRunClient.create(
            TemporalClientConfig.unauthenticated("127.0.0.1:" + temporal.getPort()),
            "default",
            "g",
            Env.system());
    group = new GatewayFixture(directory);
    group.others = Optional.of(new FakeServerRpc());
    for (String name : List.of("w0", "w1")) {
      group.callExpectingSuccess(
          "c0", new Command.WriteServer(new ServerRecord(name, Role.WORKER, "h1", "h1:3", ""), 0));
      workers.put(name, worker());
    }
    servers.protect("vol0", 2);
    servers.protect("payroll", 1);
  }

  @AfterEach
  void stop() {
    group.close();
    runs.close();
    temporal.shutdownNow();
    services.close();
  }

  private ConsoleRequestHandler worker() {
    ClientConnection connection = new WorkerConnection();
    return new ConsoleRequestHandler(
        connection,
        new ConsoleRunStarter(connection, group.authority(), "h1", log::add),
        Optional.of(new TemporalLinks("http://127.0.0.1:233", "default")));
  }

  private AccessTokenClient.IssuedToken token(String volumes, Right... rights) throws Exception {
    return group
        .console()
        .issueToken(
            new AccessTokenClient.TokenRequest("bob", Set.of(rights), volumes, Optional.empty()));
  }

  private HttpResult get(String volumes, String path) throws Exception {
    return group.send(
        "g0",
        "GET /api/v1" + path,
        "",
        "Authorization: Bearer " + token(volumes, Right.SEE).token());
  }

  private HttpResult post(String volumes, String volume, String body) throws Exception {
    return group.send(
        "g0",
        "POST /api/v1/volumes/%s/runs".formatted(volume),
        body,
        "Content-Type: application/json",
        "Authorization: Bearer " + token(volumes, Right.RUN).token());
  }

  private HttpResult begin(String action, String volume) throws Exception {
    return post("*", volume, "{\"action\":\"%s\"}".formatted(action));
  }

  /** Bypasses the gateway's own checks, as a stolen gateway would. */
  private void assertWorkerRefuses(SignedContent token, String message) {
    assertThatThrownBy(() ->
            workers
                .get("w0")
                .handle(
                    new Command.StartRun(
                        token, "vol0", TokenPermittedRun.BACKUP, Optional.empty())))
        .isInstanceOfSatisfying(
            BackstayException.class,
            e -> {
              assertThat(e.error().code()).isEqualTo(ErrorCode.NOT_AUTHORISED);
              assertThat(e.error().message()).contains(message);
            });
  }

  private SignedContent signed(AccessTokenClient.IssuedToken token) {
    return group.signer().sign(Cbor.write(token.claims()));
  }

  @Test
  void theWorkerItselfChecksTheToken() throws Exception {
    AccessTokenClient.IssuedToken good = token("vol0", Right.RUN, Right.SEE);
    SignedContent narrow = signed(token("payroll", Right.RUN));

    assertWorkerRefuses(
        new SignedContent(signed(good).content(), narrow.signature(), narrow.certificate()), "");
    assertWorkerRefuses(group.signer("c1", Role.CATALOG).sign(Cbor.write(good.claims())), "");
    assertWorkerRefuses(narrow, "does not cover this volume");
    assertWorkerRefuses(
        signed(token("*", Right.SEE, Right.FILES)), "does not include the right 'run'");
    group.later = Duration.ofHours(13);
    assertWorkerRefuses(signed(good), "'run' has expired");
    group.later = Duration.ZERO;
    group.callExpectingSuccess("c0", new Command.RevokeTokens(Optional.of(good.claims().id())));
    assertWorkerRefuses(signed(good), "revoked");

    assertThat(runs.list(Optional.empty(), TemporalRunClient.ListFilter.ALL, 10)).isEmpty();
    assertThat(log).isEmpty();
  }

  @Test
  void anActionIsRefusedForTenMinutesEvenByARestartedWorker() throws Exception {
    assertThat(begin("verify", "vol0").status()).isEqualTo(202);
    runs.terminate(runs.requireLatestRun("console/vol0/verify"), "test");
    workers.clear();
    workers.put("w1", worker());
    group.later = Duration.ofMinutes(9);

    HttpResult again = post("*", "vol0", "{\"action\":\"verify\",\"gid\":0}");

    assertThat(again.status()).isEqualTo(429);
    assertThat(again.json().at("/error/next").asText()).startsWith("try again at 2");
    assertThat(begin("verify", "payroll").status()).isEqualTo(202);
    assertThat(begin("rehearsal", "vol0").status()).isEqualTo(202);
    group.later = Duration.ofMinutes(11);
    assertThat(begin("verify", "vol0").status()).isEqualTo(202);
    assertThat(begin("rehearsal", "vol0").error())
        .isEqualTo("409 another run of this volume is in progress");
    assertThat(log)
        .hasSize(4)
        .allMatch(entry -> entry.user().matches("bob \\(token [0-9a-f]{16}\\)"));
  }

  @Test
  void aBackupIsFullOrHashAsTheVolumeRequires() throws Exception {
    servers.protect("new0", 0);
    servers.protectLogged("log0", 2);
    servers.beginSession("log0", 1, 0);

    assertThat(begin("backup", "new0").json().path("summary").asText())
        .isEqualTo("full backup of new0");
    assertThat(begin("backup", "vol0").json().path("summary").asText())
        .isEqualTo("hash backup of vol0");
    assertThat(begin("backup", "log0").error())
        .isEqualTo("409 the volume is backed up continuously");
    servers.discardLog("log0", 7, Instant.now());
    assertThat(begin("snapshot", "log0").error())
        .isEqualTo("409 a snapshot would not be restorable");
    assertThat(begin("backup", "log0").json().path("summary").asText())
        .isEqualTo("hash backup of log0");
  }

  @Test
  void aBackupIsNotDeclaredUnnecessaryIfTheLogIsUnknownOrTheCopyIsDamaged() throws Exception {
    servers.protectLogged("log0", 2);
    servers.beginSession("log0", 1, 0);
    servers.stop("s0");
    assertThat(begin("backup", "log0").error()).contains("s0 does not respond");

    servers.restart("s0");
    servers.scrubFindsDamage("log0", Instant.now());
    assertThat(begin("backup", "log0").json().path("summary").asText())
        .isEqualTo("hash backup of log0");
  }

  @Test
  void aBackupOfOneDiskCoversItsVmAndNeedsATokenForAllDisks() throws Exception {
    for (String volume : List.of("web-vda", "web-vdb")) {
      servers.protect(volume, 1);
      var source = new SourceIdentity(DeviceProvider.DISK_OF_VM + "web:" + volume, "");
      servers.protect(
          servers.recordAt("c0", volume).orElseThrow().withSource("vm:web/" + volume, source));
    }
    String backup = "{\"action\":\"backup\"}";

    HttpResult refused = post("web-vdb", "web-vdb", backup);

    assertThat(refused.error()).isEqualTo("403 the token does not cover the whole virtual machine");
    assertThat(refused.body()).doesNotContain("web-vda");
    assertThat(post("web-*", "web-vdb", backup).json().path("summary").asText())
        .isEqualTo("backup of web-vda, web-vdb");
    assertThat(post("web-*", "web-vda", backup).status()).isEqualTo(429);
  }

  @Test
  void aRestoreGoesToANewFileInTheRestoreDirectory() throws Exception {
    HttpResult started =
        post(
            "*",
            "vol0",
            "{\"action\":\"restore\",\"gid\":0,\"to\":\"/etc/passwd\",\"overwrite\":true}");

    assertThat(started.json().path("target").asText())
        .matches("h2:/restores/vol0-gid0-\\d{8}T\\d{6}Z.temporary.img");
    assertThat(runs.findOpen("console/vol0/restore").orElseThrow().input().orElseThrow())
        .isInstanceOfSatisfying(
            RestoreWorkflow.Input.class,
            input -> {
              assertThat(input.overwrite()).isFalse();
              assertThat(input.grant()).isNull();
            });
  }

  @Test
  void badRequestsStartNothing() throws Exception {
    assertThat(begin("delete", "vol0").status()).isEqualTo(400);
    assertThat(post("*", "vol0", "{}").status()).isEqualTo(400);
    assertThat(post("*", "vol0", "{\"action\":\"backup\",\"gid\":1}").status()).isEqualTo(400);
    assertThat(begin("verify", "vol0~1").status()).isEqualTo(400);
    assertThat(begin("verify", "typo").status()).isEqualTo(404);
    assertThat(post("*", "vol0", "{\"action\":\"restore\",\"gid\":99}").status()).isEqualTo(404);
    assertThat(begin("snapshot", "vol0").error()).isEqualTo("409 a plain volume has no log");
    assertThat(get("*", "/runs?limit=1001").status()).isEqualTo(400);
    assertThat(get("*", "/run?id=x&runId=y").status()).isEqualTo(400);
    assertThat(runs.list(Optional.empty(), TemporalRunClient.ListFilter.ALL, 10)).isEmpty();
  }

  /** Terminated at once, because the status query of an open run would wait for a worker. */
  private String ended(RunInput<?> input, String reason) throws Exception {
    RunKey run = runs.start(input).run();
    runs.terminate(run, reason);
    return "/run?id=" + URLEncoder.encode(run.workflowId(), StandardCharsets.UTF_8);
  }

  /** Rule CF7. */
  @Test
  void onlyBackupAndVerificationSchedulesRunAndTheTokenMustCoverThem() throws Exception {
    schedule("prune", "*");
    schedule("all", "*", "HashBackup");
    schedule("own", "vol*", "VerifyRestore");

    assertThat(runSchedule("*", "prune").error()).contains("only backup and verification");
    assertThat(runSchedule("vol0", "all").error()).contains("does not cover all volumes");
    assertThatThrownBy(() ->
            workers.get("w0").handle(new Command.RunSchedule(signed(token("*", Right.SEE)), "all")))
        .hasMessageContaining("right 'run'");
    assertThat(log).isEmpty();

    assertThat(runSchedule("vol0", "own").status()).isEqualTo(202);
    assertThat(runSchedule("*", "all").status()).isEqualTo(202);
    assertThat(runSchedule("*", "own").status()).isEqualTo(429);
    assertThat(log).hasSize(2);
  }

  private HttpResult runSchedule(String volumes, String schedule) throws Exception {
    return group.send(
        "g0",
        "POST /api/v1/schedule/runs",
        "{\"schedule\":\"%s\"}".formatted(schedule),
        "Content-Type: application/json",
        "Authorization: Bearer " + token(volumes, Right.RUN).token());
  }

  private void schedule(String name, String volumes) throws Exception {
    schedule(name, volumes, "Retain");
  }

  private void schedule(String name, String volumes, String run) throws Exception {
    group.callExpectingSuccess(
        "c0",
        new Command.WriteSchedule(
            new ScheduleRecord(
                name,
                0,
                volumes,
                run,
                run.equals("Retain") ? Map.of("grant", SECRET) : Map.of(),
                new Recurrence.Every(Duration.ofDays(1)),
                false,
                Instant.now())));
  }

  @Test
  void answersContainNoGrants() throws Exception {
    String run =
        ended(new ForEachVolumeWorkflow.Input("*", "Retain", Map.of("grant", SECRET)), "test");
    schedule("nightly", "*");

    HttpResult shown = get("*", run);

    assertThat(shown.body()).contains("Retain").doesNotContain(SECRET);
    assertThat(shown.json().path("temporalUrl").asText())
        .startsWith("http://127.0.0.1:233/open#namespace=default&workflow=for-each-volume%2F");
    assertThat(SchemaValidator.of("api-run").violations(shown.json())).isEmpty();
    assertThat(get("*", "/schedules").body()).contains("nightly").doesNotContain(SECRET);
  }

  @Test
  void aTokenForSomeVolumesLearnsNothingAboutOthers() throws Exception {
    String own = ended(new FullBackupWorkflow.Input("vol0", null, null), "payroll is in the way");
    String other = ended(new FullBackupWorkflow.Input("payroll", null, null), "test");
    String both =
        ended(new ForEachVolumeWorkflow.Input("vol0,payroll", "FullBackup", null), "test");
    schedule("both", "vol0,payroll");
    schedule("payroll-keep", "payroll");

    assertThat(get("*", "/runs").json()).hasSize(3);
    assertThat(get("vol*", "/runs").json().findValuesAsText("workflowId"))
        .containsExactly("full-backup/vol0");
    assertThat(get("vol*", "/runs?volume=payroll").status()).isEqualTo(403);
    assertThat(get("vol*", own).body())
        .contains("(another volume) is in the way")
        .doesNotContain("payroll");
    assertThat(List.of(get("vol*", other).body(), get("vol*", both).body()))
        .containsOnly(get("vol*", "/run?id=none").body());
    assertThat(get("vol*", "/schedules").body()).contains("both").doesNotContain("payroll");
  }

  @Test
  void viewersShareAnAnswerUntilItIsStaleOrARunStarts() throws Exception {
    for (int viewer = 0; viewer < 50; viewer++) assertThat(get("*", "/runs").json()).isEmpty();
    assertThat(temporalUses).hasValue(1);

    begin("verify", "vol0");
    assertThat(get("*", "/runs").json()).hasSize(1);

    runs.start(new FullBackupWorkflow.Input("vol0", null, null));
    group.later = Duration.ofSeconds(2);
    assertThat(get("*", "/runs").json()).hasSize(2);
  }

  @Test
  void withoutTemporalOrWorkersTheAnswerSaysWhatIsMissing() throws Exception {
    isTemporalDown = true;

    assertThat(get("*", "/runs").head()).contains("200 OK", "Backstay-Missing: temporal");
    assertThat(begin("verify", "vol0").error())
        .isEqualTo("503 the worker cannot reach Temporal or another server");
    workers.clear();
    assertThat(get("*", "/runs").error()).isEqualTo("503 no worker answers");
  }

  private final class FakeServerRpc implements ServerRpc {
    @Override
    public Reply call(String server, Command command) throws IOException, InterruptedException {
      if (command instanceof Command.FindRestoreRoot) return new Reply.RestoreRoot("/restores");
      if (!server.startsWith("w")) return servers.call(server, command);
      ConsoleRequestHandler worker = workers.get(server);
      if (worker == null) throw new UnreachableException(server + " is down", null);
      try {
        return command instanceof Command.ForConsole request
            ? worker.handle(request)
            : new Reply.Done();
      } catch (BackstayException e) {
        return new Reply.Refused(e.error());
      }
    }

    @Override
    public CatalogView fetchCatalog() {
      return servers.fetchCatalog();
    }
  }

  private final class WorkerConnection implements ClientConnection {
    @Override
    public String groupId() {
      return group.groupId();
    }

    @Override
    public String firstCatalogNodeName() {
      return group.firstCatalogNodeName();
    }

    @Override
    public ServerRpc serverRpc() {
      return group;
    }

    @Override
    public TemporalRunClient temporalRunClient() throws UnreachableException {
      if (isTemporalDown) throw new UnreachableException("Temporal is down", null);
      temporalUses.incrementAndGet();
      return runs;
    }

    @Override
    public Signer signer() {
      throw new AssertionError("a worker has no operator key");
    }

    /** Answers become stale only when the test says so. */
    @Override
    public Env env() {
      return new ForwardingEnv(group.env()) {
        @Override
        public long nanoTime() {
          return group.later.toNanos();
        }
      };
    }
  }
}
