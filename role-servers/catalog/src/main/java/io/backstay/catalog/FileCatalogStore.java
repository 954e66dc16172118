package io.backstay.catalog;

import io.backstay.catalog.CatalogCommandEvaluator.Decision;
import io.backstay.catalog.CatalogLogFormat.Entry;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import io.backstay.wire.Cbor;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The state of a catalog with one node, and the log that makes it durable.
 *
 * <p><b>One rule.</b> A reply, even to a read, is sent only when all changes that it depends on are
 * durable, so no server ever acts on a state that a crash could undo. This ensures that no epoch is
 * issued twice.
 *
 * <p><b>Group commit.</b> A thread evaluates its command against the latest state under {@code
 * stateLock}, adds its changes to {@code pending}, and then waits for {@code logLock}. The first
 * thread to acquire that lock writes all pending changes as one entry. The others then find that
 * their revision is already durable. An entry is atomic, so an interrupted write never leaves a
 * part of a batch.
 *
 * <p><b>Failure.</b> If the write of a change fails, the caller gets an error, but the change stays
 * in the state. The change may or may not be on disk, so callers must expect both outcomes anyway.
 * The log is discarded, and the next command writes the whole state as a new generation.
 */
final class FileCatalogStore implements CatalogStore {
  /** Writing starts once this many changes are pending, which limits an entry to 4 MiB. */
  static final int PENDING_MAX = 256;

  private static final Logger LOG = LoggerFactory.getLogger(FileCatalogStore.class);

  private final CatalogLog log;
  private final CloseableLock stateLock = new CloseableLock();
  private final CloseableLock logLock = new CloseableLock();

  /** Written under stateLock. Only metrics read it without the lock. */
  private volatile CatalogState state;

  /** Guarded by stateLock: the changes between the last written state and {@link #state}. */
  private List<CatalogChange> pending = new ArrayList<>();

  /** Guarded by logLock: all changes up to this revision are durable. */
  private long durable;

  /** Guarded by logLock. Once this is true, another process may own the directory. */
  private boolean closed;

  private FileCatalogStore(CatalogLog log, CatalogState state) {
    this.log = log;
    this.state = state;
  }

  interface InitialStateFactory {
    CatalogState create() throws IOException;
  }

  /**
   * Reads the durable state and writes it as the next generation.
   *
   * @param initialState supplies the state if the directory is empty
   * @throws DamagedLogException if the files have damage that a crash cannot explain
   * @throws IOException if the files belong to another group, or cannot be read or written
   */
  static FileCatalogStore open(
      Directory directory, String group, long logBytesMax, InitialStateFactory initialState)
      throws IOException {
    CatalogLog log = new CatalogLog(directory, logBytesMax);
    Optional<CatalogState> stored = read(directory, group, log);
    if (stored.isEmpty()) LOG.info("no catalog in {}: creating one", directory.description());
    CatalogState state = stored.isPresent() ? stored.get() : initialState.create();
    log.rotate(new Entry(state.revision(), Cbor.write(state.snapshot())));
    LOG.info(
        "catalog of group {} at {}: {} servers, {} volumes, {} reservations",
        group,
        state.catalogVersion(),
        state.servers().size(),
        state.volumes().size(),
        state.reservations().size());
    FileCatalogStore store = new FileCatalogStore(log, state);
    store.durable = state.revision();
    return store;
  }

  /**
   * Reads the durable state. Empty if there is no catalog yet. Changes nothing.
   *
   * @throws IOException in the same cases as {@link #open(Directory, String, long,
   *     InitialStateFactory)}
   */
  static Optional<CatalogState> read(Directory directory, String group) throws IOException {
    return read(directory, group, new CatalogLog(directory, Long.MAX_VALUE));
  }

  /** Like {@link #read(Directory, String)}, for a catalog of any group. */
  static Optional<CatalogState> readAnyGroup(Directory directory) throws IOException {
    CatalogLog.RecoveredState recovered = new CatalogLog(directory, Long.MAX_VALUE).recover();
    if (recovered.snapshot().isEmpty()) return Optional.empty();
    return Optional.of(replay(directory, recovered.snapshot().get(), recovered.entries()));
  }

