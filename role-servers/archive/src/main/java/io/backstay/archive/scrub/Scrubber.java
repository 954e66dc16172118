package io.backstay.archive.scrub;

import io.backstay.archive.diffs.StoredDiff;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.archive.points.DamageAssessor;
import io.backstay.archive.points.DiffStoreRegistry;
import io.backstay.archive.scrub.ScrubStateStore.Counts;
import io.backstay.archive.scrub.ScrubStateStore.ScrubPass;
import io.backstay.archive.scrub.ScrubStateStore.VolumeOrPoolState;
import io.backstay.model.BackstayException;
import io.backstay.model.ScrubRequest;
import io.backstay.model.WorkResult;
import io.backstay.operation.OperationHandler.Completion;
import io.backstay.operation.OperationTask;
import io.backstay.operation.RunningOperation;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import io.backstay.pool.Pool;
import io.backstay.transfer.RateLimiter;
import io.backstay.wire.Command;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.ScrubInfo;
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
 * Reads everything that an archive stores within {@link ScrubInfo#PERIOD}.
 *
 * <p><b>By itself.</b> Each volume, and the pool, gets a pass {@link #PASS_INTERVAL} after its last
 * one began. One thread does them in turn, oldest first, at a rate that would read the whole
 * archive in {@link #ALL_WITHIN}. That leaves two days for restarts and for waiting.
 *
 * <p><b>On request.</b> The work {@link ScrubRequest} begins a new pass at full speed. The thread
 * leaves that volume alone meanwhile.
 */
public final class Scrubber implements OperationTask<ArchiveVolumeMetadata, ScrubRequest> {
  private static final Logger LOG = LoggerFactory.getLogger(Scrubber.class);

  private static final Duration POLL_INTERVAL = Duration.ofMinutes(10);
  private static final Duration SUSPECT_RETRY_INTERVAL = Duration.ofMinutes(1);

  /** A volume that is new to the scrub may be old, so its first pass comes sooner. */
  private static final Duration INITIAL_DELAY = Duration.ofDays(1);

  private static final Duration PASS_INTERVAL = Duration.ofDays(7);
  private static final Duration ALL_WITHIN = Duration.ofDays(5);
  private static final long BYTES_PER_SECOND_MIN = 4 << 20;
  private static final long BYTES_PER_SECOND_MAX = 256 << 20;

  /** A pool's pass reads the data once more, and its parity. */
  private static final int POOL_COST_FACTOR = 3;

  private final ArchiveContext archive;

  private final Env env;
  private final ScrubStateStore state;
  private final ScrubDamageTracker findings;
  private final PeriodicTask task;
  private final PeriodicTask suspectTask;
  private final Map<String, ReentrantLock> passLocks = new ConcurrentHashMap<>();
  private final Set<String> requested = ConcurrentHashMap.newKeySet();
  private final AtomicLong readBytes = new AtomicLong();
  private final AtomicLong repaired = new AtomicLong();
  private volatile Optional<Pool> pool = Optional.empty();
  private volatile long refreshedNanos;
  private volatile boolean stopped;

  public Scrubber(ArchiveContext archive) {
    this.archive = archive;
    this.env = archive.context().env();
    this.state = new ScrubStateStore(archive.context().directory(), env);
    this.findings = new ScrubDamageTracker(archive, state);
    this.task =
        new PeriodicTask(env, "scrub", POLL_INTERVAL, this::scrubDue).withoutHangDetection();
    SharedSectionChecker checker = new SharedSectionChecker(archive, findings);
    this.suspectTask =
        new PeriodicTask(
            env,
            "check shared sections",
            SUSPECT_RETRY_INTERVAL,
            () -> checker.checkSuspects(_ -> onSuspectProgress()));
    archive.images().onSuspectSection(suspectTask::wake);
  }

  /**
   * Call before operations resume.
   *
   * @param ofVolumes the pool that holds the volumes, if any
   */
  public void start(Optional<Pool> ofVolumes) {
    pool = ofVolumes;
    state.load();
    task.start();
    suspectTask.start();
  }

  public void stop() {
    stopped = true;
    task.stop();
    suspectTask.stop();
    state.save();
  }

  private void onSuspectProgress() throws InterruptedException {
    suspectTask.heartbeat();
    if (stopped) throw new InterruptedException("the archive is stopping");
  }

  // ---- by itself

  /** Does the passes that are due. One that fails or must wait is continued at the next call. */
  private void scrubDue() throws InterruptedException {
    List<String> due = refreshDueSubjects();
    if (due.isEmpty()) return;
    RateLimiter rateLimiter = new RateLimiter(env, bytesPerSecond(costBytes()));
    for (String name : due) {
      ReentrantLock lock = lock(name);
      if (stopped || !lock.tryLock()) continue;
      try {
        if (!isDue(state.findOrCreate(name))) continue;
        if (!state.findOrCreate(name).isUnfinished()) begin(name, Optional.empty());
        finish(name, bytes -> yieldIfNeeded(rateLimiter, lock, bytes));
      } catch (VolumeScrubber.BusyException | DiffStoreRegistry.StillOpeningException e) {
        LOG.debug("{}: the scrub waits: {}", name, e.getMessage());
      } catch (BackstayException | IOException | RuntimeException e) {
        LOG.warn("{}: the scrub will continue later: {}", name, e.toString());
      } finally {
        lock.unlock();
      }
    }
  }

  private void yieldIfNeeded(RateLimiter rateLimiter, ReentrantLock lock, long bytes)
      throws VolumeScrubber.BusyException, InterruptedException {
    BooleanSupplier isOver = () -> stopped || lock.hasQueuedThreads();
    rateLimiter.acquire(bytes, isOver);
    if (isOver.getAsBoolean())
      throw new VolumeScrubber.BusyException("a request or a stop came first");
    // A pass may take days, and new volumes must not stay unnoticed for that long.
    if (env.nanoTime() - refreshedNanos > POLL_INTERVAL.toNanos()) refreshDueSubjects();
  }

  /** Notes which volumes exist. Returns those that are due, oldest first; the pool wins a tie. */
  private List<String> refreshDueSubjects() {
    refreshedNanos = env.nanoTime();
    List<String> names = new ArrayList<>();
    if (pool.isPresent()) names.add(ScrubStateStore.POOL);
    for (ArchiveVolumeMetadata volume : archive.store().all())
      if (!volume.images().isEmpty()) names.add(volume.volume());
    state.retainOnly(names);
    Map<String, VolumeOrPoolState> subjects = new HashMap<>();
    for (String name : names) subjects.put(name, state.findOrCreate(name));
    state.save();
    return names.stream()
        .filter(name -> isDue(subjects.get(name)))
        .sorted(Comparator.comparing(name -> subjects.get(name).unreadSince()))
        .toList();
  }

  /** A last pass with a time far in the future also makes a scrub due: the clock was wrong then. */
  private boolean isDue(VolumeOrPoolState subject) {
    Duration rest = subject.pass().isEmpty() ? INITIAL_DELAY : PASS_INTERVAL;
    return subject.isUnfinished()
        || Duration.between(subject.unreadSince(), env.now()).abs().compareTo(rest) >= 0;
  }

  private static long bytesPerSecond(long costBytes) {
    return Math.clamp(
        costBytes / ALL_WITHIN.toSeconds(), BYTES_PER_SECOND_MIN, BYTES_PER_SECOND_MAX);
  }

  private long costBytes() {
    long bytes = 0;
    for (ArchiveVolumeMetadata volume : archive.store().all()) {
      if (volume.images().isEmpty()) continue;
      try {
        int diffs = archive.diffStores().diffStore(volume.volume()).all().size();
        bytes += storedBytes(volume.volume()) + diffs * VolumeScrubber.FILE_COST_BYTES;
      } catch (IOException e) {
        LOG.debug("{}: its size is unknown: {}", volume.volume(), e.getMessage());
      }
    }
    return pool.isPresent() ? POOL_COST_FACTOR * bytes : bytes;
  }

  private long storedBytes(String volume) throws IOException {
    return archive.diffStores().diffStore(volume).all().bytes()
        + archive.store().get(volume).images().stream()
            .mapToLong(image -> image.point().storedBytes())
            .sum();
  }

  // ---- on request

  @Override
  public ArchiveVolumeMetadata admit(
      ArchiveVolumeMetadata before, Command.StartOperation start, ScrubRequest work) {
    return before;
  }

  @Override
  public Completion<ArchiveVolumeMetadata> attempt(RunningOperation operation, ScrubRequest work)
      throws BackstayException, IOException, InterruptedException {
    String volume = operation.volume();
    Counts all = Counts.NONE;
    long poolBytes = 0;
    if (work.reading() == ScrubRequest.Scope.POOL_AND_VOLUME && pool.isPresent()) {
      poolBytes = pool.get().totalStripedFileBytes();
      operation.setStep("checking the parity of the pool", poolBytes + storedBytes(volume));
      all = request(operation, ScrubStateStore.POOL, 0, poolBytes);
    }
    if (work.reading() != ScrubRequest.Scope.NOTHING) {
      long bytes = storedBytes(volume);
      operation.setStep("reading images and diffs", poolBytes + bytes);
      all = all.plus(request(operation, volume, poolBytes, bytes));
    }
    List<String> damage =
        findings.currentDamage(volume).map(ScrubInfo.Damage::files).orElse(List.of());
    boolean invitesHeal =
        new DamageAssessor(
                archive.context().config().name(), archive.points(), archive.diffStores())
            .problems(archive.store().get(volume)).stream()
                .anyMatch(ReportedProblem::isHealRecommended);
    return new Completion<>(
        new WorkResult.Scrubbed(
            all.readBytes(), all.repaired(), all.lostStripes(), damage, invitesHeal),
        before -> before);
  }

  /** Begins a pass for this operation, or continues the pass of its earlier attempts. */
  private Counts request(RunningOperation operation, String name, long fromBytes, long bytes)
      throws BackstayException, IOException, InterruptedException {
    Optional<String> id = Optional.of(operation.operationId());
    ReentrantLock lock = lock(name);
    if (!requested.add(name))
      throw new VolumeScrubber.BusyException("another run is scrubbing " + name);
    lock.lock();
    try {
      if (!state.findOrCreate(name).pass().flatMap(ScrubPass::operation).equals(id))
        begin(name, id);
      LongSupplier done = () -> fromBytes + Math.min(bytes, counts(name).doneBytes());
      operation.beginAttemptAtOffset(done.getAsLong());
      finish(
          name,
          _ -> {
            operation.onDurable(done.getAsLong());
            operation.throwIfStopped();
          });
      operation.onDurable(fromBytes + bytes);
      return counts(name);
    } finally {
      lock.unlock();
      requested.remove(name);
    }
  }

  // ---- one pass

  private ReentrantLock lock(String name) {
    return passLocks.computeIfAbsent(name, _ -> new ReentrantLock());
  }

  private Counts counts(String name) {
    return state.findOrCreate(name).pass().map(ScrubPass::counts).orElse(Counts.NONE);
  }

  private void begin(String name, Optional<String> operation) {
    ScrubPass pass =
        new ScrubPass(operation, env.now(), Optional.of(ScrubPosition.START), Counts.NONE);
    state.update(name, before -> before.with(pass));
  }

  private void finish(String name, VolumeScrubber.Throttler throttler)
      throws BackstayException, IOException, InterruptedException {
    Optional<ScrubPosition> from = state.findOrCreate(name).pass().flatMap(ScrubPass::at);
    if (from.isEmpty()) return;
    if (name.equals(ScrubStateStore.POOL)) scanPool(from.get().toPoolCursor(), throttler);
    else
      new VolumeScrubber(
              archive,
              findings,
              name,
              throttler,
              (next, more) -> recordProgress(name, Optional.of(next), more))
          .scan(from.get());
    recordProgress(name, Optional.empty(), Counts.NONE);
    state.save();
    Counts counts = counts(name);
    LOG.info(
        "{}: scrubbed {} bytes, and repaired {} places",
        name,
        counts.readBytes(),
        counts.repaired());
  }

  private void scanPool(Pool.ScrubCursor from, VolumeScrubber.Throttler throttler)
      throws BackstayException, IOException, InterruptedException {
    for (Pool.ScrubCursor cursor = from; ; ) {
      Pool.ScrubStepResult step = pool.orElseThrow().scrubStep(cursor);
      cursor = step.next().orElse(cursor);
      recordProgress(
          ScrubStateStore.POOL,
          Optional.of(ScrubPosition.of(cursor)),
          new Counts(step.fileBytes(), step.readBytes(), step.repairedUnits(), step.lostStripes()));
      if (step.next().isEmpty()) return;
      throttler.throttle(Math.max(step.readBytes(), VolumeScrubber.FILE_COST_BYTES));
    }
  }

  private void recordProgress(String name, Optional<ScrubPosition> next, Counts more) {
    readBytes.addAndGet(more.readBytes());
    repaired.addAndGet(more.repaired());
    state.update(
        name,
        before ->
            before.pass().map(pass -> before.with(pass.withProgress(next, more))).orElse(before));
    if (!stopped) state.saveIfDue();
  }

  // ---- what others learn

  /** Called by a heal that has left no damage in this image or diff. */
  public void onHealed(String volume, ImageRecord image) {
    findings.onHealed(volume, ImageFiles.directoryName(image.serial()));
  }

  public void onHealed(String volume, StoredDiff storedDiff) {
    findings.onHealed(volume, storedDiff.diff().formatGids());
  }

  public Optional<ScrubInfo> scrubInfoOfVolume(ArchiveVolumeMetadata volume) {
    if (volume.images().isEmpty()) return Optional.empty();
    // This comes first, because damage adds a volume that is new to the scrub.
    Optional<ScrubInfo.Damage> damage = damage(volume.volume());
    return state.find(volume.volume()).map(subject -> new ScrubInfo(unreadSince(subject), damage));
  }

  /** The volume's parity is among its bytes. */
  private Instant unreadSince(VolumeOrPoolState volume) {
    return state
        .find(ScrubStateStore.POOL)
        .map(VolumeOrPoolState::unreadSince)
        .filter(volume.unreadSince()::isAfter)
        .orElse(volume.unreadSince());
  }

  private Optional<ScrubInfo.Damage> damage(String volume) {
    try {
      return findings.currentDamage(volume);
    } catch (IOException | UncheckedIOException e) {
      return Optional.empty(); // DamageAssessor reports that the volume is unreadable.
    }
  }

  /** Registers the metrics, and returns the task that refreshes them. */
  public Runnable registerMetrics(MeterRegistry registry) {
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
      Map<Tags, ScrubInfo> all = new LinkedHashMap<>();
      for (ArchiveVolumeMetadata volume : archive.store().all())
        scrubInfoOfVolume(volume)
            .ifPresent(info -> all.put(Tags.of("volume", volume.volume()), info));
      ages.register(
          rows(all, info -> Duration.between(info.unreadSince(), env.now()).toSeconds()), true);
      damaged.register(rows(all, info -> info.damage().isPresent() ? 1 : 0), true);
    };
  }

  private static List<MultiGauge.Row<?>> rows(
      Map<Tags, ScrubInfo> all, ToLongFunction<ScrubInfo> value) {
    List<MultiGauge.Row<?>> rows = new ArrayList<>();
    all.forEach((tags, info) -> rows.add(MultiGauge.Row.of(tags, value.applyAsLong(info))));
    return rows;
  }
}
