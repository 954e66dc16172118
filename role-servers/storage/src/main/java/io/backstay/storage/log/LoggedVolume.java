package io.backstay.storage.log;

import io.backstay.model.BackstayException;
import io.backstay.model.Cut;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.LogSession;
import io.backstay.nbd.Errno;
import io.backstay.nbd.Export;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Env;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.SessionUuid;
import io.backstay.wlog.SuperSector;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;

/**
 * A volume with a write log. The path of a write:
 *
 * <pre>
 *   client --- write ---> Tail: reserves log space, data in shared memory
 *          <-- done -----   survives this process, all reads see it
 *   LogWriter: pack headers, one write to the log device, one flush
 *          <-- done -----   answers flush requests
 *   Applier: writes to the data device in log order, then frees the tail
 *   Checkpointer: flushes the data device; older log may be overwritten
 *   Cutter: gives a gid and a time to a position in the durable log
 * </pre>
 *
 * <p>A read takes the newest data from the tail and the rest from the data device, never from the
 * log. {@link LogOpener} describes how a volume is opened after a crash.
 *
 * <p>The methods of {@link Export} never block, and respond with an NBD error code.
 */
public final class LoggedVolume implements Export {
  /**
   * The file in the volume's directory that stores the {@link SavedTailState}. A second copy is
   * kept.
   */
  public static final String STATE_FILE = "log-state";

  /** The file in the volume's directory that stores its sessions and cuts. */
  public static final String CUTS_FILE = CutsFile.NAME;

  private final LogContext context;
  private final LogTail tail;
  private final LogDevice log;
  private final BlockDevice data;
  private final SavedTailState state;
  private final CutStore cuts;
  private final CutScheduler cutScheduler;
  private final LogRetention retention;
  private final Checkpointer checkpointer;
  private final SessionSwitcher sessions;
  private final VolumeResizer resizer;
  private final LoggedVolumeReader reader;

  /** Only one session can start at a time. Cuts and resizes are blocked in the meantime. */
  private final ReentrantLock sessionLock = new ReentrantLock();

  /** Allows one resize at a time, so that clients never use a part that is still being zeroed. */
  private final ReentrantLock resizeLock = new ReentrantLock();

  /** Acquire after the session lock, because starting a session waits until all log is applied. */
  private final ReentrantLock applyLock = new ReentrantLock();

  private final Env env;
  private final SteadyClock clock;
  private final List<Thread> threads = new ArrayList<>();

  private LoggedVolume(LogContext context, LogOpener.OpenedLog opened) {
    this.context = context;
    this.tail = opened.tail();
    this.log = opened.log();
    this.data = opened.data();
    this.state = opened.state();
    this.env = context.env();
    this.clock = opened.clock();
    this.cuts = opened.cuts();
    LogSettings settings = context.settings();
    this.cutScheduler =
        new CutScheduler(context.volume(), tail, cuts, opened.clock(), settings, this::sizeBytes);
    this.retention = new LogRetention(context.volume(), cuts, cutScheduler, settings.onFull(), env);
    this.checkpointer =
        new Checkpointer(tail, log, data, retention, settings.checkpointInterval(), env);
    this.sessions = new SessionSwitcher(context, opened, cutScheduler, checkpointer);
    this.resizer = new VolumeResizer(context.volume(), log, data, checkpointer);
    this.reader = new LoggedVolumeReader(context.volume(), tail, data, env);
  }

  /**
   * Creates the log of a new volume on its log device, and discards any older log there. The data
   * device and the log device must exist.
   *
   * @param sizeBytes the volume size, a multiple of 4096
   */
  public static void formatLog(LogContext context, long sizeBytes) throws IOException {
    SuperSector sector = LogDevice.format(context, sizeBytes);
    CutStore.create(context.directory(), sector.uuid(), sector.oldestLsid());
  }

