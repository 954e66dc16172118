package io.backstay.pool;

import io.backstay.model.ObjectReport;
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
final class FileCheck {
  private enum Mode {
    VERIFY,
    REPAIR
  }

  /** What was found at one position. */
  private static final class Tally {
    private final CRC32C checksums = new CRC32C();
    private long bad;
    private long repaired;
    private String firstFault = "";
  }

  private final PoolFile file;
  private final ShardSet shards;
  private final PoolParts parts;
  private final Mode mode;
  private final List<Tally> tallies;
  private final long overwritesBefore;

  /** Positions that were absent or unreadable in some step. */
  private int unseen;

  private long lostStripes;
  private long readBytes;

  private FileCheck(PoolFile file, PoolParts parts, Mode mode) {
    this.file = file;
    this.shards = file.shards().orElseThrow();
    this.parts = parts;
    this.mode = mode;
    this.overwritesBefore = file.overwrites();
    this.tallies = Stream.generate(Tally::new).limit(parts.disks().scheme().shards()).toList();
  }

  static FileCheck verifying(PoolFile file, PoolParts parts) {
    return new FileCheck(file, parts, Mode.VERIFY);
  }

  static FileCheck repairing(PoolFile file, PoolParts parts) {
    return new FileCheck(file, parts, Mode.REPAIR);
  }

  long readBytes() {
    return readBytes;
  }

  long lostStripes() {
    return lostStripes;
  }

  long repairedUnits() {
    return tallies.stream().mapToLong(tally -> tally.repaired).sum();
  }

  /** Checks the whole file, letting other users in between the steps. */
  void all(Pool.Pace pace) throws IOException, InterruptedException {
    long doneBytes = 0;
    for (OptionalLong at = OptionalLong.of(0); at.isPresent(); ) {
      long readBefore = readBytes;
      at = step(at.getAsLong());
      long reached = Math.max(doneBytes, offsetOf(at));
      pace.step(readBytes - readBefore, reached - doneBytes);
      doneBytes = reached;
    }
  }

  /** The offset in the file of the stripe that {@link #step} has returned. */
  long offsetOf(OptionalLong stripe) {
    if (stripe.isEmpty()) return file.sizeBytes();
    return Math.min(file.sizeBytes(), stripe.getAsLong() * parts.batches().stripeBytes());
  }

  /** Checks one batch, skipping holes first. Returns the next stripe; empty at the end. */
  OptionalLong step(long from) throws IOException {
    return file.exclusively(() -> {
      if (from == 0) shards.reopen();
      // The first batch is read even if it is a hole, to see that every shard exists.
      long stripe = from > 0 && from % Shard.GROUP_UNITS == 0 ? shards.nextStripe(from) : from;
      long next = stripe + parts.batches().count(stripe, Long.MAX_VALUE);
      stripes(stripe, next);
      return next < shards.stripes() ? OptionalLong.of(next) : OptionalLong.empty();
    });
  }

  /** Checks stripes of one batch. Call this only under the file's exclusive lock. */
  void stripes(long from, long to) throws IOException {
    unseen |= shards.all() & ~shards.present();
    long count = Math.min(to, shards.stripes()) - from;
    if (count > 0) parts.batches().lend(from, batch -> check(batch, (int) count));
  }

  private Batch check(Batch batch, int count) throws IOException {
    shards.loadAfresh(batch, count, shards.at(shards.present()));
    int present = shards.present();
    int[] chosen = shards.choose(batch, count);
    batch.decode(chosen, shards.all());
    BitSet[] bad = Stream.generate(BitSet::new).limit(tallies.size()).toArray(BitSet[]::new);
    BitSet written = new BitSet();
    for (int slot = 0; slot < count; slot++) {
      if (chosen[slot] == 0) markLost(batch, slot, bad);
      else compare(batch, slot, chosen[slot], present, bad);
      if (chosen[slot] == 0 || batch.number(slot, chosen[slot]) != Units.HOLE) written.set(slot);
    }
    readBytes += (long) written.cardinality() * Integer.bitCount(batch.loaded) * Units.BYTES;
    unseen |= shards.all() & ~present;
    if (mode == Mode.VERIFY) return batch;
    List<Shard> faulty =
        shards.at(present).stream().filter(shard -> !bad[shard.position].isEmpty()).toList();
    for (Shard shard : rewrite(batch, count, faulty, shard -> bad[shard.position]))
      tallies.get(shard.position).repaired +=
          bad[shard.position].stream().filter(slot -> chosen[slot] != 0).count();
    if (IntStream.of(chosen).anyMatch(units -> units == 0))
      shards.copies().forEach(shards::dropCopy);
    if (!written.isEmpty()) rewrite(batch, count, shards.copies(), shard -> written);
    return batch;
  }

  /** Gives each position the tag that it should have, and notes where the disk has another. */
  private void compare(Batch batch, int slot, int chosen, int present, BitSet[] bad) {
    long number = batch.number(slot, chosen);
    int sources = Batch.first(chosen, parts.disks().scheme().data());
    for (int position = 0; position < bad.length; position++) {
      Units units = batch.units(position);
      long foundNumber = units.numbers[slot];
      int foundChecksum = units.checksums[slot];
      int actual = units.actual[slot];
      if ((sources >> position & 1) == 0)
        units.seal(slot, file.id, position, batch.stripes[slot], number);
      if ((present >> position & 1) == 0) continue;
      int checksum = units.checksums[slot];
      tallies.get(position).checksums.update(ByteBuffer.allocate(4).putInt(0, checksum));
      if ((chosen >> position & 1) != 0 && foundChecksum == checksum) continue;
      bad[position].set(slot);
      if ((batch.loaded >> position & 1) == 0 || foundNumber == Units.INVALID)
        fault(position, batch.stripes[slot], "cannot be read");
      else if (foundNumber != number)
        fault(position, batch.stripes[slot], "is missing or outdated");
      else
        fault(
            position,
            batch.stripes[slot],
            mismatch(checksum, actual == checksum ? foundChecksum : actual));
    }
  }

