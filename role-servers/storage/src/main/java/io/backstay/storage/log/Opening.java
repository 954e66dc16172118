package io.backstay.storage.log;

import io.backstay.metadata.TwinFile;
import io.backstay.model.Cut;
import io.backstay.model.Session;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.BufferPool;
import io.backstay.seam.Devices.Caching;
import io.backstay.seam.SharedMemory;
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
 * Opens a volume after a stop or a crash of the process or the host (rules L2, L5).
 *
 * <pre>
 *   stopped cleanly ----------------------------------------------------------------> new tail
 *   same boot, tail exists:   complete the log from the tail and continue with it
 *   same boot, tail missing:  refuse, until the loss is accepted --> as after a loss of power
 *   host has been rebooted:    redo from the last checkpoint, new checkpoint,
 *                             zero what may remain after the end of the log --------> new tail
 * </pre>
 */
final class Opening {
  private static final Logger LOG = LoggerFactory.getLogger(Opening.class);

  private final VolumeParts parts;
  private final SteadyClock clock;
  private final LogDevice log;
  private final BlockDevice data;
  private final Cuts cuts;
  private final TwinFile<LogState> states;

  private Opening(VolumeParts parts, LogDevice log, BlockDevice data, Cuts cuts)
      throws IOException {
    this.parts = parts;
    this.log = log;
    this.data = data;
    this.cuts = cuts;
    this.states = states(parts);
    this.clock = SteadyClock.open(parts.volume(), parts.time(), clockZero(), cuts.last());
    cuts.clockIsSet(clock.set());
  }

  private Optional<Instant> clockZero() throws IOException {
    Optional<LogState> before = states.load();
    return before.isPresent() && isThisLife(before.get())
        ? before.get().clockZero()
        : Optional.empty();
  }

  record Opened(
      Tail tail, LogDevice log, BlockDevice data, LogState state, Cuts cuts, SteadyClock clock) {
    /** Drops the cuts whose log an earlier process released, so that they are not sent again. */
    private Opened withoutSentCuts() throws IOException {
      if (cuts.isProtecting()) cuts.forgetBelow(log.stored().oldestLsid());
      return this;
    }
  }

