package io.backstay.storage.log;

import io.backstay.metadata.MirroredFile;
import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.DeviceProvider.CacheMode;
import io.backstay.platform.SharedMemory;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.SessionUuid;
import io.backstay.wlog.SuperSector;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens a volume after a stop or a crash of the process or the host.
 *
 * <pre>
 *   stopped cleanly ----------------------------------------------------------------> new tail
 *   same boot, tail exists:   complete the log from the tail and continue with it
 *   same boot, tail missing:  refuse, until the loss is accepted --> as after a loss of power
 *   host has been rebooted:    redo from the last checkpoint, new checkpoint,
 *                             zero what may remain after the end of the log --------> new tail
 * </pre>
 */
final class LogOpener {
  private static final Logger LOG = LoggerFactory.getLogger(LogOpener.class);

  private final LogContext context;
  private final SteadyClock clock;
  private final LogDevice log;
  private final BlockDevice data;
  private final CutStore cuts;
  private final MirroredFile<SavedTailState> stateFile;

  private LogOpener(LogContext context, LogDevice log, BlockDevice data, CutStore cuts)
      throws IOException {
    this.context = context;
    this.log = log;
    this.data = data;
    this.cuts = cuts;
    this.stateFile = stateFile(context);
    this.clock =
        SteadyClock.open(context.volume(), context.env(), clockZero(), cuts.newestOfAnySession());
    cuts.setClockAdjustment(clock.adjustment());
  }

  private Optional<Instant> clockZero() throws IOException {
    Optional<SavedTailState> before = stateFile.load();
    return before.isPresent() && isSameBoot(before.get())
        ? before.get().clockZero()
        : Optional.empty();
  }

  record OpenedLog(
      LogTail tail,
      LogDevice log,
      BlockDevice data,
      SavedTailState state,
      CutStore cuts,
      SteadyClock clock) {
    /** Drops the cuts whose log an earlier process released, so that they are not sent again. */
    private OpenedLog withoutSentCuts() throws IOException {
      if (cuts.isRetainingLog()) cuts.removeBelow(log.superSector().oldestLsid());
      return this;
    }
  }

  /**
   * @param lossAccepted whether to serve the volume even if the tail is lost
   * @throws TailMemoryMissingException if acknowledged writes may be lost and this loss was not
   *     accepted
   * @throws TailDamagedException if the tail is damaged and this loss was not accepted
   * @throws LogTooShortException if durable log is lost and this loss was not accepted
   * @throws StaleLogException if the log is an older copy and this loss was not accepted
   */
  static OpenedLog open(LogContext context, boolean lossAccepted) throws IOException {
    BlockDevice logDevice = context.devices().openExclusive(context.logPath(), CacheMode.DIRECT);
    try {
      LogDevice log = LogDevice.open(logDevice);
      BlockDevice data = context.devices().openExclusive(context.dataPath(), CacheMode.CACHED);
      try {
        Optional<CutStore> cuts = cuts(context, lossAccepted);
        if (cuts.isPresent()) {
          try {
            return new LogOpener(context, log, data, cuts.get())
                .open(lossAccepted)
                .withoutSentCuts();
          } catch (CutsMismatchException e) {
            if (!lossAccepted && !e.isLogNewest()) throw e;
          }
        }
        // The operator accepted only the loss of the cuts, so any other loss must still be refused.
        return new LogOpener(context, log, data, newCuts(context, log)).open(false);
      } catch (IOException | RuntimeException e) {
        data.close();
        throw e;
      }
    } catch (IOException | RuntimeException e) {
      logDevice.close();
      throw e;
    }
  }

  /** Empty if the cuts are lost and this loss was accepted. */
  private static Optional<CutStore> cuts(LogContext context, boolean lossAccepted)
      throws IOException {
    try {
      return Optional.of(CutStore.open(context.directory(), context.env().random()));
    } catch (DamagedCutsException e) {
      if (lossAccepted) return Optional.empty();
      throw e;
    }
  }

  /** Starts a fresh cuts file, as for a new volume: the log is local and counts as applied. */
  private static CutStore newCuts(LogContext context, LogDevice log) throws IOException {
    LOG.error(
        "volume {}: its cuts file is missing or outdated. The next hash backup will close the gap",
        context.volume());
    SuperSector sector = log.superSector();
    CutStore.create(context.directory(), sector.uuid(), sector.oldestLsid());
    return CutStore.open(context.directory(), context.env().random());
  }

