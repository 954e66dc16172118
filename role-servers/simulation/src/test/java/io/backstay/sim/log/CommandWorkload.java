package io.backstay.sim.log;

import io.backstay.model.BackstayException;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.model.LogSession;
import io.backstay.platform.Env;
import io.backstay.sim.InvariantViolation;
import io.backstay.storage.log.LogSessionStatus;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.random.RandomGenerator;

/** Requests of operators and archives to a served volume: cuts, snapshots, sessions. */
final class CommandWorkload {
  private static final int IN_FLIGHT_MAX = 4;

  private final LogWorld world;
  private final CutsModel cuts;
  private final LoggedVolume volume;
  private final Env env;
  private final RandomGenerator random;
  private boolean stopping;
  private int switches;
  private int inFlight;

  CommandWorkload(LogWorld world, LoggedVolume volume, Env env) {
    this.world = world;
    this.cuts = world.cuts();
    this.volume = volume;
    this.env = env;
    this.random = env.random();
  }

  /**
   * @param many number of commands
   */
  void start(int many) {
    env.startVirtualThread("commands", () -> run(many));
  }

  /** From now on, refusals and failures are expected. */
  void stopping() {
    stopping = true;
  }

  private void run(int many) {
    try {
      for (int i = 0; i < many && !stopping; i++) {
        env.sleep(Duration.ofNanos(random.nextLong(1L << random.nextInt(20, 35)) + 1));
        if (stopping) return;
        boolean local = volume.sessionStatus().session().isLocal();
        int choice = random.nextInt(100);
        if (choice < (local ? 40 : 6)) openSession();
        else if (choice < 42) requestCut(choice % 3 > 0);
        else if (choice < 46) reset();
        else if (choice < 49) openAgain();
        else if (choice < 52) openTooLate();
        else if (inFlight < IN_FLIGHT_MAX)
          env.startVirtualThread("cut", () -> requestCut(choice % 3 > 0));
        if (!stopping) cuts.check(volume);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Checks that a fault explains the failure. */
  private void requireReason(Exception failed) {
    world.trace("it failed: " + failed.getMessage());
    if (!stopping && !world.mayFail())
      throw new InvariantViolation("9", "it failed, and nothing is wrong: " + failed);
  }

  // ---- cuts

  void requestCut(boolean explicit) {
    Optional<String> label =
        explicit && random.nextBoolean()
            ? Optional.of("label " + random.nextInt(1000))
            : Optional.empty();
    long floor = world.history().acknowledgedMoment();
    boolean unprotected = !volume.sessionStatus().isRetainingLog();
    int seen = switches;
    inFlight++;
    try {
      world.trace("a cut is asked for, everything up to moment " + floor);
      Cut cut = explicit ? volume.takeSnapshot(label, Optional.empty()) : volume.makeCut();
      world.trace("it is " + cut);
      cuts.recordReportedCut(cut, explicit, label, floor);
    } catch (BackstayException e) {
      world.trace("refused: " + e.getMessage());
      boolean expected =
          e.error().code() == ErrorCode.NOT_PROTECTED
              && (unprotected || seen != switches || !volume.sessionStatus().isRetainingLog());
      if (!expected && !stopping) throw new InvariantViolation("M2", "a cut was refused: " + e);
    } catch (IOException e) {
      requireReason(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      inFlight--;
    }
  }

  // ---- sessions

  private interface SessionChange {
    LogSession call() throws BackstayException, IOException, InterruptedException;
  }

  private void openSession() throws InterruptedException {
    int number = volume.sessionStatus().session().number() + 1 + random.nextInt(2);
    long gid = cuts.greatestGid() + 1 + random.nextInt(3);
    SessionUuid uuid = new SessionUuid(random.nextLong(), random.nextLong());
    world.trace("session %d is to begin with gid %d".formatted(number, gid));
    cuts.onSessionRequested(number, uuid, gid);
    change(() -> volume.startShippingSession(number, uuid, gid));
  }

  private void reset() throws InterruptedException {
    world.trace("a reset");
    cuts.onResetRequested(volume.sessionStatus().session().number() + 1);
    change(volume::resetToLocalSession);
  }

  private void change(SessionChange call) throws InterruptedException {
    switches++;
    try {
      LogSession begun = call.call();
      world.trace("it is " + begun);
      cuts.check(volume);
      if (!stopping && !volume.sessionStatus().session().equals(begun))
        throw new InvariantViolation(
            "M2", "%s began, there is %s".formatted(begun, volume.sessionStatus()));
    } catch (BackstayException e) {
      // A cut that was not reported yet may have this gid.
      world.trace("refused: " + e.getMessage());
      boolean conflict = e.error().code() == ErrorCode.VERSION_CONFLICT;
      if (!stopping && !conflict) throw new InvariantViolation("M2", "no session: " + e);
    } catch (IOException e) {
      requireReason(e);
    }
    switches++;
  }

  /** Opens the same session again: nothing changes. */
  private void openAgain() throws InterruptedException {
    LogSessionStatus now = volume.sessionStatus();
    LogSession here = now.session();
    if (here.isLocal()) return;
    world.trace("the same session again");
    try {
      LogSession same =
          volume.startShippingSession(here.number(), here.uuid(), here.firstGid().orElseThrow());
      if (!same.equals(here))
        throw new InvariantViolation("M2", "%s is %s now".formatted(here, same));
    } catch (BackstayException e) {
      throw new InvariantViolation("M2", "the same session was refused: " + e);
    } catch (IOException e) {
      requireReason(e);
    }
  }

  /** Uses an older number or an issued gid, which must be refused. */
  private void openTooLate() throws InterruptedException {
    int here = volume.sessionStatus().session().number();
    long gid = cuts.greatestGid();
    boolean old = random.nextBoolean();
    if (gid < 0) return;
    world.trace("a session that is too late");
    try {
      SessionUuid uuid = new SessionUuid(random.nextLong(), 1);
      LogSession begun =
          volume.startShippingSession(old ? here : here + 1, uuid, old ? gid + 9 : gid);
      throw new InvariantViolation("M2", "%s began, after gid %d".formatted(begun, gid));
    } catch (BackstayException e) {
      world.trace("refused, as it must be");
    } catch (IOException e) {
      requireReason(e);
    }
  }
}
