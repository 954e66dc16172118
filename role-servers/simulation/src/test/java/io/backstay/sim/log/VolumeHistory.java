package io.backstay.sim.log;

import io.backstay.sim.InvariantViolation;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.LongSupplier;

/**
 * The requests to a volume, and the possible data of each sector.
 *
 * <p><b>Bytes.</b> Each written sector gets data that identifies the change and the sector, so its
 * origin is always known. Zeroes may come from any discard.
 *
 * <p><b>Moments.</b> The log has one order. So after a crash, a volume has the data of one moment,
 * counted in changed sectors. Each sector's content shows which moments are possible for it. There
 * must be a moment that fits all sectors, and it must not be earlier than the promised one
 * (invariants 1 and 2).
 */
public final class VolumeHistory {
  public static final int SECTOR_BYTES = 512;
  private static final long GOLDEN = 0x9e3779b97f4a7c15L;

  /** A range of moments, including both ends. */
  public record MomentRange(long first, long last) {}

  /** A read request. It must return all writes that were acknowledged before it. */
  record PendingRead(int from, int to, int[] seen) {}

  private final long[] base;
  private final LongSupplier clock;
  private final Set<Integer> sizesAsked = new HashSet<>();
  private final IncarnationHistory incarnationHistory = new IncarnationHistory();
  private final List<List<SectorChange>> since = new ArrayList<>();
  private final BitSet touched = new BitSet();
  private final List<SectorChange> all = new ArrayList<>();
  private int sectors;
  private long numbers;
  private long begin;
  private long now;
  private long acknowledged;
  private long durable;

  public VolumeHistory(int sectors, LongSupplier clock) {
    this(sectors, sectors, clock);
  }

  /** For a volume that may grow. */
  VolumeHistory(int sectors, int sectorsMax, LongSupplier clock) {
    this.base = new long[sectorsMax];
    this.sectors = sectors;
    this.clock = clock;
    for (int i = 0; i < sectorsMax; i++) since.add(new ArrayList<>(0));
  }

  /** The current number of sectors. */
  public int sectors() {
    return sectors;
  }

  /** The number of sectors in an image. Sectors past the volume's current end are zero. */
  int sectorsMax() {
    return base.length;
  }

  // ---- its size (rule L9)

  /** Called when the volume may have this size from now on. */
  void onResizeRequested(long bytes) {
    sizesAsked.add((int) (bytes / SECTOR_BYTES));
  }

  /** Called when a client sees this size, which must then persist. */
  void onSizeObserved(long bytes) {
    int found = (int) (bytes / SECTOR_BYTES);
    if (found < sectors || found > sectors && !sizesAsked.contains(found))
      throw new InvariantViolation(
          "L9",
          "%d sectors, there were %d, asked for were %s".formatted(found, sectors, sizesAsked));
    sectors = found;
  }

  // ---- requests and answers

  SectorChange write(int from, int to) {
    return add(new SectorChange(++numbers, from, to, false, now, clock.getAsLong()));
  }

  SectorChange discard(int from, int to) {
    return add(new SectorChange(++numbers, from, to, true, now, clock.getAsLong()));
  }

  SectorChange add(SectorChange change) {
    for (int s = change.from; s < change.to; s++) since.get(s).add(change);
    touched.set(change.from, change.to);
    all.add(change);
    now = change.endMoment();
    return change;
  }

  /** Fills the buffer with the data of a write. */
  static void fill(SectorChange change, ByteBuffer into) {
    for (int s = change.from; s < change.to; s++) fill(change.number, s, into);
  }

  /** Fills the buffer with one sector of the write with this number. */
  public static void fill(long number, int sector, ByteBuffer into) {
    into.putLong(number);
    for (int i = 1; i < SECTOR_BYTES / Long.BYTES; i++) into.putLong(word(number, sector, i));
  }

  private static long word(long number, int sector, int index) {
    long mixed = (number * 0x2545f4914f6cdd1dL ^ sector) + index * GOLDEN;
    return (mixed ^ mixed >>> 29) * GOLDEN;
  }

  void acknowledged(SectorChange change, boolean durably) {
    change.acknowledged = true;
    change.acknowledgedNanos = clock.getAsLong();
    acknowledged = Math.max(acknowledged, change.endMoment());
    if (durably) durable = Math.max(durable, change.endMoment());
  }

  /** The moment after all requests so far. */
  public long latestMoment() {
    return now;
  }

  /** The argument for {@link #onFlushed} when the flush that starts now is acknowledged. */
  public long acknowledgedMoment() {
    return acknowledged;
  }

  public void onFlushed(long flushing) {
    durable = Math.max(durable, flushing);
  }

  // ---- reads while the volume is served

  PendingRead beginRead(int from, int to) {
    int[] seen = new int[to - from];
    for (int s = from; s < to; s++) seen[s - from] = newestAcknowledged(s);
    return new PendingRead(from, to, seen);
  }

