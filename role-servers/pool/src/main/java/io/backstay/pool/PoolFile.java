package io.backstay.pool;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An open file of the pool, shared by all its handles.
 *
 * <p><b>Small files.</b> A file that is only appended to lives in its {@link Inode} until it
 * outgrows that. Everything else is striped over a {@link ShardSet}.
 *
 * <p><b>The committed end.</b> The inode records how many stripes the file had at its last flush.
 * Later stripes count as zero after a crash, so they are written straight to the disks, and a torn
 * one does no harm. Earlier stripes are changed only through the {@link OverwriteJournal}.
 *
 * <p><b>Pending stripes.</b> Overwrites and partial stripes are gathered in memory until there are
 * enough of them, or until a flush. So a process crash may lose unflushed writes, as a power loss
 * may.
 *
 * <p><b>Locking.</b> Reads, and writes of whole uncommitted stripes, share the lock. Everything
 * else is exclusive.
 */
final class PoolFile {
  /** When all files together have this much pending, each writer settles its own at once. */
  private static final long PENDING_BYTES_MAX = 6 << 20;

  private static final Logger LOG = LoggerFactory.getLogger(PoolFile.class);

  private enum ReadOutcome {
    CLEAN,
    /** The data is right, but a unit needs repair. */
    RECOVERED,
    LOST
  }

  /** Work under the file's lock. */
  interface LockedAction<T> {
    T run() throws IOException;
  }

  final long id;

  private final PoolNamespace tree;
  private final PoolContext context;
  private final int stripeBytes;
  private final ReadWriteLock lock = new ReentrantReadWriteLock(true);
  private final TreeMap<Long, byte[]> pending = new TreeMap<>();
  private volatile long sizeBytes;
  private byte[] content;
  private volatile Optional<ShardSet> striped;
  private long committedStripes;
  private final AtomicLong overwriteCount = new AtomicLong();
  private Inode.Health health;
  private Inode saved;

  PoolFile(long id, Inode inode, PoolNamespace tree, PoolContext context) {
    this.id = id;
    this.tree = tree;
    this.context = context;
    this.stripeBytes = context.batches().stripeBytes();
    this.sizeBytes = inode.sizeBytes();
    this.content = inode.content().toArray();
    this.striped =
        inode.isSmall() ? Optional.empty() : Optional.of(new ShardSet(id, inode, context.disks()));
    this.committedStripes = inode.stripes();
    this.health = inode.health();
    this.saved = inode;
  }

  long sizeBytes() {
    return sizeBytes;
  }

  /** Empty for a small file. */
  Optional<ShardSet> shards() {
    return striped;
  }

  <T> T withWriteLock(LockedAction<T> work) throws IOException {
    return withLock(lock.writeLock(), work);
  }

  private <T> T withReadLock(LockedAction<T> work) throws IOException {
    return withLock(lock.readLock(), work);
  }

  private <T> T withLock(Lock held, LockedAction<T> work) throws IOException {
    held.lock();
    try {
      context.disks().requireRunning();
      return work.run();
    } finally {
      held.unlock();
    }
  }

  /** Fills the buffer. Repairs the bad units that it meets. */
  void read(long offset, ByteBuffer into) throws IOException {
    for (long at = offset; into.hasRemaining(); ) {
      long from = at;
      long stripe = at / stripeBytes;
      int count =
          context
              .batches()
              .stripesInNextBatch(stripe, Math.ceilDiv(at + into.remaining(), stripeBytes));
      int length = (int) Math.min(into.remaining(), (stripe + count) * stripeBytes - at);
      ByteBuffer part = into.slice(into.position(), length);
      if (withReadLock(() -> readBatch(from, part.clear())) != ReadOutcome.CLEAN)
        withWriteLock(() -> repairAndRead(from, part.clear()));
      into.position(into.position() + length);
      at += length;
    }
  }

