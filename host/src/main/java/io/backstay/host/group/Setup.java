package io.backstay.host.group;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.device.LinuxMounts;
import io.backstay.device.SmallFile;
import io.backstay.device.Tools;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.WebAddress;
import io.backstay.pki.CertificateAuthority;
import io.backstay.seam.Time;
import io.backstay.server.ServerConfig;
import io.backstay.wire.Cbor;
import io.backstay.worker.TemporalAccess;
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
public final class Setup implements Closeable {
  private static final String NODE = "n0";

  /** Ports of a group: two for Temporal, then two for each server (address and metrics). */
  private static final int TEMPORAL_PORTS = 2;

  private final Layout layout;
  private final Time time;
  private final IntPredicate free;
  private final List<Ports> claimed = new ArrayList<>();

  public Setup(Layout layout, Time time) {
    this(layout, time, Ports::free);
  }

  public Setup(Layout layout, Time time, IntPredicate free) {
    this.layout = layout;
    this.time = time;
    this.free = free;
  }

  public GroupFile make(GroupOptions options) throws IOException, RefusedException {
    NewPools pools = planPools(options);
    layout.make();
    GroupFile group = layout.exists() ? existing(options) : choose(options);
    pools.create(group, time);
    group = withStandbyTemporal(withConsoles(group, options.console()));
    Path caFile =
        group.isOfFirstHost() ? certificates(group) : layout.authority().resolve("ca.crt");
    if (group.temporal().embedded()) group = TemporalServer.configure(layout, group);
    for (ServerRecord server : group.servers())
      configuration(group, server, caFile, pools.of(server.name()));
    return group;
  }

  /**
   * For a group whose Temporal server runs in this process.
   *
   * @param temporal starts the server once its certificate exists
   */
  public <T> T makeAround(GroupOptions options, InProcess<T> temporal)
      throws IOException, RefusedException {
    GroupFile group = make(options);
    GroupFile.TemporalPlace place = group.temporal();
    group
        .with(new GroupFile.TemporalPlace(place.address(), "", place.namespace(), false, true))
        .write(layout);
    return temporal.start(place.address(), TemporalServer.identity(layout));
  }

  /** Starts a Temporal server in this process. */
  public interface InProcess<T> {
    T start(String address, TemporalAccess.Member identity) throws IOException;
  }

  /** Refuses console options that cannot work. Changes nothing. */
  public void requireConsole(GroupOptions options) throws IOException, RefusedException {
    if (options.console().isEmpty()) return;
    if (!layout.exists()) {
      int gateways = options.serversOfNewGroup().getOrDefault(Role.GATEWAY, 0);
      options.console().requireUsable(gateways, List.of(), time.now());
      return;
    }
    GroupFile group = GroupFile.read(layout);
    int gateways = options.servers().getOrDefault(Role.GATEWAY, group.servers(Role.GATEWAY).size());
    options.console().requireUsable(gateways, List.copyOf(group.consoles().values()), time.now());
  }

  /** Refuses disks that cannot form the pools of the new archives. Changes nothing. */
  public NewPools planPools(GroupOptions options) throws IOException, RefusedException {
    List<String> names = new ArrayList<>();
    List<Roster.Seat> seats;
    if (layout.exists()) {
      GroupFile group = GroupFile.read(layout);
      group.servers().forEach(server -> names.add(server.name()));
      seats = lacking(group, options);
    } else seats = new Roster(List.of(), Set.of()).lacking(options.servers());
    seats.forEach(seat -> names.add(seat.name()));
    LinuxMounts mounts = new LinuxMounts(new Tools(""));
    boolean isTest = layout.exists() ? GroupFile.read(layout).test() : options.test();
    return NewPools.plan(
        layout,
        Roster.named(Role.ARCHIVE, names),
        options.disks(),
        isTest ? mounts.withStandIns() : mounts);
  }

  /** Whether {@link #make} would add servers to an existing group. */
  public boolean wouldAdd(GroupOptions options) throws IOException, RefusedException {
    return layout.exists() && !lacking(GroupFile.read(layout), options).isEmpty();
  }

