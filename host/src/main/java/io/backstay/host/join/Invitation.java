package io.backstay.host.join;

import io.backstay.device.AtomicFiles;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.HostNetworkConfig;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.pki.CertificateAuthority;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * An invitation for a host, stored in a file on the first host.
 *
 * @param address address for connections from other hosts
 * @param servers the servers that the host will run, by name
 * @param secret SHA-256 of the secret in the invitation line
 * @param key SHA-256 of the first keys that used the invitation; no other keys are accepted
 *     afterwards
 */
public record Invitation(
    String host,
    String address,
    SortedMap<String, Role> servers,
    SortedMap<String, String> labels,
    String secret,
    Instant until,
    Optional<String> key) {
  public static final Duration VALID_FOR = Duration.ofHours(1);

  /** An invitation is kept this long after the join, so the host can retry if a reply is lost. */
  private static final Duration GRACE_PERIOD = Duration.ofMinutes(2);

  private static final int SECRET_BYTES = 16;

  public Invitation {
    Names.requireValidUnquarantined("host", host);
    Objects.requireNonNull(address, "address");
    servers = new TreeMap<>(servers);
    labels = new TreeMap<>(labels);
  }

  /**
   * Writes an invitation for a host, replacing any earlier one.
   *
   * @return the line for 'backstay join', which contains the secret
   */
  public static String issue(
      GroupLayout layout,
      GroupConfigFile group,
      String host,
      String address,
      Map<String, Role> servers,
      Map<String, String> labels,
      Env env)
      throws IOException {
    byte[] random = new byte[SECRET_BYTES];
    env.random().nextBytes(random);
    String secret = Base64.getUrlEncoder().withoutPadding().encodeToString(random);
    new Invitation(
            host,
            address,
            new TreeMap<>(servers),
            ServerRecord.validateLabels(labels),
            JoinChannel.sha256(secret.getBytes(StandardCharsets.US_ASCII)),
            env.now().plus(VALID_FOR),
            Optional.empty())
        .write(layout);
    HostNetworkConfig hosts = group.hosts().orElseThrow();
    try {
      String authority =
          JoinChannel.certificateFingerprint(
              CertificateAuthority.open(layout.caDirectory(), group.group(), env).certificate());
      return new InvitationCode(
              host,
              hosts.addressWithPort(hosts.invitationPort()),
              authority,
              secret,
              List.copyOf(servers.keySet()))
          .encode();
    } catch (CertificateException e) {
      throw new IOException("the group's CA certificate cannot be encoded", e);
    }
  }

  boolean isValid(Instant now) {
    return now.isBefore(until);
  }

  Invitation withBoundKey(String shown) {
    return new Invitation(host, address, servers, labels, secret, until, Optional.of(shown));
  }

  Invitation withGracePeriod(Instant now) {
    Instant end = now.plus(GRACE_PERIOD);
    return new Invitation(
        host, address, servers, labels, secret, end.isBefore(until) ? end : until, key);
  }

  public void write(GroupLayout layout) throws IOException {
    AtomicFiles.replace(file(layout, host), Cbor.jsonMapper().writeValueAsBytes(this));
  }

  public static void revoke(GroupLayout layout, String host) throws IOException {
    Files.deleteIfExists(file(layout, host));
  }

  public static Optional<Invitation> find(GroupLayout layout, String host) throws IOException {
    Names.requireValidUnquarantined("host", host);
    Path file = file(layout, host);
    return Files.exists(file) ? Optional.of(read(file)) : Optional.empty();
  }

  /** The valid invitations. Deletes the files of expired ones. */
  static List<Invitation> listValid(GroupLayout layout, Instant now) throws IOException {
    List<Invitation> open = new ArrayList<>();
    List<Path> files;
    try (Stream<Path> all = Files.list(layout.invitationsDirectory())) {
      files = all.filter(file -> file.toString().endsWith(".json")).toList();
    }
    for (Path file : files) {
      Invitation invitation = read(file);
      if (invitation.isValid(now)) open.add(invitation);
      else Files.deleteIfExists(file);
    }
    return open;
  }

  private static Invitation read(Path file) throws IOException {
    return Cbor.jsonMapper().readValue(Files.readAllBytes(file), Invitation.class);
  }

  private static Path file(GroupLayout layout, String host) {
    return layout.invitationsDirectory().resolve(host + ".json");
  }

  /** For example, "archive a1, proxy p1". */
  public static String describeServers(Map<String, Role> servers) {
    List<String> words = new ArrayList<>();
    servers.forEach((name, role) -> words.add(role.externalName() + " " + name));
    return String.join(", ", words);
  }
}
