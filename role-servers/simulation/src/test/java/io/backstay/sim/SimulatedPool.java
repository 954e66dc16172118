package io.backstay.sim;

import io.backstay.archive.PooledArchive;
import io.backstay.fake.JavaErasureCode;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.MemoryPoolMounts;
import io.backstay.model.BackstayException;
import io.backstay.model.ErasureScheme;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import io.backstay.pool.Pool;
import io.backstay.server.FixedGroupKeys;
import io.backstay.server.RoleService;
import io.backstay.server.ServerConfig;
import io.backstay.server.ServerContext;
import io.backstay.wire.PoolInfo;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.random.RandomGenerator;
import org.slf4j.LoggerFactory;

/**
 * The disks of an archive with a real pool, and their faults (rules Q13 to Q17). These hit only the
 * m <em>weak</em> disks, so nothing may be lost. Once the pool has recovered, other disks become
 * the weak ones.
 */
public final class SimulatedPool {
  /** In the worlds from this seed on, every archive has a pool. */
  public static final long FIRST_SEED = 100_000_000;

  private static final List<String> SCHEMES = List.of("4+2", "4+2", "2+1", "2+2", "3+2");

  /** The pool looks at its disks this many times less often, or that would be most of a world. */
  private static final int SLOTH = 10;

  private static final Duration ILL_MAX = Duration.ofMinutes(1);

  private enum DiskFault {
    UNREACHABLE,
    LOST,
    ERRORS,
    HANGS,
    ROTS,
    FULL,
    /** The weak disks and one more are missing, so the archive must stop and wait. */
    TOO_MANY_UNREACHABLE
  }

  private final SimulatedServer server;
  private final RandomGenerator random;
  private final ErasureScheme scheme;
  private final MemoryPoolMounts mounts = new MemoryPoolMounts();

  /** Also those that are missing. */
  private final Map<String, MemoryDisk> disks = new TreeMap<>();

  private final Map<String, DiskFault> ills = new TreeMap<>();

  /** The mount points whose lost disk has not been given up yet, or replaced yet. */
  private final Set<String> lost = new TreeSet<>();

  private final Set<String> blank = new TreeSet<>();
  private List<String> weak = List.of();

  /** Counts the faults, and how many of them there had been when the pool was last found intact. */
  private int faults;

  private int faultsRepaired;

  /** Whether a disk besides the weak ones has been missing since the pool was last found intact. */
  private boolean extraDiskMayBeStale;

  private boolean created;
  private boolean looking;

  SimulatedPool(
      SimulatedServer server, RandomGenerator random, BiConsumer<String, String> beforeDisk) {
    this.server = server;
    this.random = random;
    this.scheme = ErasureScheme.parse(SCHEMES.get(random.nextInt(SCHEMES.size())));
    for (int i = 0; i < scheme.shardCount(); i++) mountBlank("/d" + i);
    mounts.beforeEachOperation((path, operation) -> {
      if (looking) return;
      beforeDisk.accept(server.host().name(), operation + " on " + path);
      suffer(path);
    });
  }

  private void mountBlank(String path) {
    disks.put(path, mounts.mount(path));
  }

  ServerConfig.PoolDisks config() {
    return new ServerConfig.PoolDisks(scheme, List.copyOf(disks.keySet()));
  }

  /** The role of a new process. */
  RoleService start(ServerContext context, PooledArchive.ArchiveServiceFactory archive)
      throws IOException {
    Env env = context.env();
    if (!created) create(env);
    PooledArchive pooled =
        new PooledArchive(
            slothful(context),
            mounts,
            new JavaErasureCode(scheme),
            open ->
                archive.create(
                    context.withPoolRoot(PoolMirror.wrap(open.dataDirectory(), server.host()))),
            _ -> {
              server.kill();
              SeededScheduler.parkForever();
            });
    env.startVirtualThread("attendant", () -> attend(pooled.pool(), env));
    return pooled;
  }

