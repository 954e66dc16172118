package io.backstay.sim.log;

import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.seam.Env;
import io.backstay.sim.SimulatedTime;
import io.backstay.sim.Violation;
import io.backstay.storage.log.LogDiscardedException;
import io.backstay.storage.log.LogHistory;
import io.backstay.storage.log.LogRangeReader;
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
final class Archive {
  private static final int WAIT_OFTEN_MILLIS = 3_000;
  private static final int WAIT_SELDOM_MILLIS = 60_000;

  private final LogWorld world;
  private final CutsModel cuts;
  private final RandomGenerator random;
  private Optional<Followed> followed = Optional.empty();
  private int compared;

  /** The progress. */
  private record Followed(LogSession session, Cut cut, LogRow row) {}

  Archive(LogWorld world, CutsModel cuts, RandomGenerator random) {
    this.world = world;
    this.cuts = cuts;
    this.random = random;
  }

  int compared() {
    return compared;
  }

  /** Reads the volume during one process. */
  final class Reading {
    private final LoggedVolume volume;
    private final Env env;
    private Optional<LogRangeReader> extract = Optional.empty();
    private int extractOf = -1;
    private boolean ended;
    private boolean busy;

    private Reading(LoggedVolume volume, Env env) {
      this.volume = volume;
      this.env = env;
    }

    void begin() {
      if (world.circumstances().following() != Circumstances.Following.NEVER)
        env.fork("archive", this::follow);
    }

    private void follow() {
      boolean often = world.circumstances().following() == Circumstances.Following.OFTEN;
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
    void end() throws InterruptedException {
      ended = true;
      while (busy) env.sleep(Duration.ofMillis(1));
    }

    /** Reads up to the newest known cut. Returns false if there was no new log. */
    boolean catchUp() {
      busy = true;
      cuts.poll(volume);
      LogHistory now = volume.history();
      try {
        if (!now.isProtected()) return false;
        if (followed.isEmpty() || followed.get().session.number() != now.session().number())
          followed = Optional.of(beginOf(now));
        List<Cut> ahead = ahead(now);
        for (Cut cut : ahead) readTo(cut, nanosOf(cut, ahead));
        return true;
      } catch (LogDiscardedException e) {
        requireReason(now, e);
        return false;
      } catch (IOException e) {
        world.say("the log cannot be read: " + e.getMessage());
        if (!world.mayFail()) throw new Violation("6", "the log cannot be read: " + e);
        return false;
      } finally {
        busy = false;
      }
    }

    private Followed beginOf(LogHistory now) {
      Cut first = now.cuts().getFirst();
      if (first.gid() != now.session().firstGid().orElseThrow())
        throw new Violation("4", "the log of the first cut was not released, there are " + now);
      cuts.poll(volume);
      return new Followed(
          now.session(),
          first,
          new LogRow(world.history(), cuts.floorOf(first), cuts.ceilingOf(first)));
    }

    private List<Cut> ahead(LogHistory now) {
      long gid = followed.orElseThrow().cut.gid();
      return now.cuts().stream().filter(cut -> cut.gid() > gid).toList();
    }

    /** If several cuts have the same time, that time belongs to the newest of them (rule M4). */
    private OptionalLong nanosOf(Cut cut, List<Cut> all) {
      if (all.stream().anyMatch(c -> c.gid() > cut.gid() && c.time().equals(cut.time())))
        return OptionalLong.empty();
      return OptionalLong.of(Duration.between(SimulatedTime.BEGIN, cut.time()).toNanos());
    }

    private void readTo(Cut cut, OptionalLong nanos) throws IOException {
      Followed from = followed.orElseThrow();
      LogRow row = from.row.copy();
      if (cut.lsid() > from.cut.lsid())
        extract(from.session).forEachPack(from.cut.lsid(), cut.lsid(), row::pack);
      row.at(cut, cuts.floorOf(cut), cuts.ceilingOf(cut), nanos);
      compared++;
      followed = Optional.of(new Followed(from.session, cut, row));
    }

    private LogRangeReader extract(LogSession session) {
      if (extractOf != session.number()) extract = Optional.of(volume.newLogReader());
      extractOf = session.number();
      return extract.orElseThrow();
    }

    private void requireReason(LogHistory before, LogDiscardedException found) {
      LogHistory now = volume.history();
      boolean other = now.session().number() != before.session().number();
      if (!other && now.discarded().isEmpty())
        throw new Violation("L6", "%s, but the volume says %s".formatted(found.getMessage(), now));
      world.say("the log was discarded while it was read");
      extractOf = -1;
    }

    private void release() {
      Cut cut = followed.orElseThrow().cut;
      world.say("the log below %d is released".formatted(cut.lsid()));
      cuts.releases(cut);
      volume.releaseLog(cut.lsid());
    }
  }

  Reading reading(LoggedVolume volume, Env env) {
    return new Reading(volume, env);
  }
}
