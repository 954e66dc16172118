package io.backstay.pool;

import io.backstay.model.PoolFileCheckReport;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.CRC32C;

/**
 * Reads all shards of a striped file, compares each unit with what the others say it must be, and
 * optionally rewrites the bad ones and reads them back. Reads, scrub and rebuild all repair this
 * way. A stripe that cannot be decoded keeps every unit that it has.
 */
final class ShardChecker {
  private enum VerifyOrRepair {
    VERIFY,
    REPAIR
  }

  /** What was found at one position. */
  private static final class ShardStats {
    private final CRC32C checksums = new CRC32C();
    private long bad;
    private long repaired;
    private String firstFault = "";
  }

  private final PoolFile file;
  private final ShardSet shards;
  private final PoolContext context;
  private final VerifyOrRepair orRepair;
  private final List<ShardStats> tallies;
  private final long overwritesBefore;

  /** Positions that were absent or unreadable in some step. */
  private int unseen;

  private long lostStripes;
  private long readBytes;

  private ShardChecker(PoolFile file, PoolContext context, VerifyOrRepair orRepair) {
    this.file = file;
    this.shards = file.shards().orElseThrow();
    this.context = context;
    this.orRepair = orRepair;
    this.overwritesBefore = file.overwriteCount();
    this.tallies =
        Stream.generate(ShardStats::new).limit(context.disks().scheme().shardCount()).toList();
  }

  static ShardChecker forVerify(PoolFile file, PoolContext context) {
    return new ShardChecker(file, context, VerifyOrRepair.VERIFY);
  }

  static ShardChecker forRepair(PoolFile file, PoolContext context) {
    return new ShardChecker(file, context, VerifyOrRepair.REPAIR);
  }

  long readBytes() {
    return readBytes;
  }

  long lostStripes() {
    return lostStripes;
  }

  long repairedUnits() {
    return tallies.stream().mapToLong(shardStats -> shardStats.repaired).sum();
  }

  /** Checks the whole file, letting other users in between the steps. */
  void checkAll(Pool.CheckProgressListener listener) throws IOException, InterruptedException {
    long doneBytes = 0;
    for (OptionalLong at = OptionalLong.of(0); at.isPresent(); ) {
      long readBefore = readBytes;
      at = checkNextBatch(at.getAsLong());
      long reached = Math.max(doneBytes, offsetOf(at));
      listener.onProgress(readBytes - readBefore, reached - doneBytes);
      doneBytes = reached;
    }
  }

  /** The offset in the file of the stripe that {@link #checkNextBatch} has returned. */
  long offsetOf(OptionalLong stripe) {
    if (stripe.isEmpty()) return file.sizeBytes();
    return Math.min(file.sizeBytes(), stripe.getAsLong() * context.batches().stripeBytes());
  }

  /** Checks one batch, skipping holes first. Returns the next stripe; empty at the end. */
  OptionalLong checkNextBatch(long from) throws IOException {
    return file.withWriteLock(() -> {
      if (from == 0) shards.closeForReopen();
      // The first batch is read even if it is a hole, to see that every shard exists.
      long stripe = from > 0 && from % Shard.GROUP_UNITS == 0 ? shards.nextDataStripe(from) : from;
      long next = stripe + context.batches().stripesInNextBatch(stripe, Long.MAX_VALUE);
      checkStripes(stripe, next);
      return next < shards.stripeCount() ? OptionalLong.of(next) : OptionalLong.empty();
    });
  }

  /** Checks stripes of one batch. Call this only under the file's exclusive lock. */
  void checkStripes(long from, long to) throws IOException {
    unseen |= shards.allMask() & ~shards.presentMask();
    long count = Math.min(to, shards.stripeCount()) - from;
    if (count > 0) context.batches().withBatch(from, batch -> check(batch, (int) count));
  }