  static MirroredFile<SavedTailState> stateFile(LogContext context) {
    return new MirroredFile<>(context.directory(), LoggedVolume.STATE_FILE, SavedTailState.class);
  }

  private OpenedLog open(boolean lossAccepted) throws IOException {
    long needed = log.superSector().volumeSectors() * 512;
    if (data.sizeBytes() < needed) {
      throw new IOException(
          "%s has %d bytes, but volume %s has %d"
              .formatted(data, data.sizeBytes(), context.volume(), needed));
    }
    Optional<SavedTailState> before = stateFile.load();
    if (before.isPresent() && !before.get().closed() && isSameBoot(before.get())) {
      Optional<SharedMemory> memory = context.memories().openSegment(before.get().tail());
      if (memory.isEmpty() && !lossAccepted)
        throw new TailMemoryMissingException(
            context.volume(), before.get().tail(), "which is gone");
      if (memory.isPresent()) {
        try {
          return adoptTail(before.get(), memory.get());
        } catch (TailDamagedException | LogTooShortException e) {
          // So far, only the tail's data has been written to the log. A process that crashes after
          // a loss was accepted also leaves an unfinished tail.
          if (!lossAccepted) throw e;
        } catch (StaleLogException e) {
          if (!lossAccepted) throw e;
          return redo(before, true, e.newestLsid());
        }
      }
    }
    return redo(before, lossAccepted, 0);
  }

  private boolean isSameBoot(SavedTailState state) throws IOException {
    return state.bootId().equals(context.memories().bootId());
  }

  // ---- after a process crash

  private OpenedLog adoptTail(SavedTailState state, SharedMemory shared) throws IOException {
    SuperSector sector = log.superSector();
    TailMemory memory = TailMemory.open(shared, sector.uuid(), sector.ringBlocks());
    // The tail is from this boot and matches this log, so the cuts file must be at fault.
    if (!sector.uuid().equals(cuts.session().uuid()))
      throw new CutsMismatchException(
          "%s belongs to session %s, but the cuts file names %s: the cuts file is outdated"
              .formatted(log, sector.uuid(), cuts.session().uuid()),
          true);
    TailMemory.RecoveredState recoveredState = memory.recover();
    for (TailEntry entry : recoveredState.entries()) memory.checkData(entry);
    requireContinued(sector, memory, recoveredState);
    // If the cuts file lost a durable entry, this server would appear to have been rolled back,
    // because other servers know of later cuts. The tail's CUTS mark is set while an entry is being
    // written. If it is still set, the write was interrupted, and no other server knows of the cut.
    if (cuts.isTruncated()
        && !recoveredState.flushMarks().contains(TailMemory.UnconfirmedFlushFlag.CUTS))
      throw new CutsMismatchException("the cuts file of %s is truncated".formatted(log), true);
    cuts.trackWritesIn(memory);
    completeLog(memory, recoveredState);
    if (recoveredState.flushMarks().contains(TailMemory.UnconfirmedFlushFlag.DATA)) {
      long applied =
          recoveredState.entries().isEmpty()
              ? recoveredState.endLsid()
              : recoveredState.entries().getFirst().packLsid();
      new LogReplayer(log, data).replay(sector.writtenLsid(), applied);
      memory.clearFlushMark(TailMemory.UnconfirmedFlushFlag.DATA);
    }
    memory.markDurable(recoveredState.next());
    new CutBackfiller(context.volume(), log, cuts, context.settings())
        .backfill(recoveredState.endLsid(), clock.now());
    log.trackFlushesIn(memory);
    LogRingAllocator ring =
        new LogRingAllocator(
            sector.ringBlocks(),
            memory.blocks(),
            sector.oldestLsid(),
            sector.writtenLsid(),
            recoveredState.endLsid());
    LogTail tail = new LogTail(memory, ring, clock, recoveredState.next());
    tail.adopt(recoveredState.entries());
    return new OpenedLog(tail, log, data, state, cuts, clock);
  }

