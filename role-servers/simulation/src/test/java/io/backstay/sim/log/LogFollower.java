package io.backstay.sim.log;

import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.platform.Env;
import io.backstay.sim.InvariantViolation;
import io.backstay.sim.SimulatedEnv;
import io.backstay.storage.log.LogDiscardedException;
import io.backstay.storage.log.LogRangeReader;
import io.backstay.storage.log.LogSessionStatus;
import io.backstay.storage.log.LoggedVolume;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;

/**
 * Follows a log: reads it from cut to cut, compares the result with the volume's history, and
 * releases the log eventually. It survives all processes and never loses data.
 */
final class LogFollower {
  private static final int WAIT_OFTEN_MILLIS = 3_000;
  private static final int WAIT_SELDOM_MILLIS = 60_000;

  private final LogWorld world;
  private final CutsModel cuts;
  private final RandomGenerator random;
  private Optional<FollowPosition> followed = Optional.empty();
  private int comparisons;

  /** The progress. */
  private record FollowPosition(LogSession session, Cut cut, LogReplayModel row) {}

  LogFollower(LogWorld world, CutsModel cuts, RandomGenerator random) {
    this.world = world;
    this.cuts = cuts;
    this.random = random;
  }

  int comparisons() {
    return comparisons;
  }

  /** Reads the volume during one process. */
  final class ReaderTask {
    private final LoggedVolume volume;
    private final Env env;
    private Optional<LogRangeReader> extract = Optional.empty();
    private int extractOf = -1;
    private boolean ended;
    private boolean busy;

    private ReaderTask(LoggedVolume volume, Env env) {
      this.volume = volume;
      this.env = env;
    }

    void start() {
      if (world.config().followMode() != LogWorldConfig.FollowMode.NEVER)
        env.startVirtualThread("archive", this::follow);
    }

    private void follow() {
      boolean often = world.config().followMode() == LogWorldConfig.FollowMode.OFTEN;
      int millis = often ? WAIT_OFTEN_MILLIS : WAIT_SELDOM_MILLIS;
      try {
        while (!ended) {
          env.sleep(Duration.ofMillis(1 + random.nextInt(millis)));
          if (ended) return;
          if (catchUp() && (!often || random.nextInt(4) > 0)) release();
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    /** Stops reading before the volume stops. */
    void stop() throws InterruptedException {
      ended = true;
      while (busy) env.sleep(Duration.ofMillis(1));
    }

    /** Reads up to the newest known cut. Returns false if there was no new log. */
    boolean catchUp() {
      busy = true;
      cuts.check(volume);
      LogSessionStatus now = volume.sessionStatus();
      try {
        if (!now.isRetainingLog()) return false;
        if (followed.isEmpty() || followed.get().session.number() != now.session().number())
          followed = Optional.of(beginOf(now));
        List<Cut> ahead = ahead(now);
        for (Cut cut : ahead) readTo(cut, nanosOf(cut, ahead));
        return true;
      } catch (LogDiscardedException e) {
        requireReason(now, e);
        return false;
      } catch (IOException e) {
        world.trace("the log cannot be read: " + e.getMessage());
        if (!world.mayFail()) throw new InvariantViolation("6", "the log cannot be read: " + e);
        return false;
      } finally {
        busy = false;
      }
    }

    private FollowPosition beginOf(LogSessionStatus now) {
      Cut first = now.cuts().getFirst();
      if (first.gid() != now.session().firstGid().orElseThrow())
        throw new InvariantViolation(
            "4", "the log of the first cut was not released, there are " + now);
      cuts.check(volume);
      return new FollowPosition(
          now.session(),
          first,
          new LogReplayModel(world.history(), cuts.floorOf(first), cuts.ceilingOf(first)));
    }

    private List<Cut> ahead(LogSessionStatus now) {
      long gid = followed.orElseThrow().cut.gid();
      return now.cuts().stream().filter(cut -> cut.gid() > gid).toList();
    }

    /** If several cuts have the same time, that time belongs to the newest of them (rule M4). */
    private OptionalLong nanosOf(Cut cut, List<Cut> all) {
      if (all.stream().anyMatch(c -> c.gid() > cut.gid() && c.time().equals(cut.time())))
        return OptionalLong.empty();
      return OptionalLong.of(Duration.between(SimulatedEnv.BEGIN, cut.time()).toNanos());
    }

    private void readTo(Cut cut, OptionalLong nanos) throws IOException {
      FollowPosition from = followed.orElseThrow();
      LogReplayModel row = from.row.copy();
      if (cut.lsid() > from.cut.lsid())
        extract(from.session).forEachPack(from.cut.lsid(), cut.lsid(), row::applyPack);
      row.checkAtCut(cut, cuts.floorOf(cut), cuts.ceilingOf(cut), nanos);
      comparisons++;
      followed = Optional.of(new FollowPosition(from.session, cut, row));
    }

    private LogRangeReader extract(LogSession session) {
      if (extractOf != session.number()) extract = Optional.of(volume.newLogReader());
      extractOf = session.number();
      return extract.orElseThrow();
    }

    private void requireReason(LogSessionStatus before, LogDiscardedException found) {
      LogSessionStatus now = volume.sessionStatus();
      boolean other = now.session().number() != before.session().number();
      if (!other && now.discarded().isEmpty())
        throw new InvariantViolation(
            "L6", "%s, but the volume says %s".formatted(found.getMessage(), now));
      world.trace("the log was discarded while it was read");
      extractOf = -1;
    }

    private void release() {
      Cut cut = followed.orElseThrow().cut;
      world.trace("the log below %d is released".formatted(cut.lsid()));
      cuts.recordRelease(cut);
      volume.releaseLogBelow(cut.lsid());
    }
  }

  ReaderTask newReader(LoggedVolume volume, Env env) {
    return new ReaderTask(volume, env);
  }
}
