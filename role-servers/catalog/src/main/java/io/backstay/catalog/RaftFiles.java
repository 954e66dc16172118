package io.backstay.catalog;

import io.backstay.model.CatalogVersion;
import io.backstay.platform.Directory;
import io.backstay.wire.Cbor;
import io.backstay.wire.MalformedFrameException;
import java.io.IOException;
import java.io.StringReader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Properties;
import java.util.UUID;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerProto;
import org.apache.ratis.server.RaftServerConfigKeys.Log.CorruptionPolicy;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.segmented.LogSegment;
import org.apache.ratis.server.raftlog.segmented.LogSegmentPath;
import org.apache.ratis.statemachine.impl.SimpleStateMachineStorage;
import org.apache.ratis.util.SizeInBytes;

/**
 * The files of a node of a replicated catalog, below the catalog's directory:
 *
 * <pre>
 * raft/                      exists exactly while the node uses Raft; empty in a new node
 *   node                     {@link Identity}, in JSON
 *   seed                     the state of a single node that is founding the Raft group
 *   UUID/current/            Ratis: term and vote (raft-meta), log segments
 *   UUID/sm/snapshot.T_I     the state at term T and index I, in {@link CatalogLogFormat} format
 * raft-lost/                 what the node had before it was last filled again
 * </pre>
 *
 * <p>Renaming {@code raft} is the commit point of every switch between a single node's files and
 * Raft. If both exist after a crash, {@code raft} counts.
 */
public final class RaftFiles {

  /** Limit for a log entry, and for a batch of them. One such batch fits into a frame. */
  static final int ENTRY_BYTES_MAX = 768 * 1024;

  private static final String RAFT = "raft";
  private static final String NODE = "node";
  private static final String SEED = "seed";

  private final Directory directory;
  private final Path root;

  /**
   * @param cluster identifies the Raft group: the history, and the revision at which it was founded
   * @param committed an index that the log is known to have held. A shorter log has lost entries
   */
  record Identity(String id, String cluster, long committed) {
    UUID raftGroupId() {
      return UUID.nameUUIDFromBytes(cluster.getBytes(StandardCharsets.UTF_8));
    }
  }

  /**
   * What a node's files contain. The newest node has the highest {@code lastTerm}, and among those
   * the highest {@code lastIndex}.
   *
   * @param id the Raft id; empty for a single node, or one that has no log
   * @param lastTerm term of the newest entry; 0 for a single node
   * @param lastIndex index of the newest entry; for a single node, the revision
   * @param voters Raft ids in the newest configuration, as far as the files show it
   * @param mark the state after all readable entries, including any that were never committed
   */
  public record Inspection(
      String directory,
      Optional<String> id,
      long lastTerm,
      long lastIndex,
      List<String> voters,
      Optional<CatalogVersion> mark,
      Optional<String> damage) {}

  /**
   * @param state empty if the node has no readable snapshot
   */
  record Content(Inspection inspection, Optional<CatalogState> state) {}

  /**
   * @param directory the catalog's directory, which must be on a file system
   */
  RaftFiles(Directory directory) {
    this.directory = directory;
    this.root = Path.of(directory.description(), RAFT);
  }

  /** Whether this catalog directory belongs to a node that uses Raft. */
  public static boolean existsIn(Directory directory) throws IOException {
    return directory.exists(RAFT);
  }

  /** Makes an empty catalog directory that of a node which waits to be filled by a leader. */
  public static void createEmpty(Directory directory) throws IOException {
    directory.child(RAFT);
    directory.sync();
  }

  /** Reads the directory of any node, even while it runs. Changes nothing. */
  public static Inspection inspect(Directory directory) throws IOException {
    if (existsIn(directory)) return new RaftFiles(directory).read().inspection();
    Optional<CatalogVersion> mark = Optional.empty();
    Optional<String> damage = Optional.empty();
    try {
      mark = FileCatalogStore.readAnyGroup(directory).map(CatalogState::catalogVersion);
    } catch (IOException e) {
      damage = Optional.of(String.valueOf(e.getMessage()));
    }
    return new Inspection(
        directory.description(),
        Optional.empty(),
        0,
        mark.map(CatalogVersion::revision).orElse(0L),
        List.of(),
        mark,
        damage);
  }

