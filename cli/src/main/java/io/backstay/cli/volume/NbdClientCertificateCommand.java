package io.backstay.cli.volume;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.NbdAddress;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.nbd.NbdClient;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.NbdClientTlsFiles;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.Period;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code volume certificate}: creates an NBD client certificate for the named volumes. */
@Command(
    name = "certificate",
    description =
        "Create a certificate for a remote NBD client. The certificate grants access to the"
            + " specified volumes only. The directory will contain ca-cert.pem, client-cert.pem and"
            + " client-key.pem, as libnbd and QEMU expect. To renew the certificate, repeat the"
            + " command before it expires.",
    footer = {
      "  backstay volume certificate vol0 --name db1 --to /srv/db1",
      "  nbdinfo 'nbds://storage.example:10809/vol0?tls-certificates=/srv/db1'"
    })
final class NbdClientCertificateCommand extends CliCommand {
  private static final int DAYS_MAX = 365;

  @Parameters(arity = "1..*", paramLabel = "NAME", description = "Names of the volumes.")
  private List<String> volumes;

  @Option(
      names = "--name",
      required = true,
      paramLabel = "CLIENT",
      description = "Client name to use in the certificate and in the storage server's log.")
  private String client;

  @Option(
      names = "--to",
      required = true,
      paramLabel = "DIR",
      description =
          "Directory for the files; created if needed. Use a separate directory for each client.")
  private Path directory;

  @Option(
      names = "--days",
      paramLabel = "N",
      defaultValue = "365",
      description =
          "Days until the certificate expires, 1 to 365. A certificate cannot be" + " revoked.")
  private int days;

  /**
   * @param nbdUri empty if the volume's storage listens on Unix sockets only
   */
  record VolumeNbdUri(String volume, Optional<String> nbdUri) {}

  record Result(
      String client,
      List<VolumeNbdUri> volumes,
      String caFile,
      String certificateFile,
      String keyFile,
      Instant validUntil) {}

  @Override
  public Integer call() throws Exception {
    Names.requireValid("client", client);
    if (days < 1 || days > DAYS_MAX) {
      throw new IllegalArgumentException(
          "--days %d: a certificate can be valid for 1 to %d days".formatted(days, DAYS_MAX));
    }
    GroupConfigFile group = cliContext.requireRunningGroup();
    NbdClientTlsFiles files = new NbdClientTlsFiles(directory.toAbsolutePath().normalize());
    List<VolumeNbdUri> usable = new ArrayList<>();
    Map<String, Long> createdVersion = new HashMap<>();

    for (String volume : volumes) {
      VolumeRecord record = requireServedVolume(volume);
      usable.add(new VolumeNbdUri(volume, uri(record, files)));
      createdVersion.put(volume, record.createdVersion().orElse(0L));
    }
    Result result = toResult(files, usable, issue(group, createdVersion, files));
    cliContext.output().printObject(result, () -> text(result, files));
    return 0;
  }

  private VolumeRecord requireServedVolume(String volume)
      throws BackstayException, IOException, InterruptedException {
    VolumeRecord record = cliContext.client().volumes().catalogRecord(volume);
    if (record.kind() == VolumeKind.LOGGED) return record;
    throw ErrorCode.NEEDS_LOG
        .exception("Backstay does not serve plain volumes")
        .attempted("grant an NBD client access to " + volume);
  }

  private Instant issue(
      GroupConfigFile group, Map<String, Long> createdVersion, NbdClientTlsFiles files)
      throws IOException, BackstayException {
    try {
      return CertificateAuthority.open(
              cliContext.layout().caDirectory(), group.group(), cliContext.env())
          .issueNbdClient(client, createdVersion, Period.ofDays(days), files)
          .getNotAfter()
          .toInstant();
    } catch (FileAlreadyExistsException e) {
      throw ErrorCode.NOT_EMPTY
          .exception("the directory contains other files")
          .attempted("write a certificate for %s to %s".formatted(client, files.directory()))
          .found("%s: %s".formatted(e.getFile(), e.getReason()))
          .next("choose a separate directory for this client");
    }
  }

  /**
   * Asks the storage server for the export name, which contains the volume's current content id.
   */
  private Optional<String> uri(VolumeRecord record, NbdClientTlsFiles files)
      throws BackstayException, IOException, InterruptedException {
    Optional<NbdAddress> address =
        NbdAddress.readFromStorageConfig(cliContext.layout(), record.storage());
    if (address.isEmpty()) return Optional.empty();
    Optional<String> served =
        cliContext.client().volumes().servedVolumeClient(record.volume(), null).nbdUri();
    String export = served.map(NbdClient::parseExportName).orElse(record.volume());
    return Optional.of(address.get().uri(export, files.directory()));
  }

  private Result toResult(NbdClientTlsFiles files, List<VolumeNbdUri> usable, Instant validUntil) {
    return new Result(
        client,
        usable,
        files.ca().toString(),
        files.certificate().toString(),
        files.key().toString(),
        validUntil);
  }

  private static String text(Result result, NbdClientTlsFiles files) {
    List<String> lines = new ArrayList<>();
    lines.add(
        "%s can access %s until %s, using the files in %s:"
            .formatted(
                result.client,
                String.join(", ", result.volumes.stream().map(VolumeNbdUri::volume).toList()),
                UnitFormat.time(result.validUntil),
                files.directory()));
    for (VolumeNbdUri access : result.volumes) {
      lines.add(
          access
              .nbdUri
              .map(uri -> "  nbdinfo '" + uri + "'")
              .orElse(
                  "  %s is served only on a Unix socket; for TCP, see --nbd-listen in 'backstay server set --help'"
                      .formatted(access.volume)));
    }
    return String.join("\n", lines);
  }
}
