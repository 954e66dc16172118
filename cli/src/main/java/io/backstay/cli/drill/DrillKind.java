package io.backstay.cli.drill;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** A failure that can be rehearsed: a server loses some or all of its files. */
enum DrillKind {
  ARCHIVE_LOST("a0", "servers/a0", "archive-lost"),
  PROXY_LOST("p0", "servers/p0", "proxy-lost"),
  CATALOG_LOST("c0", "servers/c0", "catalog-lost"),
  TEMPORAL_LOST("temporal", "temporal/state.db", "temporal-unreachable"),
  /** The storage loses the volume's metadata but keeps the data and the log. */
  METADATA_LOST("s0", "servers/s0/storage/volumes/drill/metadata", "storage-damaged"),
  /** The volume's data is lost. The client is paused, because its writes would be lost too. */
  VOLUME_LOST("s0", "servers/s0/storage/volumes/drill/data", "storage-lost"),
  /** Two of the six disks of a pool fail, and return later. No process is killed. */
  DISKS_LOST("a0", "", "pool-restore-only");

  final String server;

  /** The lost files, relative to the directory of the group. */
  final String files;

  /** A finding that {@code doctor} is expected to report for this failure. */
  final String finding;

  DrillKind(String server, String files, String finding) {
    this.server = server;
    this.files = files;
    this.finding = finding;
  }

  String externalName() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  boolean isVolumeScoped() {
    return this == VOLUME_LOST;
  }

  /** Moves the files away and deletes the server's spare copy of its metadata. */
  static void simulateLoss(Path files, Path to) throws IOException {
    Files.deleteIfExists(files.resolveSibling(files.getFileName() + "-copy"));
    Files.move(files, to);
  }

  static Optional<DrillKind> of(String word) {
    return Arrays.stream(values()).filter(kind -> kind.externalName().equals(word)).findFirst();
  }

  static List<String> externalNames() {
    return Arrays.stream(values()).map(DrillKind::externalName).toList();
  }
}
