package io.backstay.group;

import io.backstay.authority.PeerUri;
import io.backstay.authority.Pem;
import io.backstay.authority.Signer;
import io.backstay.model.Role;
import io.backstay.worker.PayloadKey;
import io.backstay.worker.TemporalAccess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateException;
import java.util.Optional;

/**
 * The certificates of the person at the command line: one for TLS, and one that signs grants (rule
 * K5). All keys have mode 0600 in a directory of mode 0700.
 */
public record OperatorFiles(String name, Path certificate, Path key, Path ca, Signing signing) {
  public static final String NAME = "operator";

  /** Whether an operator gives commands on this host. */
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
     * @throws IOException also on a host that joined: it has no operator's key, so whoever breaks
     *     into it cannot destroy the copies on other hosts
     */
    public Signer load() throws IOException {
      if (!Files.exists(key))
        throw new IOException(
            "this host has no operator's key; run the command on the first host of the group");
      return Signer.load(key, certificate);
    }
  }

  /**
   * A host that joined has no operator. Its commands use the certificate of one of its servers,
   * which may read but change nothing.
   */
  public static OperatorFiles ofServer(Layout layout, GroupFile group) {
    return ofServer(layout, group.servers().getFirst().name());
  }

  /**
   * The certificate with which the worker of a host that joined calls Temporal.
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

  private static OperatorFiles ofServer(Layout layout, String server) {
    Path certificate = layout.certificates().resolve(server + ".crt");
    Path key = layout.certificates().resolve(server + ".key");
    return new OperatorFiles(
        server,
        certificate,
        key,
        layout.authority().resolve("ca.crt"),
        new Signing(certificate, key));
  }

  /**
   * The operator on another machine than the first host (rule N4), whose certificate has another
   * name.
   */
  public static OperatorFiles ofAnother(Layout layout) throws IOException {
    OperatorFiles its = of(layout);
    try {
      String name =
          PeerUri.peer(Pem.certificate(Files.readAllBytes(its.certificate), "operator")).name();
      return new OperatorFiles(name, its.certificate, its.key, its.ca, its.signing);
    } catch (CertificateException e) {
      throw new IOException("%s: %s".formatted(its.certificate, e.getMessage()), e);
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
}
