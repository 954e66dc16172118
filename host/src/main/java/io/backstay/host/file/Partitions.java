package io.backstay.host.file;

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
record Partitions(UnprivilegedUser sandboxUser, Path disk) {
  private static final int SECTOR_BYTES = 512;
  private static final int PARTITIONS_MAX = 256;

  /** A partition, and where it begins on the disk. */
  record Placed(Partition partition, long offset) {}

  List<Placed> all() throws IOException, InterruptedException {
    long size = Files.size(disk);
    Map<String, String> whole = probe(0, size);
    if (!whole.containsKey("PTTYPE")) return List.of(partition(0, 0, size, whole));
    List<String> lines = new ArrayList<>();
    sandboxUser.run(
        line -> {
          if (lines.size() < PARTITIONS_MAX) lines.add(line);
        },
        "partx",
        "--raw",
        "--noheadings",
        "--output",
        "NR,START,SECTORS",
        disk.toString());
    List<Placed> found = new ArrayList<>();
    for (String line : lines) {
      String[] fields = line.strip().split(" ");
      long offset = Long.parseLong(fields[1]) * SECTOR_BYTES;
      long length = Math.min(Long.parseLong(fields[2]) * SECTOR_BYTES, size - offset);
      if (length > 0)
        found.add(partition(Integer.parseInt(fields[0]), offset, length, probe(offset, length)));
    }
    return found;
  }

  private static Placed partition(int number, long offset, long length, Map<String, String> found) {
    return new Placed(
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
    sandboxUser.run(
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
