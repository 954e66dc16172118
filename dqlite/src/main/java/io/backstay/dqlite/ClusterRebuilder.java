package io.backstay.dqlite;

import io.backstay.wire.DqliteFile;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Writes a directory for each node of the recovered cluster. All nodes get the same data, so it
 * does not matter which node starts first or wins the first election.
 *
 * <p>The log ends with a new entry that names the members. Its term is higher than any in the
 * copies, so a node that returns with its old directory has an older log and cannot become the
 * leader of the new nodes. Nodes for which no copy was supplied may have gone through more
 * elections, so the new term is higher by a wide margin.
 */
public final class ClusterRebuilder {
  static final long TERMS_AHEAD = 1000;

  /** Files that belong only to the old directory or to a running node. */
  private static final List<String> NOT_COPIED = List.of("join", "dqlite-lock");

  private final RecoverableState recoverableState;
  private final ClusterConfiguration configuration;
  private final RaftPosition rebuiltLogEnd;

  private ClusterRebuilder(RecoverableState recoverableState, ClusterConfiguration configuration) {
    this.recoverableState = recoverableState;
    this.configuration = configuration;
    this.rebuiltLogEnd =
        new RaftPosition(
            recoverableState.highestTerm() + TERMS_AHEAD,
            recoverableState.endPosition().index() + 1);
  }

  /**
   * The new directory of one node.
   *
   * @param hadCopy whether a copy of this node was supplied
   * @param otherFiles files from that copy, such as certificates
   */
  public record RebuiltNode(
      ClusterMember node, Path directory, boolean hadCopy, List<String> otherFiles) {}

  /**
   * Writes one directory per node, named after the node's address. The target directory appears
   * only after all files are durable and have been read back without error.
   *
   * @param target must not exist yet
   */
  public static List<RebuiltNode> write(
      RecoverableState recoverableState, ClusterConfiguration configuration, Path target)
      throws IOException {
    if (configuration.voters().isEmpty())
      throw new IllegalArgumentException("the new cluster has no voter");
    Path parent = target.toAbsolutePath().getParent();
    Files.createDirectories(parent);
    Path unfinished = Files.createTempDirectory(parent, target.getFileName() + ".unfinished");
    List<RebuiltNode> made = new ArrayList<>();
    try {
      ClusterRebuilder clusterRebuilder = new ClusterRebuilder(recoverableState, configuration);
      for (ClusterMember member : configuration.members()) {
        Optional<NodeDirectoryCopy> own =
            recoverableState.copies().stream()
                .filter(copy -> copy.belongsTo(member) || copy.hasAddress(member.address()))
                .max(Comparator.comparing(NodeDirectoryCopy::endPosition));
        List<String> others =
            clusterRebuilder.write(member, own, unfinished.resolve(member.address()));
        made.add(
            new RebuiltNode(member, target.resolve(member.address()), own.isPresent(), others));
      }
      sync(unfinished);
      Files.move(unfinished, target);
      sync(parent);
    } finally {
      // After a successful move, there is nothing left to delete.
      deleteAll(unfinished);
    }
    return made;
  }

  /** The end position of the log that every node receives. */
  public static RaftPosition rebuiltLogEnd(RecoverableState recoverableState) {
    return new ClusterRebuilder(recoverableState, recoverableState.configuration()).rebuiltLogEnd;
  }

  private List<String> write(ClusterMember member, Optional<NodeDirectoryCopy> own, Path directory)
      throws IOException {
    Files.createDirectory(directory);
    if (recoverableState.snapshot().isPresent()) {
      Path data = recoverableState.snapshot().get().file();
      for (Path file : List.of(data, RaftSnapshot.metaFile(data)))
        copy(file, directory.resolve(file.getFileName()));
    }
    writeLog(directory);
    write(
        directory,
        DqliteFile.METADATA.getFirst(),
        RaftMetadata.atTerm(rebuiltLogEnd.term()).encode());
    write(directory, DqliteFile.CLUSTER, bytes(MembersYaml.formatList(configuration.members())));
    write(directory, DqliteFile.INFO, bytes(MembersYaml.formatMember(member)));
    List<String> others =
        own.isPresent() ? copyOtherFiles(own.get().directory(), directory) : List.of();
    sync(directory);
    verifyWritten(directory);
    return others;
  }

