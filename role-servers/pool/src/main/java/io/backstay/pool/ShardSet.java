package io.backstay.pool;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.NoSpaceException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntConsumer;
import java.util.function.IntPredicate;
import java.util.stream.Stream;

/**
 * The shards of one open file. A position becomes <em>stale</em> when it misses a write; it still
 * receives later writes, and a {@link ShardChecker} makes it current again. Sets of positions are
 * bit masks. The file's lock orders the calls: reads and writes of different stripes may overlap.
 */
final class ShardSet {
  /** Work on a prepared shard, in its disk's lane. */
  interface ShardWrite {
    void run(BlockDevice open, ByteBuffer scratch) throws IOException;
  }

  /** Where a change was made, and where it met a full disk. */
  record WriteOutcome(int done, int full, Optional<NoSpaceException> noSpace) {}

  private record ShardCall(Shard shard, DiskSet.IoCall call) {}

  final long file;

  private final DiskSet disks;
  private final List<Shard> shards = new CopyOnWriteArrayList<>();

  /** Shards that are being filled on another disk. They receive all writes, but are never read. */
  private final List<Shard> copies = new CopyOnWriteArrayList<>();

  private final AtomicLong stripeCount;
  private final AtomicInteger staleMask;
  private final AtomicInteger missed = new AtomicInteger();

  ShardSet(long file, Inode inode, DiskSet disks) {
    this.file = file;
    this.disks = disks;
    this.stripeCount = new AtomicLong(inode.stripes());
    this.staleMask = new AtomicInteger(inode.stale());
    for (int disk : inode.disks()) shards.add(shard(shards.size(), disks.get(disk)));
  }

  private Shard shard(int position, PoolDisk disk) {
    return new Shard(disks.label(), file, position, disk);
  }

  /** By position. */
  List<Shard> shards() {
    return List.copyOf(shards);
  }

  List<Shard> copies() {
    return List.copyOf(copies);
  }

  List<Integer> diskIds() {
    return shards.stream().map(shard -> shard.disk.id).toList();
  }

  /** The stripes from this one on have never been written. */
  long stripeCount() {
    return stripeCount.get();
  }

  int allMask() {
    return StripeBatch.maskOfFirst(shards.size());
  }

  int presentMask() {
    int mask = 0;
    for (Shard shard : shards) if (shard.disk.isPresent()) mask |= 1 << shard.position;
    return mask;
  }

  int staleMask() {
    return staleMask.get();
  }

  void markStale(int positions) {
    staleMask.updateAndGet(before -> before | positions);
    missed.updateAndGet(before -> before | positions);
  }

  /** Begins a pass that makes every unit current. */
  void beginRebuild() {
    missed.set(0);
  }

  /** Ends that pass. Positions that missed a write meanwhile stay stale. */
  void endRebuild(int rebuilt) {
    staleMask.updateAndGet(before -> before & ~(rebuilt & ~missed.get()));
  }

  void requireEnoughShards(int positions) throws IOException {
    if (Integer.bitCount(positions) < disks.scheme().data())
      throw new IOException(
          "only %d of the file's %d shards are available, but %d are needed; see: backstay disk status"
              .formatted(Integer.bitCount(positions), shards.size(), disks.scheme().data()));
  }

  /**
   * Reads and decodes the data of the batch's first stripes. Reads only as many shards as prove the
   * result: k, and more than could have missed a write.
   *
   * @return by slot, see {@link StripeBatch#choosePositions}
   */
  int[] read(StripeBatch batch, int count) throws IOException {
    int needed = Math.max(disks.scheme().data(), disks.scheme().parity() + 1);
    int wanted = StripeBatch.lowestPositions(presentMask() & ~staleMask(), needed);
    load(batch, count, wanted);
    int[] chosen = choosePositions(batch, count);
    boolean complete = batch.loaded == wanted && (wanted & staleMask()) == 0;
    if (!complete || Arrays.stream(chosen).anyMatch(units -> units == 0 || units != wanted)) {
      load(batch, count, presentMask() & ~wanted);
      chosen = choosePositions(batch, count);
    }
    batch.decode(chosen, StripeBatch.maskOfFirst(disks.scheme().data()));
    return chosen;
  }

  int[] choosePositions(StripeBatch batch, int count) {
    int[] chosen = new int[count];
    Arrays.setAll(chosen, slot -> batch.choosePositions(slot, staleMask()));
    return chosen;
  }

