package io.backstay.group;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.core.JsonProcessingException;
import io.backstay.device.SmallFile;
import io.backstay.model.Names;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.net.HostPort;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The file group.json: the choices that {@code up} made when it created the group (rule K8).
 *
 * @param format of this file
 * @param group id of the group; part of every certificate
 * @param node name of this machine in the group
 * @param servers catalog, storages, proxies, archives, workers, in the order in which they are
 *     started
 * @param removed names of servers that left the group, or are about to leave it (rule R9). They are
 *     not used again, because the files of the old server may still exist
 * @param test whether failures may be simulated in it (rule P18)
 * @param hosts how other hosts reach this one; empty in a group on one machine
 */
public record GroupFile(
    int format,
    String group,
    String node,
    Instant made,
    TemporalPlace temporal,
    List<ServerRecord> servers,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Set<String> removed,
    Boolean test,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Hosts> hosts) {
  public static final int FORMAT = 1;
  public static final String LOOPBACK = "127.0.0.1:";
  private static final Pattern PORT = Pattern.compile(":(\\d{1,5})(/|$)");

  /**
   * The Temporal server that runs the workflows.
   *
   * @param address host:port of the frontend (gRPC)
   * @param uiUrl with a path that only the operator knows; empty for an external server
   * @param embedded whether the supervisor runs it
   * @param closed whether only members of the group with a certificate can connect
   * @param cluster host name in the certificate of a cluster, which another authority issued; empty
   *     for a server of the group
   * @param payloadKey secret of the {@link io.backstay.worker.PayloadKey}; empty if that cluster
   *     may read inputs and results
   */
  public record TemporalPlace(
      String address,
      String uiUrl,
      String namespace,
      boolean embedded,
      Boolean closed,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> cluster,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> payloadKey) {
    public TemporalPlace {
      Objects.requireNonNull(address, "address");
      Objects.requireNonNull(uiUrl, "uiUrl");
      Objects.requireNonNull(namespace, "namespace");
      closed = closed == null ? Boolean.valueOf(embedded) : closed;
      cluster = cluster == null ? Optional.empty() : cluster;
      payloadKey = payloadKey == null ? Optional.empty() : payloadKey;
    }

    public TemporalPlace(
        String address, String uiUrl, String namespace, boolean embedded, boolean closed) {
      this(address, uiUrl, namespace, embedded, closed, Optional.empty(), Optional.empty());
    }

    public TemporalPlace(String address, String uiUrl, String namespace, boolean embedded) {
      this(address, uiUrl, namespace, embedded, embedded);
    }

    /** Whether the group's authority issues the certificate of the server. */
    boolean hasOwnCertificate() {
      return closed && cluster.isEmpty();
    }

    /** The same server, which others reach at this address of its host. */
    TemporalPlace announced(Hosts hosts) {
      return embedded ? new TemporalPlace(hosts.at(port(address)), uiUrl, namespace, true) : this;
    }

    /** The same server, for another host, which does not run it. */
    public TemporalPlace elsewhere() {
      return new TemporalPlace(address, "", namespace, false, closed, cluster, payloadKey);
    }

    /** Returns another Temporal server of the group, next to this one and without a web UI. */
    public TemporalPlace at(int port) {
      return new TemporalPlace(LOOPBACK + port, "", namespace, true);
    }
  }

  public GroupFile {
    Names.require("group", group);
    Names.require("node", node);
    Objects.requireNonNull(made, "made");
    Objects.requireNonNull(temporal, "temporal");
    servers = List.copyOf(servers);
    removed = removed == null ? Set.of() : Set.copyOf(removed);
    test = test != null && test; // Earlier releases did not write this field.
    if (format != FORMAT) {
      throw new IllegalArgumentException(
          "group.json has format %d; this release reads %d".formatted(format, FORMAT));
    }
  }

  public List<ServerRecord> servers(Role role) {
    return servers.stream().filter(server -> server.role() == role).toList();
  }

  /** On this host or on another one. */
  public ServerRecord catalog() {
    return hosts.flatMap(Hosts::catalog).orElseGet(() -> servers(Role.CATALOG).getFirst());
  }

  /** Whether this is an operator's own machine: it has keys, and no servers (rule N4). */
  public boolean isOfOperator() {
    return servers.isEmpty();
  }

  /**
   * Whether the group was made on this host. Only there are the catalog, the authority that issues
   * certificates, and the operator's keys.
   */
  public boolean isOfFirstHost() {
    return hosts.flatMap(Hosts::catalog).isEmpty();
  }

  /** A group without removed servers and without simulated failures. */
  public GroupFile(
      int format,
      String group,
      String node,
      Instant made,
      TemporalPlace temporal,
      List<ServerRecord> servers) {
    this(format, group, node, made, temporal, servers, Set.of(), false, Optional.empty());
  }

  /**
   * The file of a host that joins.
   *
   * @param group id of the group
   * @param node name of the host
   * @param temporal of the first host
   */
  public static GroupFile joined(
      String group, String node, Instant now, TemporalPlace temporal, boolean test, Hosts hosts) {
    return new GroupFile(
        FORMAT, group, node, now, temporal, List.of(), Set.of(), test, Optional.of(hosts));
  }

  /**
   * This group, whose first host is lost, on one that joined it: all servers keep their names and
   * ports.
   */
  public GroupFile on(GroupFile joined) throws RefusedException {
    Hosts its = joined.hosts().orElseThrow();
    Hosts mine = hosts.orElseThrow();
    Set<String> given = new TreeSet<>(mine.given());
    joined.servers().forEach(server -> given.remove(server.name()));
    Hosts now = Hosts.first(its.address(), its.listen(), mine.invitationPort()).giving(given);
    List<ServerRecord> all =
        Stream.concat(
                servers.stream()
                    .map(server ->
                        new ServerRecord(
                            server.name(),
                            server.role(),
                            joined.node(),
                            now.at(port(server.address())),
                            server.metricsAddress())),
                joined.servers().stream())
            .sorted(Comparator.comparingInt(server -> Roster.ROLES.indexOf(server.role())))
            .toList();
    return new GroupFile(
        format,
        group,
        joined.node(),
        made,
        temporal.announced(now),
        all,
        removed,
        test,
        Optional.of(now));
  }

  /**
   * The file of a host that joined, after the catalog got another address (rule N6). The group's
   * own Temporal server is on the same host.
   */
  public GroupFile following(ServerRecord catalog) {
    TemporalPlace place = temporal;
    if (place.hasOwnCertificate())
      place =
          new TemporalPlace(
              new HostPort(catalog.host(), port(place.address())).toString(),
              "",
              place.namespace(),
              false,
              true);
    return with(place).with(hosts.orElseThrow().following(catalog));
  }

  /** The same group under this host name, with all servers at the announced address. */
  GroupFile at(String name) {
    List<ServerRecord> moved =
        servers.stream()
            .map(server ->
                new ServerRecord(
                        server.name(),
                        server.role(),
                        name,
                        hosts.orElseThrow().at(port(server.address())),
                        server.metricsAddress())
                    .withLabels(server.labels()))
            .toList();
    return new GroupFile(format, group, name, made, temporal, moved, removed, test, hosts);
  }

  public GroupFile with(TemporalPlace place) {
    return new GroupFile(format, group, node, made, place, servers, removed, test, hosts);
  }

  /** The same group with these servers. */
  public GroupFile with(List<ServerRecord> newServers) {
    return new GroupFile(format, group, node, made, temporal, newServers, removed, test, hosts);
  }

  /**
   * The same group with this server marked as removed. It stays in the list until the catalog has
   * removed it.
   */
  public GroupFile removing(String server) {
    Set<String> names = new TreeSet<>(removed);
    names.add(server);
    return new GroupFile(format, group, node, made, temporal, servers, names, test, hosts);
  }

  public GroupFile with(Hosts its) {
    return new GroupFile(
        format, group, node, made, temporal, servers, removed, test, Optional.of(its));
  }

  /** Names that no new server may get. */
  public Set<String> taken() {
    Set<String> names = new TreeSet<>(removed);
    hosts.ifPresent(its -> names.addAll(its.given()));
    return names;
  }

  /** Whether this machine runs a server of that name. */
  public boolean has(String server) {
    return servers.stream().anyMatch(one -> one.name().equals(server));
  }

  /** All ports of this machine that were chosen for it. */
  public Set<Integer> ports() {
    Stream<String> addresses =
        servers.stream().flatMap(server -> Stream.of(server.address(), server.metricsAddress()));
    Set<Integer> ports =
        Stream.concat(addresses, Stream.of(temporal.address(), temporal.uiUrl()))
            .map(PORT::matcher)
            .filter(Matcher::find)
            .map(port -> Integer.parseInt(port.group(1)))
            .collect(Collectors.toCollection(TreeSet::new));
    hosts.ifPresent(its -> ports.add(its.invitationPort()));
    return ports;
  }

  /** The port in "127.0.0.1:20111" or a URL. */
  public static int port(String address) {
    Matcher port = PORT.matcher(address);
    if (!port.find()) throw new IllegalArgumentException(address + " has no port");
    return Integer.parseInt(port.group(1));
  }

  /**
   * @throws java.nio.file.NoSuchFileException if there is no such file
   * @throws DamagedGroupException if the file is damaged
   */
  public static GroupFile read(Layout layout) throws IOException {
    try {
      return Cbor.json().readValue(Files.readAllBytes(layout.groupFile()), GroupFile.class);
    } catch (JsonProcessingException e) {
      throw new DamagedGroupException(
          "%s cannot be read: %s".formatted(layout.groupFile(), e.getOriginalMessage()), e);
    }
  }

  public void write(Layout layout) throws IOException {
    SmallFile.replace(
        layout.groupFile(), Cbor.json().writerWithDefaultPrettyPrinter().writeValueAsBytes(this));
  }
}