  private static Optional<CatalogState> read(Directory directory, String group, CatalogLog log)
      throws IOException {
    CatalogLog.RecoveredState recovered = log.recover();
    if (recovered.snapshot().isEmpty()) return Optional.empty();
    CatalogState state = replay(directory, recovered.snapshot().get(), recovered.entries());
    if (state.group().equals(group)) return Optional.of(state);
    throw new IOException(
        "the catalog in %s belongs to group %s, but this server is configured for group %s; use a configuration and a directory from the same group"
            .formatted(directory.description(), state.group(), group));
  }

  private static CatalogState replay(Directory directory, Entry snapshot, List<Entry> entries)
      throws IOException {
    try {
      CatalogState state =
          CatalogState.of(
              Cbor.read(snapshot.body(), CatalogState.Snapshot.class), snapshot.revision());
      for (Entry entry : entries) {
        if (entry.revision() != state.revision()) {
          throw new DamagedLogException(
              "the log in %s has an entry for revision %d where %d was expected"
                  .formatted(directory.description(), entry.revision(), state.revision()));
        }
        state = state.apply(Cbor.read(entry.body(), CatalogChange.Batch.class).changes());
      }
      return state;
    } catch (MalformedFrameException e) {
      throw new DamagedLogException(
          "the catalog in %s contains an unreadable record (%s)"
              .formatted(directory.description(), e.getMessage()),
          e);
    }
  }

  @Override
  public Reply decideAndCommit(Function<CatalogState, Decision> decide) throws IOException {
    Decision decision = applyDecision(decide);
    makeDurable(decision.next().revision());
    return decision.reply();
  }

  private Decision applyDecision(Function<CatalogState, Decision> decide) throws IOException {
    while (true) {
      long full;
      try (var _ = stateLock.acquire()) {
        if (pending.size() < PENDING_MAX) {
          Decision decision = decide.apply(state);
          // Check for space first: once a change is in the state, reads wait until it is durable.
          if (!decision.changes().isEmpty()) log.requireSpace();
          pending.addAll(decision.changes());
          state = decision.next();
          return decision;
        }
        full = state.revision();
      }
      makeDurable(full);
    }
  }

  private void makeDurable(long revision) throws IOException {
    try (var _ = logLock.acquire()) {
      if (durable >= revision) return;
      if (closed)
        throw new IOException("the catalog is shutting down and no longer accepts writes");
      durable = writePending();
    }
  }

  /** Writes the pending changes. Returns the revision up to which all changes are durable. */
  private long writePending() throws IOException {
    List<CatalogChange> batch;
    CatalogState upTo;
    try (var _ = stateLock.acquire()) {
      batch = pending;
      upTo = state;
      pending = new ArrayList<>();
    }
    boolean written = false;
    try {
      if (log.needsRotation()) {
        log.rotate(new Entry(upTo.revision(), Cbor.write(upTo.snapshot())));
      } else {
        log.append(
            new Entry(upTo.revision() - batch.size(), Cbor.write(new CatalogChange.Batch(batch))));
      }
      written = true;
    } finally {
      if (!written) log.abandonFile(); // these changes are now only in the state, not in the log
    }
    return upTo.revision();
  }

  /** The newest state, which may not be durable yet. For metrics. */
  CatalogState state() {
    return state;
  }

  @Override
  public Optional<CatalogState> newestState() {
    return Optional.of(state);
  }

  @Override
  public long logBytes() {
    return log.sizeBytes();
  }

  /** Closes the store, and returns its last state. Commands in progress fail. */
  CatalogState closeAndExport() {
    close();
    return state;
  }

  /** Deletes the files of this store. The caller must have made their state durable elsewhere. */
  static void deleteFiles(Directory directory) throws IOException {
    for (String name : directory.list())
      if (CatalogLog.isOlderGenerationFile(name, Long.MAX_VALUE)) directory.delete(name);
    directory.sync();
  }

  @Override
  public void close() {
    try (var _ = logLock.acquire()) {
      closed = true;
      log.abandonFile();
    }
  }
}