  private void load(StripeBatch batch, int count, int positions) throws IOException {
    load(batch, count, shardsAt(positions), shard -> {});
  }

  /** Reads shards or copies from the disks themselves, without relying on remembered tags. */
  void loadUncached(StripeBatch batch, int count, List<Shard> from) throws IOException {
    load(batch, count, from, Shard::invalidateTags);
  }

  private void load(StripeBatch batch, int count, List<Shard> from, Consumer<Shard> before)
      throws IOException {
    long stripe = batch.stripes[0];
    DiskSet.IoBatch io = disks.newIoBatch();
    List<ShardCall> calls = new ArrayList<>();
    for (Shard shard : from) {
      StripeUnitBuffer units = batch.units(shard.position);
      DiskSet.DiskTask diskTask =
          (handle, scratch) -> {
            before.accept(shard);
            shard.read(handle, scratch, stripe, count, units);
          };
      calls.add(new ShardCall(shard, io.read(shard.disk, diskTask)));
    }
    try {
      io.await();
    } finally {
      for (ShardCall call : calls) {
        int bit = 1 << call.shard().position;
        batch.tried |= bit;
        batch.loaded = call.call().succeeded() ? batch.loaded | bit : batch.loaded & ~bit;
        if (call.call().isAbandoned()) batch.abandonBuffers(call.shard().position);
        recordIncomplete(call.shard());
      }
    }
  }

  /** The shards at these positions. */
  List<Shard> shardsAt(int positions) {
    return shards.stream().filter(shard -> (positions >> shard.position & 1) != 0).toList();
  }

  private void recordIncomplete(Shard shard) {
    if (!shard.wasIncomplete()) return;
    if (shards.contains(shard) && (staleMask() >> shard.position & 1) == 0)
      shard.disk.recordError("shard %s is missing or incomplete".formatted(Shard.name(file)));
    invalidate(shard);
  }

  /** A shard becomes stale; a copy is dropped. */
  void invalidate(Shard shard) {
    if (shards.contains(shard)) markStale(1 << shard.position);
    else dropCopy(shard);
  }

  /** Every shard and every copy. */
  List<Shard> shardsAndCopies() {
    return Stream.concat(shards.stream(), copies.stream()).toList();
  }

  /** Writes the first slots of an encoded batch. */
  WriteOutcome write(StripeBatch batch, int count) throws IOException {
    WriteOutcome outcome = write(batch, shardsAndCopies(), shard -> slot -> slot < count);
    if (outcome.full() == 0) stripeCount.accumulateAndGet(batch.stripes[count - 1] + 1, Math::max);
    return outcome;
  }

  /** Writes, to each of these shards, the slots that are selected for it. */
  WriteOutcome write(
      StripeBatch batch, List<Shard> targets, Function<Shard, IntPredicate> selection)
      throws IOException {
    long[] at = batch.stripes.clone();
    return change(
        targets,
        batch::abandonBuffers,
        shard -> {
          StripeUnitBuffer units = batch.units(shard.position);
          IntPredicate selected = selection.apply(shard);
          return (open, scratch) -> {
            for (int slot = 0, end; slot < at.length; slot = end) {
              end = slot + 1;
              if (!selected.test(slot)) continue;
              while (end < at.length && selected.test(end) && continues(at[end - 1], at[end]))
                end++;
              shard.write(open, scratch, at[slot], units, slot, end - slot);
            }
          };
        });
  }

  private static boolean continues(long stripe, long next) {
    return next == stripe + 1 && next % Shard.GROUP_UNITS != 0;
  }

  /** Turns stripes into holes. */
  WriteOutcome clear(long from, long to) throws IOException {
    return change(
        shardsAndCopies(),
        position -> {},
        shard -> (open, scratch) -> shard.clear(open, scratch, from, to));
  }

  /** Creates the files of these shards if they are missing. */
  WriteOutcome createMissingFiles(List<Shard> targets) throws IOException {
    return change(targets, position -> {}, shard -> (open, scratch) -> {});
  }

  private WriteOutcome change(
      List<Shard> targets, IntConsumer abandon, Function<Shard, ShardWrite> changes)
      throws IOException {
    long end = stripeCount();
    return run(
        targets,
        abandon,
        shard -> {
          ShardWrite shardWrite = changes.apply(shard);
          return (handle, scratch) ->
              shardWrite.run(shard.openForWrite(handle, scratch, end), scratch);
        });
  }

