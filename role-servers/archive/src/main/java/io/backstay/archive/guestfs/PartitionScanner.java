package io.backstay.archive.guestfs;

import io.backstay.files.Partition;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Identifies a disk's partitions and their content, using util-linux tools. */
final class PartitionScanner {
  /** partx always counts in these units. */
  private static final int SECTOR_BYTES = 512;

  private static final int LARGE_SECTOR_BYTES = 4096;
  private static final int PARTITIONS_MAX = 256;

  private final ProcessSandbox sandbox;
  private final Path disk;

  PartitionScanner(ProcessSandbox sandbox, Path disk) {
    this.sandbox = sandbox;
    this.disk = disk;
  }

  /** A partition, and where it begins on the disk. */
  record LocatedPartition(Partition partition, long offset) {}

  /**
   * @param sectorBytes the logical sector size that the partition table assumes
   */
  record PartitionTable(List<LocatedPartition> partitions, int sectorBytes) {
    private boolean hasContent() {
      return partitions.stream()
          .anyMatch(locatedPartition -> locatedPartition.partition().type().isPresent());
    }
  }

  /** An image does not record its sector size, so the one that finds file systems is used. */
  PartitionTable read() throws IOException, InterruptedException {
    long size = Files.size(disk);
    Map<String, String> whole = probe(0, size);
    if (!whole.containsKey("PTTYPE"))
      return new PartitionTable(List.of(partition(0, 0, size, whole)), SECTOR_BYTES);
    PartitionTable usual = read(size, SECTOR_BYTES);
    if (usual.hasContent()) return usual;
    PartitionTable large = read(size, LARGE_SECTOR_BYTES);
    return large.hasContent() ? large : usual;
  }

  private PartitionTable read(long size, int sectorBytes) throws IOException, InterruptedException {
    List<String> lines = new ArrayList<>();
    sandbox.run(
        line -> {
          if (lines.size() < PARTITIONS_MAX) lines.add(line);
        },
        "partx",
        "--sector-size=" + sectorBytes,
        "--raw",
        "--noheadings",
        "--output",
        "NR,START,SECTORS",
        disk.toString());
    List<LocatedPartition> found = new ArrayList<>();
    for (String line : lines) {
      String[] fields = line.strip().split(" ");
      long offset = Long.parseLong(fields[1]) * SECTOR_BYTES;
      long length = Math.min(Long.parseLong(fields[2]) * SECTOR_BYTES, size - offset);
      if (length > 0)
        found.add(partition(Integer.parseInt(fields[0]), offset, length, probe(offset, length)));
    }
    return new PartitionTable(found, sectorBytes);
  }

  private static LocatedPartition partition(
      int number, long offset, long length, Map<String, String> found) {
    return new LocatedPartition(
        new Partition(
            Integer.toString(number),
            length,
            Optional.ofNullable(found.get("TYPE")),
            Optional.ofNullable(found.get("LABEL"))),
        offset);
  }

  /** The program exits with an error if it recognises nothing. */
  private Map<String, String> probe(long offset, long length)
      throws IOException, InterruptedException {
    Map<String, String> found = new HashMap<>();
    sandbox.run(
        line -> {
          int equals = line.indexOf('=');
          if (equals > 0) found.put(line.substring(0, equals), line.substring(equals + 1));
        },
        "blkid",
        "--probe",
        "--output=export",
        "--offset=" + offset,
        "--size=" + length,
        disk.toString());
    return found;
  }
}
