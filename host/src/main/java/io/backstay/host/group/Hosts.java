package io.backstay.host.group;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.net.HostPort;
import io.backstay.worker.TemporalAccess;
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
 * How this host and the group's other hosts find each other (rule N2).
 *
 * @param address name or IP address by which other hosts reach this one
 * @param listen IP address that this host's servers listen on. Separate from {@code address},
 *     because on Debian a host's own name resolves to loopback
 * @param invitationPort port that accepts join requests; 0 on a joined host
 * @param given all server names assigned to other hosts so far; this host never uses them
 * @param catalog the first host's catalog node; empty on the first host itself
 */
public record Hosts(
    String address,
    String listen,
    int invitationPort,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Set<String> given,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<ServerRecord> catalog) {
  /** The wildcard address. */
  public static final String EVERYWHERE = "0.0.0.0";

  public Hosts {
    Objects.requireNonNull(address, "address");
    Objects.requireNonNull(listen, "listen");
    given = given == null ? Set.of() : Set.copyOf(given);
  }

  /**
   * The settings of the first host.
   *
   * @throws RefusedException if this host's servers could not reach each other
   */
  static Hosts first(String address, String listen, int invitationPort) throws RefusedException {
    requireUsable(address, listen);
    return new Hosts(address, listen, invitationPort, Set.of(), Optional.empty());
  }

  /**
   * Refuses the host name {@link TemporalAccess#SERVER_NAME}, which is reserved for the group's
   * Temporal server. A server on a host with that name could impersonate Temporal (rule N9).
   */
  public static void requireName(String address) throws RefusedException {
    if (!address.equalsIgnoreCase(TemporalAccess.SERVER_NAME)) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.BAD_INPUT, "'%s' cannot be used as a host address".formatted(address))
            .attempted("create certificates for a host with that name")
            .found("that name is reserved for the group's Temporal server")
            .next("specify the host's IP address: --address IP"));
  }

  /** The announced address must work locally, because this host's servers also use it. */
  public static void requireUsable(String address, String listen) throws RefusedException {
    requireName(address);
    Refusal refusal =
        Refusal.of(
                RefusalCode.BAD_INPUT,
                "other hosts cannot reach this host at %s".formatted(address))
            .attempted("advertise %s to other hosts".formatted(address));
    try {
      InetAddress found = InetAddress.getByName(address);
      InetAddress bound = InetAddress.getByName(listen);
      if (bound.isAnyLocalAddress() || bound.equals(found)) return;
      throw new RefusedException(
          refusal
              .found(
                  "%s resolves to %s here, but servers would listen on %s"
                      .formatted(address, found.getHostAddress(), bound.getHostAddress()))
              .next(
                  "omit --listen, or advertise the IP address: --address %s"
                      .formatted(bound.getHostAddress())));
    } catch (UnknownHostException e) {
      throw new RefusedException(
          refusal
              .found("unknown host name: " + e.getMessage())
              .next(
                  "specify one of this host's IP addresses, or add the name to /etc/hosts"
                      + " on all hosts"));
    }
  }

  /** The settings for a host that is joining this catalog's group. */
  public static Hosts joined(String address, String listen, ServerRecord catalog) {
    return new Hosts(address, listen, 0, Set.of(), Optional.of(catalog));
  }

  /** A copy that records these server names as assigned to other hosts. */
  public Hosts giving(Set<String> names) {
    Set<String> all = new TreeSet<>(given);
    all.addAll(names);
    return new Hosts(address, listen, invitationPort, all, catalog);
  }

  Hosts following(ServerRecord catalogServer) {
    return new Hosts(address, listen, invitationPort, given, Optional.of(catalogServer));
  }

  /** Ports for the servers of a joining host. */
  public static List<Integer> freePorts(int count, Set<Integer> taken) throws IOException {
    return Ports.open(
        count, port -> port >= Ports.JOINED_FIRST && !taken.contains(port) && Ports.free(port));
  }

  /** Whether a server of this host could listen on this port now. */
  public boolean isFree(int port) {
    try (ServerSocket socket = new ServerSocket()) {
      socket.setReuseAddress(true);
      socket.bind(new InetSocketAddress(listen, port));
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /** For example, "h1:17700". */
  public String at(int port) {
    return new HostPort(address, port).toString();
  }

  /** The address for reaching a local server, valid even if the announced address has changed. */
  public String local(String announced) {
    String host = listen.equals(EVERYWHERE) ? "localhost" : listen;
    return new HostPort(host, GroupFile.port(announced)).toString();
  }

  /** The listen address of a server that is announced at this address. */
  public String listening(String announced) {
    return new HostPort(listen, GroupFile.port(announced)).toString();
  }
}