  private static byte[] bytes(String yaml) {
    return yaml.getBytes(StandardCharsets.UTF_8);
  }

  private void writeLog(Path directory) throws IOException {
    Map<Path, FileChannel> sources = new HashMap<>();
    RaftSegmentBuilder segment = new RaftSegmentBuilder();
    long first = recoverableState.snapshot().map(RaftSnapshot::index).orElse(0L) + 1;
    long next = first;
    try {
      for (DqliteLogEntry entry : recoverableState.entries()) {
        if (segment.isFullFor(entry.lengthBytes())) {
          close(directory, first, next - 1, segment);
          segment = new RaftSegmentBuilder();
          first = next;
        }
        FileChannel source = sources.get(entry.file());
        if (source == null) {
          source = FileChannel.open(entry.file(), StandardOpenOption.READ);
          sources.put(entry.file(), source);
        }
        segment.add(entry.term(), entry.type(), entry.readData(source));
        next++;
      }
    } finally {
      for (FileChannel source : sources.values()) source.close();
    }
    if (next > first) close(directory, first, next - 1, segment);
    RaftSegmentBuilder members =
        new RaftSegmentBuilder()
            .add(rebuiltLogEnd.term(), DqliteLogEntry.MEMBERS, configuration.encode());
    close(directory, rebuiltLogEnd.index(), rebuiltLogEnd.index(), members);
  }

  private static void close(Path directory, long first, long last, RaftSegmentBuilder segment)
      throws IOException {
    write(directory, "%016d-%016d".formatted(first, last), segment.toBytes());
  }

  private static List<String> copyOtherFiles(Path own, Path directory) throws IOException {
    TreeSet<String> copied = new TreeSet<>();
    try (Stream<Path> files = Files.list(own)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        String name = file.getFileName().toString();
        if (isOldStateFile(name)) continue;
        copy(file, directory.resolve(name));
        Files.setPosixFilePermissions(directory.resolve(name), Files.getPosixFilePermissions(file));
        copied.add(name);
      }
    }
    return List.copyOf(copied);
  }

  /** Whether a file belongs to the old data, and must not be copied to the new directory. */
  static boolean isOldStateFile(String name) {
    return NOT_COPIED.contains(name) || name.startsWith("tmp-") || DqliteFile.isNodeFile(name);
  }

  /** Verifies the new directory by reading it back. A node cannot start from an incomplete one. */
  private void verifyWritten(Path directory) throws IOException {
    NodeDirectoryCopy read = NodeDirectoryReader.read(directory);
    if (!read.damages().isEmpty()
        || !read.endPosition().equals(rebuiltLogEnd)
        || read.term() != rebuiltLogEnd.term())
      throw new DamagedFileException(
          "%s was read back and differs from what was written: %s, %s"
              .formatted(directory, read.endPosition(), read.damages()));
  }

  private static void copy(Path from, Path to) throws IOException {
    try (FileChannel in = FileChannel.open(from, StandardOpenOption.READ);
        FileChannel out = create(to);
        OutputStream stream = Channels.newOutputStream(out)) {
      Channels.newInputStream(in).transferTo(stream);
      out.force(true);
    }
  }

  private static void write(Path directory, String name, byte[] content) throws IOException {
    try (FileChannel out = create(directory.resolve(name))) {
      ByteBuffer bytes = ByteBuffer.wrap(content);
      while (bytes.hasRemaining()) out.write(bytes);
      out.force(true);
    }
  }

  /** Creates a file with owner-only access, as the nodes themselves do. */
  private static FileChannel create(Path file) throws IOException {
    FileChannel created =
        FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE);
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
    return created;
  }

  private static void sync(Path directory) throws IOException {
    try (FileChannel opened = FileChannel.open(directory, StandardOpenOption.READ)) {
      opened.force(true);
    }
  }

  private static void deleteAll(Path directory) throws IOException {
    if (!Files.exists(directory)) return;
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) Files.delete(file);
    }
  }
}
