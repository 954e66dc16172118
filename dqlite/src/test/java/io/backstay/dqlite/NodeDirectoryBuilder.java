package io.backstay.dqlite;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/** Creates the directory of a node. An entry's data depends only on its index and term. */
final class NodeDirectoryBuilder {
  static final int COMMAND = 1;
  private final Path directory;
  private int nodes = 3;

  NodeDirectoryBuilder(Path parent, int node) {
    directory = parent.resolve("node" + node);
    try {
      Files.createDirectories(directory);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    write("info.yaml", MembersYaml.formatMember(member(node)).getBytes(StandardCharsets.UTF_8));
    term(1);
  }

  static ClusterMember member(int node) {
    return new ClusterMember(node, "10.0.0.%d:9001".formatted(node), NodeRole.VOTER);
  }

  static ClusterConfiguration cluster(int nodes) {
    return new ClusterConfiguration(
        IntStream.rangeClosed(1, nodes).mapToObj(NodeDirectoryBuilder::member).toList());
  }

  /** In a cluster with this many nodes. */
  NodeDirectoryBuilder of(int all) {
    nodes = all;
    return this;
  }

  NodeDirectoryBuilder term(long term) {
    return write("metadata1", RaftMetadata.atTerm(term).encode());
  }

  /** Entries that all have the same term. */
  NodeDirectoryBuilder closedSegment(long first, long last, long term) {
    long[] terms = new long[(int) (last - first + 1)];
    Arrays.fill(terms, term);
    return closedSegment(first, terms);
  }

  NodeDirectoryBuilder closedSegment(long first, long... terms) {
    String name = "%016d-%016d".formatted(first, first + terms.length - 1);
    return write(name, segment(first, terms));
  }

  NodeDirectoryBuilder openSegment(int counter, long first, long... terms) {
    return write("open-" + counter, Arrays.copyOf(segment(first, terms), 8 << 20));
  }

  private byte[] segment(long first, long... terms) {
    RaftSegmentBuilder segment = new RaftSegmentBuilder();
    for (int i = 0; i < terms.length; i++) {
      long index = first + i;
      if (index == 1) segment.add(terms[i], DqliteLogEntry.MEMBERS, cluster(nodes).encode());
      else segment.add(terms[i], COMMAND, data(index, terms[i]));
    }
    return segment.toBytes();
  }

  static byte[] data(long index, long term) {
    return ByteBuffer.allocate(16).putLong(index).putLong(term).array();
  }

  NodeDirectoryBuilder snapshot(long term, long index) {
    byte[] members = cluster(nodes).encode();
    byte[] content = new byte[32 + members.length];
    ByteBuffer meta = ByteBuffer.wrap(content).order(ByteOrder.LITTLE_ENDIAN);
    meta.putLong(1).putLong(0).putLong(1).putLong(members.length).put(members);
    meta.putLong(8, Integer.toUnsignedLong(DqliteCrc.of(meta.position(16).limit(meta.capacity()))));
    String name = "snapshot-%d-%d-1".formatted(term, index);
    return write(name, database(data(index, term))).write(name + ".meta", content);
  }

  /** An uncompressed snapshot of one database without a write-ahead log. */
  static byte[] database(byte[] content) {
    return ByteBuffer.allocate(56 + content.length)
        .order(ByteOrder.LITTLE_ENDIAN)
        .putLong(1)
        .putLong(1)
        .putLong('d')
        .putLong(16L + content.length)
        .putLong(0)
        .put("SQLite format 3\0".getBytes(StandardCharsets.US_ASCII))
        .put(content)
        .array();
  }

  /** Renames a segment, as a node does when it cannot load it. */
  NodeDirectoryBuilder quarantine(long nanos, String name) {
    return write("corrupt-%d-%s".formatted(nanos, name), bytes(name)).delete(name);
  }

  NodeDirectoryBuilder write(String name, byte[] content) {
    try {
      Files.write(directory.resolve(name), content);
      return this;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  NodeDirectoryBuilder delete(String name) {
    try {
      Files.delete(directory.resolve(name));
      return this;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  NodeDirectoryBuilder truncate(String name, int bytes) {
    return write(name, Arrays.copyOf(bytes(name), bytes));
  }

  NodeDirectoryBuilder flip(String name, int offset) {
    byte[] bytes = bytes(name);
    bytes[offset]++;
    return write(name, bytes);
  }

  byte[] bytes(String name) {
    try {
      return Files.readAllBytes(directory.resolve(name));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  Path directory() {
    return directory;
  }

  NodeDirectoryCopy read() {
    try {
      return NodeDirectoryReader.read(directory);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  static RecoverableState newest(NodeDirectoryBuilder... nodes) throws IOException {
    return RecoverableState.assemble(
            List.of(nodes).stream().map(NodeDirectoryBuilder::read).toList())
        .orElseThrow();
  }
}
