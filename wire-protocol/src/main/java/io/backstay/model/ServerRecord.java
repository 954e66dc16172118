package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The catalog's record of a server: one process with one role on one host.
 *
 * @param address host:port of the data and command port
 * @param metricsAddress host:port of /metrics, /health and /ready
 * @param labels location of the server, such as {@code datacenter=tokyo} and {@code rack=r1}
 * @param key SHA-256 of its public key, in hex. Only the server with this key belongs to the group.
 *     Empty in records that are not in the catalog yet
 * @param protocol version of the protocol that the group uses. Set only in the catalog server's own
 *     record
 */
public record ServerRecord(
    String name,
    Role role,
    String host,
    String address,
    String metricsAddress,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) SortedMap<String, String> labels,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> key,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Integer> protocol) {
  /** Reserved label name. Its value is always the server's host. */
  public static final String HOST_LABEL = "host";

  private static final int LABELS_MAX = 16;

  public ServerRecord {
    Names.requireValid("server", name);
    Objects.requireNonNull(role, "role");
    Names.requireValid("host", host);
    Objects.requireNonNull(address, "address");
    metricsAddress = Objects.requireNonNullElse(metricsAddress, "");
    labels = validateLabels(labels == null ? Map.of() : labels);
    Objects.requireNonNull(key, "key");
    Objects.requireNonNull(protocol, "protocol");
  }

  /** Creates a record without labels or a key. */
  public ServerRecord(String name, Role role, String host, String address, String metricsAddress) {
    this(
        name,
        role,
        host,
        address,
        metricsAddress,
        new TreeMap<>(),
        Optional.empty(),
        Optional.empty());
  }

  /** A copy of this record with the given group protocol version. */
  public ServerRecord withProtocolVersion(int version) {
    return new ServerRecord(
        name, role, host, address, metricsAddress, labels, key, Optional.of(version));
  }

  /** A copy of this record with its labels replaced. */
  public ServerRecord withLabels(Map<String, String> newLabels) {
    return new ServerRecord(
        name, role, host, address, metricsAddress, new TreeMap<>(newLabels), key, protocol);
  }

  /** A copy of this record with a different address. */
  public ServerRecord withAddress(String newAddress) {
    return new ServerRecord(name, role, host, newAddress, metricsAddress, labels, key, protocol);
  }

  /** A copy of this record with the given key. */
  public ServerRecord withKey(String newKey) {
    return new ServerRecord(
        name, role, host, address, metricsAddress, labels, Optional.of(newKey), protocol);
  }

  /** Name or IP address of the server's host. */
  public String addressHost() {
    return hostOfAddress(address);
  }

  /** Extracts the host: "h1" from "h1:17700", "::1" from "[::1]:17700". */
  public static String hostOfAddress(String address) {
    return address.replaceFirst(":\\d+$", "").replaceAll("^\\[|]$", "");
  }

  /** The value of a label, or the host's name for {@link #HOST_LABEL}. */
  public Optional<String> labelValue(String label) {
    return Optional.ofNullable(label.equals(HOST_LABEL) ? host : labels.get(label));
  }

  /**
   * Checks labels, and sorts them by name.
   *
   * @throws IllegalArgumentException with a message that explains which labels are valid
   */
  public static SortedMap<String, String> validateLabels(Map<String, String> labels) {
    labels.forEach((label, value) -> {
      Names.requireValid("label", label);
      Names.requireValid(label, value);
    });
    if (labels.containsKey(HOST_LABEL))
      throw new IllegalArgumentException(
          "'host' is a reserved label: Backstay already knows each server's host");
    if (labels.size() > LABELS_MAX)
      throw new IllegalArgumentException(
          "a server can have at most %d labels, not %d".formatted(LABELS_MAX, labels.size()));
    return Collections.unmodifiableSortedMap(new TreeMap<>(labels));
  }

  /** Formats labels as "datacenter=tokyo, rack=r1"; empty if there are none. */
  public static String formatLabels(Map<String, String> labels) {
    return labels.entrySet().stream()
        .map(label -> label.getKey() + "=" + label.getValue())
        .collect(Collectors.joining(", "));
  }

  /**
   * Whether this server is believed about its host. A gateway is the most exposed server, so it is
   * believed only if the host has nothing but gateways.
   */
  public boolean canReportForHost(List<ServerRecord> group) {
    return role != Role.GATEWAY
        || group.stream().noneMatch(other -> other.host.equals(host) && other.role != Role.GATEWAY);
  }
}
