package io.backstay.wire;

import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A file of a dqlite node that a recovery reads, and then writes back under the same name. The name
 * is checked, because the server that reports it may be compromised.
 */
public record DqliteFile(String name, long sizeBytes) {
  public static final String INFO = "info.yaml";
  public static final String CLUSTER = "cluster.yaml";
  public static final List<String> METADATA = List.of("metadata1", "metadata2");
  public static final Pattern SNAPSHOT =
      Pattern.compile("snapshot-(\\d+)-(\\d+)-(\\d+)(?:\\.meta)?");
  public static final Pattern OPEN = Pattern.compile("open-(\\d+)");

  public static final Pattern CLOSED = Pattern.compile("(\\d{16,20})-(\\d{16,20})");

  /** File name prefix for segments that the node could not read at startup. */
  public static final String QUARANTINE_PREFIX = "corrupt-";

  public DqliteFile {
    requireValidName(name);
  }

  /** Whether the file belongs to the database node rather than to the embedding program. */
  public static boolean isNodeFile(String name) {
    return List.of(INFO, CLUSTER).contains(name)
        || METADATA.contains(name)
        || name.startsWith(QUARANTINE_PREFIX)
        || Stream.of(SNAPSHOT, OPEN, CLOSED).anyMatch(pattern -> pattern.matcher(name).matches());
  }

  /** Returns the name if it is that of a node's file, without a directory. */
  public static String requireValidName(String name) {
    if (name.indexOf('/') < 0 && isNodeFile(name)) return name;
    throw new IllegalArgumentException("'%s' is not a dqlite node file".formatted(name));
  }
}
