package io.backstay.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageInspector;
import io.backstay.archive.images.ImageRecord;
import io.backstay.metadata.MetadataFile;
import io.backstay.model.OperationKind;
import io.backstay.model.Role;
import io.backstay.platform.Directory;
import io.backstay.server.FixedGroupKeys;
import io.backstay.wire.Command;
import io.backstay.wire.Message;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.VolumeSpaceUsage;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.regex.Pattern;

/** A simulated group whose plain volumes are clones of one template. */
final class CloneWorld {
  private static final FixedGroupKeys KEYS = new FixedGroupKeys();
  private static final long STEPS_MAX = 10_000_000;
  private static final Duration AWAIT_TIMEOUT = Duration.ofHours(2);

  /** Nothing expires for this long after the start of an archive. */
  private static final Duration EXPIRY_GRACE = Duration.ofMinutes(15);

  private static final Predicate<String> CHANGE =
      Pattern.compile("^(write|append|create|extend|flush|sync|rename|link|delete)").asPredicate();

  final SeededScheduler scheduler;
  final RandomGenerator random;
  final SimulatedGroup group;
  final FakeWorkflowEngine engine;
  final PlainWorkflowScripts scripts;
  final SimulatedHost archiveHost;

  /** Runs before each change to a disk of the archive a0. */
  Action beforeChange = () -> {};

  private final FaultScheduler delays;
  private final ImageInspector inspector = new ImageInspector();

  interface Action {
    void run() throws Exception;
  }

  interface Scenario {
    void run(CloneWorld world) throws Exception;
  }

  private CloneWorld(long seed, int archives) {
    scheduler =
        new SeededScheduler(
            seed,
            new Trace(
                Boolean.getBoolean("backstay.verbose")
                    ? Optional.of(System.out::println)
                    : Optional.empty()));
    random = scheduler.splitRandom();
    delays = new FaultScheduler(scheduler, Set.of(), FaultScheduler.TimeScale.MINUTES);
    List<SimulatedGroup.ServerSpec> servers = new ArrayList<>();
    servers.add(new SimulatedGroup.ServerSpec("nc", Role.CATALOG, "c0"));
    servers.add(new SimulatedGroup.ServerSpec("ns", Role.STORAGE, "s0"));
    // Simulated archives serve exports only in a group with a proxy.
    servers.add(new SimulatedGroup.ServerSpec("np", Role.PROXY, "p0"));
    for (int i = 0; i < archives; i++)
      servers.add(new SimulatedGroup.ServerSpec("n" + i, Role.ARCHIVE, "a" + i));
    group = new SimulatedGroup(scheduler, KEYS, new NoOpObserver(), this::beforeDisk, servers);
    group.configureArchives(seed);
    engine = new FakeWorkflowEngine(group);
    scripts = new PlainWorkflowScripts(group);
    archiveHost = group.archive().host();
  }

  static void run(long seed, int archives, Scenario scenario) {
    CloneWorld world = new CloneWorld(seed, archives);
    SeededScheduler scheduler = world.scheduler;
    try (var _ = new TracedLog(scheduler)) {
      Thread main =
          world.fork(() -> {
            world.group.start();
            scenario.run(world);
          });
      while (main.isAlive()) {
        if (!scheduler.step() || scheduler.steps() > STEPS_MAX)
          throw new AssertionError("seed %d does not end%n%s".formatted(seed, scheduler.stacks()));
        for (Throwable error : scheduler.uncaughtErrors())
          throw new AssertionError("seed %d: %s".formatted(seed, error), error);
        DirectMemoryReclaimer.reclaimIfNeeded();
      }
    } finally {
      scheduler.abandonAll();
    }
  }

  Thread fork(Action action) {
    return scheduler.fork(group.worldProcess(), "user", () -> runUnchecked(action));
  }