  /** Makes all writes durable. A shard on which that fails becomes stale. */
  void flush() throws IOException {
    List<Shard> written = shardsAndCopies().stream().filter(Shard::isUnflushed).toList();
    if (written.isEmpty()) return;
    markStale(
        run(written, position -> {}, shard -> (handle, scratch) -> shard.flush(handle)).full());
    requireEnoughShards(presentMask());
  }

  /** A shard that fails becomes stale, unless its disk is merely full. A copy is dropped. */
  private WriteOutcome run(
      List<Shard> targets, IntConsumer abandon, Function<Shard, DiskSet.DiskTask> work)
      throws IOException {
    DiskSet.IoBatch io = disks.newIoBatch();
    List<ShardCall> calls = new ArrayList<>();
    for (Shard shard : targets)
      calls.add(
          new ShardCall(
              shard,
              shard.disk.isPresent()
                  ? io.write(shard.disk, work.apply(shard))
                  : DiskSet.IoCall.SKIPPED));
    Optional<NoSpaceException> noSpace = Optional.empty();
    try {
      io.await();
    } catch (NoSpaceException e) {
      noSpace = Optional.of(e);
    }
    int done = 0;
    int full = 0;
    for (ShardCall call : calls) {
      int bit = shards.contains(call.shard()) ? 1 << call.shard().position : 0;
      if (call.call().isAbandoned()) abandon.accept(call.shard().position);
      if (call.call().succeeded()) done |= bit;
      else if (call.call().isDiskFull() && bit != 0) full |= bit;
      else invalidate(call.shard());
      recordIncomplete(call.shard());
    }
    return new WriteOutcome(done, full, noSpace);
  }

  /**
   * The first stripe from this one on that may not be a hole; {@link #stripeCount} if there is
   * none.
   */
  long nextDataStripe(long stripe) throws IOException {
    if (stripe >= stripeCount()) return stripeCount();
    AtomicLong next = new AtomicLong(stripeCount());
    DiskSet.IoBatch io = disks.newIoBatch();
    List<DiskSet.IoCall> calls = new ArrayList<>();
    for (Shard shard : shardsAt(presentMask()))
      calls.add(
          io.read(
              shard.disk,
              (handle, scratch) ->
                  next.accumulateAndGet(shard.nextDataStripe(handle, stripe), Math::min)));
    io.await();
    boolean known =
        (presentMask() & ~staleMask()) != 0 && calls.stream().allMatch(DiskSet.IoCall::succeeded);
    return known ? next.get() : stripe;
  }

  /** Gives a position whose disk is gone for good a new, empty shard. */
  void reassign(int position, PoolDisk disk) {
    shards.set(position, shard(position, disk)).closeAsync();
    markStale(1 << position);
  }

  /** Starts a copy of a position on another disk. It begins empty. */
  void beginShardMove(int position, PoolDisk disk) throws IOException {
    Shard copy = shard(position, disk);
    copies.add(copy);
    run(
        List.of(copy),
        ignored -> {},
        shard -> (handle, scratch) -> copy.openForWrite(handle, scratch, 0));
  }

  /** Puts a complete, durable copy in the place of its shard, and returns that. */
  Shard promoteCopy(Shard copy) {
    Shard former = shards.set(copy.position, copy);
    copies.remove(copy);
    staleMask.updateAndGet(before -> before & ~(1 << copy.position));
    former.closeAsync();
    return former;
  }

  void dropCopy(Shard copy) {
    copies.remove(copy);
    copy.closeAsync();
  }

  /** Closes the shards on disks that are no longer used, so that they can be unmounted. */
  void closeAbsent() {
    for (Shard shard : shardsAndCopies()) if (!shard.disk.isPresent()) shard.closeAsync();
  }

  /** Closes the shards, and waits, so that the next read sees whether they still exist. */
  void closeForReopen() throws IOException {
    DiskSet.IoBatch io = disks.newIoBatch();
    for (Shard shard : shardsAt(presentMask()))
      io.read(shard.disk, (handle, scratch) -> shard.close());
    io.await();
  }

  void close() {
    shardsAndCopies().forEach(Shard::closeAsync);
  }
}
