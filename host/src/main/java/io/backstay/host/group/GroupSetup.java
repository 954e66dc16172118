package io.backstay.host.group;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.device.AtomicFiles;
import io.backstay.device.LinuxPoolMounts;
import io.backstay.device.ProgramRunner;
import io.backstay.host.kit.ArchiveKeyStore;
import io.backstay.model.BackstayException;
import io.backstay.model.ConsoleEndpoint;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.pki.CertificateAuthority;
import io.backstay.platform.Env;
import io.backstay.server.ServerConfig;
import io.backstay.wire.Cbor;
import io.backstay.worker.TemporalClientConfig;
import java.io.Closeable;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.IntPredicate;
import java.util.stream.Stream;

/**
 * Creates the files of a group before any process runs: group file, certificate authority,
 * certificates and configurations. Existing files are kept, so setup can be interrupted and
 * repeated. Also adds servers to an existing group.
 */
public final class GroupSetup implements Closeable {
  private static final String DEFAULT_HOST = "n0";

  /** Ports of a group: two for Temporal, then two for each server (address and metrics). */
  private static final int TEMPORAL_PORTS = 2;

  private final GroupLayout layout;
  private final Env env;
  private final IntPredicate free;
  private final List<PortBlock> claimed = new ArrayList<>();

  public GroupSetup(GroupLayout layout, Env env) {
    this(layout, env, PortBlock::isPortFree);
  }

  public GroupSetup(GroupLayout layout, Env env, IntPredicate free) {
    this.layout = layout;
    this.env = env;
    this.free = free;
  }

  public GroupConfigFile createOrUpdateFiles(GroupStartOptions options)
      throws IOException, BackstayException {
    PoolCreator pools = planPools(options);
    List<String> encrypted = planEncryption(options);
    layout.createDirectories();
    GroupConfigFile group = layout.exists() ? existing(options) : choose(options);
    for (String archive : encrypted)
      new ArchiveKeyStore(layout.directory()).create(archive, env.random());
    pools.create(group, env);
    group = withStandbyTemporal(withConsoles(group, options.console()));
    Path caFile =
        group.isFirstHost() ? issueCertificates(group) : layout.caDirectory().resolve("ca.crt");
    if (group.temporal().embedded()) group = TemporalServerSetup.configure(layout, group);
    for (ServerRecord server : group.servers())
      writeConfig(group, server, caFile, pools.configFor(server.name()));
    return group;
  }

  /**
   * For a group whose Temporal server runs in this process.
   *
   * @param temporal starts the server once its certificate exists
   */
  public <T> T createWithTemporal(GroupStartOptions options, TemporalStarter<T> temporal)
      throws IOException, BackstayException {
    GroupConfigFile group = createOrUpdateFiles(options);
    GroupConfigFile.TemporalEndpoint place = group.temporal();
    group
        .with(
            new GroupConfigFile.TemporalEndpoint(
                place.address(), "", place.namespace(), false, true))
        .write(layout);
    return temporal.start(place.address(), TemporalServerSetup.tlsIdentity(layout));
  }

  /** Starts a Temporal server in this process. */
  public interface TemporalStarter<T> {
    T start(String address, TemporalClientConfig.TlsIdentity identity) throws IOException;
  }

  /** Refuses console options that cannot work. Changes nothing. */
  public void validateConsoleOptions(GroupStartOptions options)
      throws IOException, BackstayException {
    if (options.console().isEmpty()) return;
    if (!layout.exists()) {
      int gateways = options.initialServerCounts().getOrDefault(Role.GATEWAY, 0);
      options.console().requireUsable(gateways, List.of(), env.now());
      return;
    }
    GroupConfigFile group = GroupConfigFile.read(layout);
    int gateways = options.servers().getOrDefault(Role.GATEWAY, group.servers(Role.GATEWAY).size());
    options.console().requireUsable(gateways, List.copyOf(group.consoles().values()), env.now());
  }