  private ReadOutcome readBatch(long offset, ByteBuffer into) throws IOException {
    if (striped.isEmpty()) {
      if (offset + into.remaining() > content.length)
        throw new IOException("the file was truncated");
      into.put(content, (int) offset, into.remaining());
      return ReadOutcome.CLEAN;
    }
    ShardSet shards = striped.get();
    long first = offset / stripeBytes;
    long end = Math.ceilDiv(offset + into.remaining(), stripeBytes);
    int stored = Math.clamp(shards.stripeCount() - first, 0, (int) (end - first));
    int staleBefore = shards.staleMask();
    return context
        .batches()
        .withBatch(
            first,
            batch -> {
              int[] chosen = stored == 0 ? new int[0] : shards.read(batch, stored);
              boolean clean = shards.staleMask() == staleBefore;
              for (int slot = 0; into.hasRemaining(); slot++) {
                int start = slot == 0 ? (int) (offset % stripeBytes) : 0;
                int length = Math.min(into.remaining(), stripeBytes - start);
                ByteBuffer part = into.slice(into.position(), length);
                into.position(into.position() + length);
                if (pending.containsKey(first + slot))
                  part.put(pending.get(first + slot), start, length);
                else if (slot >= stored) StripeUnitBuffer.zero(part);
                else if (chosen[slot] == 0) return ReadOutcome.LOST;
                else batch.get(slot, start, part);
                if (slot < stored)
                  clean &= (batch.tried & shards.presentMask() & ~staleBefore & ~chosen[slot]) == 0;
              }
              return clean ? ReadOutcome.CLEAN : ReadOutcome.RECOVERED;
            });
  }

  private ReadOutcome repairAndRead(long offset, ByteBuffer into) throws IOException {
    long first = offset / stripeBytes;
    long end = Math.ceilDiv(offset + into.remaining(), stripeBytes);
    ShardChecker check = ShardChecker.forRepair(this, context);
    try {
      check.checkStripes(first, end);
      check.finish();
    } catch (IOException e) {
      LOG.warn("file {} could not be repaired at {}: {}", Shard.name(id), offset, e.getMessage());
    }
    ReadOutcome reading = readBatch(offset, into);
    if (reading != ReadOutcome.LOST) return reading;
    ShardSet shards = striped.orElseThrow();
    shards.requireEnoughShards(shards.presentMask());
    throw new IOException(
        "too few intact shards are left for the data at offset %d; see: backstay disk status"
            .formatted(offset));
  }

  /** Writes the buffer, which must lie within the file. */
  void write(long offset, ByteBuffer from) throws IOException {
    if (striped.isEmpty()) withWriteLock(this::ensureStriped);
    for (long at = offset; from.hasRemaining(); ) {
      long stripe = at / stripeBytes;
      int start = (int) (at % stripeBytes);
      int whole = start > 0 ? 0 : from.remaining() / stripeBytes;
      int count = context.batches().stripesInNextBatch(stripe, stripe + whole);
      int length = count * stripeBytes;
      ByteBuffer rest = from.slice();
      if (count == 0 || !withReadLock(() -> writeUncommitted(stripe, count, rest))) {
        length = Math.min(from.remaining(), stripeBytes - start);
        ByteBuffer part = from.slice(from.position(), length);
        withWriteLock(() -> pendingStripe(stripe, start, part.remaining()).put(part));
      }
      from.position(from.position() + length);
      at += length;
    }
  }

  /** Turns a small file into a striped one. The inode changes only at the next flush. */
  private ShardSet ensureStriped() throws IOException {
    if (striped.isPresent()) return striped.get();
    striped = Optional.of(new ShardSet(id, tree.chooseDisks(id, sizeBytes), context.disks()));
    for (int at = 0; at < content.length; at += stripeBytes) {
      pending.put((long) at / stripeBytes, Arrays.copyOfRange(content, at, at + stripeBytes));
      context.pendingBytes().addAndGet(stripeBytes);
    }
    content = new byte[0];
    return striped.get();
  }

