package io.backstay.activity;

import io.backstay.dqlite.NodeDirectoryReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * Directories of two of the three nodes of a dqlite cluster, like those of LXD: they do not contain
 * the node's identity.
 */
public record DqliteDirectories(Path parent) {
  private static final Path MODEL =
      Path.of(System.getProperty("backstay.root", ".."))
          .resolve("dqlite/src/test/resources/dqlite/node1");

  /** Creates new directories. */
  public static DqliteDirectories create(Path parent) {
    DqliteDirectories made = new DqliteDirectories(parent);
    try {
      if (Files.exists(parent)) deleteAll(parent);
      for (String name : List.of("one", "two")) made.make(name);
      return made;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void make(String name) throws IOException {
    Path node = Files.createDirectories(parent.resolve(name));
    try (Stream<Path> files = Files.list(MODEL)) {
      for (Path file : files.filter(path -> !path.toString().endsWith(".yaml")).toList())
        Files.copy(file, node.resolve(file.getFileName()));
    }
  }

  /** The directories in the format of a run's input. */
  public List<String> nodes() {
    return List.of(
        "127.0.0.1:19001=n0:" + parent.resolve("one"),
        "127.0.0.1:19002=n1:" + parent.resolve("two"));
  }

  /** Index of the last entry of each node. */
  public List<Long> ends() {
    return Stream.of("one", "two")
        .map(name -> {
          try {
            return NodeDirectoryReader.read(parent.resolve(name)).endPosition().index();
          } catch (IOException e) {
            return 0L;
          }
        })
        .toList();
  }

  /** The names of all directories in the parent. */
  public List<String> names() {
    return Stream.of(parent.toFile().list()).sorted().toList();
  }

  private static void deleteAll(Path directory) throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) Files.delete(file);
    }
  }
}
