package io.backstay.host.group;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.device.AtomicFiles;
import io.backstay.model.ActiveTemporalHost;
import io.backstay.model.BackstayException;
import io.backstay.model.ConsoleEndpoint;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.UnsupportedFormatException;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.time.Instant;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The file group.json: the choices that {@code up} made when it created the group.
 *
 * @param format format version of the group's directory, including the files that have no version
 *     of their own
 * @param group id of the group; part of every certificate
 * @param host name of this host in the group
 * @param servers catalog, storages, proxies, archives, workers, gateways, in the order in which
 *     they are started
 * @param removed names of servers that left the group, or are about to leave it. These names are
 *     never reused, because the old server's files may still exist
 * @param test whether failures may be simulated in the group
 * @param hosts how other hosts reach this one; empty in a single-host group
 * @param consoles where each of this host's gateways serves the console
 */
public record GroupConfigFile(
    int format,
    String group,
    String host,
    Instant made,
    TemporalEndpoint temporal,
    List<ServerRecord> servers,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Set<String> removed,
    boolean test,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<HostNetworkConfig> hosts,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, ConsoleEndpoint> consoles) {
  public static final int FORMAT = 2;
  public static final String LOOPBACK = "127.0.0.1:";
  private static final Pattern PORT = Pattern.compile(":(\\d{1,5})(/|$)");

  /**
   * The Temporal server that runs the workflows.
   *
   * @param address host:port of the frontend (gRPC)
   * @param uiUrl URL of the web UI, with a path that only the operator knows; empty for an external
   *     server
   * @param embedded whether the supervisor runs it while this is the active host
   * @param closed whether connecting requires a group member's certificate
   * @param cluster the host name in an external cluster's certificate, which is issued by a
   *     different CA; empty for the group's own server
   * @param payloadKey secret of the {@link io.backstay.worker.PayloadCipher}; empty if the cluster
   *     is allowed to read inputs and results
   */
  public record TemporalEndpoint(
      String address,
      String uiUrl,
      String namespace,
      boolean embedded,
      boolean closed,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> cluster,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> payloadKey) {
    public TemporalEndpoint {
      Objects.requireNonNull(address, "address");
      Objects.requireNonNull(uiUrl, "uiUrl");
      Objects.requireNonNull(namespace, "namespace");
      cluster = cluster == null ? Optional.empty() : cluster;
      payloadKey = payloadKey == null ? Optional.empty() : payloadKey;
    }

    public TemporalEndpoint(
        String address, String uiUrl, String namespace, boolean embedded, boolean closed) {
      this(address, uiUrl, namespace, embedded, closed, Optional.empty(), Optional.empty());
    }

    public TemporalEndpoint(String address, String uiUrl, String namespace, boolean embedded) {
      this(address, uiUrl, namespace, embedded, embedded);
    }

    /** The address of the web UI, without the secret path. */
    Optional<String> uiOrigin() {
      return Optional.of(uiUrl)
          .filter(url -> !url.isEmpty())
          .map(URI::create)
          .map(url -> url.getScheme() + "://" + url.getRawAuthority());
    }

    /** Whether the group runs this server itself. */
    public boolean usesGroupCertificate() {
      return closed && cluster.isEmpty();
    }

    TemporalEndpoint withAnnouncedAddress(HostNetworkConfig hosts) {
      return embedded
          ? new TemporalEndpoint(hosts.addressWithPort(parsePort(address)), uiUrl, namespace, true)
          : this;
    }

    /** This Temporal server as seen from a host that does not run it. */
    public TemporalEndpoint forRemoteHost() {
      return new TemporalEndpoint(address, "", namespace, false, closed, cluster, payloadKey);
    }

    /** This Temporal server at another address. */
    public TemporalEndpoint withAddress(String newAddress) {
      return new TemporalEndpoint(
          newAddress, uiUrl, namespace, embedded, closed, cluster, payloadKey);
    }

    /** See {@link ActiveTemporalHost#external}. */
    public Optional<String> externalAddress() {
      return usesGroupCertificate()
          ? Optional.empty()
          : Optional.of(ActiveTemporalHost.externalTemporalId(address, namespace));
    }

    /** Describes a second Temporal server that runs alongside this one, without a web UI. */
    public TemporalEndpoint secondServerOnPort(int port) {
      return new TemporalEndpoint(LOOPBACK + port, "", namespace, true);
    }
  }

  public GroupConfigFile {
    Names.requireValid("group", group);
    Names.requireValid("host", host);
    Objects.requireNonNull(made, "made");
    Objects.requireNonNull(temporal, "temporal");
    servers = List.copyOf(servers);
    removed = removed == null ? Set.of() : Set.copyOf(removed);
    Map<String, ConsoleEndpoint> known = new TreeMap<>(consoles == null ? Map.of() : consoles);
    known.keySet().retainAll(servers.stream().map(ServerRecord::name).toList());
    consoles = Collections.unmodifiableMap(known);
    if (format != FORMAT) {
      throw new IllegalArgumentException(
          "group.json has format %d; this release supports format %d".formatted(format, FORMAT));
    }
  }

  public List<ServerRecord> servers(Role role) {
    return servers.stream().filter(server -> server.role() == role).toList();
  }

  /** The first host's catalog node, which may be on this host or another. */
  public ServerRecord firstHostCatalogNode() {
    return hosts
        .flatMap(HostNetworkConfig::catalog)
        .orElseGet(() -> servers(Role.CATALOG).getFirst());
  }

  /** This host's catalog node, if it has one. */
  public Optional<ServerRecord> localCatalogNode() {
    return servers(Role.CATALOG).stream().findFirst();
  }

  /** Whether this is an operator's own host, which has keys but no servers. */
  public boolean isOperatorHost() {
    return servers.isEmpty();
  }

  /**
   * Whether this is the first host: the one with the certificate authority and the operator's keys.
   * It always has a catalog node. It is where the group was created, unless 'kit restore' has moved
   * that role.
   */
  public boolean isFirstHost() {
    return hosts.flatMap(HostNetworkConfig::catalog).isEmpty();
  }

  /**
   * The file for a joining host.
   *
   * @param group id of the group
   * @param host name of the host
   * @param temporal the first host's Temporal server
   */
  public static GroupConfigFile forJoiningHost(
      String group,
      String host,
      Instant now,
      TemporalEndpoint temporal,
      boolean test,
      HostNetworkConfig hosts) {
    return new GroupConfigFile(
        FORMAT,
        group,
        host,
        now,
        temporal,
        List.of(),
        Set.of(),
        test,
        Optional.of(hosts),
        Map.of());
  }

  /** The group file after a joined host takes over from the first host. Keeps names and ports. */
  public GroupConfigFile takenOverBy(GroupConfigFile joined) throws BackstayException {
    HostNetworkConfig theirs = joined.hosts().orElseThrow();
    HostNetworkConfig mine = hosts.orElseThrow();
    Set<String> given = new TreeSet<>(mine.given());
    joined.servers().forEach(server -> given.remove(server.name()));
    HostNetworkConfig now =
        HostNetworkConfig.forFirstHost(theirs.address(), theirs.listen(), mine.invitationPort())
            .withAssignedServerNames(given);
    List<ServerRecord> all =
        Stream.concat(
                servers.stream()
                    .map(server ->
                        new ServerRecord(
                            server.name(),
                            server.role(),
                            joined.host(),
                            now.addressWithPort(parsePort(server.address())),
                            server.metricsAddress())),
                joined.servers().stream())
            .sorted(
                Comparator.comparingInt(server -> ServerNameAllocator.ROLES.indexOf(server.role())))
            .toList();
    return new GroupConfigFile(
        format,
        group,
        joined.host(),
        made,
        temporal.withAnnouncedAddress(now),
        all,
        removed,
        test,
        Optional.of(now),
        // The lost host's addresses and TLS files do not exist here, so its gateways get new ports.
        joined.consoles());
  }

  /** This host's group file when the first host is that of this node. */
  public GroupConfigFile withFirstHostNode(ServerRecord firstNode) {
    return with(hosts.orElseThrow().withCatalog(firstNode));
  }

  /**
   * The group file after this host, which has a catalog node, has become the first host.
   *
   * @param former the previous first host's file
   * @param others names of the servers on other hosts
   */
  public GroupConfigFile asSuccessorOf(GroupConfigFile former, Set<String> others)
      throws BackstayException {
    HostNetworkConfig own = hosts.orElseThrow();
    Set<String> given = new TreeSet<>(former.reservedServerNames());
    given.addAll(others);
    former.servers.forEach(server -> given.add(server.name()));
    servers.forEach(server -> given.remove(server.name()));
    return with(
        HostNetworkConfig.forFirstHost(
                own.address(), own.listen(), former.hosts.orElseThrow().invitationPort())
            .withAssignedServerNames(given));
  }

  /** A copy with the given host name; all servers get the announced address. */
  GroupConfigFile withHostName(String name) {
    List<ServerRecord> moved =
        servers.stream()
            .map(server ->
                new ServerRecord(
                        server.name(),
                        server.role(),
                        name,
                        hosts.orElseThrow().addressWithPort(parsePort(server.address())),
                        server.metricsAddress())
                    .withLabels(server.labels()))
            .toList();
    return new GroupConfigFile(
        format, group, name, made, temporal, moved, removed, test, hosts, consoles);
  }

  public GroupConfigFile with(TemporalEndpoint place) {
    return new GroupConfigFile(
        format, group, host, made, place, servers, removed, test, hosts, consoles);
  }

  /** A copy with the given servers. */
  public GroupConfigFile with(List<ServerRecord> newServers) {
    return new GroupConfigFile(
        format, group, host, made, temporal, newServers, removed, test, hosts, consoles);
  }

  /**
   * A copy with the server marked as removed. The server stays listed until the catalog drops it.
   */
  public GroupConfigFile withServerRemoved(String server) {
    Set<String> names = new TreeSet<>(removed);
    names.add(server);
    return new GroupConfigFile(
        format, group, host, made, temporal, servers, names, test, hosts, consoles);
  }

  public GroupConfigFile with(HostNetworkConfig hosts) {
    return new GroupConfigFile(
        format, group, host, made, temporal, servers, removed, test, Optional.of(hosts), consoles);
  }

  public GroupConfigFile withConsoles(Map<String, ConsoleEndpoint> newConsoles) {
    return new GroupConfigFile(
        format, group, host, made, temporal, servers, removed, test, hosts, newConsoles);
  }

  /** Names that must not be assigned to new servers. */
  public Set<String> reservedServerNames() {
    Set<String> names = new TreeSet<>(removed);
    hosts.ifPresent(known -> names.addAll(known.given()));
    return names;
  }

  /** Whether this host runs the named server. */
  public boolean hasLocalServer(String server) {
    return servers.stream().anyMatch(record -> record.name().equals(server));
  }

  /** All ports allocated to the group on this host. */
  public Set<Integer> ports() {
    Stream<String> addresses =
        servers.stream().flatMap(server -> Stream.of(server.address(), server.metricsAddress()));
    Set<Integer> ports =
        Stream.concat(addresses, Stream.of(temporal.address(), temporal.uiUrl()))
            .map(PORT::matcher)
            .filter(Matcher::find)
            .map(port -> Integer.parseInt(port.group(1)))
            .collect(Collectors.toCollection(TreeSet::new));
    hosts.ifPresent(known -> ports.add(known.invitationPort()));
    consoles.values().forEach(console -> ports.add(parsePort(console.listen())));
    return ports;
  }

  /** The port in "127.0.0.1:20111" or a URL. */
  public static int parsePort(String address) {
    Matcher port = PORT.matcher(address);
    if (!port.find()) throw new IllegalArgumentException(address + " has no port");
    return Integer.parseInt(port.group(1));
  }

  /**
   * @throws java.nio.file.NoSuchFileException if there is no such file
   * @throws DamagedGroupException if the file is damaged
   * @throws UnsupportedFormatException if another release wrote the file
   */
  public static GroupConfigFile read(GroupLayout layout) throws IOException {
    try {
      byte[] content = Files.readAllBytes(layout.groupFile());
      // The version comes first, because another format would fail to decode and look damaged.
      JsonNode format = Cbor.jsonMapper().readTree(content).path("format");
      if (format.isInt() && format.intValue() != FORMAT)
        throw new UnsupportedFormatException(
            layout.groupFile().toString(), format.intValue(), FORMAT);
      return Cbor.jsonMapper().readValue(content, GroupConfigFile.class);
    } catch (JsonProcessingException e) {
      throw new DamagedGroupException(
          "%s cannot be read: %s".formatted(layout.groupFile(), e.getOriginalMessage()), e);
    }
  }

  public void write(GroupLayout layout) throws IOException {
    AtomicFiles.replace(
        layout.groupFile(),
        Cbor.jsonMapper().writerWithDefaultPrettyPrinter().writeValueAsBytes(this));
  }

  /** Prefixes an absolute path with this host, as HOST:/PATH, if the group has several hosts. */
  public String qualifyPathWithHost(String path) {
    return path.startsWith("/") && hosts().isPresent() ? host() + ":" + path : path;
  }
}