  private static void runUnchecked(Action action) {
    try {
      action.run();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (Exception e) {
      throw new IllegalStateException(e);
    }
  }

  private void beforeDisk(String host, String operation) {
    if (scheduler.isRunning()
        && host.equals(archiveHost.name())
        && CHANGE.test(operation)
        && !operation.contains(" /known")) runUnchecked(beforeChange);
    delays.beforeDisk(host, operation);
  }

  void sleep(Duration duration) throws InterruptedException {
    scheduler.sleep(duration.toNanos());
  }

  void await(String what, Callable<Boolean> condition) throws Exception {
    long deadline = scheduler.nanos() + AWAIT_TIMEOUT.toNanos();
    while (!condition.call()) {
      if (scheduler.nanos() > deadline) throw new AssertionError("timed out waiting for " + what);
      sleep(Duration.ofMillis(200));
    }
  }

  /** Waits until the archive has changed nothing for longer than its background tasks pause. */
  void awaitIdle() throws Exception {
    AtomicLong lastChange = new AtomicLong(scheduler.nanos());
    beforeChange = () -> lastChange.set(scheduler.nanos());
    await(
        "an idle archive",
        () -> scheduler.nanos() - lastChange.get() > Duration.ofSeconds(150).toNanos());
  }

  /**
   * Stops all servers until the deleted volumes have expired, and returns just before the purge.
   */
  void skipUndeletePeriod() throws Exception {
    Duration period = Duration.ofDays(8);
    for (SimulatedServer server : group.servers()) server.takeOffline(period.toNanos());
    sleep(period.plus(EXPIRY_GRACE));
  }

  SimulatedRunOutcome attempt(String volume, StoredRun.Script script) throws Exception {
    StoredRun run =
        engine.start(volume + "/" + engine.runs().size(), volume, OperationKind.VERIFY, script);
    await(run.toString(), () -> !run.isOpen());
    return run.await();
  }

  Object complete(String volume, StoredRun.Script script) throws Exception {
    SimulatedRunOutcome outcome = attempt(volume, script);
    if (outcome instanceof SimulatedRunOutcome.Done(Object result)) return result;
    throw new AssertionError(volume + ": " + outcome);
  }

  <T extends Reply> T query(String server, Command command, Class<T> type) throws Exception {
    return type.cast(
        complete(
            "query",
            steps -> steps.step("query", () -> steps.queryAsOperator(server, command, type))));
  }

  List<Reply.VolumeInfo> listVolumes() throws Exception {
    return query("a0", new Command.ListVolumes(), Reply.Volumes.class).volumes();
  }

  /**
   * Checks an idle archive: nothing is left over, only permitted bases are linked, and the reported
   * sizes add up.
   *
   * @return the number of sections whose base belongs to another image
   */
  int checkSharing() throws Exception {
    long saved = 0;
    for (Reply.VolumeInfo volume : listVolumes()) {
      Reply.ArchiveVolumeInfo info = volume.archive().orElseThrow();
      saved +=
          info.space().map(VolumeSpaceUsage::protectedBytes).orElse(0L)
              - info.storedBytes().orElse(0L);
    }
    long reportedSavings = saved;
    List<String> names = archiveHost.list("volumes");
    return archiveHost.inspect(_ -> checkImages(names, reportedSavings));
  }

  private int checkImages(List<String> names, long reportedSavings) throws IOException {
    Map<String, ArchiveVolumeMetadata> all = new TreeMap<>();
    Set<Long> sharing = new HashSet<>();
    for (String name : names)
      new MetadataFile<>(archiveHost.volumeDirectory(name), "metadata", ArchiveVolumeMetadata.class)
          .load()
          .ifPresent(volume -> all.put(name, volume));
    for (ArchiveVolumeMetadata volume : all.values())
      if (volume.allowsSharing()) volume.images().forEach(image -> sharing.add(image.id()));
    int shared = 0;
    long dataBytes = 0;
    Map<Long, Long> fileSizes = new HashMap<>();
    for (var volume : all.entrySet()) {
      boolean canHeal = archiveHost.pool().isPresent() || volume.getValue().hasOtherCopies();
      Directory directory = archiveHost.volumeDirectory(volume.getKey());
      Set<Long> files = new HashSet<>();
      for (ImageRecord image : volume.getValue().images())
        for (var section : inspector.listSections(directory, image.ref())) {
          if (!canHeal)
            assertThat(files)
                .as("files of %s", volume.getKey())
                .doesNotContainAnyElementsOf(section.fileSizes().keySet());
          files.addAll(section.fileSizes().keySet());
          fileSizes.putAll(section.fileSizes());
          dataBytes += section.dataBytes();
          if (section.ownerId() == image.id()) continue;
          assertThat(sharing)
              .as("a base of %s", volume.getKey())
              .contains(image.id(), section.ownerId());
          shared++;
        }
    }
    long savings = dataBytes - fileSizes.values().stream().mapToLong(Long::longValue).sum();
    assertThat(reportedSavings).as("the reported savings").isBetween(savings, savings + shared);
    return shared;
  }

  private static final class NoOpObserver implements RpcObserver {
    private static final PriorState NONE = new PriorState(0, 0, 0, false);

    @Override
    public PriorState onRequest(String server, Peer by, Command command) {
      return NONE;
    }

    @Override
    public void onReply(String server, Peer to, Command command, PriorState prior, Reply reply) {}

    @Override
    public PriorState onTransferOpened(String server, Message opening) {
      return NONE;
    }

    @Override
    public void onImageResumed(
        String archive, Message.OpenImage open, PriorState prior, Message.ImageResume resume) {}

    @Override
    public void onImageDurable(String archive, Message.OpenImage open, long upTo) {}

    @Override
    public void onImageCommitted(
        String archive, Message.OpenImage open, Message.Committed committed) {}
  }
}
