package io.backstay.cli.command;

import io.backstay.host.group.PoolDiskOptions;
import io.backstay.model.ErasureScheme;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine.Option;

/** The options of {@code up} and {@code join} that give a new archive a pool. */
public final class PoolOptions {
  private static final Pattern NAMED = Pattern.compile("(\\w+)=(.*)");

  @Option(
      names = "--disks",
      paramLabel = "[ARCHIVE=]PATHS",
      description =
          "Spread a new archive over these disks: the mount points of empty file systems, separated by commas. If several archives are created, begin with the name, as in a1=/mnt/d1,/mnt/d2. Can be repeated. Default: the archive is one directory.")
  private List<String> disks = List.of();

  @Option(
      names = "--erasure-code",
      paramLabel = "K+M",
      description =
          "With --disks: store K data and M parity shards, so that any M disks may fail. Needs at least K+M disks, and cannot be changed later. Default: 4+2.")
  private Optional<String> code = Optional.empty();

  public PoolDiskOptions options() {
    List<PoolDiskOptions.DiskArgument> given = new ArrayList<>();
    for (String text : disks) {
      Matcher named = NAMED.matcher(text);
      Optional<String> archive = named.matches() ? Optional.of(named.group(1)) : Optional.empty();
      for (String path : (archive.isPresent() ? named.group(2) : text).split(",", -1)) {
        if (path.isEmpty())
          throw new IllegalArgumentException("--disks '%s' contains an empty path".formatted(text));
        given.add(
            new PoolDiskOptions.DiskArgument(
                archive, Path.of(path).toAbsolutePath().normalize().toString()));
      }
    }
    return new PoolDiskOptions(given, code.map(ErasureScheme::parse));
  }
}