  /** Refuses disks that cannot form the pools of the new archives. Changes nothing. */
  public PoolCreator planPools(GroupStartOptions options) throws IOException, BackstayException {
    LinuxPoolMounts mounts = new LinuxPoolMounts(new ProgramRunner(""));
    boolean isTest = layout.exists() ? GroupConfigFile.read(layout).test() : options.test();
    return PoolCreator.plan(
        layout,
        plannedArchives(options),
        options.disks(),
        isTest ? mounts.withFakeDisks() : mounts);
  }

  /** The new archives that get a key. Refuses to encrypt existing ones. Changes nothing. */
  public List<String> planEncryption(GroupStartOptions options)
      throws IOException, BackstayException {
    if (!options.encrypt()) return List.of();
    List<String> archives = plannedArchives(options);
    // A key that another host created would not get into the recovery kit.
    boolean isFirstHost = !layout.exists() || GroupConfigFile.read(layout).isFirstHost();
    List<String> created =
        archives.stream()
            .filter(archive -> isFirstHost && PoolCreator.isNewArchive(layout, archive))
            .toList();
    if (created.isEmpty()) new ArchiveKeyStore(layout.directory()).requireAnyEncrypted(archives);
    return created;
  }

  /** The existing and the new archives of this host. */
  private List<String> plannedArchives(GroupStartOptions options)
      throws IOException, BackstayException {
    List<String> names = new ArrayList<>();
    List<ServerNameAllocator.PlannedServer> planned;
    if (layout.exists()) {
      GroupConfigFile group = GroupConfigFile.read(layout);
      group.servers().forEach(server -> names.add(server.name()));
      planned = missingServers(group, options);
    } else planned = new ServerNameAllocator(List.of(), Set.of()).missingServers(options.servers());
    planned.forEach(plannedServer -> names.add(plannedServer.name()));
    return ServerNameAllocator.namesOfRole(Role.ARCHIVE, names);
  }

  /** Whether {@link #createOrUpdateFiles} would add servers to an existing group. */
  public boolean wouldAddServers(GroupStartOptions options) throws IOException, BackstayException {
    return layout.exists() && !missingServers(GroupConfigFile.read(layout), options).isEmpty();
  }

  private static List<ServerNameAllocator.PlannedServer> missingServers(
      GroupConfigFile group, GroupStartOptions options) throws BackstayException {
    if (group.isFirstHost())
      return new ServerNameAllocator(group.servers(), group.reservedServerNames())
          .missingServers(options.servers());
    if (options.servers().isEmpty() && options.address().isEmpty()) return List.of();
    throw ErrorCode.WRONG_STATE
        .exception("this host joined another host's group")
        .attempted("change the servers in " + layoutOf(group))
        .found("the catalog is at " + group.firstHostCatalogNode().address())
        .next(
            "on the catalog's host, run: backstay host invite %s --archives N; then join again from this host"
                .formatted(group.host()));
  }

  private static String layoutOf(GroupConfigFile group) {
    return "group %s on %s".formatted(group.group(), group.host());
  }

  /** Whether {@link #createOrUpdateFiles} would change the addresses of existing servers. */
  public boolean wouldChangeAddresses(GroupStartOptions options) throws IOException {
    return layout.exists() && changesAddresses(GroupConfigFile.read(layout), options);
  }

  private static boolean changesAddresses(GroupConfigFile group, GroupStartOptions options) {
    return options.address().isPresent()
        && group
            .hosts()
            .filter(hosts -> hosts.address().equals(options.address().get()))
            .filter(hosts -> hosts.listen().equals(options.listen()))
            .isEmpty();
  }