  /** Index of a sector's newest acknowledged change; -1 if there is none. */
  private int newestAcknowledged(int sector) {
    List<SectorChange> changes = since.get(sector);
    int i = changes.size() - 1;
    while (i >= 0 && !changes.get(i).acknowledged) i--;
    return i;
  }

  void checkRead(PendingRead reading, ByteBuffer bytes) {
    for (int s = reading.from; s < reading.to; s++) {
      long found = writeNumberIn(bytes, s - reading.from, s);
      if (!mayBeSeen(s, reading.seen[s - reading.from], found))
        throw new InvariantViolation(
            "1",
            "a read of sector %d has %s, asked for were %s, acknowledged up to number %d of these"
                .formatted(s, describe(found), since.get(s), reading.seen[s - reading.from] + 1));
    }
  }

  private boolean mayBeSeen(int sector, int acknowledgedIndex, long found) {
    List<SectorChange> changes = since.get(sector);
    for (int i = Math.max(0, acknowledgedIndex); i < changes.size(); i++) {
      if (changes.get(i).expectedNumber() == found) return true;
    }
    return acknowledgedIndex < 0 && base[sector] == found;
  }

  /** Called when the export reports these sectors of a block status request as zero. */
  void checkZero(PendingRead request, int from, int to) {
    for (int s = from; s < to; s++) {
      if (!mayBeSeen(s, request.seen[s - request.from], 0))
        throw new InvariantViolation(
            "1", "sector %d is called zero, it has %s".formatted(s, since.get(s)));
    }
  }

  /**
   * Checks a record of the log: written data, in the order of the requests.
   *
   * @param after moment of the previous record
   * @return moment of this record
   */
  long checkLogRecord(long after, int from, ByteBuffer bytes) {
    long moment = after;
    for (int i = 0; i < bytes.remaining() / SECTOR_BYTES; i++) {
      long found = writeNumberIn(bytes, i, from + i);
      if (found == 0) continue;
      SectorChange change = all.get((int) found - 1);
      if (change.momentAt(from + i) <= moment || change.lost)
        throw new InvariantViolation(
            "2",
            "the log has %s, sector %d, after moment %d; lost: %s"
                .formatted(change, from + i, moment, change.lost));
      moment = change.momentAt(from + i);
    }
    return moment;
  }

  // ---- the log, record by record

  /** The moments at which the log may continue after this one. */
  Set<Long> continuations(long moment) {
    return incarnationHistory.continuations(moment);
  }

  /**
   * The moment after a record of the log, if this is the next record after the given moment.
   *
   * @param bytes empty for a discard
   */
  OptionalLong momentAfter(long moment, int from, int to, Optional<ByteBuffer> bytes) {
    Optional<SectorChange> next = changeAt(moment);
    if (next.isEmpty()) return OptionalLong.empty();
    SectorChange change = next.get();
    boolean here = from == change.from + moment - change.before && to <= change.to;
    if (!here || bytes.isEmpty() && !change.zero) return OptionalLong.empty();
    for (int s = from; bytes.isPresent() && s < to; s++) {
      if (writeNumberIn(bytes.get(), s - from, s) != change.expectedNumber())
        return OptionalLong.empty();
    }
    return OptionalLong.of(moment + to - from);
  }

  /** The change that follows this moment. */
  private Optional<SectorChange> changeAt(long moment) {
    int index = indexAt(moment);
    return index < all.size() ? Optional.of(all.get(index)) : Optional.empty();
  }