  private static List<Roster.Seat> lacking(GroupFile group, GroupOptions options)
      throws RefusedException {
    if (group.isOfFirstHost())
      return new Roster(group.servers(), group.taken()).lacking(options.servers());
    if (options.servers().isEmpty() && options.address().isEmpty()) return List.of();
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "this host joined another host's group")
            .attempted("change the servers in " + layoutOf(group))
            .found("the catalog is at " + group.catalog().address())
            .next(
                "on the catalog's host, run: backstay host invite %s --archives N; then join again from this host"
                    .formatted(group.node())));
  }

  private static String layoutOf(GroupFile group) {
    return "group %s on %s".formatted(group.group(), group.node());
  }

  /** Whether {@link #make} would change the addresses of existing servers. */
  public boolean wouldMove(GroupOptions options) throws IOException {
    return layout.exists() && moves(GroupFile.read(layout), options);
  }

  private static boolean moves(GroupFile group, GroupOptions options) {
    return options.address().isPresent()
        && group
            .hosts()
            .filter(hosts -> hosts.address().equals(options.address().get()))
            .filter(hosts -> hosts.listen().equals(options.listen()))
            .isEmpty();
  }

  /**
   * Creates missing certificates and renews those that have reached half of their lifetime (rule
   * K5). Processes pick up new certificates automatically.
   *
   * @return the group's CA certificate
   */
  public Path certificates(GroupFile group) throws IOException {
    // Never replace a lost CA, because existing certificates would no longer be accepted.
    CertificateAuthority authority =
        new GroupFiles(layout).isMade()
            ? CertificateAuthority.open(layout.authority(), group.group(), time)
            : CertificateAuthority.openOrCreate(layout.authority(), group.group(), time);
    for (ServerRecord server : group.servers()) {
      certificates(
          authority,
          server.name(),
          server.role(),
          layout.certificates(),
          hosts(group, server.name()));
    }
    certificates(authority, OperatorFiles.NAME, Role.OPERATOR, layout.operator());
    // The web UI has an operator's certificate, but no signing certificate, so it cannot sign
    // grants.
    if (group.temporal().hasOwnCertificate())
      certificate(
          authority,
          Member.TEMPORAL,
          Role.OPERATOR,
          layout.certificates(),
          TemporalAccess.SERVER_NAME);
    return authority.certificateFile();
  }

  /** The non-loopback names in a server's certificate, which other hosts and NBD clients use. */
  private String[] hosts(GroupFile group, String server) throws IOException {
    return Stream.concat(
            group.hosts().map(Hosts::address).stream(),
            NbdAddress.of(layout, server).map(NbdAddress::host).stream())
        .distinct()
        .toArray(String[]::new);
  }

  private GroupFile existing(GroupOptions options) throws IOException, RefusedException {
    GroupFile group = GroupFile.read(layout);
    GroupFile.TemporalPlace place = group.temporal();
    boolean sameServer =
        options.temporal().isEmpty() || options.temporal().get().equals(place.address());
    boolean sameSpace =
        options.namespace().isEmpty() || options.namespace().get().equals(place.namespace());
    if (options.test() && !group.test()) throw notForTests();
    if (sameServer && sameSpace) return grown(moved(group, options), options);
    throw new RefusedException(
        Refusal.of(
                RefusalCode.WRONG_STATE,
                "the group's Temporal server was chosen when the group was created")
            .attempted("use another Temporal server for the group in " + layout.directory())
            .found(
                "the group uses %s, namespace %s"
                    .formatted(
                        place.embedded()
                            ? "its embedded server at " + place.address()
                            : place.address(),
                        place.namespace()))
            .next("to create another group: backstay up --dir NEW_DIRECTORY"));
  }

  private RefusedException notForTests() {
    return new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "this is not a test group")
            .attempted("allow simulated failures in the group in " + layout.directory())
            .found("the group was created without --test")
            .next("to create a test group: backstay up --test --dir NEW_DIRECTORY"));
  }

  private GroupFile choose(GroupOptions options) throws IOException, RefusedException {
    Roster nobody = new Roster(List.of(), Set.of());
    List<Roster.Seat> seats = nobody.lacking(options.serversOfNewGroup());
    List<Integer> ports = ports(options, TEMPORAL_PORTS + 2 * seats.size());
    Optional<Hosts> hosts = Optional.empty();
    if (options.address().isPresent())
      hosts = Optional.of(Hosts.first(options.address().get(), options.listen(), ports.getLast()));
    String node = hosts.isEmpty() ? NODE : NbdAddress.nodeName().orElse(NODE);
    GroupFile group =
        new GroupFile(
            GroupFile.FORMAT,
            "g%08x".formatted(time.random().nextInt()),
            node,
            time.now(),
            temporal(options, ports, hosts),
            nobody.with(
                seated(
                    seats,
                    node,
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
  private List<Integer> ports(GroupOptions options, int count) throws IOException {
    return options.address().isPresent() ? Ports.open(count + 1, free) : claim(count, free);
  }

  /** Changes the servers' address. Writes the group file last, so an interrupted move is redone. */
  private GroupFile moved(GroupFile group, GroupOptions options)
      throws IOException, RefusedException {
    if (!group.isOfFirstHost() || !moves(group, options)) return group;
    int port =
        group.hosts().isPresent()
            ? group.hosts().get().invitationPort()
            : Ports.open(1, free).getFirst();
    Hosts hosts =
        Hosts.first(options.address().get(), options.listen(), port)
            .giving(group.hosts().map(Hosts::given).orElse(Set.of()));
    // Other hosts, and paths such as HOST:/PATH, need this host's real name from now on.
    String node =
        group.hosts().isEmpty() ? NbdAddress.nodeName().orElse(group.node()) : group.node();
    GroupFile moved = group.with(hosts).with(group.temporal().announced(hosts)).at(node);
    if (!node.equals(group.node()))
      SmallFile.replace(layout.formerHost(), group.node().getBytes(StandardCharsets.UTF_8));
    readdress(moved);
    moved.write(layout);
    return moved;
  }

  private void readdress(GroupFile moved) throws IOException {
    for (ServerRecord server : moved.servers()) {
      Path file = layout.config(server.name());
      if (!Files.exists(file)) continue;
      ObjectNode config = (ObjectNode) Cbor.json().readTree(Files.readAllBytes(file));
      config.put("node", moved.node());
      config.put("listen", moved.hosts().orElseThrow().listening(server.address()));
      config.put("catalog", moved.catalog().address());
      SmallFile.replace(
          file, Cbor.json().writerWithDefaultPrettyPrinter().writeValueAsBytes(config));
    }
  }

  /** Writes the first host's node, which is new or has a new address, to this host's files. */
  public void follow(GroupFile group, ServerRecord firstNode) throws IOException {
    GroupFile moved = group.following(firstNode);
    readdress(moved);
    moved.write(layout);
  }

  /** Adds servers if more were requested, or if the group was created before proxies existed. */
  private GroupFile grown(GroupFile group, GroupOptions options)
      throws IOException, RefusedException {
    List<Roster.Seat> seats = lacking(group, options);
    if (seats.isEmpty()) return group;
    Set<Integer> own = group.ports(); // These ports are taken, even if nothing is running now.
    IntPredicate usable = port -> !own.contains(port) && free.test(port);
    int count = 2 * seats.size();
    List<Integer> ports =
        group.hosts().isPresent() ? Ports.open(count, usable) : claim(count, usable);
    GroupFile grown =
        group.with(
            new Roster(group.servers(), group.taken())
                .with(seated(seats, group.node(), group.hosts(), ports, options.labels())));
    grown.write(layout);
    return grown;
  }

  /** A joined host that has a catalog node must be ready to run the group's Temporal server. */
  private GroupFile withStandbyTemporal(GroupFile group) throws IOException {
    GroupFile.TemporalPlace place = group.temporal();
    if (group.isOfFirstHost()
        || group.ownNode().isEmpty()
        || place.embedded()
        || !place.hasOwnCertificate()) return group;
    Set<Integer> own = group.ports();
    IntPredicate usable = port -> !own.contains(port) && free.test(port);
    Optional<Integer> port = rootPort(usable);
    String ui =
        "http://"
            + GroupFile.LOOPBACK
            + (port.isPresent() ? port.get() : claim(1, usable).getFirst());
    GroupFile changed =
        group.with(
            new GroupFile.TemporalPlace(place.address(), ui, place.namespace(), true)
                .announced(group.hosts().orElseThrow()));
    changed.write(layout);
    return changed;
  }

  /** Gives each new gateway a loopback port, and applies the options. */
  private GroupFile withConsoles(GroupFile group, ConsoleOptions options) throws IOException {
    Set<Integer> own = group.ports();
    IntPredicate usable = port -> !own.contains(port) && free.test(port);
    Map<String, WebAddress> consoles = new TreeMap<>();
    for (String gateway :
        group.servers(Role.GATEWAY).stream().map(ServerRecord::name).sorted().toList()) {
      WebAddress current = group.consoles().get(gateway);
      if (current == null) {
        Optional<Integer> port = rootPort(usable);
        current =
            new WebAddress(
                GroupFile.LOOPBACK + (port.isPresent() ? port.get() : claim(1, usable).getFirst()));
      }
      consoles.put(gateway, options.applyTo(current, consoles.size()));
    }
    GroupFile changed = group.withConsoles(consoles);
    if (!changed.equals(group)) changed.write(layout);
    return changed;
  }

  private List<Integer> claim(int count, IntPredicate usable) throws IOException {
    List<Integer> ports = new ArrayList<>();
    while (ports.size() < count) {
      int some = Math.min(count - ports.size(), Ports.BLOCK - 1);
      claimed.add(Ports.choose(some, time.random(), usable));
      ports.addAll(claimed.getLast().list());
    }
    return ports;
  }

  /** Creates the server records. Each server gets two ports: its address and its metrics port. */
  private static List<ServerRecord> seated(
      List<Roster.Seat> seats,
      String node,
      Optional<Hosts> hosts,
      List<Integer> ports,
      Map<String, String> labels) {
    List<ServerRecord> servers = new ArrayList<>();
    for (int i = 0; i < seats.size(); i++) {
      int port = ports.get(2 * i);
      String address = hosts.map(known -> known.at(port)).orElse(GroupFile.LOOPBACK + port);
      String metrics = GroupFile.LOOPBACK + ports.get(2 * i + 1);
      Roster.Seat seat = seats.get(i);
      servers.add(
          new ServerRecord(seat.name(), seat.role(), node, address, metrics).withLabels(labels));
    }
    return servers;
  }

  /** Releases the port reservation. By now, the servers are listening or do not need the ports. */
  @Override
  public void close() throws IOException {
    for (Ports ports : claimed) ports.close();
  }

  private GroupFile.TemporalPlace temporal(
      GroupOptions options, List<Integer> ports, Optional<Hosts> hosts) {
    String namespace = options.temporalNamespace();
    if (options.temporal().isPresent()) {
      return new GroupFile.TemporalPlace(options.temporal().get(), "", namespace, false);
    }
    GroupFile.TemporalPlace own =
        new GroupFile.TemporalPlace(
            GroupFile.LOOPBACK + ports.get(0),
            "http://" + GroupFile.LOOPBACK + rootPort(free).orElse(ports.get(1)),
            namespace,
            true);
    return hosts.map(own::announced).orElse(own);
  }

  /**
   * Other users must not be able to listen on this port, because an open browser tab keeps sending
   * the web UI's secret path, or the console's token, while the group is stopped (rules U1, W1).
   */
  private Optional<Integer> rootPort(IntPredicate usable) {
    Optional<Ports> port = Ports.ofRoot(time.random(), usable);
    port.ifPresent(claimed::add);
    return port.map(ports -> ports.list().getFirst());
  }

  private static void certificate(
      CertificateAuthority authority, String name, Role role, Path directory, String... hosts)
      throws IOException {
    Path tls = directory.resolve(name + ".crt");
    if (authority.isUsable(tls)) authority.renewIfHalfOver(tls, hosts);
    else authority.issue(name, role, directory, hosts);
  }

  private static void certificates(
      CertificateAuthority authority, String name, Role role, Path directory, String... hosts)
      throws IOException {
    certificate(authority, name, role, directory, hosts);
    if (role != Role.CATALOG && role != Role.OPERATOR) return;
    Path signing = directory.resolve(name + "-signing.crt");
    if (authority.isUsable(signing)) authority.renewIfHalfOver(signing);
    else authority.issueSigning(name, role, directory);
  }

  private void configuration(
      GroupFile group, ServerRecord server, Path caFile, Optional<ServerConfig.Disks> pool)
      throws IOException {
    Path file = layout.config(server.name());
    Optional<ServerConfig.Temporal> temporal =
        server.role() == Role.WORKER ? Optional.of(temporal(group)) : Optional.empty();
    Optional<WebAddress> web = Optional.ofNullable(group.consoles().get(server.name()));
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
            server.node(),
            group.hosts().map(hosts -> hosts.listening(server.address())).orElse(server.address()),
            Optional.of(server.metricsAddress()),
            group.catalog().address(),
            layout.serverDirectory(server.name()).toString(),
            layout.certificates().resolve(server.name() + ".crt").toString(),
            layout.certificates().resolve(server.name() + ".key").toString(),
            caFile.toString(),
            List.of(layout.restores().toString()),
            List.of(),
            temporal,
            null,
            Optional.empty(),
            web,
            pool);
    SmallFile.replace(file, Cbor.json().writerWithDefaultPrettyPrinter().writeValueAsBytes(config));
  }

  private ServerConfig.Temporal temporal(GroupFile group) {
    GroupFile.TemporalPlace place = group.temporal();
    return new ServerConfig.Temporal(
        place.address(),
        place.namespace(),
        !place.closed(),
        place
            .cluster()
            .map(name ->
                new ServerConfig.Cluster(
                    name, layout.clusterAuthority().toString(), place.payloadKey())),
        place.uiOrigin());
  }

  /** Updates one section: the address of Temporal or of the console may have changed. */
  private static void change(Path file, String section, Object value) throws IOException {
    ObjectNode config = (ObjectNode) Cbor.json().readTree(Files.readAllBytes(file));
    JsonNode wanted = Cbor.json().valueToTree(value);
    if (wanted.equals(config.get(section))) return;
    config.set(section, wanted);
    SmallFile.replace(file, Cbor.json().writerWithDefaultPrettyPrinter().writeValueAsBytes(config));
  }
}
