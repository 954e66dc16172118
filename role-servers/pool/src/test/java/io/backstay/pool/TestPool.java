package io.backstay.pool;

import io.backstay.fake.AdjustedTimeoutSignal;
import io.backstay.fake.JavaErasureCode;
import io.backstay.fake.KillableEnv;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.MemoryPoolMounts;
import io.backstay.fake.ProcessDiedError;
import io.backstay.model.BackstayException;
import io.backstay.model.ErasureScheme;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import io.backstay.platform.PeriodicTask;
import io.backstay.platform.WakeSignal;
import io.backstay.wire.PoolInfo;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A pool on disks in memory, named /d0, /d1 and so on. Its background work runs 50 times faster.
 */
public final class TestPool implements AutoCloseable {
  static final int MIB = 1 << 20;

  private static final int HASTE = 50;

  public final MemoryPoolMounts mounts = new MemoryPoolMounts();
  final AtomicInteger halts = new AtomicInteger();
  public final Pool.Definition definition;

  MemoryDisk own = new MemoryDisk();
  Pool pool;
  public Directory root;

  /** Whether a hanging disk is given up after a tenth of the usual time. */
  volatile boolean impatient;

  private KillableEnv time;

  TestPool(String scheme, int disks) {
    List<String> paths = IntStream.range(0, disks).mapToObj(i -> "/d" + i).toList();
    // A small disk has a small reserve, which takes little memory.
    for (String path : paths) mounts.mount(path).capacity(256 * MIB);
    this.definition = new Pool.Definition("group/a0", ErasureScheme.parse(scheme), paths);
  }

  public static TestPool create(String scheme, int disks) {
    TestPool pool = new TestPool(scheme, disks);
    try {
      Pool.createOnBlankDisks(pool.definition, pool.mounts, Env.system());
      return pool.open();
    } catch (IOException | BackstayException e) {
      throw new AssertionError(e);
    }
  }

  /** Opens the pool on copies of some of its disks, as on another host. */
  public TestPool openOnCopies(Map<String, MemoryDisk> copies) throws IOException {
    TestPool other = new TestPool(definition.scheme().toString(), definition.paths().size());
    definition.paths().forEach(other.mounts::unplug);
    copies.forEach(other.mounts::mount);
    return other.open();
  }

  /** Starts the pool without waiting for its disks. */
  TestPool start() throws IOException {
    time = new KillableEnv(new FastEnv());
    JavaErasureCode code = new JavaErasureCode(definition.scheme());
    pool = Pool.start(definition, own.directory("/a0"), mounts, code, time, halts::incrementAndGet);
    return this;
  }

  public TestPool open() throws IOException {
    return start().awaitRoot();
  }

