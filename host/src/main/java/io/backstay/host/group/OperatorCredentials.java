package io.backstay.host.group;

import io.backstay.authority.PeerUri;
import io.backstay.authority.Pem;
import io.backstay.authority.Signer;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.worker.PayloadCipher;
import io.backstay.worker.TemporalClientConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateException;
import java.util.Optional;

/**
 * The operator's certificates: one for TLS and one for signing grants. All keys have mode 0600 in a
 * directory of mode 0700.
 */
public record OperatorCredentials(
    String name, Path certificate, Path key, Path ca, SigningFiles signing) {
  public static final String NAME = "operator";

  /** Whether an operator runs commands on this host. */
  public boolean exist() {
    return Files.exists(key);
  }

  /** The operator's connection to the Temporal server of the group. */
  public TemporalClientConfig temporalClientConfig(GroupLayout layout, GroupConfigFile group) {
    GroupConfigFile.TemporalEndpoint place = group.temporal();
    if (!place.closed()) return TemporalClientConfig.unauthenticated(place.address());
    Path authority = place.cluster().isPresent() ? layout.temporalClusterCaFile() : ca;
    return new TemporalClientConfig(
        place.address(),
        Optional.of(new TemporalClientConfig.TlsIdentity(certificate, key, authority)),
        place.cluster().orElse(TemporalClientConfig.SERVER_NAME),
        place.payloadKey().map(PayloadCipher::new));
  }

  /** Key and certificate for signing grants. */
  public record SigningFiles(Path certificate, Path key) {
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
  public static OperatorCredentials readOnlyFromServerCertificate(
      GroupLayout layout, GroupConfigFile group) {
    // A gateway's certificate allows the least, and a catalog node may be removed at any time.
    ServerRecord server =
        group.servers().stream()
            .filter(record -> record.role() != Role.GATEWAY && record.role() != Role.CATALOG)
            .findFirst()
            .orElse(group.servers().getFirst());
    return readOnlyFromServerCertificate(layout, server.name());
  }

  /**
   * The certificate that a joined host's worker uses to call Temporal.
   *
   * @throws IllegalArgumentException if the host has no worker
   */
  public static OperatorCredentials ofWorker(GroupLayout layout, GroupConfigFile group) {
    return readOnlyFromServerCertificate(
        layout,
        group.servers(Role.WORKER).stream()
            .findFirst()
            .orElseThrow(() ->
                new IllegalArgumentException(
                    "this host has no worker, so nothing here uses Temporal"))
            .name());
  }

  /** The certificate of a server on this host. */
  public static OperatorCredentials readOnlyFromServerCertificate(
      GroupLayout layout, String server) {
    Path certificate = layout.certificatesDirectory().resolve(server + ".crt");
    Path key = layout.certificatesDirectory().resolve(server + ".key");
    return new OperatorCredentials(
        server,
        certificate,
        key,
        layout.caDirectory().resolve("ca.crt"),
        new SigningFiles(certificate, key));
  }

  /** An operator on a host other than the first, with their own certificate name. */
  public static OperatorCredentials ofRemoteOperator(GroupLayout layout) throws IOException {
    OperatorCredentials files = ofFirstHostOperator(layout);
    try {
      String name =
          PeerUri.peer(Pem.parseCertificate(Files.readAllBytes(files.certificate), "operator"))
              .name();
      return new OperatorCredentials(name, files.certificate, files.key, files.ca, files.signing);
    } catch (CertificateException e) {
      throw new IOException("%s: %s".formatted(files.certificate, e.getMessage()), e);
    }
  }

  public static OperatorCredentials ofFirstHostOperator(GroupLayout layout) {
    Path directory = layout.operatorDirectory();
    return new OperatorCredentials(
        NAME,
        directory.resolve(NAME + ".crt"),
        directory.resolve(NAME + ".key"),
        layout.caDirectory().resolve("ca.crt"),
        new SigningFiles(
            directory.resolve(NAME + "-signing.crt"), directory.resolve(NAME + "-signing.key")));
  }

  /** This host's identity for Temporal: the operator, or the worker of a joined host. */
  public static OperatorCredentials forTemporalClient(GroupLayout layout, GroupConfigFile group) {
    return group.isFirstHost() ? ofFirstHostOperator(layout) : ofWorker(layout, group);
  }
}