  /** Returns false, and writes nothing, if the stripes are committed or pending. */
  private boolean writeUncommitted(long stripe, int count, ByteBuffer from) throws IOException {
    if (stripe < committedStripes || !pending.subMap(stripe, stripe + count).isEmpty())
      return false;
    return context
        .batches()
        .withBatch(
            stripe,
            batch -> {
              for (int slot = 0; slot < count; slot++) batch.put(slot, from);
              return writeUncommitted(batch, count);
            });
  }

  private boolean writeUncommitted(StripeBatch batch, int count) throws IOException {
    ShardSet shards = striped.orElseThrow();
    shards.requireEnoughShards(shards.presentMask());
    batch.encode(count, id, context.writeNumbers().getAsLong());
    ShardSet.WriteOutcome outcome = shards.write(batch, count);
    if (outcome.full() != 0) {
      // A later flush may commit these stripes, so they must not stay half written.
      for (int slot = 0; slot < count; slot++)
        shards.clear(batch.stripes[slot], batch.stripes[slot] + 1);
      throw outcome.noSpace().orElseThrow();
    }
    shards.requireEnoughShards(outcome.done());
    return true;
  }

  /** A part of a stripe in memory, which the caller is about to change. */
  private ByteBuffer pendingStripe(long stripe, int start, int length) throws IOException {
    if (!pending.containsKey(stripe)) {
      if (pending.size() >= context.overwrites().maxStripesPerBatch()
          || context.pendingBytes().get() >= PENDING_BYTES_MAX) writePending();
      byte[] bytes = new byte[stripeBytes];
      if (length < stripeBytes && stripe < striped.orElseThrow().stripeCount())
        read(stripe * stripeBytes, ByteBuffer.wrap(bytes));
      pending.put(stripe, bytes);
      context.pendingBytes().addAndGet(stripeBytes);
    }
    return ByteBuffer.wrap(pending.get(stripe), start, length);
  }

  /** Writes the pending stripes to the disks. What fails stays pending. */
  private void writePending() throws IOException {
    while (!pending.isEmpty()) {
      boolean committed = pending.firstKey() < committedStripes;
      List<Map.Entry<Long, byte[]>> next =
          (committed ? pending.headMap(committedStripes) : pending)
              .entrySet().stream()
                  .limit(
                      committed
                          ? context.overwrites().maxStripesPerBatch()
                          : context.batches().slots())
                  .map(Map.Entry::copyOf)
                  .toList();
      if (committed)
        context.overwrites().overwrite(striped.orElseThrow(), next, this::commitStaleMarks);
      else
        context
            .batches()
            .withBatch(
                0,
                batch -> {
                  batch.fill(next);
                  return writeUncommitted(batch, next.size());
                });
      dropPending(0, next.getLast().getKey() + 1);
      if (committed) recordOverwrite();
    }
  }

  private void recordOverwrite() {
    overwriteCount.incrementAndGet();
    if (health == Inode.Health.DAMAGED) health = Inode.Health.RECHECK;
  }

  /** Counts the changes that may have replaced a lost stripe. */
  long overwriteCount() {
    return overwriteCount.get();
  }

  private void dropPending(long from, long to) {
    Map<Long, byte[]> dropped = pending.subMap(from, to);
    context.pendingBytes().addAndGet(-(long) dropped.size() * stripeBytes);
    dropped.clear();
  }