  private StripeBatch check(StripeBatch batch, int count) throws IOException {
    shards.loadUncached(batch, count, shards.shardsAt(shards.presentMask()));
    int present = shards.presentMask();
    int[] chosen = shards.choosePositions(batch, count);
    batch.decode(chosen, shards.allMask());
    BitSet[] bad = Stream.generate(BitSet::new).limit(tallies.size()).toArray(BitSet[]::new);
    BitSet written = new BitSet();
    for (int slot = 0; slot < count; slot++) {
      if (chosen[slot] == 0) markLost(batch, slot, bad);
      else compare(batch, slot, chosen[slot], present, bad);
      if (chosen[slot] == 0 || batch.writeNumber(slot, chosen[slot]) != StripeUnitBuffer.HOLE)
        written.set(slot);
    }
    readBytes +=
        (long) written.cardinality() * Integer.bitCount(batch.loaded) * StripeUnitBuffer.BYTES;
    unseen |= shards.allMask() & ~present;
    if (orRepair == VerifyOrRepair.VERIFY) return batch;
    List<Shard> faulty =
        shards.shardsAt(present).stream().filter(shard -> !bad[shard.position].isEmpty()).toList();
    for (Shard shard : rewrite(batch, count, faulty, shard -> bad[shard.position]))
      tallies.get(shard.position).repaired +=
          bad[shard.position].stream().filter(slot -> chosen[slot] != 0).count();
    if (IntStream.of(chosen).anyMatch(units -> units == 0))
      shards.copies().forEach(shards::dropCopy);
    if (!written.isEmpty()) rewrite(batch, count, shards.copies(), shard -> written);
    return batch;
  }

  /** Gives each position the tag that it should have, and notes where the disk has another. */
  private void compare(StripeBatch batch, int slot, int chosen, int present, BitSet[] bad) {
    long number = batch.writeNumber(slot, chosen);
    int sources = StripeBatch.lowestPositions(chosen, context.disks().scheme().data());
    for (int position = 0; position < bad.length; position++) {
      StripeUnitBuffer units = batch.units(position);
      long foundNumber = units.writeNumbers[slot];
      int foundChecksum = units.checksums[slot];
      int actual = units.actualChecksums[slot];
      if ((sources >> position & 1) == 0)
        units.seal(slot, file.id, position, batch.stripes[slot], number);
      if ((present >> position & 1) == 0) continue;
      int checksum = units.checksums[slot];
      tallies.get(position).checksums.update(ByteBuffer.allocate(4).putInt(0, checksum));
      if ((chosen >> position & 1) != 0 && foundChecksum == checksum) continue;
      bad[position].set(slot);
      if ((batch.loaded >> position & 1) == 0 || foundNumber == StripeUnitBuffer.INVALID)
        recordFault(position, batch.stripes[slot], "cannot be read");
      else if (foundNumber != number)
        recordFault(position, batch.stripes[slot], "is missing or outdated");
      else
        recordFault(
            position,
            batch.stripes[slot],
            mismatch(checksum, actual == checksum ? foundChecksum : actual));
    }
  }

  private static String mismatch(int expected, int found) {
    return "is corrupt (expected CRC32C %08x, found %08x)".formatted(expected, found);
  }

  /** A rebuilt shard must not pass a lost stripe off as a hole, so it gets an invalid tag there. */
  private void markLost(StripeBatch batch, int slot, BitSet[] bad) {
    lostStripes++;
    for (int position : StripeBatch.positions(batch.loaded)) {
      StripeUnitBuffer units = batch.units(position);
      if (units.writeNumbers[slot] == StripeUnitBuffer.INVALID)
        recordFault(position, batch.stripes[slot], "cannot be read");
      else if (!units.intact[slot])
        recordFault(
            position,
            batch.stripes[slot],
            mismatch(units.checksums[slot], units.actualChecksums[slot]));
      else if (units.writeNumbers[slot] == StripeUnitBuffer.HOLE
          && (shards.staleMask() >> position & 1) != 0) {
        recordFault(position, batch.stripes[slot], "is missing or outdated");
        units.writeNumbers[slot] = StripeUnitBuffer.INVALID;
        StripeUnitBuffer.zero(units.slice(slot, 1));
        bad[position].set(slot);
      }
    }
  }

  private void recordFault(int position, long stripe, String detail) {
    ShardStats shardStats = tallies.get(position);
    if (shardStats.bad++ > 0) return;
    shardStats.firstFault = "unit %d %s".formatted(stripe, detail);
    if ((shards.staleMask() >> position & 1) == 0 && orRepair == VerifyOrRepair.REPAIR)
      shards
          .shards()
          .get(position)
          .disk
          .recordError("shard %s: %s".formatted(Shard.name(file.id), shardStats.firstFault));
  }

