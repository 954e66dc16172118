package io.backstay.host.group;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.authority.PeerUri;
import io.backstay.authority.Pem;
import io.backstay.authority.SignatureVerifier;
import io.backstay.authority.Signer;
import io.backstay.fake.ManualEnv;
import io.backstay.model.BackstayException;
import io.backstay.model.ConsoleEndpoint;
import io.backstay.model.ErrorCode;
import io.backstay.model.Grant;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.pki.FixedClockEnv;
import io.backstay.platform.Env;
import io.backstay.server.ServerConfig;
import io.backstay.wire.Cbor;
import io.backstay.wire.Peer;
import io.backstay.workflow.core.RunSearchAttributes;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class GroupSetupIT {
  @TempDir Path directory;

  private GroupLayout layout() {
    return new GroupLayout(directory.resolve("group"));
  }

  private GroupConfigFile make(GroupStartOptions options) throws Exception {
    return new GroupSetup(layout(), Env.system(), port -> true).createOrUpdateFiles(options);
  }

  private Map<String, String> everything() throws Exception {
    Map<String, String> files = new TreeMap<>();
    try (Stream<Path> walk = Files.walk(directory)) {
      for (Path file : walk.filter(Files::isRegularFile).toList()) {
        files.put(directory.relativize(file).toString(), Files.readString(file));
      }
    }
    return files;
  }

  @Test
  void aGroupHasOneServerOfEachRole() throws Exception {
    GroupConfigFile group = make(GroupStartOptions.DEFAULT);
    assertThat(group.servers())
        .extracting(ServerRecord::name)
        .containsExactly("c0", "s0", "p0", "a0", "w0");
    assertThat(group.host()).isEqualTo("n0");
    assertThat(group.temporal().embedded()).isTrue();
  }

  private static GroupStartOptions console(String listen, String url) {
    return GroupStartOptions.DEFAULT.with(
        new WebConsoleOptions(
            true,
            Optional.ofNullable(listen),
            Optional.ofNullable(url),
            Optional.empty(),
            Optional.empty()));
  }

  /** Rule W1. */
  @Test
  void aNewGroupGetsAGatewayOnLoopbackThatDoesNotComeBackOnceRemoved() throws Exception {
    GroupConfigFile group = make(console(null, null));
    ConsoleEndpoint web = ServerConfig.read(layout().serverConfigFile("g0")).web().orElseThrow();
    assertThat(web.origin()).startsWith("http://127.0.0.1:");
    assertThat(make(console(null, null)).consoles()).isEqualTo(Map.of("g0", web));

    group.withServerRemoved("g0").with(group.servers().subList(0, 5)).write(layout());

    assertThat(make(console(null, null)).servers(Role.GATEWAY)).isEmpty();
    assertThat(make(GroupStartOptions.DEFAULT.with(Role.GATEWAY, 1)).consoles())
        .containsOnlyKeys("g1");
  }

  @Test
  void theConsoleKeepsEachSettingUntilItIsChanged() throws Exception {
    make(console("10.0.0.1:8080", "https://backup.example.org").with(Role.GATEWAY, 2));

    make(console("127.0.0.1:9090", null));

    assertThat(ServerConfig.read(layout().serverConfigFile("g1")).web())
        .contains(
            new ConsoleEndpoint(
                "127.0.0.1:9091", Optional.of("https://backup.example.org"), Optional.empty()));
    assertThat(make(console(null, "none")).consoles())
        .containsEntry("g0", new ConsoleEndpoint("127.0.0.1:9090"));
  }

  @Test
  void consoleOptionsThatCannotWorkAreRefusedBeforeAnythingIsCreated() throws Exception {
    try (GroupSetup setup = new GroupSetup(layout(), Env.system());
        ServerSocket other = new ServerSocket(0)) {
      assertThatThrownBy(() -> setup.validateConsoleOptions(console("0.0.0.0:8080", null)))
          .hasMessageContaining("plain HTTP");
      for (GroupStartOptions options :
          List.of(
              console("127.0.0.1:" + other.getLocalPort(), null),
              console(null, "https://backup.example.org").with(Role.GATEWAY, 0)))
        assertThatThrownBy(() -> setup.validateConsoleOptions(options))
            .isInstanceOf(BackstayException.class);
    }
    assertThat(everything()).isEmpty();
  }

  @Test
  void repeatingTheSetupChangesNothing() throws Exception {
    GroupConfigFile first = make(GroupStartOptions.DEFAULT);
    Map<String, String> before = everything();
    assertThat(make(GroupStartOptions.DEFAULT)).as("rule K8").isEqualTo(first);
    assertThat(everything()).isEqualTo(before);
  }

  @Test
  void anInterruptedSetupIsCompleted() throws Exception {
    make(GroupStartOptions.DEFAULT);
    Files.delete(layout().serverConfigFile("a0"));
    Files.delete(layout().certificatesDirectory().resolve("s0.crt"));
    make(GroupStartOptions.DEFAULT);
    assertThat(layout().serverConfigFile("a0")).exists();
    assertThat(layout().certificatesDirectory().resolve("s0.crt")).exists();
  }

  /** For example, the group that FormerReleasesIT unpacks. */
  @Test
  void aGroupThatWasOffForTwoYearsGetsValidCertificates() throws Exception {
    Instant now = Env.system().now();
    new GroupSetup(layout(), new FixedClockEnv(now.minus(Duration.ofDays(730))), port -> true)
        .createOrUpdateFiles(GroupStartOptions.DEFAULT);
    make(GroupStartOptions.DEFAULT);
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.filter(path -> path.toString().endsWith(".crt")).toList())
        Pem.parseCertificate(Files.readAllBytes(file), file.toString()).checkValidity();
    }
  }

  /** Rule N9. */
  @Test
  void otherHostsReachTheTemporalServerOfAGroupWithAnAddress() throws Exception {
    make(GroupStartOptions.DEFAULT);
    GroupConfigFile group = make(at("localhost"));
    assertThat(group.temporal().address()).startsWith("localhost:");
    assertThat(Files.readString(layout().serverConfigFile("temporal"))).contains("\"0.0.0.0:");
    assertThat(
            ServerConfig.read(layout().serverConfigFile("w0")).temporal().orElseThrow().address())
        .isEqualTo(group.temporal().address());
    assertThatThrownBy(() -> make(at("temporal")))
        .hasMessageContaining("'temporal' cannot be used as a host address");
  }

  private static GroupStartOptions at(String address) {
    return new GroupStartOptions(
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        Map.of(),
        Map.of(),
        false,
        Optional.of(address),
        HostNetworkConfig.WILDCARD_ADDRESS);
  }

  private static GroupStartOptions servers(Role role, int number) {
    return new GroupStartOptions(
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        Map.of(role, number),
        Map.of(),
        false);
  }

  private static List<String> names(GroupConfigFile group) {
    return group.servers().stream().map(ServerRecord::name).toList();
  }

  @Test
  void aGroupIsCreatedWithTheRequestedNumberOfServers() throws Exception {
    Map<Role, Integer> two = Map.of(Role.STORAGE, 2, Role.PROXY, 2, Role.ARCHIVE, 9);
    GroupConfigFile group =
        make(
            new GroupStartOptions(
                Optional.empty(), Optional.empty(), Optional.empty(), two, Map.of(), false));
    assertThat(names(group))
        .startsWith("c0", "s0", "s1", "p0", "p1", "a0", "a1")
        .endsWith("a8", "w0");
    assertThat(group.ports()).as("each server has two of its own").hasSize(2 + 2 * 15);
    assertThat(ProcessSpec.stopOrder(group)).startsWith("w0", "s0", "s1", "p0", "p1", "a0");
  }

  /** Rule R7. */
  @Test
  void labelsApplyToTheAddedServers() throws Exception {
    make(GroupStartOptions.DEFAULT);
    Map<Role, Integer> two = Map.of(Role.ARCHIVE, 2);
    GroupConfigFile group =
        make(
            new GroupStartOptions(
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                two,
                Map.of("rack", "r2"),
                false));
    assertThat(group.servers(Role.ARCHIVE))
        .extracting(server -> ServerRecord.formatLabels(server.labels()))
        .containsExactly("", "rack=r2");
  }

  @Test
  void addingServersLeavesExistingServersUnchanged() throws Exception {
    GroupConfigFile before = make(GroupStartOptions.DEFAULT);
    GroupConfigFile after = make(servers(Role.PROXY, 2));
    assertThat(names(after)).containsExactly("c0", "s0", "p0", "p1", "a0", "w0");
    assertThat(after.servers()).containsAll(before.servers());
    assertThat(after.ports()).hasSize(before.ports().size() + 2);
    assertThat(layout().serverConfigFile("p1")).exists();
    assertThat(layout().certificatesDirectory().resolve("p1.crt")).exists();
    assertThat(make(GroupStartOptions.DEFAULT))
        .as("rule K8: a number once given stays")
        .isEqualTo(after);
  }

  /** The ports of the first group look free, because nothing listens there while it is down. */
  @Test
  void anAddedServerGetsNoPortThatTheGroupAlreadyUses() throws Exception {
    Set<Integer> before = makeByChance(GroupStartOptions.DEFAULT).ports();
    Set<Integer> after = makeByChance(servers(Role.PROXY, 2)).ports();
    assertThat(after).as("the same chance offers the same ports").hasSize(before.size() + 2);
  }

  private GroupConfigFile makeByChance(GroupStartOptions options) throws Exception {
    ManualEnv time = new ManualEnv(Instant.parse("2026-11-21T03:00:00Z"), 1);
    try (GroupSetup setup = new GroupSetup(layout(), time, port -> true)) {
      return setup.createOrUpdateFiles(options);
    }
  }

  @Test
  void reducingTheNumberOfServersIsRefused() throws Exception {
    GroupConfigFile group = make(servers(Role.ARCHIVE, 2));
    assertThatThrownBy(() -> make(servers(Role.ARCHIVE, 1)))
        .asInstanceOf(InstanceOfAssertFactories.type(BackstayException.class))
        .satisfies(e -> assertThat(e.error().code()).isEqualTo(ErrorCode.WRONG_STATE))
        .satisfies(e -> assertThat(e.error().found()).isEqualTo("a0, a1"));
    assertThat(make(GroupStartOptions.DEFAULT)).isEqualTo(group);
  }

  @Test
  void aGroupFromAReleaseWithoutProxiesGetsAProxy() throws Exception {
    GroupConfigFile made = make(GroupStartOptions.DEFAULT);
    made.with(made.servers().stream().filter(server -> server.role() != Role.PROXY).toList())
        .write(layout());
    try (GroupSetup setup = new GroupSetup(layout(), Env.system(), port -> true)) {
      assertThat(setup.wouldAddServers(GroupStartOptions.DEFAULT)).isTrue();
      assertThat(names(setup.createOrUpdateFiles(GroupStartOptions.DEFAULT)))
          .contains("p0")
          .hasSize(5);
      assertThat(setup.wouldAddServers(GroupStartOptions.DEFAULT)).isFalse();
    }
  }

  @Test
  void aHostHasOneCatalogAndALimitedNumberOfOtherServers() {
    assertThatThrownBy(() -> servers(Role.CATALOG, 3)).hasMessageContaining("1 to 1 servers");
    assertThatThrownBy(() -> servers(Role.PROXY, 10)).hasMessageContaining("1 to 9 servers");
    assertThatThrownBy(() -> servers(Role.PROXY, 0)).hasMessageContaining("1 to 9 servers");
  }

  private Collection<List<?>> namesOfTheStorage(String nbdListen) throws Exception {
    Path file = layout().serverConfigFile("s0");
    ObjectNode config = (ObjectNode) Cbor.jsonMapper().readTree(file.toFile());
    Files.writeString(file, config.put("nbdListen", nbdListen).toString());
    make(GroupStartOptions.DEFAULT);
    Path certificate = layout().certificatesDirectory().resolve("s0.crt");
    return Pem.parseCertificate(Files.readAllBytes(certificate), "s0.crt")
        .getSubjectAlternativeNames();
  }

  @Test
  void aStorageCertificateNamesTheAddressForNbdClients() throws Exception {
    make(GroupStartOptions.DEFAULT);
    String own = Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
    assertThat(namesOfTheStorage("[::]:10809"))
        .as("rule K5")
        .contains(
            List.of(6, PeerUri.format(new Peer(group(), "s0", Role.STORAGE))), List.of(2, own));
    assertThat(namesOfTheStorage("nowhere.example:10809")).contains(List.of(2, "nowhere.example"));
    assertThat(namesOfTheStorage("192.0.2.7:10809")).contains(List.of(7, "192.0.2.7"));
    assertThatThrownBy(() -> namesOfTheStorage("10809"))
        .hasMessageContaining("nbdListen in " + layout().serverConfigFile("s0"));
  }

  private String group() throws Exception {
    return GroupConfigFile.read(layout()).group();
  }

  @Test
  void theConfigurationOfAServerNamesItsFilesAndTheCatalog() throws Exception {
    GroupConfigFile group = make(GroupStartOptions.DEFAULT);
    ServerConfig config =
        Cbor.jsonMapper()
            .readValue(Files.readAllBytes(layout().serverConfigFile("w0")), ServerConfig.class);
    assertThat(config.role()).isEqualTo(Role.WORKER);
    assertThat(config.catalog()).isEqualTo(group.firstHostCatalogNode().address());
    assertThat(Path.of(config.certificateFile())).exists();
    assertThat(Path.of(config.keyFile())).exists();
    assertThat(Path.of(config.caFile())).exists();
    assertThat(config.temporal().orElseThrow().address()).isEqualTo(group.temporal().address());
  }

  @Test
  void onlyTheOwnerMayReadKeysOrEnterTheDirectory() throws Exception {
    make(GroupStartOptions.DEFAULT);
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(layout().directory())))
        .isEqualTo("rwx------");
    try (Stream<Path> walk = Files.walk(directory)) {
      for (Path key : walk.filter(file -> file.toString().endsWith(".key")).toList()) {
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(key)))
            .as("rule K5: %s", key)
            .isEqualTo("rw-------");
      }
    }
  }

  @Test
  void theOperatorCanSignAGrantThatTheGroupAccepts() throws Exception {
    GroupConfigFile group = make(GroupStartOptions.DEFAULT);
    OperatorCredentials operator = OperatorCredentials.ofFirstHostOperator(layout());
    Signer signer = operator.signing().load();
    Instant now = Env.system().now();
    Grant grant =
        new Grant(
            group.group(),
            "run1",
            "delete-volume",
            "vol0",
            Optional.empty(),
            "",
            Optional.empty(),
            now.plus(Duration.ofDays(1)),
            "n");
    SignatureVerifier signatureVerifier = SignatureVerifier.load(group.group(), operator.ca());
    assertThat(signatureVerifier.verifyGrant(signer.sign(grant), now))
        .as("rule K5")
        .isEqualTo(grant);
  }

  @Test
  void aDifferentTemporalServerIsRefused() throws Exception {
    make(GroupStartOptions.DEFAULT);
    GroupStartOptions another =
        new GroupStartOptions(
            Optional.of("temporal.example:7233"), Optional.empty(), Optional.empty());
    assertThatThrownBy(() -> make(another))
        .isInstanceOf(BackstayException.class)
        .hasMessageContaining("chosen when the group was created");
  }

  @Test
  void anExternalTemporalServerIsNotRunByTheGroup() throws Exception {
    GroupConfigFile group =
        make(
            new GroupStartOptions(
                Optional.of("temporal.example:7233"), Optional.of("backups"), Optional.empty()));
    assertThat(group.temporal().embedded()).isFalse();
    assertThat(group.temporal().namespace()).isEqualTo("backups");
    assertThat(ProcessSpec.stopOrder(group)).containsExactly("w0", "s0", "p0", "a0", "c0");
  }

  @Test
  void theTemporalServerRegistersTheSearchAttributesOfTheWorkflows() {
    assertThat(TemporalServerSetup.SEARCH_ATTRIBUTES)
        .as("rule F3")
        .containsExactlyElementsOf(
            RunSearchAttributes.ALL.stream().map(key -> key.getName()).toList());
  }
}