  /**
   * Checks that the tail continues this log. The check fails if the disk was replaced by an older
   * copy without a reboot, for example by a snapshot of the underlying volume. The tail would then
   * overwrite log that is still needed.
   *
   * @throws StaleLogException if the check fails; in that case nothing is changed
   */
  private void requireContinued(
      SuperSector sector, TailMemory memory, TailMemory.RecoveredState recoveredState)
      throws IOException {
    long first =
        recoveredState.entries().isEmpty()
            ? recoveredState.endLsid()
            : recoveredState.entries().getFirst().packLsid();
    if (memory.writtenLsid() > sector.writtenLsid())
      throw new StaleLogException(
          context.volume(), log, sector.writtenLsid(), recoveredState.endLsid());
    long cut = cuts.newest().map(Cut::lsid).orElse(0L);
    long from = cut <= first ? Math.max(cut, sector.writtenLsid()) : sector.writtenLsid();
    long end = new PackHeaderScanner(log).findEnd(from, first);
    if (end < first)
      throw new StaleLogException(context.volume(), log, end, recoveredState.endLsid());
  }

  /**
   * Writes all entries of the tail to the log and makes them durable. A pack that is already
   * complete in the log is not written again, unless an earlier flush may have failed.
   */
  private void completeLog(TailMemory memory, TailMemory.RecoveredState recoveredState)
      throws IOException {
    boolean flushUncertain =
        recoveredState.flushMarks().contains(TailMemory.UnconfirmedFlushFlag.LOG);
    memory.setFlushMark(TailMemory.UnconfirmedFlushFlag.LOG);
    TreeMap<Long, List<TailEntry>> packs = new TreeMap<>();
    for (TailEntry entry : recoveredState.entries())
      packs.computeIfAbsent(entry.packLsid(), lsid -> new ArrayList<>()).add(entry);
    PackHeaderWriter headers = new PackHeaderWriter(memory, log.superSector()::salt);
    for (var pack : packs.entrySet()) {
      TailEntry last = pack.getValue().getLast();
      if (last.number() < recoveredState.durable()) continue;
      headers.write(pack.getKey(), pack.getValue());
      if (flushUncertain || !matchesLog(memory, pack.getKey(), last.endLsid()))
        LogWriter.write(memory, log, pack.getKey(), last.endLsid());
    }
    log.flush();
    if (flushUncertain) {
      verify(memory, packs, recoveredState.durable());
      // If the earlier flush failed, the super sector on disk may be older than the one just read.
      log.writeSuperSector(log.superSector());
    }
    memory.clearFlushMark(TailMemory.UnconfirmedFlushFlag.LOG);
  }

  private void verify(TailMemory memory, TreeMap<Long, List<TailEntry>> packs, long durable)
      throws IOException {
    for (var pack : packs.entrySet()) {
      TailEntry last = pack.getValue().getLast();
      if (last.number() >= durable && !matchesLog(memory, pack.getKey(), last.endLsid())) {
        throw new IOException(
            "%s: the pack at lsid %d was rewritten after a failed flush, but now has different data"
                .formatted(log, pack.getKey()));
      }
    }
  }

  private boolean matchesLog(TailMemory memory, long from, long to) throws IOException {
    ByteBuffer block = BufferPool.allocateAligned(LogLayout.LOG_BLOCK);
    for (long lsid = from; lsid < to; lsid++) {
      log.read(lsid, block.clear());
      if (!block.flip().equals(memory.block(lsid))) return false;
    }
    return true;
  }

  // ---- after a power loss or a clean stop