  /** Writes units and reads them back. Returns the shards on which that succeeded. */
  private List<Shard> rewrite(
      StripeBatch batch, int count, List<Shard> targets, Function<Shard, BitSet> slots)
      throws IOException {
    if (targets.isEmpty()) return targets;
    Map<Shard, int[]> expected = new HashMap<>();
    for (Shard shard : targets) expected.put(shard, batch.units(shard.position).checksums.clone());
    ShardSet.WriteOutcome outcome = shards.write(batch, targets, shard -> slots.apply(shard)::get);
    shards.markStale(outcome.full());
    if (outcome.noSpace().isPresent()) throw outcome.noSpace().get();
    shards.loadUncached(batch, count, targets);
    List<Shard> verified = new ArrayList<>();
    for (Shard shard : targets) {
      StripeUnitBuffer units = batch.units(shard.position);
      IntPredicate isValid =
          slot ->
              units.checksums[slot] == expected.get(shard)[slot]
                  && (units.intact[slot]
                      || (lostStripes > 0 && units.writeNumbers[slot] == StripeUnitBuffer.INVALID));
      if ((batch.loaded >> shard.position & 1) != 0
          && slots.apply(shard).stream().allMatch(isValid)) verified.add(shard);
      else {
        shard.disk.recordError("a repaired shard could not be read back");
        shards.invalidate(shard);
        shards.copies().stream()
            .filter(copy -> copy.position == shard.position)
            .forEach(shards::invalidate);
      }
    }
    return verified;
  }

  /** Makes the repairs of a partial check durable, and records any loss. */
  void finish() throws IOException {
    file.withWriteLock(() -> {
      if (orRepair == VerifyOrRepair.REPAIR) shards.flush();
      if (lostStripes > 0) file.setHealth(healthAfterLoss());
      return file.saveShardState();
    });
  }

  /**
   * Ends a repair of the whole file: its shards become current, and its copies replace them.
   *
   * @return the shards that were replaced
   */
  List<Shard> finishRebuild() throws IOException {
    return file.withWriteLock(() -> {
      shards.flush();
      // A lost stripe may come back with an absent disk, and the rebuilt shards will then lack it.
      if (lostStripes == 0 || unseen == 0) shards.endRebuild(shards.allMask() & ~unseen);
      file.setHealth(lostStripes > 0 ? healthAfterLoss() : Inode.Health.FINE);
      List<Shard> replaced = new ArrayList<>();
      for (Shard copy : shards.copies()) {
        replaced.add(shards.promoteCopy(copy));
        unseen &= ~(1 << copy.position);
        ShardStats shardStats = tallies.get(copy.position);
        shardStats.repaired = shardStats.bad = Math.max(1, shardStats.bad);
        shardStats.firstFault = "moved from " + replaced.getLast().disk.path;
      }
      file.saveShardState();
      return replaced;
    });
  }

  private Inode.Health healthAfterLoss() {
    return file.overwriteCount() == overwritesBefore ? Inode.Health.DAMAGED : Inode.Health.RECHECK;
  }

  PoolFileCheckReport report(String path) {
    List<PoolFileCheckReport.Shard> lines = new ArrayList<>();
    for (Shard shard : shards.shards()) {
      ShardStats shardStats = tallies.get(shard.position);
      boolean isMissing = (unseen >> shard.position & 1) != 0;
      PoolFileCheckReport.ShardState state =
          shardStats.bad == 0
              ? PoolFileCheckReport.ShardState.OK
              : shardStats.repaired == shardStats.bad
                  ? PoolFileCheckReport.ShardState.REPAIRED
                  : PoolFileCheckReport.ShardState.CORRUPT;
      lines.add(
          new PoolFileCheckReport.Shard(
              shard.position,
              shard.disk.path,
              isMissing ? PoolFileCheckReport.ShardState.MISSING : state,
              shardStats.bad,
              (int) shardStats.checksums.getValue(),
              isMissing ? shard.disk.detail : shardStats.firstFault));
    }
    return new PoolFileCheckReport(path, file.sizeBytes(), lines, lostStripes);
  }
}
