package io.backstay.storage.log;

import io.backstay.metadata.MirroredFile;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.LogSession;
import io.backstay.platform.Env;
import io.backstay.wlog.SessionUuid;
import io.backstay.wlog.SuperSector;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/**
 * Starts the next session of a log while clients use the volume. Each step is durable before the
 * next:
 *
 * <pre>
 *   writers wait; the whole log is applied, and the data device is flushed: the tail is not needed
 *   mark the volume as closed
 *   write the session with its first cut to the cuts file: now it exists
 *   write the super sector with its uuid and a new salt, with an empty log; lsids continue
 *   create a tail for the session
 *   mark the volume as open; writers continue
 * </pre>
 *
 * <p>If the process crashes in between, the volume stays marked as closed. After a restart, the
 * switch is completed if the new session is in the cuts file. Otherwise the old session continues.
 */
final class SessionSwitcher {
  /** Polling interval while waiting for the whole log to be applied. */
  private static final Duration POLL_INTERVAL = Duration.ofMillis(2);

  private final String volume;
  private final LogTail tail;
  private final LogDevice log;
  private final CutStore cuts;
  private final CutScheduler cutScheduler;
  private final Checkpointer checkpointer;
  private final MirroredFile<SavedTailState> stateFile;
  private final SavedTailState state;
  private final SteadyClock clock;

  SessionSwitcher(
      LogContext context,
      LogOpener.OpenedLog opened,
      CutScheduler cutScheduler,
      Checkpointer checkpointer) {
    this.volume = context.volume();
    this.tail = opened.tail();
    this.log = opened.log();
    this.cuts = opened.cuts();
    this.state = opened.state();
    this.cutScheduler = cutScheduler;
    this.checkpointer = checkpointer;
    this.stateFile = LogOpener.stateFile(context);
    this.clock = opened.clock();
  }

  /**
   * @param firstGid gid of the session's first cut; empty for a local session
   * @return the new session; the call is idempotent
   * @throws BackstayException {@code version-conflict} if a later session has started, or if the
   *     gid was already issued
   */
  LogSession openSession(int number, SessionUuid uuid, Optional<Long> firstGid)
      throws BackstayException, IOException, InterruptedException {
    LogSession before = cuts.session();
    if (before.number() == number
        && before.uuid().equals(uuid)
        && before.firstGid().equals(firstGid)) return before;
    if (number <= before.number() || firstGid.orElse(Long.MAX_VALUE) <= cuts.lastGid().orElse(-1L))
      throw conflictError(number, firstGid);
    checkpointer.checkpoint();
    tail.holdWrites();
    try {
      drain();
      return begin(number, uuid, firstGid);
    } finally {
      tail.resumeWrites();
    }
  }

  private BackstayException conflictError(int number, Optional<Long> firstGid) {
    return ErrorCode.VERSION_CONFLICT
        .exception("session numbers and gids must increase")
        .attempted(
            "start session %d of %s from gid %s"
                .formatted(number, volume, firstGid.map(String::valueOf).orElse("none")))
        .found(
            "session %d, last gid %s"
                .formatted(
                    cuts.session().number(), cuts.lastGid().map(String::valueOf).orElse("none")));
  }

  private void drain() throws IOException, InterruptedException {
    while (tail.appliedLsid() < tail.position().latest()) {
      requireWhole();
      // Do not wake the log writer: each call would restart its batching delay.
      clock.sleep(POLL_INTERVAL);
    }
    checkpointer.checkpoint();
    requireWhole();
  }

  private void requireWhole() throws IOException {
    Optional<IOException> failure = tail.failure();
    if (failure.isPresent())
      throw new IOException(
          "cannot start a new session for %s: %s".formatted(volume, failure.get().getMessage()),
          failure.get());
  }

  private LogSession begin(int number, SessionUuid uuid, Optional<Long> firstGid)
      throws BackstayException, IOException {
    long lsid = tail.position().latest();
    if (!cutScheduler.endSessionIfBelow(firstGid.orElse(Long.MAX_VALUE)))
      throw conflictError(number, firstGid);
    try {
      stateFile.writeDurably(state.asClosed());
      LogSession session = new LogSession(number, uuid, firstGid, lsid);
      cuts.beginSession(session, clock.now());
      checkpointer.beginSession(superSectorFor(log.superSector(), session, clock));
      tail.memory().reset(uuid);
      stateFile.writeDurably(state);
      cutScheduler.beginSession();
      return session;
    } catch (IOException e) {
      // Either the old or the new session may be durable. Recovery finds out which after a restart.
      tail.fail(e);
      throw e;
    }
  }

  static SuperSector superSectorFor(SuperSector before, LogSession session, Env env) {
    int salt = env.random().nextInt();
    if (salt == before.salt()) salt = ~salt;
    return before.withNewEmptySession(session.uuid(), salt, session.firstLsid());
  }
}
