package io.backstay.cli.temporal;

import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.OperatorCredentials;
import io.backstay.net.HostPort;
import io.backstay.worker.PayloadCipher;
import io.backstay.worker.TemporalClientConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import picocli.CommandLine.Option;

/** Options that name a Temporal cluster outside the group. */
final class TemporalClusterOptions {
  @Option(
      names = "--ca",
      paramLabel = "FILE",
      description = "PEM file with the certificate of the CA that issued the server's certificate.")
  private Optional<Path> ca = Optional.empty();

  @Option(
      names = "--name",
      paramLabel = "NAME",
      description = "Host name in the server's certificate. Default: the host in ADDRESS.")
  private Optional<String> name = Optional.empty();

  @Option(
      names = "--namespace",
      paramLabel = "NS",
      description = "Temporal namespace of the group. Default: backstay-GROUP.")
  private Optional<String> namespace = Optional.empty();

  @Option(
      names = "--encrypt",
      description =
          "Encrypt inputs, results, progress and error messages of runs, so that the"
              + " operators of the cluster cannot read them. They can still see the names of"
              + " volumes, servers and schedules, which appear in ids and search attributes."
              + " 'backstay run show' shows the decrypted data.")
  private boolean isEncrypted;

  boolean isEncrypted() {
    return isEncrypted;
  }

  GroupConfigFile.TemporalEndpoint endpoint(
      String address, GroupLayout layout, GroupConfigFile group) throws IOException {
    return new GroupConfigFile.TemporalEndpoint(
        address,
        "",
        namespace.orElse("backstay-" + group.group()),
        false,
        true,
        Optional.of(name.orElse(HostPort.parse(address).host())),
        isEncrypted ? Optional.of(payloadKey(layout, group)) : Optional.empty());
  }

  private static String payloadKey(GroupLayout layout, GroupConfigFile group) throws IOException {
    Optional<String> present = group.temporal().payloadKey();
    return present.isPresent()
        ? present.get()
        : PayloadCipher.deriveSecret(Files.readAllBytes(layout.caDirectory().resolve("ca.key")));
  }

  /**
   * @throws IllegalArgumentException if there is no such file
   */
  Path caFile() {
    Path file =
        ca.orElseThrow(() ->
            new IllegalArgumentException(
                "--ca FILE is required: the CA certificate of the Temporal server"));
    if (!Files.isReadable(file)) throw new IllegalArgumentException("cannot read --ca " + file);
    return file;
  }

  /** Connects with the certificate of a group member. */
  TemporalClientConfig clientConfig(
      GroupConfigFile.TemporalEndpoint place, OperatorCredentials member) {
    return new TemporalClientConfig(
        place.address(),
        Optional.of(
            new TemporalClientConfig.TlsIdentity(member.certificate(), member.key(), caFile())),
        place.cluster().orElseThrow(),
        place.payloadKey().map(PayloadCipher::new));
  }
}