  /**
   * Creates missing certificates and renews those that have reached half of their lifetime.
   * Processes pick up new certificates automatically.
   *
   * @return the group's CA certificate
   */
  public Path issueCertificates(GroupConfigFile group) throws IOException {
    // Never replace a lost CA, because existing certificates would no longer be accepted.
    CertificateAuthority authority =
        new GroupFilesChecker(layout).hasCertificates()
            ? CertificateAuthority.open(layout.caDirectory(), group.group(), env)
            : CertificateAuthority.openOrCreate(layout.caDirectory(), group.group(), env);
    for (ServerRecord server : group.servers()) {
      issueCertificates(
          authority,
          server.name(),
          server.role(),
          layout.certificatesDirectory(),
          certificateHosts(group, server.name()));
    }
    issueCertificates(
        authority, OperatorCredentials.NAME, Role.OPERATOR, layout.operatorDirectory());
    // The web UI has an operator's certificate, but no signing certificate, so it cannot sign
    // grants.
    if (group.temporal().usesGroupCertificate())
      issueCertificate(
          authority,
          ProcessSpec.TEMPORAL,
          Role.OPERATOR,
          layout.certificatesDirectory(),
          TemporalClientConfig.SERVER_NAME);
    return authority.certificateFile();
  }

  /** The non-loopback names in a server's certificate, which other hosts and NBD clients use. */
  private String[] certificateHosts(GroupConfigFile group, String server) throws IOException {
    return Stream.concat(
            group.hosts().map(HostNetworkConfig::address).stream(),
            NbdAddress.readFromStorageConfig(layout, server).map(NbdAddress::host).stream())
        .distinct()
        .toArray(String[]::new);
  }

  private GroupConfigFile existing(GroupStartOptions options)
      throws IOException, BackstayException {
    GroupConfigFile group = GroupConfigFile.read(layout);
    GroupConfigFile.TemporalEndpoint place = group.temporal();
    boolean sameServer =
        options.temporal().isEmpty() || options.temporal().get().equals(place.address());
    boolean sameSpace =
        options.namespace().isEmpty() || options.namespace().get().equals(place.namespace());
    if (options.test() && !group.test()) throw notTestGroupError();
    if (sameServer && sameSpace) return withAddedServers(withNewAddress(group, options), options);
    throw ErrorCode.WRONG_STATE
        .exception("the group's Temporal server was chosen when the group was created")
        .attempted("use another Temporal server for the group in " + layout.directory())
        .found(
            "the group uses %s, namespace %s"
                .formatted(
                    place.embedded()
                        ? "its embedded server at " + place.address()
                        : place.address(),
                    place.namespace()))
        .next("to create another group: backstay up --dir NEW_DIRECTORY");
  }

  private BackstayException notTestGroupError() {
    return ErrorCode.WRONG_STATE
        .exception("this is not a test group")
        .attempted("allow simulated failures in the group in " + layout.directory())
        .found("the group was created without --test")
        .next("to create a test group: backstay up --test --dir NEW_DIRECTORY");
  }

  private GroupConfigFile choose(GroupStartOptions options) throws IOException, BackstayException {
    ServerNameAllocator nobody = new ServerNameAllocator(List.of(), Set.of());
    List<ServerNameAllocator.PlannedServer> planned =
        nobody.missingServers(options.initialServerCounts());
    List<Integer> ports = ports(options, TEMPORAL_PORTS + 2 * planned.size());
    Optional<HostNetworkConfig> hosts = Optional.empty();
    if (options.address().isPresent())
      hosts =
          Optional.of(
              HostNetworkConfig.forFirstHost(
                  options.address().get(), options.listen(), ports.getLast()));
    String hostName =
        hosts.isEmpty() ? DEFAULT_HOST : NbdAddress.shortHostName().orElse(DEFAULT_HOST);
    GroupConfigFile group =
        new GroupConfigFile(
            GroupConfigFile.FORMAT,
            "g%08x".formatted(env.random().nextInt()),
            hostName,
            env.now(),
            temporal(options, ports, hosts),
            nobody.serversIncluding(
                toServerRecords(
                    planned,
                    hostName,
                    hosts,
                    ports.subList(TEMPORAL_PORTS, ports.size()),
                    options.labels())),
            Set.of(),
            options.test(),
            hosts,
            Map.of());
    group.write(layout);
    return group;
  }

