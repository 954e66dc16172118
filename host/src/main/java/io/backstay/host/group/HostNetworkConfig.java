package io.backstay.host.group;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.ServerRecord;
import io.backstay.net.HostPort;
import io.backstay.worker.TemporalClientConfig;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.UnknownHostException;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * How this host and the group's other hosts find each other.
 *
 * @param address name or IP address by which other hosts reach this one
 * @param listen IP address that this host's servers listen on. Separate from {@code address},
 *     because on Debian a host's own name resolves to loopback
 * @param invitationPort port that accepts join requests; 0 on a joined host
 * @param given all server names assigned to other hosts so far; this host never uses them
 * @param catalog the first host's catalog node; empty on the first host itself
 */
public record HostNetworkConfig(
    String address,
    String listen,
    int invitationPort,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Set<String> given,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<ServerRecord> catalog) {
  /** The wildcard address. */
  public static final String WILDCARD_ADDRESS = "0.0.0.0";

  public HostNetworkConfig {
    Objects.requireNonNull(address, "address");
    Objects.requireNonNull(listen, "listen");
    given = given == null ? Set.of() : Set.copyOf(given);
  }

  /**
   * The settings of the first host.
   *
   * @throws BackstayException if this host's servers could not reach each other
   */
  static HostNetworkConfig forFirstHost(String address, String listen, int invitationPort)
      throws BackstayException {
    requireUsableAddress(address, listen);
    return new HostNetworkConfig(address, listen, invitationPort, Set.of(), Optional.empty());
  }

  /**
   * Refuses the host name {@link TemporalClientConfig#SERVER_NAME}, which is reserved for the
   * group's Temporal server. A server on a host with that name could impersonate Temporal.
   */
  public static void requireValidName(String address) throws BackstayException {
    if (!address.equalsIgnoreCase(TemporalClientConfig.SERVER_NAME)) return;
    throw ErrorCode.BAD_INPUT
        .exception("'%s' cannot be used as a host address".formatted(address))
        .attempted("create certificates for a host with that name")
        .found("that name is reserved for the group's Temporal server")
        .next("specify the host's IP address: --address IP");
  }

  /** The announced address must work locally, because this host's servers also use it. */
  public static void requireUsableAddress(String address, String listen) throws BackstayException {
    requireValidName(address);
    ErrorInfo error =
        ErrorInfo.of(
                ErrorCode.BAD_INPUT, "other hosts cannot reach this host at %s".formatted(address))
            .attempted("advertise %s to other hosts".formatted(address));
    try {
      InetAddress found = InetAddress.getByName(address);
      InetAddress bound = InetAddress.getByName(listen);
      if (bound.isAnyLocalAddress() || bound.equals(found)) return;
      throw new BackstayException(
          error
              .found(
                  "%s resolves to %s here, but servers would listen on %s"
                      .formatted(address, found.getHostAddress(), bound.getHostAddress()))
              .next(
                  "omit --listen, or advertise the IP address: --address %s"
                      .formatted(bound.getHostAddress())));
    } catch (UnknownHostException e) {
      throw new BackstayException(
          error
              .found("unknown host name: " + e.getMessage())
              .next(
                  "specify one of this host's IP addresses, or add the name to /etc/hosts"
                      + " on all hosts"));
    }
  }

  /** The settings for a host that is joining this catalog's group. */
  public static HostNetworkConfig forJoiningHost(
      String address, String listen, ServerRecord catalog) {
    return new HostNetworkConfig(address, listen, 0, Set.of(), Optional.of(catalog));
  }

  /** A copy that records these server names as assigned to other hosts. */
  public HostNetworkConfig withAssignedServerNames(Set<String> names) {
    Set<String> all = new TreeSet<>(given);
    all.addAll(names);
    return new HostNetworkConfig(address, listen, invitationPort, all, catalog);
  }

  HostNetworkConfig withCatalog(ServerRecord catalogServer) {
    return new HostNetworkConfig(
        address, listen, invitationPort, given, Optional.of(catalogServer));
  }

  /** Ports for the servers of a joining host. */
  public static List<Integer> findFreePorts(int count, Set<Integer> taken) throws IOException {
    return PortBlock.findPublicPorts(
        count,
        port ->
            port >= PortBlock.JOINED_FIRST && !taken.contains(port) && PortBlock.isPortFree(port));
  }

  /** Whether a server of this host could listen on this port now. */
  public boolean isPortFree(int port) {
    try (ServerSocket socket = new ServerSocket()) {
      socket.setReuseAddress(true);
      socket.bind(new InetSocketAddress(listen, port));
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /** For example, "h1:17700". */
  public String addressWithPort(int port) {
    return new HostPort(address, port).toString();
  }

  /** The address for reaching a local server, valid even if the announced address has changed. */
  public String localAddress(String announced) {
    String host = listen.equals(WILDCARD_ADDRESS) ? "localhost" : listen;
    return new HostPort(host, GroupConfigFile.parsePort(announced)).toString();
  }

  /** The listen address of a server that is announced at this address. */
  public String listenAddress(String announced) {
    return new HostPort(listen, GroupConfigFile.parsePort(announced)).toString();
  }
}