  private void create(Env env) throws IOException {
    try {
      Pool.createOnBlankDisks(
          Pool.Definition.of(config(), FixedGroupKeys.GROUP, server.name()), mounts, env);
      created = true;
    } catch (BackstayException e) {
      throw new AssertionError(e);
    }
  }

  private static ServerContext slothful(ServerContext context) {
    Env env =
        new ForwardingEnv(context.env()) {
          @Override
          public void sleep(Duration duration) throws InterruptedException {
            super.sleep(duration.multipliedBy(SLOTH));
          }
        };
    return new ServerContext(
        context.config(),
        context.release(),
        context.directory(),
        context.devices(),
        env,
        context.dialer(),
        context.servers(),
        context.recordVerifier(),
        context.grantVerifier(),
        context.pathClaims(),
        context.bufferPool());
  }

  /** Replaces lost disks as an operator would, and finds out when the pool has recovered. */
  private void attend(Pool pool, Env env) {
    try {
      while (true) {
        env.sleep(Duration.ofSeconds(random.nextInt(1, 30)));
        try {
          replace(pool);
          scrub(pool);
        } catch (BackstayException | IOException e) {
          LoggerFactory.getLogger(SimulatedPool.class)
              .info("the attendant tries again: {}", e.toString());
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void replace(Pool pool) throws BackstayException, IOException {
    // A pool that is being opened lists no disks, which does not mean that they were given up.
    if (pool.info().disks().isEmpty()) return;
    // The pool cannot prove that it has the newest data if half of its disks are lost, or if
    // another disk is stale (rule Q15). The operator overrides it, but still no data may be lost.
    Pool.DataLossPolicy lossPolicy =
        scheme.data() <= scheme.parity() || extraDiskMayBeStale
            ? Pool.DataLossPolicy.ACCEPTED
            : Pool.DataLossPolicy.REFUSED;
    for (String path : List.copyOf(lost)) {
      if (pool.info().disks().stream().anyMatch(disk -> disk.path().equals(path)))
        pool.failDisk(path, lossPolicy);
      lost.remove(path);
      blank.add(path);
      mountBlank(path);
    }
    for (String path : List.copyOf(blank)) {
      pool.initDisk(path);
      pool.addDisk(path);
      blank.remove(path);
    }
  }

  private void scrub(Pool pool) throws IOException {
    int before = faults;
    if (before == faultsRepaired || !isHealthy(pool)) return;
    for (var next = Optional.of(Pool.ScrubCursor.START); next.isPresent(); ) {
      Pool.ScrubStepResult step = pool.scrubStep(next.get());
      if (step.lostStripes() > 0 && before == faults)
        throw new InvariantViolation("Q17", "the pool has lost stripes at " + next.get());
      next = step.next();
    }
    if (isHealthy(pool)) faultsRepaired = before;
    if (faults == faultsRepaired) extraDiskMayBeStale = false;
  }

  private boolean isHealthy(Pool pool) {
    PoolInfo info = pool.info();
    return ills.isEmpty()
        && lost.isEmpty()
        && blank.isEmpty()
        && info.state() == PoolInfo.State.HEALTHY
        && info.repair().queuedFiles() == 0;
  }

  /** Injects a fault into one of the weak disks. */
  void injectFault(GroupFaultInjector group) throws IOException {
    if (!created || ills.containsValue(DiskFault.TOO_MANY_UNREACHABLE)) return;
    List<String> paths = new ArrayList<>(disks.keySet());
    Collections.shuffle(paths, random);
    if (faults == faultsRepaired) weak = List.copyOf(paths.subList(0, scheme.parity()));
    String path = group.pickRandom(weak);
    DiskFault diskFault = group.pickRandom(List.of(DiskFault.values()));
    if (ills.containsKey(path) || lost.contains(path) || blank.contains(path)) return;
    if (diskFault == DiskFault.TOO_MANY_UNREACHABLE && !(lost.isEmpty() && blank.isEmpty())) return;
    faults++;
    group.injectDiskFault(
        Fault.POOL_DISK,
        server.host(),
        path + " " + diskFault,
        ILL_MAX,
        () -> ills.put(path, diskFault));
    switch (diskFault) {
      case UNREACHABLE -> mounts.unplug(path);
      case LOST -> {
        mounts.unplug(path);
        lost.add(path);
      }
      case TOO_MANY_UNREACHABLE -> {
        extraDiskMayBeStale = true;
        paths.removeAll(weak);
        mounts.unplug(paths.getFirst());
        weak.forEach(mounts::unplug);
      }
      case ROTS -> inspect(path, this::rot);
      case FULL -> inspect(path, this::fill);
      case ERRORS, HANGS -> {}
    }
  }

  /** Loses as many disks as the pool tolerates, if it has recovered. Returns their number. */
  int loseDisks() {
    if (!created || faults != faultsRepaired) return 0;
    faults++;
    List<String> paths = new ArrayList<>(disks.keySet());
    Collections.shuffle(paths, random);
    lost.addAll(paths.subList(0, scheme.parity()));
    lost.forEach(mounts::unplug);
    return lost.size();
  }

  /** The size of the shard files on all disks. */
  long shardBytes() throws IOException {
    AtomicLong sum = new AtomicLong();
    for (String path : disks.keySet())
      inspect(path, (_, top) -> sum.addAndGet(bytesBelow(top.child("shards"))));
    return sum.get();
  }

  private static long bytesBelow(Directory directory) throws IOException {
    long sum = 0;
    for (String name : directory.list()) {
      Optional<Directory> folder = PoolMirror.folder(directory, name);
      sum += folder.isPresent() ? bytesBelow(folder.get()) : directory.sizeBytes(name);
    }
    return sum;
  }

  private interface DiskAccess {
    void apply(MemoryDisk disk, Directory top) throws IOException;
  }

  private void inspect(String path, DiskAccess action) throws IOException {
    looking = true;
    try {
      action.apply(disks.get(path), disks.get(path).directory(MemoryPoolMounts.DIRECTORY));
    } finally {
      looking = false;
    }
  }

  private void fill(MemoryDisk disk, Directory top) throws IOException {
    long much = 1L << 50;
    disk.capacity(much);
    disk.capacity(much - top.usableBytes() + random.nextLong(1 << 20));
  }

  /** Flips a bit in any file of the disk. */
  private void rot(MemoryDisk disk, Directory top) throws IOException {
    for (Directory folder = top; !folder.list().isEmpty(); ) {
      List<String> names = folder.list();
      String name =
          names.contains("shards") && random.nextBoolean()
              ? "shards"
              : names.get(random.nextInt(names.size()));
      Optional<Directory> inner = PoolMirror.folder(folder, name);
      if (inner.isPresent()) {
        folder = inner.get();
        continue;
      }
      long size = folder.sizeBytes(name);
      if (size > 0)
        disk.flipBit(folder.description() + "/" + name, random.nextLong(size), random.nextInt(8));
      return;
    }
  }

  private void suffer(String path) {
    if (ills.get(path) == DiskFault.ERRORS && random.nextInt(20) == 0)
      MemoryPoolMounts.fail(new IOException(path + ": Input/output error"));
    try {
      while (ills.get(path) == DiskFault.HANGS)
        server.incarnation().orElseThrow().env().sleep(Duration.ofSeconds(5));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** All disks but the lost ones are back, and work. */
  void repairDisks() {
    ills.clear();
    disks.forEach((path, disk) -> {
      disk.capacity(Long.MAX_VALUE);
      if (!lost.contains(path)) mounts.mount(path, disk);
    });
  }

  void losePower(RandomGenerator random) {
    disks.values().forEach(disk -> disk.powerLoss(random));
  }
}