  /** Allocates the ports, plus one for invitations if other hosts can reach the group. */
  private List<Integer> ports(GroupStartOptions options, int count) throws IOException {
    return options.address().isPresent()
        ? PortBlock.findPublicPorts(count + 1, free)
        : claim(count, free);
  }

  /** Changes the servers' address. Writes the group file last, so an interrupted move is redone. */
  private GroupConfigFile withNewAddress(GroupConfigFile group, GroupStartOptions options)
      throws IOException, BackstayException {
    if (!group.isFirstHost() || !changesAddresses(group, options)) return group;
    int port =
        group.hosts().isPresent()
            ? group.hosts().get().invitationPort()
            : PortBlock.findPublicPorts(1, free).getFirst();
    HostNetworkConfig hosts =
        HostNetworkConfig.forFirstHost(options.address().get(), options.listen(), port)
            .withAssignedServerNames(group.hosts().map(HostNetworkConfig::given).orElse(Set.of()));
    // Other hosts, and paths such as HOST:/PATH, need this host's real name from now on.
    String hostName =
        group.hosts().isEmpty() ? NbdAddress.shortHostName().orElse(group.host()) : group.host();
    GroupConfigFile moved =
        group.with(hosts).with(group.temporal().withAnnouncedAddress(hosts)).withHostName(hostName);
    if (!hostName.equals(group.host()))
      AtomicFiles.replace(
          layout.formerHostNameFile(), group.host().getBytes(StandardCharsets.UTF_8));
    readdress(moved);
    moved.write(layout);
    return moved;
  }

  private void readdress(GroupConfigFile moved) throws IOException {
    for (ServerRecord server : moved.servers()) {
      Path file = layout.serverConfigFile(server.name());
      if (!Files.exists(file)) continue;
      ObjectNode config = (ObjectNode) Cbor.jsonMapper().readTree(Files.readAllBytes(file));
      config.put("host", moved.host());
      config.put("listen", moved.hosts().orElseThrow().listenAddress(server.address()));
      config.put("catalog", moved.firstHostCatalogNode().address());
      AtomicFiles.replace(
          file, Cbor.jsonMapper().writerWithDefaultPrettyPrinter().writeValueAsBytes(config));
    }
  }

  /** Writes the first host's node, which is new or has a new address, to this host's files. */
  public void updateFirstHostNode(GroupConfigFile group, ServerRecord firstNode)
      throws IOException {
    GroupConfigFile moved = group.withFirstHostNode(firstNode);
    readdress(moved);
    moved.write(layout);
  }

  /** Adds servers if more were requested, or if the group was created before proxies existed. */
  private GroupConfigFile withAddedServers(GroupConfigFile group, GroupStartOptions options)
      throws IOException, BackstayException {
    List<ServerNameAllocator.PlannedServer> planned = missingServers(group, options);
    if (planned.isEmpty()) return group;
    Set<Integer> own = group.ports(); // These ports are taken, even if nothing is running now.
    IntPredicate usable = port -> !own.contains(port) && free.test(port);
    int count = 2 * planned.size();
    List<Integer> ports =
        group.hosts().isPresent() ? PortBlock.findPublicPorts(count, usable) : claim(count, usable);
    GroupConfigFile grown =
        group.with(
            new ServerNameAllocator(group.servers(), group.reservedServerNames())
                .serversIncluding(
                    toServerRecords(
                        planned, group.host(), group.hosts(), ports, options.labels())));
    grown.write(layout);
    return grown;
  }