  /**
   * @param lossAccepted whether to serve the volume even if the tail is lost
   * @throws TailMissingException if acknowledged writes may be lost and this loss was not accepted
   * @throws TailDamagedException if the tail is damaged and this loss was not accepted
   * @throws LogTooShortException if durable log is lost and this loss was not accepted
   * @throws LogOlderException if the log is an older copy and this loss was not accepted
   */
  static Opened open(VolumeParts parts, boolean lossAccepted) throws IOException {
    BlockDevice logDevice = parts.devices().openAlone(parts.logPath(), Caching.DIRECT);
    try {
      LogDevice log = LogDevice.open(logDevice);
      BlockDevice data = parts.devices().openAlone(parts.dataPath(), Caching.CACHED);
      try {
        Optional<Cuts> cuts = cuts(parts, lossAccepted);
        if (cuts.isPresent()) {
          try {
            return new Opening(parts, log, data, cuts.get()).open(lossAccepted).withoutSentCuts();
          } catch (OldCutsException e) {
            if (!lossAccepted && !e.isLogNewest()) throw e;
          }
        }
        // The operator accepted only the loss of the cuts, so any other loss must still be refused.
        return new Opening(parts, log, data, newCuts(parts, log)).open(false);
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
  private static Optional<Cuts> cuts(VolumeParts parts, boolean lossAccepted) throws IOException {
    try {
      return Optional.of(Cuts.open(parts.directory(), parts.time().random()));
    } catch (DamagedCutsException e) {
      if (lossAccepted) return Optional.empty();
      throw e;
    }
  }

  /** Starts a fresh cuts file, as for a new volume: the log is local and counts as applied. */
  private static Cuts newCuts(VolumeParts parts, LogDevice log) throws IOException {
    LOG.error(
        "volume {}: its cuts file is missing or outdated. The next hash backup will close the gap",
        parts.volume());
    SuperSector sector = log.stored();
    Cuts.create(parts.directory(), sector.uuid(), sector.oldestLsid());
    return Cuts.open(parts.directory(), parts.time().random());
  }

  static TwinFile<LogState> states(VolumeParts parts) {
    return new TwinFile<>(parts.directory(), LoggedVolume.STATE_FILE, LogState.class);
  }

  private Opened open(boolean lossAccepted) throws IOException {
    long needed = log.stored().volumeSectors() * 512;
    if (data.sizeBytes() < needed) {
      throw new IOException(
          "%s has %d bytes, but volume %s has %d"
              .formatted(data, data.sizeBytes(), parts.volume(), needed));
    }
    Optional<LogState> before = states.load();
    if (before.isPresent() && !before.get().closed() && isThisLife(before.get())) {
      Optional<SharedMemory> memory = parts.memories().open(before.get().tail());
      if (memory.isEmpty() && !lossAccepted)
        throw new TailMissingException(parts.volume(), before.get().tail(), "which is gone");
      if (memory.isPresent()) {
        try {
          return adopt(before.get(), memory.get());
        } catch (TailDamagedException | LogTooShortException e) {
          // So far, only the tail's data has been written to the log. A process that crashes after
          // a loss was accepted also leaves an unfinished tail.
          if (!lossAccepted) throw e;
        } catch (LogOlderException e) {
          if (!lossAccepted) throw e;
          return redo(before, true, e.newestLsid());
        }
      }
    }
    return redo(before, lossAccepted, 0);
  }

  private boolean isThisLife(LogState state) throws IOException {
    return state.bootId().equals(parts.memories().bootId());
  }

  // ---- after a process crash

  private Opened adopt(LogState state, SharedMemory shared) throws IOException {
    SuperSector sector = log.stored();
    TailMemory memory = TailMemory.open(shared, sector.uuid(), sector.ringBlocks());
    // The tail is from this boot and matches this log, so the cuts file must be at fault.
    if (!sector.uuid().equals(cuts.session().uuid()))
      throw new OldCutsException(
          "%s belongs to session %s, but the cuts file names %s: the cuts file is outdated"
              .formatted(log, sector.uuid(), cuts.session().uuid()),
          true);
    TailMemory.Found found = memory.found();
    for (Entry entry : found.entries()) memory.checkData(entry);
    requireContinued(sector, memory, found);
    // With a truncated cuts file, this server would appear to have been rolled back, because other
    // servers know of later cuts.
    if (cuts.isTruncated())
      throw new OldCutsException("the cuts file of %s is truncated".formatted(log), true);
    completeLog(memory, found);
    if (found.doubts().contains(TailMemory.Doubt.DATA)) {
      long applied =
          found.entries().isEmpty() ? found.endLsid() : found.entries().getFirst().pack();
      new Redo(log, data).run(sector.writtenLsid(), applied);
      memory.settle(TailMemory.Doubt.DATA);
    }
    memory.durable(found.next());
    new MissingCuts(parts.volume(), log, cuts, parts.settings()).make(found.endLsid(), clock.now());
    log.noteFlushes(memory);
    LogRing ring =
        new LogRing(
            sector.ringBlocks(),
            memory.blocks(),
            sector.oldestLsid(),
            sector.writtenLsid(),
            found.endLsid());
    Tail tail = new Tail(memory, ring, clock, found.next());
    tail.adopt(found.entries());
    return new Opened(tail, log, data, state, cuts, clock);
  }

  /**
   * Checks that the tail continues this log. The check fails if the disk was replaced by an older
   * copy without a reboot, for example by a snapshot of the underlying volume. The tail would then
   * overwrite log that is still needed.
   *
   * @throws LogOlderException if the check fails; in that case nothing is changed
   */
  private void requireContinued(SuperSector sector, TailMemory memory, TailMemory.Found found)
      throws IOException {
    long first = found.entries().isEmpty() ? found.endLsid() : found.entries().getFirst().pack();
    if (memory.written() > sector.writtenLsid())
      throw new LogOlderException(parts.volume(), log, sector.writtenLsid(), found.endLsid());
    long cut = cuts.newest().map(Cut::lsid).orElse(0L);
    long from = cut <= first ? Math.max(cut, sector.writtenLsid()) : sector.writtenLsid();
    long end = new PackHeaders(log).endOf(from, first);
    if (end < first) throw new LogOlderException(parts.volume(), log, end, found.endLsid());
  }

  /**
   * Writes all entries of the tail to the log and makes them durable. A pack that is already
   * complete in the log is not written again, unless an earlier flush may have failed (rules L2,
   * L3).
   */
  private void completeLog(TailMemory memory, TailMemory.Found found) throws IOException {
    boolean doubted = found.doubts().contains(TailMemory.Doubt.LOG);
    memory.doubt(TailMemory.Doubt.LOG);
    TreeMap<Long, List<Entry>> packs = new TreeMap<>();
    for (Entry entry : found.entries())
      packs.computeIfAbsent(entry.pack(), lsid -> new ArrayList<>()).add(entry);
    Headers headers = new Headers(memory, log.stored()::salt);
    for (var pack : packs.entrySet()) {
      Entry last = pack.getValue().getLast();
      if (last.number() < found.durable()) continue;
      headers.put(pack.getKey(), pack.getValue());
      if (doubted || !stands(memory, pack.getKey(), last.endLsid()))
        LogWriter.write(memory, log, pack.getKey(), last.endLsid());
    }
    log.flush();
    if (doubted) {
      verify(memory, packs, found.durable());
      // If the earlier flush failed, the super sector on disk may be older than the one just read.
      log.store(log.stored());
    }
    memory.settle(TailMemory.Doubt.LOG);
  }

  private void verify(TailMemory memory, TreeMap<Long, List<Entry>> packs, long durable)
      throws IOException {
    for (var pack : packs.entrySet()) {
      Entry last = pack.getValue().getLast();
      if (last.number() >= durable && !stands(memory, pack.getKey(), last.endLsid())) {
        throw new IOException(
            "%s: the pack at lsid %d was rewritten after a failed flush, but now has different data"
                .formatted(log, pack.getKey()));
      }
    }
  }

  private boolean stands(TailMemory memory, long from, long to) throws IOException {
    ByteBuffer block = BufferPool.aligned(LogLayout.LOG_BLOCK);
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
  private Opened redo(Optional<LogState> before, boolean lossAccepted, long newestLsid)
      throws IOException {
    SuperSector sector = log.stored();
    Redo redo = new Redo(log, data);
    // The log just read might be only in a cache; it must be durable before it is applied (rule
    // L4).
    if (before.isPresent() && !before.get().closed() && isThisLife(before.get()))
      redo.writeAgain(sector.writtenLsid());
    log.flush();
    long found = redo.run(sector.writtenLsid(), Long.MAX_VALUE);
    data.flush();
    if (lossAccepted) giveUpWhatCutsSay(found, newestLsid);
    SuperSector redone = redone(sector, found, lossAccepted);
    log.store(redone);
    long end = redone.writtenLsid();
    new MissingCuts(parts.volume(), log, cuts, parts.settings()).make(end, clock.now());
    int lost = before.map(LogState::tailBlocks).orElse(parts.settings().tailBlocks());
    log.clear(end, lost);
    if (before.isPresent() && before.get().closed()) parts.memories().delete(before.get().tail());
    boolean clean = before.isEmpty() || before.get().closed();
    Opened opened = fresh(end, clean && fits(end) ? parts.settings().tailBlocks() : lost);
    // Delete the tail of the old session. The loss that the operator accepted includes this tail.
    if (lossAccepted && before.isPresent() && !before.get().tail().equals(opened.state().tail()))
      parts.memories().delete(before.get().tail());
    return opened;
  }

  /** Whether a tail of the configured size fits without overwriting retained log (rule L5). */
  private boolean fits(long end) {
    SuperSector sector = log.stored();
    return end - sector.oldestLsid() <= sector.ringBlocks() - parts.settings().tailBlocks();
  }

  /**
   * If the log ends before its newest cut, it no longer matches the archives' log. The log then
   * continues in a local session, above all previous lsids (rule M2). The new cuts are durable
   * before the super sector switches to that session.
   */
  private void giveUpWhatCutsSay(long end, long newestLsid) throws IOException {
    Session before = cuts.session();
    long newest = Math.max(newestLsid, cuts.newest().map(Cut::lsid).orElse(0L));
    if (!cuts.isProtecting() || newest <= end) return;
    LOG.error(
        "volume {}: its log ends at lsid {}, but previously ended at {}. An operator accepted"
            + " this loss. The volume is not protected until the next full backup",
        parts.volume(),
        end,
        newest);
    Session local = new Session(before.number() + 1, newSession(parts), Optional.empty(), newest);
    cuts.begin(local, clock.now());
  }

  /** Completes an interrupted {@link SessionSwitch} or {@link #giveUpWhatCutsSay}, if any. */
  private SuperSector redone(SuperSector sector, long end, boolean lossAccepted)
      throws IOException {
    Session session = cuts.session();
    if (sector.uuid().equals(session.uuid()))
      return sector.withLsids(cuts.isProtecting() ? sector.oldestLsid() : end, end);
    if (session.isLocal() && session.firstLsid() > end) {
      if (!lossAccepted)
        throw new LogTooShortException(parts.volume(), log, end, session.firstLsid());
    } else if (session.firstLsid() != end) {
      throw new OldCutsException(
          "%s ends at lsid %d, but session %d begins at %d: the cuts file is outdated or belongs to another log"
              .formatted(log, end, session.number(), session.firstLsid()),
          false);
    }
    return SessionSwitch.sector(sector, session, parts.time());
  }

  private Opened fresh(long end, int blocks) throws IOException {
    SuperSector sector = log.stored();
    String name = "%s-%s".formatted(parts.volume(), sector.uuid());
    SharedMemory shared = parts.memories().create(name, TailMemory.sizeBytes(blocks));
    TailMemory memory = TailMemory.create(shared, blocks, sector.uuid(), end, sector.ringBlocks());
    long generation = AppliedLog.generation(parts) + 1;
    LogState state =
        new LogState(
            name, parts.memories().bootId(), blocks, false, Optional.of(clock.zero()), generation);
    states.publish(state);
    log.noteFlushes(memory);
    LogRing ring =
        new LogRing(sector.ringBlocks(), blocks, sector.oldestLsid(), sector.writtenLsid(), end);
    return new Opened(new Tail(memory, ring, clock, 0), log, data, state, cuts, clock);
  }

  /** A new random uuid or salt. It need not be secret. */
  static SessionUuid newSession(VolumeParts parts) {
    return new SessionUuid(parts.time().random().nextLong(), parts.time().random().nextLong());
  }
}
