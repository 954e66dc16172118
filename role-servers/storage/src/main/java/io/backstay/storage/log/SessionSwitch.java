package io.backstay.storage.log;

import io.backstay.metadata.TwinFile;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Session;
import io.backstay.seam.Time;
import io.backstay.wlog.SessionUuid;
import io.backstay.wlog.SuperSector;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/**
 * Starts the next session of a log while clients use the volume (rule M2). Each step is durable
 * before the next:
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
final class SessionSwitch {
  /** Polling interval while waiting for the whole log to be applied. */
  private static final Duration LOOK = Duration.ofMillis(2);

  private final String volume;
  private final Tail tail;
  private final LogDevice log;
  private final Cuts cuts;
  private final Cutter cutter;
  private final Checkpointer checkpointer;
  private final TwinFile<LogState> states;
  private final LogState state;
  private final SteadyClock time;

  SessionSwitch(
      VolumeParts parts, Opening.Opened opened, Cutter cutter, Checkpointer checkpointer) {
    this.volume = parts.volume();
    this.tail = opened.tail();
    this.log = opened.log();
    this.cuts = opened.cuts();
    this.state = opened.state();
    this.cutter = cutter;
    this.checkpointer = checkpointer;
    this.states = Opening.states(parts);
    this.time = opened.clock();
  }

  /**
   * @param firstGid gid of the session's first cut; empty for a local session
   * @return the new session; the call is idempotent
   * @throws RefusedException {@code version-conflict} if a later session has started, or if the gid
   *     was already issued
   */
  Session open(int number, SessionUuid uuid, Optional<Long> firstGid)
      throws RefusedException, IOException, InterruptedException {
    Session before = cuts.session();
    if (before.number() == number
        && before.uuid().equals(uuid)
        && before.firstGid().equals(firstGid)) return before;
    if (number <= before.number() || firstGid.orElse(Long.MAX_VALUE) <= cuts.lastGid().orElse(-1L))
      throw conflict(number, firstGid);
    checkpointer.checkpoint();
    tail.hold();
    try {
      drain();
      return begin(number, uuid, firstGid);
    } finally {
      tail.resume();
    }
  }

  private RefusedException conflict(int number, Optional<Long> firstGid) {
    return new RefusedException(
        Refusal.of(RefusalCode.VERSION_CONFLICT, "session numbers and gids must increase")
            .attempted(
                "start session %d of %s from gid %s"
                    .formatted(number, volume, firstGid.map(String::valueOf).orElse("none")))
            .found(
                "session %d, last gid %s"
                    .formatted(
                        cuts.session().number(),
                        cuts.lastGid().map(String::valueOf).orElse("none"))));
  }

  private void drain() throws IOException, InterruptedException {
    while (tail.appliedLsid() < tail.position().latest()) {
      requireWhole();
      // Do not wake the log writer: each call would restart its batching delay.
      time.sleep(LOOK);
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

  private Session begin(int number, SessionUuid uuid, Optional<Long> firstGid)
      throws RefusedException, IOException {
    long lsid = tail.position().latest();
    if (!cutter.endBelow(firstGid.orElse(Long.MAX_VALUE))) throw conflict(number, firstGid);
    try {
      states.publish(state.asClosed());
      Session session = new Session(number, uuid, firstGid, lsid);
      cuts.begin(session, time.now());
      checkpointer.begin(sector(log.stored(), session, time));
      tail.memory().renew(uuid);
      states.publish(state);
      cutter.begin();
      return session;
    } catch (IOException e) {
      // Either the old or the new session may be durable. Recovery finds out which after a restart.
      tail.fail(e);
      throw e;
    }
  }

  static SuperSector sector(SuperSector before, Session session, Time time) {
    int salt = time.random().nextInt();
    if (salt == before.salt()) salt = ~salt;
    return before.withSession(session.uuid(), salt, session.firstLsid());
  }
}
