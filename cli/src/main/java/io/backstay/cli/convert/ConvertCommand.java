package io.backstay.cli.convert;

import io.backstay.archive.convert.ConversionResult;
import io.backstay.archive.convert.ConversionResult.Chain;
import io.backstay.archive.convert.ConversionResult.Damage;
import io.backstay.archive.convert.OfflinePool;
import io.backstay.archive.convert.VolumeConverter;
import io.backstay.archive.encryption.ArchiveEncryption;
import io.backstay.cli.command.CliCommand;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.device.DirectoryOwnerCheck;
import io.backstay.device.FileDirectory;
import io.backstay.device.IsalErasureCode;
import io.backstay.device.LinuxPoolMounts;
import io.backstay.device.ProgramRunner;
import io.backstay.host.kit.ArchiveKeyStore;
import io.backstay.host.supervisor.DirectoryLock;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.platform.Directory;
import io.backstay.platform.PoolMounts;
import io.backstay.server.ServerConfig;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code tool convert}. */
@Command(
    name = "convert",
    description =
        "Write a volume of a stopped archive as sparse raw images and wdiff files, from which"
            + " 'tool apply-wdiff' or walb-tools can rebuild any point. The backups are not changed."
            + " Exits with 9 if some data is damaged.",
    footer = {
      "  backstay tool convert /mnt/old/servers/a0 vol0 --to /srv/vol0",
      "  backstay tool convert /srv/group/configs/a0.json vol0 --to /srv/vol0"
    })
public final class ConvertCommand extends CliCommand {
  @Parameters(
      index = "0",
      paramLabel = "PATH",
      description =
          "The archive's directory or configuration file. A pool of disks needs the file.")
  private Path archive;

  @Parameters(index = "1", paramLabel = "VOLUME", description = "The volume to convert.")
  private String volume;

  @Option(
      names = "--to",
      required = true,
      paramLabel = "DIR",
      description = "A new or empty directory for the files.")
  private Path target;

  @Option(
      names = "--key",
      paramLabel = "FILE",
      description =
          "The key of an encrypted archive, such as keys/a0.secret in the group's directory. Default: the key that the configuration file names.")
  private Optional<Path> keyFile = Optional.empty();

  @Override
  public Integer call() throws Exception {
    Optional<ServerConfig> config =
        Files.isRegularFile(archive) ? Optional.of(ServerConfig.read(archive)) : Optional.empty();
    Path server = config.map(found -> Path.of(found.directory())).orElse(archive);
    Optional<ServerConfig> pooled = config.filter(found -> found.pool().isPresent());
    Path own = server.resolve(Role.ARCHIVE.externalName());
    // Opening a pool writes to its disks, which only the archive's user may do.
    if (pooled.isPresent()) DirectoryOwnerCheck.requireSecure(server);
    if (!Files.isDirectory(pooled.isPresent() ? own : own.resolve("volumes")))
      throw ErrorCode.NOT_FOUND
          .exception(server + " does not contain an archive's volumes")
          .next(
              "give the archive's directory, such as servers/a0, or for a pool its configuration file, such as configs/a0.json");
    if (nearestExisting(target.toAbsolutePath()).toRealPath().startsWith(server.toRealPath()))
      throw ErrorCode.WRONG_STATE
          .exception(target + " is inside the archive")
          .next("choose a directory outside " + server);
    ArchiveEncryption encryption =
        new ArchiveEncryption(
            ArchiveKeyStore.readIfNamed(
                keyFile.or(() -> config.flatMap(ServerConfig::encryptionKeyFile).map(Path::of))));
    try (var _ = lock(server)) {
      Directory directory = FileDirectory.openOrCreate(own);
      if (pooled.isEmpty()) return convert(encryption.openForReading(directory, cliContext.env()));
      try (OfflinePool pool = openPool(pooled.get(), directory)) {
        return convert(encryption.openForReading(pool.awaitRoot(), cliContext.env()));
      }
    }
  }

  private static Path nearestExisting(Path absolute) {
    return Files.exists(absolute) ? absolute : nearestExisting(absolute.getParent());
  }

  /** Never creates the lock file, because the archive could not open another user's file. */
  private static Closeable lock(Path server) throws BackstayException, IOException {
    Path file = server.resolve(DirectoryLock.SERVER_FILE);
    if (!Files.exists(file)) return () -> {};
    return DirectoryLock.tryAcquire(file)
        .orElseThrow(() ->
            ErrorCode.ALREADY_RUNNING
                .exception("the archive is running")
                .found(file + " is held")
                .next("stop the servers on this host first: backstay down"));
  }

  private OfflinePool openPool(ServerConfig config, Directory own)
      throws BackstayException, IOException {
    // The disks of a test group are accepted too: the labels decide which disks belong to the pool.
    PoolMounts mounts =
        new LinuxPoolMounts(new ProgramRunner(cliContext.searchPath())).withFakeDisks();
    return new OfflinePool(
        config,
        own,
        mounts,
        IsalErasureCode.load(config.pool().orElseThrow().scheme()),
        cliContext.env());
  }

  private int convert(Directory root) throws BackstayException, IOException {
    ConversionResult result;
    try (FileProgressPrinter progress = new FileProgressPrinter(cliContext)) {
      result =
          new VolumeConverter(root, volume, cliContext.env(), progress::onProgress)
              .writeTo(FileDirectory.openOrCreate(target));
    }
    cliContext.output().printObject(result, () -> text(result));
    return result.damage().isEmpty() ? 0 : ErrorCode.CORRUPT.exitCode();
  }

  private static String text(ConversionResult result) {
    List<String> lines = new ArrayList<>();
    lines.add(
        "%s: %s written to %s (images: %d, wdiffs: %d)"
            .formatted(
                result.volume(),
                UnitFormat.bytes(result.dataBytes()),
                result.directory(),
                result.images().size(),
                result.wdiffs()));
    if (result.fromNotes())
      lines.add("the metadata is missing or damaged, so the notes of the images were used");
    for (Chain chain : result.chains()) {
      lines.add(
          chain.wdiffsToOldest() == 0
              ? "%s is point %d".formatted(chain.image(), chain.oldestGid())
              : "%s is inconsistent until %s is applied up to line %d, which gives point %d"
                  .formatted(
                      chain.image(), chain.orderFile(), chain.wdiffsToOldest(), chain.oldestGid()));
      if (chain.wdiffs() == 0) continue;
      lines.add("  to turn it into point %d, run in that directory:".formatted(chain.newestGid()));
      lines.add("    truncate -s %d %s".formatted(chain.sizeBytes(), chain.image()));
      lines.add(
          "    head -n %d %s | cut -f 1 | xargs backstay tool apply-wdiff %s"
              .formatted(chain.wdiffs(), chain.orderFile(), chain.image()));
    }
    if (result.wdiffs() > 0)
      lines.add(
          "for an earlier point, use its line number and size; each line has a wdiff, gid, size and time");
    for (Damage damage : result.damage())
      lines.add(
          damage.lengthBytes() == 0
              ? "damaged: %s: %s".formatted(damage.file(), damage.reason())
              : "damaged: %s has zeroes for %d bytes at offset %d: %s"
                  .formatted(
                      damage.file(), damage.lengthBytes(), damage.offset(), damage.reason()));
    return String.join("\n", lines);
  }
}
