package io.backstay.catalog;

import io.backstay.device.FileDirectory;
import io.backstay.wire.MalformedFrameException;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.statemachine.impl.SimpleStateMachineStorage;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;
import org.apache.ratis.util.LifeCycle;
import org.apache.ratis.util.MD5FileUtil;

/** Applies committed entries to the catalog's state, and writes and loads its snapshots. */
final class CatalogStateMachine extends BaseStateMachine {

  static final Message APPLIED = Message.valueOf("applied");
  private static final Message SKIPPED = Message.valueOf("skipped");

  /** The founder's state precedes every election. */
  private static final TermIndex FIRST = TermIndex.valueOf(0, 1);

  private final SimpleStateMachineStorage storage = new SimpleStateMachineStorage();
  private final Optional<byte[]> seed;
  private volatile Optional<CatalogState> state = Optional.empty();
  private volatile Optional<Throwable> failure = Optional.empty();

  /**
   * @param seed the first snapshot, if this node founds the Raft group
   */
  CatalogStateMachine(Optional<byte[]> seed) {
    this.seed = seed;
  }

  /** Empty until a new node has received its first snapshot. */
  Optional<CatalogState> state() {
    return state;
  }

  /** Why the log could not be written. */
  Optional<Throwable> failure() {
    return failure;
  }

  @Override
  public void initialize(RaftServer server, RaftGroupId group, RaftStorage files)
      throws IOException {
    super.initialize(server, group, files);
    storage.init(files);
    if (seed.isPresent() && storage.getLatestSnapshot() == null) write(FIRST, seed.get());
    getLifeCycle().startAndTransition(this::load, IOException.class);
  }

  @Override
  public SimpleStateMachineStorage getStateMachineStorage() {
    return storage;
  }

  /** Ratis calls this before it installs the leader's snapshot, and {@link #reinitialize} after. */
  @Override
  public void pause() {
    if (getLifeCycle().compareAndTransition(LifeCycle.State.RUNNING, LifeCycle.State.PAUSING))
      getLifeCycle().transition(LifeCycle.State.PAUSED);
  }

  @Override
  public void reinitialize() throws IOException {
    getLifeCycle().startAndTransition(this::load, IOException.class);
  }

  private void load() throws IOException {
    SingleFileSnapshotInfo snapshot = storage.loadLatestSnapshot();
    if (snapshot == null) return;
    Path file = snapshot.getFile().getPath();
    // Ratis does not sync a snapshot that it has received.
    for (Path path : List.of(file, file.getParent(), file.getParent().getParent()))
      try (FileChannel channel = FileChannel.open(path)) {
        channel.force(true);
      }
    state = Optional.of(RaftFiles.decode(Files.readAllBytes(file), file.toString()));
    setLastAppliedTermIndex(snapshot.getTermIndex());
  }

  /**
   * An exception stops the node, because skipping the entry would make it differ from the others.
   */
  @Override
  public CompletableFuture<Message> applyTransaction(TransactionContext transaction) {
    LogEntryProto entry = transaction.getLogEntry();
    try {
      Optional<CatalogState> next = RaftEntry.of(entry).applyTo(state.orElseThrow());
      if (next.isPresent()) state = next;
      updateLastAppliedTermIndex(entry.getTerm(), entry.getIndex());
      return CompletableFuture.completedFuture(next.isPresent() ? APPLIED : SKIPPED);
    } catch (MalformedFrameException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Runs on the thread that applies entries, so the state matches the index. */
  @Override
  public long takeSnapshot() throws IOException {
    if (state.isEmpty()) return RaftLog.INVALID_LOG_INDEX;
    TermIndex last = getLastAppliedTermIndex();
    write(last, RaftFiles.encode(state.get()));
    return last.getIndex();
  }

  /** The snapshot is durable when this returns. Only then does Ratis delete the entries in it. */
  private void write(TermIndex last, byte[] content) throws IOException {
    File file = storage.getSnapshotFile(last.getTerm(), last.getIndex());
    FileDirectory.openOrCreate(file.toPath().getParent()).writeAtomically(file.getName(), content);
    storage.updateLatestSnapshot(
        new SingleFileSnapshotInfo(
            new FileInfo(file.toPath(), MD5FileUtil.computeAndSaveMd5ForFile(file)), last));
  }

  @Override
  public void notifyLogFailed(Throwable cause, LogEntryProto entry) {
    failure = Optional.of(cause);
  }
}