  Path root() {
    return root;
  }

  /** Durably turns a single node into the only member of a new Raft group. */
  void bootstrap(Identity identity, CatalogState state) throws IOException {
    directory.delete(RAFT + "-new");
    Directory fresh = directory.child(RAFT + "-new");
    fresh.writeAtomically(SEED, encode(state));
    fresh.writeAtomically(NODE, Cbor.jsonMapper().writeValueAsBytes(identity));
    move(RAFT + "-new", RAFT);
  }

  boolean hasSeed() {
    return Files.exists(root.resolve(SEED));
  }

  /** The founder's state. Present until the first configuration is durable in the log. */
  Optional<byte[]> readSeed() throws IOException {
    return hasSeed() ? Optional.of(Files.readAllBytes(root.resolve(SEED))) : Optional.empty();
  }

  void deleteSeed() throws IOException {
    directory.child(RAFT).delete(SEED);
    directory.child(RAFT).sync();
  }

  Optional<Identity> identity() throws IOException {
    Path file = root.resolve(NODE);
    return Files.exists(file)
        ? Optional.of(Cbor.jsonMapper().readValue(Files.readAllBytes(file), Identity.class))
        : Optional.empty();
  }

  void writeIdentity(Identity identity) throws IOException {
    directory.child(RAFT).writeAtomically(NODE, Cbor.jsonMapper().writeValueAsBytes(identity));
  }

  /**
   * Leaves an empty node. The identity goes last, and {@code raft} itself stays, so that a crash
   * never leaves a directory that looks like a new catalog.
   */
  void quarantine() throws IOException {
    Directory raft = directory.child(RAFT);
    if (raft.list().isEmpty()) return;
    directory.delete(RAFT + "-lost");
    directory.child(RAFT + "-lost");
    raft.delete(SEED);
    for (String name : raft.list().stream().sorted(Comparator.comparing(NODE::equals)).toList())
      move(RAFT + "/" + name, RAFT + "-lost/" + name);
    raft.sync();
  }

  /** Returns to a single node. Its files must already hold the same state. */
  void delete() throws IOException {
    directory.delete(RAFT + "-lost");
    move(RAFT, RAFT + "-lost");
    directory.delete(RAFT + "-lost");
  }

  private void move(String from, String to) throws IOException {
    Files.move(root.resolveSibling(from), root.resolveSibling(to), StandardCopyOption.ATOMIC_MOVE);
    directory.sync();
  }

  static byte[] encode(CatalogState state) {
    return CatalogLogFormat.encodeSnapshot(
        0, new CatalogLogFormat.Entry(state.revision(), Cbor.write(state.snapshot())));
  }

  static CatalogState decode(byte[] file, String where) throws IOException {
    List<CatalogLogFormat.Entry> entries =
        CatalogLogFormat.read(where, CatalogLogFormat.CatalogFileKind.SNAPSHOT, 0, file).entries();
    if (entries.size() != 1) throw new DamagedLogException(where + " is incomplete or damaged");
    return CatalogState.of(
        Cbor.read(entries.getFirst().body(), CatalogState.Snapshot.class),
        entries.getFirst().revision());
  }

  /** Replays the snapshot and the log, up to the first damage. */
  Content read() {
    Replay replay = new Replay();
    Optional<String> damage = Optional.empty();
    try {
      replay.run();
    } catch (IOException | RuntimeException e) {
      damage = Optional.of(Objects.requireNonNullElse(e.getMessage(), e.toString()));
    }
    return new Content(
        new Inspection(
            directory.description(),
            replay.id,
            replay.last.getTerm(),
            replay.last.getIndex(),
            replay.voters,
            replay.state.map(CatalogState::catalogVersion),
            damage),
        replay.state);
  }

