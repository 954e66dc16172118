package io.backstay.host.group;

import io.backstay.authority.PeerUri;
import io.backstay.authority.Pem;
import io.backstay.authority.Signer;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.worker.PayloadKey;
import io.backstay.worker.TemporalAccess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateException;
import java.util.Optional;

/**
 * The operator's certificates: one for TLS and one for signing grants (rule K5). All keys have mode
 * 0600 in a directory of mode 0700.
 */
public record OperatorFiles(String name, Path certificate, Path key, Path ca, Signing signing) {
  public static final String NAME = "operator";

  /** Whether an operator runs commands on this host. */
  public boolean exist() {
    return Files.exists(key);
  }

  /** The operator's connection to the Temporal server of the group. */
  public TemporalAccess temporal(Layout layout, GroupFile group) {
    GroupFile.TemporalPlace place = group.temporal();
    if (!place.closed()) return TemporalAccess.open(place.address());
    Path authority = place.cluster().isPresent() ? layout.clusterAuthority() : ca;
    return new TemporalAccess(
        place.address(),
        Optional.of(new TemporalAccess.Member(certificate, key, authority)),
        place.cluster().orElse(TemporalAccess.SERVER_NAME),
        place.payloadKey().map(PayloadKey::new));
  }

  /** Key and certificate for signing grants. */
  public record Signing(Path certificate, Path key) {
    /**
     * @throws IOException if the key cannot be loaded. A joined host has no operator key, so an
     *     attacker who compromises that host cannot destroy the copies on other hosts
     */
    public Signer load() throws IOException {
      if (!Files.exists(key))
        throw new IOException(
            "this host has no operator key; run the command on the first host of the group");
      return Signer.load(key, certificate);
    }
  }

  /**
   * A joined host has no operator, so its commands use a local server's certificate, which grants
   * read-only access.
   */
  public static OperatorFiles ofServer(Layout layout, GroupFile group) {
    // A gateway's certificate allows the least, and a catalog node may be removed at any time.
    ServerRecord server =
        group.servers().stream()
            .filter(one -> one.role() != Role.GATEWAY && one.role() != Role.CATALOG)
            .findFirst()
            .orElse(group.servers().getFirst());
    return ofServer(layout, server.name());
  }

  /**
   * The certificate that a joined host's worker uses to call Temporal.
   *
   * @throws IllegalArgumentException if the host has no worker
   */
  public static OperatorFiles ofWorker(Layout layout, GroupFile group) {
    return ofServer(
        layout,
        group.servers(Role.WORKER).stream()
            .findFirst()
            .orElseThrow(() ->
                new IllegalArgumentException(
                    "this host has no worker, so nothing here uses Temporal"))
            .name());
  }

  /** The certificate of a server on this host. */
  public static OperatorFiles ofServer(Layout layout, String server) {
    Path certificate = layout.certificates().resolve(server + ".crt");
    Path key = layout.certificates().resolve(server + ".key");
    return new OperatorFiles(
        server,
        certificate,
        key,
        layout.authority().resolve("ca.crt"),
        new Signing(certificate, key));
  }

  /** An operator on a host other than the first (rule N4), with their own certificate name. */
  public static OperatorFiles ofAnother(Layout layout) throws IOException {
    OperatorFiles files = of(layout);
    try {
      String name =
          PeerUri.peer(Pem.certificate(Files.readAllBytes(files.certificate), "operator")).name();
      return new OperatorFiles(name, files.certificate, files.key, files.ca, files.signing);
    } catch (CertificateException e) {
      throw new IOException("%s: %s".formatted(files.certificate, e.getMessage()), e);
    }
  }

  public static OperatorFiles of(Layout layout) {
    Path directory = layout.operator();
    return new OperatorFiles(
        NAME,
        directory.resolve(NAME + ".crt"),
        directory.resolve(NAME + ".key"),
        layout.authority().resolve("ca.crt"),
        new Signing(
            directory.resolve(NAME + "-signing.crt"), directory.resolve(NAME + "-signing.key")));
  }

  /** This host's identity for Temporal: the operator, or the worker of a joined host. */
  public static OperatorFiles ofMember(Layout layout, GroupFile group) {
    return group.isOfFirstHost() ? of(layout) : ofWorker(layout, group);
  }
}