  private int indexAt(long moment) {
    int low = 0;
    int high = all.size();
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (all.get(middle).endMoment() <= moment) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The volume's data at a moment. */
  long[] imageAt(long moment) {
    Optional<IncarnationHistory.Incarnation> past = incarnationHistory.incarnationAt(moment);
    long from = past.map(IncarnationHistory.Incarnation::begin).orElse(begin);
    long[] image = past.map(IncarnationHistory.Incarnation::base).orElse(base).clone();
    Optional<SectorChange> first = changeAt(from);
    if (first.isEmpty()) return image;
    for (int i = all.indexOf(first.get()); i < all.size() && all.get(i).before < moment; i++) {
      SectorChange change = all.get(i);
      long end = Math.min(change.to, change.from + moment - change.before);
      Arrays.fill(image, change.from, (int) end, change.expectedNumber());
    }
    return image;
  }

  /**
   * The moments in this range at which the volume had this image. Changes that were lost in a crash
   * do not count.
   */
  public List<MomentRange> momentsOf(long[] image, long first, long last) {
    ImageMatcher imageMatcher = new ImageMatcher(image, first, last);
    for (IncarnationHistory.Incarnation incarnation :
        incarnationHistory.incarnationsBetween(first, last))
      imageMatcher.scan(incarnation, all.listIterator(indexAt(incarnation.begin())));
    if (begin <= last)
      imageMatcher.scan(
          new IncarnationHistory.Incarnation(begin, base, begin, now, now),
          all.listIterator(indexAt(begin)));
    return imageMatcher.matches();
  }

  /** The differences between this image and the volume at a moment, in readable form. */
  public String differences(long[] image, long moment) {
    long[] was = imageAt(moment);
    List<String> some = new ArrayList<>();
    for (int s = 0; s < was.length && some.size() < 6; s++)
      if (was[s] != image[s])
        some.add("%d: %s, was %s".formatted(s, describe(image[s]), describe(was[s])));
    return "differences to moment %d in sectors %s".formatted(moment, some);
  }

  List<SectorChange> changes() {
    return all;
  }

  /**
   * Whether the changes before this moment may be older than this time, and those after it newer.
   */
  public boolean matchesTime(long moment, long nanos) {
    Optional<SectorChange> next = changeAt(moment);
    if (next.isPresent() && next.get().acknowledgedNanos < nanos) return false;
    Optional<SectorChange> last = moment == 0 ? Optional.empty() : changeAt(moment - 1);
    return last.isEmpty() || last.get().askedNanos <= nanos;
  }

  // ---- data after a crash

  /** After a process crash, all acknowledged writes must be present. */
  public void checkAfterCrash(ByteBuffer volume) {
    collapse(volume, Math.max(acknowledged, durable), "acknowledged");
  }

  /** After a power loss, all flushed writes must be present. */
  public void checkAfterPowerLoss(ByteBuffer volume) {
    collapse(volume, durable, "flushed");
  }

  private void collapse(ByteBuffer volume, long floor, String promise) {
    long[] found = new long[base.length];
    List<MomentRange> possible = List.of(new MomentRange(Math.max(floor, begin), now));
    for (int s = 0; s < sectors; s++) {
      found[s] = writeNumberIn(volume, s, s);
      if (!touched.get(s)) {
        if (found[s] != base[s])
          throw new InvariantViolation(
              "2",
              "sector %d has %s, it had %s".formatted(s, describe(found[s]), describe(base[s])));
        continue;
      }
      List<MomentRange> here = extents(s, found[s]);
      if (intersection(here, List.of(new MomentRange(Math.max(floor, begin), now))).isEmpty())
        throw new InvariantViolation(
            here.isEmpty() ? "2" : "1",
            "sector %d has %s after %s; asked for were %s; %s are those that end by moment %d"
                .formatted(s, describe(found[s]), describe(base[s]), moments(s), promise, floor));
      possible = intersection(possible, here);
      if (possible.isEmpty())
        throw new InvariantViolation(
            "2",
            "the volume fits no single moment: sector %d has %s, requested were %s"
                .formatted(s, describe(found[s]), moments(s)));
    }
    long latest = possible.getLast().last;
    for (SectorChange change : all) change.onCrash(possible.getFirst().first, latest);
    incarnationHistory.recordExit(begin, base.clone(), Math.max(floor, begin), latest, now);
    System.arraycopy(found, 0, base, 0, found.length);
    touched.stream().forEach(s -> since.get(s).clear());
    touched.clear();
    begin = now;
    acknowledged = now;
    durable = now;
  }

  private List<MomentRange> extents(int sector, long found) {
    List<SectorChange> changes = since.get(sector);
    List<MomentRange> some = new ArrayList<>(1);
    if (base[sector] == found)
      some.add(new MomentRange(begin, changes.getFirst().momentAt(sector) - 1));
    for (int i = 0; i < changes.size(); i++) {
      SectorChange change = changes.get(i);
      if (change.expectedNumber() != found) continue;
      long last = i + 1 < changes.size() ? changes.get(i + 1).momentAt(sector) - 1 : now;
      some.add(new MomentRange(change.momentAt(sector), last));
    }
    return some;
  }

  private static List<MomentRange> intersection(List<MomentRange> some, List<MomentRange> others) {
    List<MomentRange> both = new ArrayList<>();
    for (MomentRange extent : some) {
      for (MomentRange other : others) {
        long first = Math.max(extent.first, other.first);
        long last = Math.min(extent.last, other.last);
        if (first <= last) both.add(new MomentRange(first, last));
      }
    }
    return both;
  }

  private String moments(int sector) {
    return since.get(sector).stream()
        .map(change -> change + " at moment " + change.momentAt(sector))
        .toList()
        .toString();
  }

  private static String describe(long found) {
    return found == 0 ? "zeroes" : "write " + found;
  }

  /** Number of the write whose data is there; 0 for zeroes. */
  public static long writeNumberIn(ByteBuffer bytes, int index, int sector) {
    int at = index * SECTOR_BYTES;
    long number = bytes.getLong(at);
    for (int i = 1; i < SECTOR_BYTES / Long.BYTES; i++) {
      long expected = number == 0 ? 0 : word(number, sector, i);
      if (bytes.getLong(at + i * Long.BYTES) != expected) {
        byte[] sectorBytes = new byte[SECTOR_BYTES];
        bytes.get(at, sectorBytes);
        throw new InvariantViolation(
            "2",
            "sector %d has data that were not written there; they begin like write %d: %s"
                .formatted(sector, number, Arrays.toString(Arrays.copyOf(sectorBytes, 24))));
      }
    }
    return number;
  }
}