  /** A joined host that has a catalog node must be ready to run the group's Temporal server. */
  private GroupConfigFile withStandbyTemporal(GroupConfigFile group) throws IOException {
    GroupConfigFile.TemporalEndpoint place = group.temporal();
    if (group.isFirstHost()
        || group.localCatalogNode().isEmpty()
        || place.embedded()
        || !place.usesGroupCertificate()) return group;
    Set<Integer> own = group.ports();
    IntPredicate usable = port -> !own.contains(port) && free.test(port);
    Optional<Integer> port = rootPort(usable);
    String ui =
        "http://"
            + GroupConfigFile.LOOPBACK
            + (port.isPresent() ? port.get() : claim(1, usable).getFirst());
    GroupConfigFile changed =
        group.with(
            new GroupConfigFile.TemporalEndpoint(place.address(), ui, place.namespace(), true)
                .withAnnouncedAddress(group.hosts().orElseThrow()));
    changed.write(layout);
    return changed;
  }

  /** Gives each new gateway a loopback port, and applies the options. */
  private GroupConfigFile withConsoles(GroupConfigFile group, WebConsoleOptions options)
      throws IOException {
    Set<Integer> own = group.ports();
    IntPredicate usable = port -> !own.contains(port) && free.test(port);
    Map<String, ConsoleEndpoint> consoles = new TreeMap<>();
    for (String gateway :
        group.servers(Role.GATEWAY).stream().map(ServerRecord::name).sorted().toList()) {
      ConsoleEndpoint current = group.consoles().get(gateway);
      if (current == null) {
        Optional<Integer> port = rootPort(usable);
        current =
            new ConsoleEndpoint(
                GroupConfigFile.LOOPBACK
                    + (port.isPresent() ? port.get() : claim(1, usable).getFirst()));
      }
      consoles.put(gateway, options.applyTo(current, consoles.size()));
    }
    GroupConfigFile changed = group.withConsoles(consoles);
    if (!changed.equals(group)) changed.write(layout);
    return changed;
  }

  private List<Integer> claim(int count, IntPredicate usable) throws IOException {
    List<Integer> ports = new ArrayList<>();
    while (ports.size() < count) {
      int some = Math.min(count - ports.size(), PortBlock.BLOCK - 1);
      claimed.add(PortBlock.choose(some, env.random(), usable));
      ports.addAll(claimed.getLast().list());
    }
    return ports;
  }

  /** Creates the server records. Each server gets two ports: its address and its metrics port. */
  private static List<ServerRecord> toServerRecords(
      List<ServerNameAllocator.PlannedServer> planned,
      String hostName,
      Optional<HostNetworkConfig> hosts,
      List<Integer> ports,
      Map<String, String> labels) {
    List<ServerRecord> servers = new ArrayList<>();
    for (int i = 0; i < planned.size(); i++) {
      int port = ports.get(2 * i);
      String address =
          hosts.map(known -> known.addressWithPort(port)).orElse(GroupConfigFile.LOOPBACK + port);
      String metrics = GroupConfigFile.LOOPBACK + ports.get(2 * i + 1);
      ServerNameAllocator.PlannedServer plannedServer = planned.get(i);
      servers.add(
          new ServerRecord(plannedServer.name(), plannedServer.role(), hostName, address, metrics)
              .withLabels(labels));
    }
    return servers;
  }

  /** Releases the port reservation. By now, the servers are listening or do not need the ports. */
  @Override
  public void close() throws IOException {
    for (PortBlock ports : claimed) ports.close();
  }

  private GroupConfigFile.TemporalEndpoint temporal(
      GroupStartOptions options, List<Integer> ports, Optional<HostNetworkConfig> hosts) {
    String namespace = options.temporalNamespace();
    if (options.temporal().isPresent()) {
      return new GroupConfigFile.TemporalEndpoint(options.temporal().get(), "", namespace, false);
    }
    GroupConfigFile.TemporalEndpoint own =
        new GroupConfigFile.TemporalEndpoint(
            GroupConfigFile.LOOPBACK + ports.get(0),
            "http://" + GroupConfigFile.LOOPBACK + rootPort(free).orElse(ports.get(1)),
            namespace,
            true);
    return hosts.map(own::withAnnouncedAddress).orElse(own);
  }