  private static String mismatch(int expected, int found) {
    return "is corrupt (expected CRC32C %08x, found %08x)".formatted(expected, found);
  }

  /** A rebuilt shard must not pass a lost stripe off as a hole, so it gets an invalid tag there. */
  private void markLost(Batch batch, int slot, BitSet[] bad) {
    lostStripes++;
    for (int position : Batch.positions(batch.loaded)) {
      Units units = batch.units(position);
      if (units.numbers[slot] == Units.INVALID)
        fault(position, batch.stripes[slot], "cannot be read");
      else if (!units.intact[slot])
        fault(position, batch.stripes[slot], mismatch(units.checksums[slot], units.actual[slot]));
      else if (units.numbers[slot] == Units.HOLE && (shards.stale() >> position & 1) != 0) {
        fault(position, batch.stripes[slot], "is missing or outdated");
        units.numbers[slot] = Units.INVALID;
        Units.zero(units.slice(slot, 1));
        bad[position].set(slot);
      }
    }
  }

  private void fault(int position, long stripe, String how) {
    Tally tally = tallies.get(position);
    if (tally.bad++ > 0) return;
    tally.firstFault = "unit %d %s".formatted(stripe, how);
    if ((shards.stale() >> position & 1) == 0 && mode == Mode.REPAIR)
      shards
          .shards()
          .get(position)
          .disk
          .countError("shard %s: %s".formatted(Shard.name(file.id), tally.firstFault));
  }

  /** Writes units and reads them back. Returns the shards on which that succeeded. */
  private List<Shard> rewrite(
      Batch batch, int count, List<Shard> targets, Function<Shard, BitSet> slots)
      throws IOException {
    if (targets.isEmpty()) return targets;
    Map<Shard, int[]> expected = new HashMap<>();
    for (Shard shard : targets) expected.put(shard, batch.units(shard.position).checksums.clone());
    ShardSet.Outcome outcome = shards.write(batch, targets, shard -> slots.apply(shard)::get);
    shards.markStale(outcome.full());
    if (outcome.noSpace().isPresent()) throw outcome.noSpace().get();
    shards.loadAfresh(batch, count, targets);
    List<Shard> verified = new ArrayList<>();
    for (Shard shard : targets) {
      Units units = batch.units(shard.position);
      IntPredicate isRight =
          slot ->
              units.checksums[slot] == expected.get(shard)[slot]
                  && (units.intact[slot]
                      || (lostStripes > 0 && units.numbers[slot] == Units.INVALID));
      if ((batch.loaded >> shard.position & 1) != 0
          && slots.apply(shard).stream().allMatch(isRight)) verified.add(shard);
      else {
        shard.disk.countError("a repaired shard could not be read back");
        shards.lose(shard);
        shards.copies().stream()
            .filter(copy -> copy.position == shard.position)
            .forEach(shards::lose);
      }
    }
    return verified;
  }

  /** Makes the repairs of a partial check durable, and records any loss. */
  void conclude() throws IOException {
    file.exclusively(() -> {
      if (mode == Mode.REPAIR) shards.flush();
      if (lostStripes > 0) file.setHealth(damaged());
      return file.saveMarks();
    });
  }

  /**
   * Ends a repair of the whole file: its shards become current, and its copies replace them.
   *
   * @return the shards that were replaced
   */
  List<Shard> concludeRebuild() throws IOException {
    return file.exclusively(() -> {
      shards.flush();
      // A lost stripe may come back with an absent disk, and the rebuilt shards will then lack it.
      if (lostStripes == 0 || unseen == 0) shards.endRebuild(shards.all() & ~unseen);
      file.setHealth(lostStripes > 0 ? damaged() : Inode.Health.FINE);
      List<Shard> replaced = new ArrayList<>();
      for (Shard copy : shards.copies()) {
        replaced.add(shards.adopt(copy));
        unseen &= ~(1 << copy.position);
        Tally tally = tallies.get(copy.position);
        tally.repaired = tally.bad = Math.max(1, tally.bad);
        tally.firstFault = "moved from " + replaced.getLast().disk.path;
      }
      file.saveMarks();
      return replaced;
    });
  }

  private Inode.Health damaged() {
    return file.overwrites() == overwritesBefore ? Inode.Health.DAMAGED : Inode.Health.RECHECK;
  }

  ObjectReport report(String path) {
    List<ObjectReport.Shard> lines = new ArrayList<>();
    for (Shard shard : shards.shards()) {
      Tally tally = tallies.get(shard.position);
      boolean isMissing = (unseen >> shard.position & 1) != 0;
      ObjectReport.State state =
          tally.bad == 0
              ? ObjectReport.State.OK
              : tally.repaired == tally.bad
                  ? ObjectReport.State.REPAIRED
                  : ObjectReport.State.CORRUPT;
      lines.add(
          new ObjectReport.Shard(
              shard.position,
              shard.disk.path,
              isMissing ? ObjectReport.State.MISSING : state,
              tally.bad,
              (int) tally.checksums.getValue(),
              isMissing ? shard.disk.detail : tally.firstFault));
    }
    return new ObjectReport(path, file.sizeBytes(), lines, lostStripes);
  }
}