  TestPool awaitRoot() throws IOException {
    await("the pool to open", info -> info.state() != PoolInfo.State.UNAVAILABLE);
    try {
      root = pool.awaitRootDirectory();
      return this;
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  TestPool restart() throws IOException {
    close();
    return open();
  }

  /** Kills the process. The disks keep all that has reached them. */
  public void kill() {
    mounts.disks().forEach(MemoryDisk::killProcess);
    time.killProcess();
  }

  /** Stops the process and all disks at once. */
  public void losePower(RandomGenerator random) {
    kill();
    mounts.disks().forEach(disk -> disk.powerLoss(random));
  }

  /** Unplugs disks, and waits until the pool has noticed. */
  public List<MemoryDisk> unplug(String... paths) {
    List<MemoryDisk> disks = Stream.of(paths).map(mounts::unplug).toList();
    for (String path : paths)
      await(
          path + " to be missed",
          info -> halts.get() > 0 || disk(path).state() == PoolInfo.DiskState.MISSING);
    return disks;
  }

  PoolInfo.Disk disk(String path) {
    return pool.info().disks().stream()
        .filter(disk -> disk.path().equals(path))
        .findFirst()
        .orElseThrow();
  }

  public void awaitHealthy() {
    await(
        "a healthy pool",
        info -> info.state() == PoolInfo.State.HEALTHY && info.repair().queuedFiles() == 0);
  }

  PoolInfo await(String what, Predicate<PoolInfo> condition) {
    for (int tries = 0; tries < 12_000; tries++) {
      PoolInfo info = pool.info();
      if (condition.test(info)) return info;
      LockSupport.parkNanos(5_000_000);
    }
    throw new AssertionError("waited in vain for %s: %s".formatted(what, pool.info()));
  }

  /** Writes a new, flushed file with random content, and returns that. */
  byte[] write(String name, int bytes) throws IOException {
    byte[] content = new byte[bytes];
    new Random(name.hashCode() + bytes).nextBytes(content);
    try (BlockDevice file = root.createDevice(name, bytes)) {
      file.write(0, ByteBuffer.wrap(content));
      file.flush();
    }
    return content;
  }

  /** The paths of all files on a disk, below the pool's directory. */
  List<String> files(String path) throws IOException {
    Directory top = mounts.openPoolDirectory(path).orElseThrow();
    List<String> files =
        new ArrayList<>(top.list().stream().filter(name -> !name.equals("shards")).toList());
    if (top.exists("shards"))
      for (String folder : top.child("shards").list())
        for (String name : top.child("shards").child(folder).list())
          files.add("shards/%s/%s".formatted(folder, name));
    return files;
  }

  List<String> shards(String path) throws IOException {
    return files(path).stream().filter(file -> file.startsWith("shards/")).toList();
  }

  void corrupt(String path, String file, long offset) {
    mounts.disk(path).flipBit(MemoryPoolMounts.DIRECTORY + "/" + file, offset, 3);
  }

  /** Scrubs the whole pool. Returns the sums. */
  public Pool.ScrubStepResult scrub() throws IOException {
    Pool.ScrubStepResult sum =
        new Pool.ScrubStepResult(Optional.of(Pool.ScrubCursor.START), 0, 0, 0, 0);
    while (sum.next().isPresent()) {
      Pool.ScrubStepResult step = pool.scrubStep(sum.next().get());
      sum =
          new Pool.ScrubStepResult(
              step.next(),
              sum.readBytes() + step.readBytes(),
              sum.fileBytes() + step.fileBytes(),
              sum.repairedUnits() + step.repairedUnits(),
              sum.lostStripes() + step.lostStripes());
    }
    return sum;
  }

  @Override
  public void close() throws IOException {
    try {
      if (pool != null) pool.close();
    } catch (ProcessDiedError alreadyDead) {
      // The test has killed it.
    }
    mounts.disks().forEach(MemoryDisk::killProcess);
    if (time != null) time.killProcess();
  }

  private final class FastEnv extends ForwardingEnv {
    FastEnv() {
      super(Env.system());
    }

    @Override
    public void sleep(Duration duration) throws InterruptedException {
      delegate.sleep(duration.dividedBy(HASTE));
    }

    /** Disk timeouts keep their length, or a busy host would make healthy disks look hung. */
    @Override
    public WakeSignal newSignal() {
      if (isCalledByPeriodicTask())
        return new AdjustedTimeoutSignal(delegate.newSignal(), pause -> pause.dividedBy(HASTE));
      return new AdjustedTimeoutSignal(
          delegate.newSignal(), atMost -> impatient ? atMost.dividedBy(10) : atMost);
    }

    private static boolean isCalledByPeriodicTask() {
      return StackWalker.getInstance(StackWalker.Option.RETAIN_CLASS_REFERENCE)
          .walk(frames ->
              frames
                  .map(StackWalker.StackFrame::getDeclaringClass)
                  .dropWhile(Env.class::isAssignableFrom)
                  .limit(1)
                  .anyMatch(PeriodicTask.class::equals));
    }
  }
}
