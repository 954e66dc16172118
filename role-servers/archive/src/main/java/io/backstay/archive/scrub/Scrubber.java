package io.backstay.archive.scrub;

import io.backstay.archive.diffs.KeptDiff;
import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.Image;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.points.ArchiveParts;
import io.backstay.archive.points.KnownDamage;
import io.backstay.archive.points.VolumeHistories;
import io.backstay.archive.scrub.ScrubNotes.Counts;
import io.backstay.archive.scrub.ScrubNotes.Pass;
import io.backstay.archive.scrub.ScrubNotes.Subject;
import io.backstay.model.RefusedException;
import io.backstay.model.Scrub;
import io.backstay.model.WorkResult;
import io.backstay.pool.Pool;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.Time;
import io.backstay.transfer.Pace;
import io.backstay.volume.OperationRole.Conclusion;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
import io.backstay.wire.Command;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.ScrubFacts;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads everything that an archive stores within {@link ScrubFacts#PERIOD} (rule Q1).
 *
 * <p><b>By itself.</b> Each volume, and the pool, gets a pass {@link #AGAIN_AFTER} after its last
 * one began. One thread does them in turn, oldest first, at a rate that would read the whole
 * archive in {@link #ALL_WITHIN}. That leaves two days for restarts and for waiting.
 *
 * <p><b>On request.</b> The work {@link Scrub} begins a new pass at full speed. The thread leaves
 * that volume alone meanwhile.
 */
public final class Scrubber implements Task<ArchiveVolume, Scrub> {
  private static final Logger LOG = LoggerFactory.getLogger(Scrubber.class);

  private static final Duration LOOK_EVERY = Duration.ofMinutes(10);

  /** A volume that is new to the scrub may be old, so its first pass comes sooner. */
  private static final Duration FIRST_AFTER = Duration.ofDays(1);

  private static final Duration AGAIN_AFTER = Duration.ofDays(7);
  private static final Duration ALL_WITHIN = Duration.ofDays(5);
  private static final long BYTES_PER_SECOND_MIN = 4 << 20;
  private static final long BYTES_PER_SECOND_MAX = 256 << 20;

  /** A pool's pass reads the data once more, and its parity. */
  private static final int POOL_COST_FACTOR = 3;

  private final ArchiveParts at;

  private final Time time;
  private final ScrubNotes notes;
  private final ScrubFindings findings;
  private final PeriodicTask task;
  private final Map<String, ReentrantLock> passes = new ConcurrentHashMap<>();
  private final Set<String> requested = ConcurrentHashMap.newKeySet();
  private final AtomicLong readBytes = new AtomicLong();
  private final AtomicLong repaired = new AtomicLong();
  private volatile Optional<Pool> pool = Optional.empty();
  private volatile long noticedNanos;
  private volatile boolean stopped;

  public Scrubber(ArchiveParts at) {
    this.at = at;
    this.time = at.parts().time();
    this.notes = new ScrubNotes(at.parts().directory(), time);
    this.findings = new ScrubFindings(at, notes);
    this.task = new PeriodicTask(time, "scrub", LOOK_EVERY, this::scrubDue).longRunning();
  }

  /**
   * Call before operations resume.
   *
   * @param ofVolumes the pool that holds the volumes, if any
   */
  public void start(Optional<Pool> ofVolumes) {
    pool = ofVolumes;
    notes.load();
    task.start();
  }

  public void stop() {
    stopped = true;
    task.stop();
    notes.save();
  }

  // ---- by itself

  /** Does the passes that are due. One that fails or must wait is continued at the next call. */
  private void scrubDue() throws InterruptedException {
    List<String> due = notice();
    if (due.isEmpty()) return;
    Pace pace = new Pace(time, bytesPerSecond(costBytes()));
    for (String name : due) {
      ReentrantLock lock = lock(name);
      if (stopped || !lock.tryLock()) continue;
      try {
        if (!isDue(notes.of(name))) continue;
        if (!notes.of(name).isUnfinished()) begin(name, Optional.empty());
        finish(name, bytes -> giveWay(pace, lock, bytes));
      } catch (VolumeScan.Busy | VolumeHistories.StillOpening e) {
        LOG.debug("{}: the scrub waits: {}", name, e.getMessage());
      } catch (RefusedException | IOException | RuntimeException e) {
        LOG.warn("{}: the scrub will continue later: {}", name, e.toString());
      } finally {
        lock.unlock();
      }
    }
  }

  private void giveWay(Pace pace, ReentrantLock lock, long bytes)
      throws VolumeScan.Busy, InterruptedException {
    BooleanSupplier isOver = () -> stopped || lock.hasQueuedThreads();
    pace.await(bytes, isOver);
    if (isOver.getAsBoolean()) throw new VolumeScan.Busy("a request or a stop came first");
    // A pass may take days, and new volumes must not stay unnoticed for that long.
    if (time.nanos() - noticedNanos > LOOK_EVERY.toNanos()) notice();
  }

  /** Notes which volumes exist. Returns those that are due, oldest first; the pool wins a tie. */
  private List<String> notice() {
    noticedNanos = time.nanos();
    List<String> names = new ArrayList<>();
    if (pool.isPresent()) names.add(ScrubNotes.POOL);
    for (ArchiveVolume volume : at.store().all())
      if (!volume.images().isEmpty()) names.add(volume.volume());
    notes.keepOnly(names);
    Map<String, Subject> subjects = new HashMap<>();
    for (String name : names) subjects.put(name, notes.of(name));
    notes.save();
    return names.stream()
        .filter(name -> isDue(subjects.get(name)))
        .sorted(Comparator.comparing(name -> subjects.get(name).unreadSince()))
        .toList();
  }

  /** A last pass with a time far in the future also makes a scrub due: the clock was wrong then. */
  private boolean isDue(Subject subject) {
    Duration rest = subject.pass().isEmpty() ? FIRST_AFTER : AGAIN_AFTER;
    return subject.isUnfinished()
        || Duration.between(subject.unreadSince(), time.now()).abs().compareTo(rest) >= 0;
  }

  private static long bytesPerSecond(long costBytes) {
    return Math.clamp(
        costBytes / ALL_WITHIN.toSeconds(), BYTES_PER_SECOND_MIN, BYTES_PER_SECOND_MAX);
  }

  private long costBytes() {
    long bytes = 0;
    for (ArchiveVolume volume : at.store().all()) {
      if (volume.images().isEmpty()) continue;
      try {
        int diffs = at.histories().of(volume.volume()).all().size();
        bytes += storedBytes(volume.volume()) + diffs * VolumeScan.FILE_COST_BYTES;
      } catch (IOException e) {
        LOG.debug("{}: its size is unknown: {}", volume.volume(), e.getMessage());
      }
    }
    return pool.isPresent() ? POOL_COST_FACTOR * bytes : bytes;
  }

  private long storedBytes(String volume) throws IOException {
    return at.histories().of(volume).all().bytes()
        + at.store().get(volume).images().stream()
            .mapToLong(image -> image.point().storedBytes())
            .sum();
  }

  // ---- on request

  @Override
  public ArchiveVolume admit(ArchiveVolume before, Command.Start start, Scrub work) {
    return before;
  }

  @Override
  public Conclusion<ArchiveVolume> attempt(RunningOperation operation, Scrub work)
      throws RefusedException, IOException, InterruptedException {
    String volume = operation.volume();
    Counts all = Counts.NONE;
    long poolBytes = 0;
    if (work.reading() == Scrub.Reading.POOL_AND_VOLUME && pool.isPresent()) {
      poolBytes = pool.get().fileBytes();
      operation.step("checking the parity of the pool", poolBytes + storedBytes(volume));
      all = request(operation, ScrubNotes.POOL, 0, poolBytes);
    }
    if (work.reading() != Scrub.Reading.NOTHING) {
      long bytes = storedBytes(volume);
      operation.step("reading images and diffs", poolBytes + bytes);
      all = all.plus(request(operation, volume, poolBytes, bytes));
    }
    List<String> damage = findings.of(volume).map(ScrubFacts.Damage::files).orElse(List.of());
    boolean invitesHeal =
        new KnownDamage(at.parts().config().name(), at.points(), at.histories())
            .troubles(at.store().get(volume)).stream().anyMatch(ReportedProblem::invitesHeal);
    return new Conclusion<>(
        new WorkResult.Scrubbed(
            all.readBytes(), all.repaired(), all.lostStripes(), damage, invitesHeal),
        before -> before);
  }

  /** Begins a pass for this operation, or continues the pass of its earlier attempts. */
  private Counts request(RunningOperation operation, String name, long fromBytes, long bytes)
      throws RefusedException, IOException, InterruptedException {
    Optional<String> id = Optional.of(operation.operation());
    ReentrantLock lock = lock(name);
    if (!requested.add(name)) throw new VolumeScan.Busy("another run is scrubbing " + name);
    lock.lock();
    try {
      if (!notes.of(name).pass().flatMap(Pass::operation).equals(id)) begin(name, id);
      LongSupplier done = () -> fromBytes + Math.min(bytes, counts(name).doneBytes());
      operation.beginAt(done.getAsLong());
      finish(
          name,
          _ -> {
            operation.durable(done.getAsLong());
            operation.checkpoint();
          });
      operation.durable(fromBytes + bytes);
      return counts(name);
    } finally {
      lock.unlock();
      requested.remove(name);
    }
  }

  // ---- one pass

  private ReentrantLock lock(String name) {
    return passes.computeIfAbsent(name, _ -> new ReentrantLock());
  }

  private Counts counts(String name) {
    return notes.of(name).pass().map(Pass::counts).orElse(Counts.NONE);
  }

  private void begin(String name, Optional<String> operation) {
    Pass pass = new Pass(operation, time.now(), Optional.of(Position.START), Counts.NONE);
    notes.change(name, before -> before.with(pass));
  }

  private void finish(String name, VolumeScan.Pacing pacing)
      throws RefusedException, IOException, InterruptedException {
    Optional<Position> from = notes.of(name).pass().flatMap(Pass::at);
    if (from.isEmpty()) return;
    if (name.equals(ScrubNotes.POOL)) scanPool(from.get().inPool(), pacing);
    else
      new VolumeScan(
              at, findings, name, pacing, (next, more) -> reached(name, Optional.of(next), more))
          .scan(from.get());
    reached(name, Optional.empty(), Counts.NONE);
    notes.save();
    Counts counts = counts(name);
    LOG.info(
        "{}: scrubbed {} bytes, and repaired {} places",
        name,
        counts.readBytes(),
        counts.repaired());
  }

  private void scanPool(Pool.Cursor from, VolumeScan.Pacing pacing)
      throws RefusedException, IOException, InterruptedException {
    for (Pool.Cursor cursor = from; ; ) {
      Pool.Scrubbed step = pool.orElseThrow().scrub(cursor);
      cursor = step.next().orElse(cursor);
      reached(
          ScrubNotes.POOL,
          Optional.of(Position.of(cursor)),
          new Counts(step.fileBytes(), step.readBytes(), step.repairedUnits(), step.lostStripes()));
      if (step.next().isEmpty()) return;
      pacing.pace(Math.max(step.readBytes(), VolumeScan.FILE_COST_BYTES));
    }
  }

  private void reached(String name, Optional<Position> next, Counts more) {
    readBytes.addAndGet(more.readBytes());
    repaired.addAndGet(more.repaired());
    notes.change(
        name, before -> before.pass().map(pass -> before.with(pass.at(next, more))).orElse(before));
    if (!stopped) notes.saveIfDue();
  }

  // ---- what others learn

  /** Called by a heal that has left no damage in this image or diff. */
  public void healed(String volume, Image image) {
    findings.healed(volume, ImageFiles.raw(image.serial()));
  }

  public void healed(String volume, KeptDiff kept) {
    findings.healed(volume, kept.diff().gids());
  }

  public Optional<ScrubFacts> facts(ArchiveVolume volume) {
    if (volume.images().isEmpty()) return Optional.empty();
    return notes
        .find(volume.volume())
        .map(subject -> new ScrubFacts(unreadSince(subject), damage(volume.volume())));
  }

  /** The volume's parity is among its bytes. */
  private Instant unreadSince(Subject volume) {
    return notes
        .find(ScrubNotes.POOL)
        .map(Subject::unreadSince)
        .filter(volume.unreadSince()::isAfter)
        .orElse(volume.unreadSince());
  }

  private Optional<ScrubFacts.Damage> damage(String volume) {
    try {
      return findings.of(volume);
    } catch (IOException | UncheckedIOException e) {
      return Optional.empty(); // KnownDamage reports that the volume is unreadable.
    }
  }

  /** Registers the metrics, and returns the task that refreshes them. */
  public Runnable measure(MeterRegistry registry) {
    FunctionCounter.builder("backstay.scrub.read", readBytes, AtomicLong::get)
        .description("data that the scrub has read")
        .baseUnit("bytes")
        .register(registry);
    FunctionCounter.builder("backstay.scrub.repaired", repaired, AtomicLong::get)
        .description("places that the scrub has rewritten from a second copy or from parity")
        .register(registry);
    MultiGauge ages =
        MultiGauge.builder("backstay.scrub.age")
            .description("age of the volume's oldest unread byte")
            .baseUnit("seconds")
            .register(registry);
    MultiGauge damaged =
        MultiGauge.builder("backstay.scrub.damaged")
            .description("1 if points depend on damage that the scrub has found")
            .register(registry);
    return () -> {
      Map<Tags, ScrubFacts> all = new LinkedHashMap<>();
      for (ArchiveVolume volume : at.store().all())
        facts(volume).ifPresent(facts -> all.put(Tags.of("volume", volume.volume()), facts));
      ages.register(
          rows(all, facts -> Duration.between(facts.unreadSince(), time.now()).toSeconds()), true);
      damaged.register(rows(all, facts -> facts.damage().isPresent() ? 1 : 0), true);
    };
  }

  private static List<MultiGauge.Row<?>> rows(
      Map<Tags, ScrubFacts> all, ToLongFunction<ScrubFacts> value) {
    List<MultiGauge.Row<?>> rows = new ArrayList<>();
    all.forEach((tags, facts) -> rows.add(MultiGauge.Row.of(tags, value.applyAsLong(facts))));
    return rows;
  }
}