  /**
   * Like {@link #formatLog}, for data that is older than the backups. Backups are suspended until
   * an operator decides.
   *
   * @param found describes the data that exists on other servers but not on this device
   */
  public static void formatLogAsRolledBack(LogContext context, long sizeBytes, String found)
      throws IOException {
    formatLog(context, sizeBytes);
    CutStore cuts = CutStore.open(context.directory(), context.env().random());
    try {
      cuts.markRolledBack(cuts.session().number(), found, context.env().now());
    } finally {
      cuts.close();
    }
  }

  /**
   * Opens the volume as described in {@link LogOpener}. On return, it is ready to serve clients.
   */
  public static LoggedVolume open(LogContext context, boolean lossAccepted) throws IOException {
    LoggedVolume volume = new LoggedVolume(context, LogOpener.open(context, lossAccepted));
    volume.begin("log-writer", new LogWriter(volume.tail, volume.log, volume.cutScheduler));
    volume.begin("applier", new LogApplier(volume.tail, volume.data, volume.applyLock));
    volume.begin("checkpointer", volume.checkpointer);
    volume.begin("cutter", volume.cutScheduler);
    return volume;
  }

  private void begin(String name, Runnable body) {
    threads.add(env.startPlatformThread(context.volume() + "/" + name, body));
  }

  /**
   * Prepares for disconnecting the clients. Writes no longer wait for space in the log; their
   * clients must send them again when the volume is back.
   */
  public void rejectBlockedWrites() {
    tail.rejectBlockedWrites();
  }

  /**
   * Stops cleanly: all data is durable on the data device, and the memory of the tail is released.
   * New requests get an error.
   *
   * @throws IOException if a device has failed; the next startup examines the damage
   */
  public void stop() throws IOException, InterruptedException {
    stop(_ -> {});
  }

  /** Called with the data device after all log is applied, and before the device is closed. */
  public interface BeforeCloseAction {
    void run(BlockDevice data) throws IOException;
  }

  /** Like {@link #stop()}, but also runs a final step. */
  public void stop(BeforeCloseAction closeAction) throws IOException, InterruptedException {
    sessionLock.lockInterruptibly();
    try {
      stopLocked(closeAction);
    } finally {
      sessionLock.unlock();
    }
  }

  private void stopLocked(BeforeCloseAction closeAction) throws IOException, InterruptedException {
    tail.stop();
    checkpointer.stop();
    cutScheduler.stop();
    for (Thread thread : threads) thread.join();
    cutScheduler.finish();
    checkpointer.checkpoint();
    cuts.close();
    Optional<IOException> failure = tail.failure();
    try (log;
        data) {
      if (failure.isPresent())
        throw new IOException(
            context.volume() + " was not stopped cleanly: " + failure.get().getMessage(),
            failure.get());
      closeAction.run(data);
      LogOpener.stateFile(context).writeDurably(state.asClosed());
      context.memories().deleteSegment(state.tail());
    }
  }

  /** The error, if a device has failed. */
  public Optional<IOException> failure() {
    return tail.failure();
  }

  /** The positions of the log, in blocks of 4 KiB. */
  public LogWatermarks logWatermarks() {
    return tail.position();
  }

  /** Whether clients are writing, or just wrote, faster than the log device can handle. */
  public boolean isLogDeviceSaturated() {
    return tail.pressure().isActive();
  }

  /** Returns a reader that can be used while the log is being written. */
  public LogRangeReader newLogReader() {
    return new LogRangeReader(log, tail::position);
  }

  /** A view of the live volume for a backup to read. The backup must make a cut first. */
  public BlockDevice liveImage() {
    return new LiveImage(this, reader, tail, data.alignmentBytes());
  }

  /**
   * Takes a snapshot that contains all acknowledged writes. The snapshot is durable on return.
   *
   * @param operation the requesting operation: a retry gets the same snapshot
   * @throws BackstayException {@code not-protected} if no archive receives the log
   */
  public Cut takeSnapshot(Optional<String> label, Optional<String> operation)
      throws BackstayException, IOException, InterruptedException {
    sessionLock.lockInterruptibly();
    try {
      Optional<Cut> known = operation.flatMap(cuts::findByOperation);
      return known.isPresent() ? known.get() : cutScheduler.cut(true, label, operation);
    } finally {
      sessionLock.unlock();
    }
  }