  /**
   * Other users must not be able to listen on this port, because an open browser tab keeps sending
   * the web UI's secret path, or the console's token, while the group is stopped.
   */
  private Optional<Integer> rootPort(IntPredicate usable) {
    Optional<PortBlock> port = PortBlock.choosePrivileged(env.random(), usable);
    port.ifPresent(claimed::add);
    return port.map(ports -> ports.list().getFirst());
  }

  private static void issueCertificate(
      CertificateAuthority authority, String name, Role role, Path directory, String... hosts)
      throws IOException {
    Path tls = directory.resolve(name + ".crt");
    if (authority.isUsableCertificate(tls)) authority.renewFileIfDue(tls, hosts);
    else authority.issue(name, role, directory, hosts);
  }

  private static void issueCertificates(
      CertificateAuthority authority, String name, Role role, Path directory, String... hosts)
      throws IOException {
    issueCertificate(authority, name, role, directory, hosts);
    if (role != Role.CATALOG && role != Role.OPERATOR) return;
    Path signing = directory.resolve(name + "-signing.crt");
    if (authority.isUsableCertificate(signing)) authority.renewFileIfDue(signing);
    else authority.issueSigningKeyAndCert(name, role, directory);
  }

  private void writeConfig(
      GroupConfigFile group,
      ServerRecord server,
      Path caFile,
      Optional<ServerConfig.PoolDisks> pool)
      throws IOException {
    Path file = layout.serverConfigFile(server.name());
    Optional<ServerConfig.Temporal> temporal =
        server.role() == Role.WORKER ? Optional.of(temporal(group)) : Optional.empty();
    Optional<ConsoleEndpoint> web = Optional.ofNullable(group.consoles().get(server.name()));
    if (Files.exists(file)) {
      if (temporal.isPresent()) change(file, "temporal", temporal.get());
      if (web.isPresent()) change(file, "web", web.get());
      return;
    }
    ServerConfig config =
        new ServerConfig(
            group.group(),
            server.name(),
            server.role(),
            server.host(),
            group
                .hosts()
                .map(hosts -> hosts.listenAddress(server.address()))
                .orElse(server.address()),
            Optional.of(server.metricsAddress()),
            group.firstHostCatalogNode().address(),
            layout.serverDirectory(server.name()).toString(),
            layout.certificatesDirectory().resolve(server.name() + ".crt").toString(),
            layout.certificatesDirectory().resolve(server.name() + ".key").toString(),
            caFile.toString(),
            List.of(layout.unsignedRestoresDirectory().toString()),
            List.of(),
            temporal,
            null,
            Optional.empty(),
            web,
            pool,
            new ArchiveKeyStore(layout.directory()).find(server.name()).map(Path::toString));
    AtomicFiles.replace(
        file, Cbor.jsonMapper().writerWithDefaultPrettyPrinter().writeValueAsBytes(config));
  }

  private ServerConfig.Temporal temporal(GroupConfigFile group) {
    GroupConfigFile.TemporalEndpoint place = group.temporal();
    return new ServerConfig.Temporal(
        place.address(),
        place.namespace(),
        !place.closed(),
        place
            .cluster()
            .map(name ->
                new ServerConfig.ExternalTemporalCluster(
                    name, layout.temporalClusterCaFile().toString(), place.payloadKey())),
        place.uiOrigin());
  }

  /** Updates one section: the address of Temporal or of the console may have changed. */
  private static void change(Path file, String section, Object value) throws IOException {
    ObjectNode config = (ObjectNode) Cbor.jsonMapper().readTree(Files.readAllBytes(file));
    JsonNode wanted = Cbor.jsonMapper().valueToTree(value);
    if (wanted.equals(config.get(section))) return;
    config.set(section, wanted);
    AtomicFiles.replace(
        file, Cbor.jsonMapper().writerWithDefaultPrettyPrinter().writeValueAsBytes(config));
  }
}