  /**
   * @param newestLsid if this log is an older copy, the known end of the newer log; otherwise 0
   */
  private OpenedLog redo(Optional<SavedTailState> before, boolean lossAccepted, long newestLsid)
      throws IOException {
    SuperSector sector = log.superSector();
    LogReplayer logReplayer = new LogReplayer(log, data);
    // The log just read might be only in a cache; it must be durable before it is applied.
    if (before.isPresent() && !before.get().closed() && isSameBoot(before.get()))
      logReplayer.rewritePacks(sector.writtenLsid());
    log.flush();
    long found = logReplayer.replay(sector.writtenLsid(), Long.MAX_VALUE);
    data.flush();
    if (lossAccepted) discardIfLogTooShort(found, newestLsid);
    SuperSector redone = redone(sector, found, lossAccepted);
    log.writeSuperSector(redone);
    long end = redone.writtenLsid();
    new CutBackfiller(context.volume(), log, cuts, context.settings()).backfill(end, clock.now());
    int lost = before.map(SavedTailState::tailBlocks).orElse(context.settings().tailBlocks());
    log.zeroBlocks(end, lost);
    if (before.isPresent() && before.get().closed())
      context.memories().deleteSegment(before.get().tail());
    boolean clean = before.isEmpty() || before.get().closed();
    OpenedLog opened =
        openWithNewTail(end, clean && fits(end) ? context.settings().tailBlocks() : lost);
    // Delete the tail of the old session. The loss that the operator accepted includes this tail.
    if (lossAccepted && before.isPresent() && !before.get().tail().equals(opened.state().tail()))
      context.memories().deleteSegment(before.get().tail());
    return opened;
  }

  /** Whether a tail of the configured size fits without overwriting retained log. */
  private boolean fits(long end) {
    SuperSector sector = log.superSector();
    return end - sector.oldestLsid() <= sector.ringBlocks() - context.settings().tailBlocks();
  }

  /**
   * If the log ends before its newest cut, it no longer matches the archives' log. The log then
   * continues in a local session, above all previous lsids. The new cuts are durable before the
   * super sector switches to that session.
   */
  private void discardIfLogTooShort(long end, long newestLsid) throws IOException {
    LogSession before = cuts.session();
    long newest = Math.max(newestLsid, cuts.newest().map(Cut::lsid).orElse(0L));
    if (!cuts.isRetainingLog() || newest <= end) return;
    LOG.error(
        "volume {}: its log ends at lsid {}, but previously ended at {}. An operator accepted"
            + " this loss. The volume is not protected until the next full backup",
        context.volume(),
        end,
        newest);
    LogSession local =
        new LogSession(before.number() + 1, newSessionUuid(context), Optional.empty(), newest);
    cuts.beginSession(local, clock.now());
  }

  /** Completes an interrupted {@link SessionSwitcher} or {@link #discardIfLogTooShort}, if any. */
  private SuperSector redone(SuperSector sector, long end, boolean lossAccepted)
      throws IOException {
    LogSession session = cuts.session();
    if (sector.uuid().equals(session.uuid()))
      return sector.withLsids(cuts.isRetainingLog() ? sector.oldestLsid() : end, end);
    if (session.isLocal() && session.firstLsid() > end) {
      if (!lossAccepted)
        throw new LogTooShortException(context.volume(), log, end, session.firstLsid());
    } else if (session.firstLsid() != end) {
      throw new CutsMismatchException(
          "%s ends at lsid %d, but session %d begins at %d: the cuts file is outdated or belongs to another log"
              .formatted(log, end, session.number(), session.firstLsid()),
          false);
    }
    return SessionSwitcher.superSectorFor(sector, session, context.env());
  }

  private OpenedLog openWithNewTail(long end, int blocks) throws IOException {
    SuperSector sector = log.superSector();
    String name = "%s-%s".formatted(context.volume(), sector.uuid());
    SharedMemory shared = context.memories().createSegment(name, TailMemory.sizeBytes(blocks));
    TailMemory memory = TailMemory.create(shared, blocks, sector.uuid(), end, sector.ringBlocks());
    long generation = LogDecommissioner.readOpenGeneration(context) + 1;
    SavedTailState state =
        new SavedTailState(
            name,
            context.memories().bootId(),
            blocks,
            false,
            Optional.of(clock.origin()),
            generation);
    stateFile.writeDurably(state);
    log.trackFlushesIn(memory);
    cuts.trackWritesIn(memory);
    LogRingAllocator ring =
        new LogRingAllocator(
            sector.ringBlocks(), blocks, sector.oldestLsid(), sector.writtenLsid(), end);
    return new OpenedLog(new LogTail(memory, ring, clock, 0), log, data, state, cuts, clock);
  }

  /** A new random uuid or salt. It need not be secret. */
  static SessionUuid newSessionUuid(LogContext context) {
    return new SessionUuid(context.env().random().nextLong(), context.env().random().nextLong());
  }
}