  /**
   * Takes part in a snapshot of several volumes, and returns when that has ended. Other requests
   * for a cut wait meanwhile.
   *
   * @param ready receives the cut, whose steps other threads then call
   * @throws BackstayException {@code not-protected} if no archive receives the log
   */
  public void joinMultiVolumeSnapshot(Consumer<SnapshotParticipant> ready)
      throws BackstayException, IOException, InterruptedException {
    sessionLock.lockInterruptibly();
    try {
      cutScheduler.requireActive();
      SnapshotParticipant cut =
          new SnapshotParticipant(context.volume(), tail, cutScheduler, clock);
      ready.accept(cut);
      cut.awaitEnd();
    } finally {
      sessionLock.unlock();
    }
  }

  /**
   * Like {@link #takeSnapshot}, but the point is for a transfer or backup and may be merged away.
   */
  public Cut makeCut() throws BackstayException, IOException, InterruptedException {
    sessionLock.lockInterruptibly();
    try {
      return cutScheduler.cut(false, Optional.empty(), Optional.empty());
    } finally {
      sessionLock.unlock();
    }
  }

  /** Starts tracking which ranges are written. */
  public WrittenRangeTracker trackWrites() {
    return tail.trackWrites();
  }

  /**
   * Makes a cut and reads the volume as it was at that cut. Clients may write meanwhile, but their
   * writes stay in the tail, so the read must be quick.
   */
  public <T> T readAtNewCut(VolumeImageAtCut.ReadAction<T> reading)
      throws BackstayException, IOException, InterruptedException {
    sessionLock.lockInterruptibly();
    applyLock.lock();
    try {
      Cut cut = cutScheduler.cut(false, Optional.empty(), Optional.empty());
      return reading.read(cut, new VolumeImageAtCut(tail, data, cut.lsid()));
    } finally {
      applyLock.unlock();
      sessionLock.unlock();
    }
  }

  /** The feed from which the log's sender reads the cuts. */
  public CutFeed cutFeed() {
    return new CutFeed(cuts, cutScheduler, tail);
  }

  /**
   * Starts a session whose log is sent to an archive. Clients can keep writing. The session is
   * durable when this returns. Idempotent.
   *
   * @param number greater than the numbers of all earlier sessions
   * @param firstGid gid of the session's first cut; greater than all earlier gids
   */
  public LogSession startShippingSession(int number, SessionUuid uuid, long firstGid)
      throws BackstayException, IOException, InterruptedException {
    sessionLock.lockInterruptibly();
    try {
      return sessions.openSession(number, uuid, Optional.of(firstGid));
    } finally {
      sessionLock.unlock();
    }
  }

  /** Starts a local session: the existing log is discarded, and archives receive no further log. */
  public LogSession resetToLocalSession()
      throws BackstayException, IOException, InterruptedException {
    return resetToLocalSession(Integer.MAX_VALUE);
  }

  /**
   * Like {@link #resetToLocalSession()}, but does nothing if a higher-numbered session has since
   * started.
   */
  public LogSession resetToLocalSession(int number)
      throws BackstayException, IOException, InterruptedException {
    sessionLock.lockInterruptibly();
    try {
      LogSession now = cuts.session();
      if (now.number() > number) return now;
      return sessions.openSession(
          now.number() + 1, LogOpener.newSessionUuid(context), Optional.empty());
    } finally {
      sessionLock.unlock();
    }
  }

  /** The current session, its cuts, and whether its log was discarded. */
  public LogSessionStatus sessionStatus() {
    return cuts.sessionStatus();
  }

  /** Log below this lsid was sent and is not needed any more. */
  public void releaseLogBelow(long lsid) {
    retention.release(lsid);
    tail.signals().space().signal();
  }

