package io.backstay.pool;

import io.backstay.model.ErasureScheme;
import io.backstay.platform.ErasureCode;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * Several stripes in memory, each in a slot, with all their positions. Sets of positions are bit
 * masks. Used by one thread, and by the disk jobs that it waits for.
 */
final class StripeBatch {
  private final ErasureScheme scheme;
  private final ErasureCode code;
  private final StripeUnitBuffer[] units;

  /** The stripe in each slot. */
  final long[] stripes;

  /** The positions that were to be read. */
  int tried;

  /** The positions that have been read. */
  int loaded;

  StripeBatch(ErasureScheme scheme, ErasureCode code, int slots) {
    this.scheme = scheme;
    this.code = code;
    this.units = new StripeUnitBuffer[scheme.shardCount()];
    this.stripes = new long[slots];
    Arrays.setAll(units, position -> new StripeUnitBuffer(slots));
  }

  static int[] positions(int mask) {
    return IntStream.range(0, Integer.SIZE).filter(bit -> (mask >> bit & 1) != 0).toArray();
  }

  static int maskOfFirst(int positions) {
    return (1 << positions) - 1;
  }

  /** The lowest positions of a mask; at most {@code count}. */
  static int lowestPositions(int mask, int count) {
    int rest = mask;
    for (int i = 0; i < count; i++) rest &= rest - 1;
    return mask & ~rest;
  }

  /** Assigns consecutive stripes to the slots. */
  void begin(long stripe) {
    Arrays.setAll(stripes, slot -> stripe + slot);
    tried = 0;
    loaded = 0;
  }

  StripeUnitBuffer units(int position) {
    return units[position];
  }

  /** Replaces memory that a hanging disk may still read or write. */
  void abandonBuffers(int position) {
    units[position] = units[position].copy();
  }

  /** Copies a stripe's data in. Advances the buffer. */
  void put(int slot, ByteBuffer stripe) {
    for (int position = 0; position < scheme.data(); position++) {
      units[position].bytes.put(
          slot * StripeUnitBuffer.BYTES, stripe, stripe.position(), StripeUnitBuffer.BYTES);
      stripe.position(stripe.position() + StripeUnitBuffer.BYTES);
    }
  }

  /** Copies whole stripes into the first slots. */
  void fill(List<Map.Entry<Long, byte[]>> data) {
    for (int slot = 0; slot < data.size(); slot++) {
      stripes[slot] = data.get(slot).getKey();
      put(slot, ByteBuffer.wrap(data.get(slot).getValue()));
    }
  }

  /** Copies a slot's data out, from an offset in the stripe until the buffer is full. */
  void get(int slot, int offset, ByteBuffer into) {
    for (int at = offset; into.hasRemaining(); ) {
      int length = Math.min(into.remaining(), StripeUnitBuffer.BYTES - at % StripeUnitBuffer.BYTES);
      into.put(
          units[at / StripeUnitBuffer.BYTES].bytes.slice(
              slot * StripeUnitBuffer.BYTES + at % StripeUnitBuffer.BYTES, length));
      at += length;
    }
  }

  /** Computes the parity and the tags of the first slots, as one new write. */
  void encode(int count, long file, long number) {
    int data = maskOfFirst(scheme.data());
    compute(data, maskOfFirst(scheme.shardCount()) & ~data, 0, count);
    for (int position = 0; position < units.length; position++)
      for (int slot = 0; slot < count; slot++)
        units[position].seal(slot, file, position, stripes[slot], number);
  }

  /** The loaded positions whose unit is intact and belongs to this write. */
  int intactPositions(int slot, long number) {
    int mask = 0;
    for (int position = 0; position < units.length; position++)
      if (units[position].intact[slot] && units[position].writeNumbers[slot] == number)
        mask |= 1 << position;
    return mask & loaded;
  }

  /**
   * Finds the units that make up a stripe: those of the newest write that has enough intact ones. A
   * stale shard may supply units, but only the others say which writes count.
   *
   * @return their positions; 0 if the stripe cannot be decoded
   */
  int choosePositions(int slot, int stale) {
    int chosen = 0;
    long newest = StripeUnitBuffer.INVALID;
    int written = 0;
    for (int position = 0; position < units.length; position++) {
      if (((loaded & ~stale) >> position & 1) == 0) continue;
      long number = units[position].writeNumbers[slot];
      if (number != StripeUnitBuffer.HOLE) written++;
      if (number <= newest || !units[position].intact[slot]) continue;
      int agreeing = intactPositions(slot, number);
      if (Integer.bitCount(agreeing) < scheme.data()) continue;
      chosen = agreeing;
      newest = number;
    }
    // A lost tag looks like a hole. So a hole counts only if at most one shard disagrees.
    return newest == StripeUnitBuffer.HOLE && written > 1 ? 0 : chosen;
  }

  /** The write number of the units that {@link #choosePositions} has returned. */
  long writeNumber(int slot, int chosen) {
    return units[Integer.numberOfTrailingZeros(chosen)].writeNumbers[slot];
  }

  /**
   * Computes the wanted positions of each slot from its first k chosen ones. Leaves the tags.
   *
   * @param chosen by slot; slots with 0 are skipped
   */
  void decode(int[] chosen, int wanted) {
    for (int slot = 0, end; slot < chosen.length; slot = end) {
      for (end = slot + 1; end < chosen.length && chosen[end] == chosen[slot]; ) end++;
      int sources = lowestPositions(chosen[slot], scheme.data());
      if (sources != 0) compute(sources, wanted & ~sources, slot, end - slot);
    }
  }

  private void compute(int sources, int targets, int slot, int count) {
    if (targets == 0) return;
    ByteBuffer[] shards =
        Arrays.stream(units).map(buffer -> buffer.bytes).toArray(ByteBuffer[]::new);
    code.computeShards(
        shards,
        positions(sources),
        positions(targets),
        slot * StripeUnitBuffer.BYTES,
        count * StripeUnitBuffer.BYTES);
  }
}