  private final class Replay {
    private Optional<String> id = Optional.empty();
    private Optional<CatalogState> state = Optional.empty();
    private TermIndex last = TermIndex.valueOf(0, 0);
    private List<String> voters = List.of();

    void run() throws IOException {
      Optional<Identity> identity = identity();
      if (identity.isEmpty()) return;
      id = Optional.of(identity.get().id());
      Optional<byte[]> seed = readSeed();
      if (seed.isPresent()) {
        state = Optional.of(decode(seed.get(), root.resolve(SEED).toString()));
        return;
      }
      Path group = root.resolve(identity.get().raftGroupId().toString());
      readSnapshot(group.resolve("sm"));
      Path configuration = group.resolve("current/raft-meta.conf");
      if (Files.exists(configuration))
        configure(LogEntryProto.parseFrom(Files.readAllBytes(configuration)));
      for (LogSegmentPath segment :
          list(group.resolve("current")).stream()
              .map(LogSegmentPath::matchLogSegment)
              .filter(Objects::nonNull)
              .sorted(Comparator.comparing(LogSegmentPath::getStartEnd))
              .toList())
        LogSegment.readSegmentFile(
            segment.getPath().toFile(),
            segment.getStartEnd(),
            SizeInBytes.valueOf(ENTRY_BYTES_MAX),
            CorruptionPolicy.EXCEPTION,
            null,
            this::apply);
      requireVote(group.resolve("current/raft-meta"));
      if (last.getIndex() < identity.get().committed())
        throw new DamagedLogException(
            "the log in %s ends at index %d, but it once held index %d"
                .formatted(root, last.getIndex(), identity.get().committed()));
    }

    /** Without its term and vote, a node could vote twice in one election. */
    private void requireVote(Path file) throws IOException {
      Properties meta = new Properties();
      if (Files.exists(file)) meta.load(new StringReader(Files.readString(file)));
      if (!meta.containsKey("votedFor")
          || Long.parseLong(meta.getProperty("term", "-1")) < last.getTerm())
        throw new DamagedLogException(file + " is missing or damaged");
    }

    private void readSnapshot(Path snapshots) throws IOException {
      Optional<Path> newest =
          list(snapshots).stream()
              .filter(file ->
                  SimpleStateMachineStorage.SNAPSHOT_REGEX
                      .matcher(file.getFileName().toString())
                      .matches())
              .max(
                  Comparator.comparing(file ->
                      SimpleStateMachineStorage.getTermIndexFromSnapshotFile(file.toFile())));
      if (newest.isEmpty()) return;
      state = Optional.of(decode(Files.readAllBytes(newest.get()), newest.get().toString()));
      last = SimpleStateMachineStorage.getTermIndexFromSnapshotFile(newest.get().toFile());
    }

    private void apply(LogEntryProto entry) {
      if (entry.hasConfigurationEntry()) configure(entry);
      if (state.isPresent() && entry.getIndex() <= last.getIndex()) return;
      if (state.isEmpty() || entry.getIndex() != last.getIndex() + 1)
        throw new IllegalStateException(
            "%s lacks the snapshot or the entries before index %d"
                .formatted(root, entry.getIndex()));
      try {
        if (entry.hasStateMachineLogEntry())
          state = Optional.of(RaftEntry.of(entry).applyTo(state.get()).orElse(state.get()));
      } catch (MalformedFrameException e) {
        throw new UncheckedIOException(e);
      }
      last = TermIndex.valueOf(entry);
    }

    private void configure(LogEntryProto entry) {
      voters =
          entry.getConfigurationEntry().getPeersList().stream()
              .map(RaftPeerProto::getId)
              .map(bytes -> bytes.toStringUtf8())
              .sorted()
              .toList();
    }

    private static List<Path> list(Path directory) throws IOException {
      if (!Files.isDirectory(directory)) return List.of();
      try (Stream<Path> files = Files.list(directory)) {
        return files.toList();
      }
    }
  }
}