  /** Changes the cut interval and what happens when the log is full. */
  public void updateLogSettings(Duration cutInterval, LogFullPolicy onFull) {
    cutScheduler.setInterval(cutInterval);
    retention.onFull(onFull);
    tail.signals().space().signal();
  }

  /**
   * Extends the volume's file to at least this length, without changing the volume size.
   *
   * @throws BackstayException {@code unsupported} if the file cannot be extended
   */
  public void extendDataDevice(long bytes) throws BackstayException, IOException {
    resizer.extendDataDevice(bytes);
  }

  /**
   * Extends the volume with zeroes while clients use it. The new size is durable when this returns.
   * If the volume already has this size, nothing happens.
   *
   * @param newSizeBytes a multiple of 4096
   * @throws BackstayException {@code would-shrink}, or {@code too-small} if the data device is
   *     smaller
   */
  public void resize(long newSizeBytes)
      throws BackstayException, IOException, InterruptedException {
    resizeLock.lockInterruptibly();
    try {
      // Cuts stay enabled during this step, because zeroing a block device can take a long time.
      resizer.zeroNewRange(newSizeBytes);
      boolean grows = newSizeBytes > sizeBytes();
      recordSize(newSizeBytes);
      cutAtSize(grows);
    } finally {
      resizeLock.unlock();
    }
  }

  /**
   * Makes a cut with the new size. Otherwise, an idle volume would get no cut for a long time, and
   * all restorable points would have the old size.
   */
  private void cutAtSize(boolean grew) throws IOException, InterruptedException {
    boolean isNotified =
        cuts.newest().flatMap(Cut::volumeBytes).map(bytes -> bytes == sizeBytes()).orElse(!grew);
    if (isNotified || !cuts.isRetainingLog()) return;
    try {
      makeCut();
    } catch (BackstayException e) {
      // The log was discarded in the meantime, or the volume is stopping, so no point is expected.
    }
  }

  private void recordSize(long newSizeBytes) throws IOException, InterruptedException {
    sessionLock.lockInterruptibly();
    try {
      resizer.recordSize(newSizeBytes);
    } finally {
      sessionLock.unlock();
    }
  }

  @Override
  public String name() {
    return context.volume();
  }

  @Override
  public Optional<Long> createdVersion() {
    return Optional.of(context.createdVersion());
  }

  @Override
  public String description() {
    return "Backstay volume " + context.volume();
  }

  @Override
  public long sizeBytes() {
    return resizer.sizeBytes();
  }

  @Override
  public boolean isReadOnly() {
    return false;
  }

  @Override
  public int blockBytesMin() {
    return LogLayout.SECTOR_BYTES;
  }

  @Override
  public int read(long offset, ByteBuffer into, ReplyCallback callback) {
    return reader.read(offset, into, callback);
  }

  @Override
  public int write(
      long offset,
      List<ByteBuffer> bytes,
      int lengthBytes,
      boolean durable,
      ReplyCallback callback) {
    return tail.append(ClientWrite.write(offset, lengthBytes, bytes, durable, callback));
  }

  @Override
  public int flush(ReplyCallback callback) {
    return tail.flush(Long.MAX_VALUE, callback);
  }

  @Override
  public int trim(long offset, long lengthBytes, boolean durable, ReplyCallback callback) {
    return tail.append(ClientWrite.discard(offset, lengthBytes, durable, callback));
  }

  @Override
  public int writeZeroes(
      long offset,
      long lengthBytes,
      boolean keepSpace,
      boolean onlyIfFast,
      boolean durable,
      ReplyCallback callback) {
    if (!keepSpace) return tail.append(ClientWrite.discard(offset, lengthBytes, durable, callback));
    if (onlyIfFast) return Errno.ENOTSUP;
    // The log has no record type for zeroes that stay allocated, so zeroes are written as data.
    return tail.append(ClientWrite.zeroes(offset, lengthBytes, durable, callback));
  }

  @Override
  public int extents(long offset, long lengthBytes, ExtentConsumer into, ReplyCallback callback) {
    reader.extents(offset, lengthBytes, into);
    return DONE;
  }
}
