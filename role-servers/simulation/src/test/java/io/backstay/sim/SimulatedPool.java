package io.backstay.sim;

import io.backstay.archive.PooledArchive;
import io.backstay.model.PoolScheme;
import io.backstay.model.RefusedException;
import io.backstay.pool.Pool;
import io.backstay.seam.Directory;
import io.backstay.seam.OtherTime;
import io.backstay.seam.Time;
import io.backstay.server.GroupKeys;
import io.backstay.server.RoleParts;
import io.backstay.server.RoleService;
import io.backstay.server.ServerConfig;
import io.backstay.twin.JavaErasureCode;
import io.backstay.twin.MemoryDisk;
import io.backstay.twin.MemoryMounts;
import io.backstay.wire.PoolFacts;
import java.io.IOException;
import java.lang.reflect.Field;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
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

  private enum Ill {
    AWAY,
    LOST,
    ERRORS,
    HANGS,
    ROTS,
    FULL,
    /** The weak disks and one more are away, so the archive must stop and wait. */
    TOO_MANY_AWAY
  }

  private final SimulatedServer server;
  private final RandomGenerator random;
  private final PoolScheme scheme;
  private final MemoryMounts mounts = new MemoryMounts();

  /** Also those that are away. */
  private final Map<String, MemoryDisk> disks = new TreeMap<>();

  private final Map<String, Ill> ills = new TreeMap<>();

  /** The mount points whose lost disk has not been given up yet, or replaced yet. */
  private final Set<String> lost = new TreeSet<>();

  private final Set<String> blank = new TreeSet<>();
  private List<String> weak = List.of();

  /** Counts the faults, and how many of them there had been when the pool was last found intact. */
  private int faults;

  private int faultsRepaired;
  private boolean created;
  private boolean looking;

  SimulatedPool(
      SimulatedServer server, RandomGenerator random, BiConsumer<String, String> beforeDisk) {
    this.server = server;
    this.random = random;
    this.scheme = PoolScheme.parse(SCHEMES.get(random.nextInt(SCHEMES.size())));
    for (int i = 0; i < scheme.shards(); i++) mountBlank("/d" + i);
    mounts.beforeEachOperation((path, operation) -> {
      if (looking) return;
      beforeDisk.accept(server.node().name(), operation + " on " + path);
      suffer(path);
    });
  }

  private void mountBlank(String path) {
    disks.put(path, mounts.mount(path));
  }

  ServerConfig.Disks config() {
    return new ServerConfig.Disks(scheme, List.copyOf(disks.keySet()));
  }

  /** The role of a new process. */
  RoleService start(RoleParts parts, PooledArchive.Factory archive) throws IOException {
    Time time = parts.time();
    if (!created) create(time);
    PooledArchive pooled =
        new PooledArchive(
            slothful(parts),
            mounts,
            new JavaErasureCode(scheme),
            open -> archive.create(parts.inPool(Mirrored.over(open.data(), server.node()))),
            _ -> {
              server.die();
              SeededScheduler.parkForever();
            });
    time.fork("attendant", () -> attend(poolOf(pooled), time));
    return pooled;
  }

  private void create(Time time) throws IOException {
    try {
      Pool.create(Pool.Settings.of(config(), GroupKeys.GROUP, server.name()), mounts, time);
      created = true;
    } catch (RefusedException e) {
      throw new AssertionError(e);
    }
  }

  private static RoleParts slothful(RoleParts parts) {
    Time time =
        new OtherTime(parts.time()) {
          @Override
          public void sleep(Duration duration) throws InterruptedException {
            super.sleep(duration.multipliedBy(SLOTH));
          }
        };
    return new RoleParts(
        parts.config(),
        parts.release(),
        parts.directory(),
        parts.devices(),
        time,
        parts.dialer(),
        parts.servers(),
        parts.records(),
        parts.grants(),
        parts.uses(),
        parts.pool());
  }

  private static Pool poolOf(PooledArchive archive) {
    try {
      Field field = PooledArchive.class.getDeclaredField("pool");
      field.setAccessible(true);
      return (Pool) field.get(archive);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("no pool", e);
    }
  }

  /** Replaces lost disks as an operator would, and finds out when the pool has recovered. */
  private void attend(Pool pool, Time time) {
    try {
      while (true) {
        time.sleep(Duration.ofSeconds(random.nextInt(1, 30)));
        try {
          replace(pool);
          scrub(pool);
        } catch (RefusedException | IOException e) {
          LoggerFactory.getLogger(SimulatedPool.class)
              .info("the attendant tries again: {}", e.toString());
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void replace(Pool pool) throws RefusedException, IOException {
    // A pool that is being opened lists no disks, which does not mean that they were given up.
    if (pool.facts().disks().isEmpty()) return;
    // Half of the disks or fewer cannot know that the others have not gone on alone (rule Q15).
    Pool.Loss loss = scheme.data() <= scheme.parity() ? Pool.Loss.ACCEPTED : Pool.Loss.REFUSED;
    for (String path : List.copyOf(lost)) {
      if (pool.facts().disks().stream().anyMatch(disk -> disk.path().equals(path)))
        pool.fail(path, loss);
      lost.remove(path);
      blank.add(path);
      mountBlank(path);
    }
    for (String path : List.copyOf(blank)) {
      pool.init(path);
      pool.add(path);
      blank.remove(path);
    }
  }

  private void scrub(Pool pool) throws IOException {
    int before = faults;
    if (before == faultsRepaired || !isHealthy(pool)) return;
    for (var next = Optional.of(Pool.Cursor.START); next.isPresent(); ) {
      Pool.Scrubbed step = pool.scrub(next.get());
      if (step.lostStripes() > 0 && before == faults)
        throw new Violation("Q17", "the pool has lost stripes at " + next.get());
      next = step.next();
    }
    if (isHealthy(pool)) faultsRepaired = before;
  }

  private boolean isHealthy(Pool pool) {
    PoolFacts facts = pool.facts();
    return ills.isEmpty()
        && lost.isEmpty()
        && blank.isEmpty()
        && facts.state() == PoolFacts.State.HEALTHY
        && facts.repair().queuedFiles() == 0;
  }

  /** Injects a fault into one of the weak disks. */
  void befall(GroupFaults group) throws IOException {
    if (!created || ills.containsValue(Ill.TOO_MANY_AWAY)) return;
    List<String> paths = new ArrayList<>(disks.keySet());
    Collections.shuffle(paths, random);
    if (faults == faultsRepaired) weak = List.copyOf(paths.subList(0, scheme.parity()));
    String path = group.any(weak);
    Ill ill = group.any(List.of(Ill.values()));
    if (ills.containsKey(path) || lost.contains(path) || blank.contains(path)) return;
    if (ill == Ill.TOO_MANY_AWAY && !(lost.isEmpty() && blank.isEmpty())) return;
    faults++;
    group.ill(Fault.POOL_DISK, server.node(), path + " " + ill, ILL_MAX, () -> ills.put(path, ill));
    switch (ill) {
      case AWAY -> mounts.unplug(path);
      case LOST -> {
        mounts.unplug(path);
        lost.add(path);
      }
      case TOO_MANY_AWAY -> {
        paths.removeAll(weak);
        mounts.unplug(paths.getFirst());
        weak.forEach(mounts::unplug);
      }
      case ROTS -> look(path, this::rot);
      case FULL -> look(path, this::fill);
      case ERRORS, HANGS -> {}
    }
  }

  private interface Look {
    void at(MemoryDisk disk, Directory top) throws IOException;
  }

  private void look(String path, Look look) throws IOException {
    looking = true;
    try {
      look.at(disks.get(path), disks.get(path).directory(MemoryMounts.DIRECTORY));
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
      Optional<Directory> inner = Mirrored.folder(folder, name);
      if (inner.isPresent()) {
        folder = inner.get();
        continue;
      }
      long size = folder.sizeBytes(name);
      if (size > 0)
        disk.rot(folder.description() + "/" + name, random.nextLong(size), random.nextInt(8));
      return;
    }
  }

  private void suffer(String path) {
    if (ills.get(path) == Ill.ERRORS && random.nextInt(20) == 0)
      MemoryMounts.fail(new IOException(path + ": Input/output error"));
    try {
      while (ills.get(path) == Ill.HANGS)
        server.life().orElseThrow().time().sleep(Duration.ofSeconds(5));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** All disks but the lost ones are back, and work. */
  void heal() {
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
