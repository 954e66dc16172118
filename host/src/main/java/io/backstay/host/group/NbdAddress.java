package io.backstay.host.group;

import io.backstay.model.Names;
import io.backstay.net.HostPort;
import io.backstay.server.ServerConfig;
import java.io.IOException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;

/**
 * The address at which a local storage server accepts NBD clients over TLS. The server's
 * certificate contains the same host name.
 */
public record NbdAddress(HostPort address) {
  private static final Set<String> WILDCARD_ADDRESSES = Set.of("0.0.0.0", "::", "0:0:0:0:0:0:0:0");
  private static final Path HOST_NAME = Path.of("/proc/sys/kernel/hostname");

  /**
   * Reads the storage's configuration. If the storage listens on all addresses, the host name is
   * used.
   *
   * @return empty if the storage listens on Unix sockets only, or is not on this host
   */
  public static Optional<NbdAddress> readFromStorageConfig(GroupLayout layout, String storage)
      throws IOException {
    Path file = layout.serverConfigFile(storage);
    if (!Files.exists(file)) return Optional.empty();
    ServerConfig config = ServerConfig.read(file);
    if (config.nbdListen().isEmpty()) return Optional.empty();
    HostPort listens = parse(file, config.nbdListen().get());
    String host = WILDCARD_ADDRESSES.contains(listens.host()) ? publicName(layout) : listens.host();
    return Optional.of(new NbdAddress(new HostPort(host, listens.port())));
  }

  /** A joined host cannot issue certificates, and those that it has contain only its address. */
  private static String publicName(GroupLayout layout) throws IOException {
    GroupConfigFile group = GroupConfigFile.read(layout);
    return group.isFirstHost() ? localHostName() : group.hosts().orElseThrow().address();
  }

  private static HostPort parse(Path file, String nbdListen) throws IOException {
    try {
      return HostPort.parse(nbdListen);
    } catch (IOException e) {
      throw new IOException("nbdListen in %s: %s".formatted(file, e.getMessage()), e);
    }
  }

  /** Reads the host name from the kernel, because DNS may not know it. */
  private static String localHostName() throws IOException {
    return Files.readString(HOST_NAME).strip();
  }

  /** The name that this host gets in a group with several hosts; empty if it is not a valid one. */
  public static Optional<String> shortHostName() throws IOException {
    String name = localHostName().replaceFirst("\\..*", "");
    try {
      return Optional.of(Names.requireValidUnquarantined("host", name));
    } catch (IllegalArgumentException e) {
      return Optional.empty();
    }
  }

  public String host() {
    return address.host();
  }

  /** A volume's URI for libnbd and its tools, including the client's certificate directory. */
  public String uri(String volume, Path certificates) {
    String encoded =
        URLEncoder.encode(certificates.toString(), StandardCharsets.UTF_8)
            .replace("+", "%20")
            .replace("%2F", "/");
    return "nbds://%s/%s?tls-certificates=%s".formatted(address, volume, encoded);
  }
}
