package io.backstay.host.join;

import io.backstay.device.SmallFile;
import io.backstay.host.group.Layout;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * An invitation for a host (rule N3), stored in a file on the first host.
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
  private static final Duration KEPT = Duration.ofMinutes(2);

  public Invitation {
    Names.requireNew("host", host);
    Objects.requireNonNull(address, "address");
    servers = new TreeMap<>(servers);
    labels = new TreeMap<>(labels);
  }

  boolean isOpen(Instant now) {
    return now.isBefore(until);
  }

  Invitation boundTo(String shown) {
    return new Invitation(host, address, servers, labels, secret, until, Optional.of(shown));
  }

  Invitation joined(Instant now) {
    Instant end = now.plus(KEPT);
    return new Invitation(
        host, address, servers, labels, secret, end.isBefore(until) ? end : until, key);
  }

  public void write(Layout layout) throws IOException {
    SmallFile.replace(file(layout, host), Cbor.json().writeValueAsBytes(this));
  }

  public static void withdraw(Layout layout, String host) throws IOException {
    Files.deleteIfExists(file(layout, host));
  }

  public static Optional<Invitation> of(Layout layout, String host) throws IOException {
    Names.requireNew("host", host);
    Path file = file(layout, host);
    return Files.exists(file) ? Optional.of(read(file)) : Optional.empty();
  }

  /** The valid invitations. Deletes the files of expired ones. */
  static List<Invitation> open(Layout layout, Instant now) throws IOException {
    List<Invitation> open = new ArrayList<>();
    List<Path> files;
    try (Stream<Path> all = Files.list(layout.invitations())) {
      files = all.filter(file -> file.toString().endsWith(".json")).toList();
    }
    for (Path file : files) {
      Invitation one = read(file);
      if (one.isOpen(now)) open.add(one);
      else Files.deleteIfExists(file);
    }
    return open;
  }

  private static Invitation read(Path file) throws IOException {
    return Cbor.json().readValue(Files.readAllBytes(file), Invitation.class);
  }

  private static Path file(Layout layout, String host) {
    return layout.invitations().resolve(host + ".json");
  }

  /** For example, "archive a1, proxy p1". */
  public static String words(Map<String, Role> servers) {
    List<String> words = new ArrayList<>();
    servers.forEach((name, role) -> words.add(role.word() + " " + name));
    return String.join(", ", words);
  }
}