  /** Zeroes a range within the file, and frees its whole stripes. */
  void zero(long offset, long lengthBytes) throws IOException {
    withWriteLock(() -> {
      ShardSet shards = ensureStriped();
      long end = offset + lengthBytes;
      long from = Math.ceilDiv(offset, stripeBytes);
      // The bytes beyond the end of the file are always zero.
      long to = end == sizeBytes ? Math.ceilDiv(end, stripeBytes) : end / stripeBytes;
      zeroInStripe(offset, Math.min(end, from * stripeBytes));
      if (from <= to) zeroInStripe(to * stripeBytes, end);
      if (from >= to) return shards;
      dropPending(from, to);
      long stored = Math.min(to, shards.stripeCount());
      if (shards.nextDataStripe(from) >= stored) return shards;
      if (from < committedStripes)
        context.overwrites().zero(shards, from, stored, this::commitStaleMarks);
      else shards.markStale(shards.clear(from, stored).full());
      recordOverwrite();
      return shards;
    });
  }

  private void zeroInStripe(long from, long to) throws IOException {
    long stripe = from / stripeBytes;
    if (from < to && (stripe < striped.orElseThrow().stripeCount() || pending.containsKey(stripe)))
      StripeUnitBuffer.zero(pendingStripe(stripe, (int) (from % stripeBytes), (int) (to - from)));
  }

  /**
   * Implements {@link io.backstay.platform.BlockDevice#nextDataOffset}, with the precision of a
   * group of stripes.
   */
  long nextData(long offset) throws IOException {
    return withReadLock(() -> {
      if (striped.isEmpty()) return offset;
      long first = offset / stripeBytes;
      long stored = striped.get().nextDataStripe(first);
      long next = Objects.requireNonNullElse(pending.ceilingKey(first), Long.MAX_VALUE);
      if (stored < striped.get().stripeCount()) next = Math.min(next, stored);
      return next == Long.MAX_VALUE ? sizeBytes : Math.clamp(next * stripeBytes, offset, sizeBytes);
    });
  }

  /** Extends the file with zeroes, or truncates it. */
  void resize(long newSizeBytes) throws IOException {
    withWriteLock(() -> {
      if (striped.isEmpty() && newSizeBytes <= Inode.SMALL_BYTES_MAX)
        content = Arrays.copyOf(content, (int) newSizeBytes);
      else if (striped.isEmpty()) ensureStriped();
      else if (newSizeBytes < sizeBytes) zero(newSizeBytes, sizeBytes - newSizeBytes);
      return sizeBytes = newSizeBytes;
    });
  }

  void append(ByteBuffer from) throws IOException {
    withWriteLock(() -> {
      long offset = sizeBytes;
      resize(offset + from.remaining());
      if (striped.isEmpty()) from.get(content, (int) offset, from.remaining());
      else write(offset, from);
      return from;
    });
  }

  /**
   * Makes the data durable, and only then records the new size and committed end. That record is
   * durable after {@link MirroredMetadataStore#commit}.
   */
  void persist() throws IOException {
    withWriteLock(() -> {
      if (striped.isEmpty()) return save(Inode.small(content));
      writePending();
      striped.get().flush();
      committedStripes = striped.get().stripeCount();
      return save(inode(sizeBytes, committedStripes));
    });
  }

  private Inode inode(long size, long stripes) {
    ShardSet shards = striped.orElseThrow();
    return Inode.striped(size, stripes, shards.diskIds(), shards.staleMask(), health);
  }

  /** Returns whether anything has changed. */
  private boolean save(Inode inode) throws IOException {
    if (inode.equals(saved)) return false;
    tree.saveInode(id, inode);
    saved = inode;
    return true;
  }

  /** Records the shards' disks, stale marks and health. Returns whether they have changed. */
  boolean saveShardState() throws IOException {
    return withWriteLock(() -> !saved.isSmall() && save(inode(saved.sizeBytes(), saved.stripes())));
  }

  void commitStaleMarks() throws IOException {
    // Also without a change: an earlier one may have been saved but not committed.
    saveShardState();
    if (saved.stale() != 0) context.names().commit();
  }

  /** Call this only under the exclusive lock. */
  void setHealth(Inode.Health now) {
    health = now;
  }

  /** After the last handle has been closed. */
  void close() {
    dropPending(0, Long.MAX_VALUE);
    striped.ifPresent(ShardSet::close);
  }
}
