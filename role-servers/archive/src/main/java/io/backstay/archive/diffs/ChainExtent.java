package io.backstay.archive.diffs;

import io.backstay.model.Compression;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * An extent of a volume in one diff of a chain. Positions and lengths are in sectors.
 *
 * <pre>
 *   off  size  in an {@link ExtentIndex}, 48 bytes
 *     0     8  first sector
 *     8     4  sectors
 *    12     4  rank of the diff among those of the index, from 0 for the oldest
 *    16     1  1: zeroes, all following fields are 0; 2: a payload
 *    17     1  compression of the payload, walb's number
 *    20     4  sectors of the whole payload
 *    24     8  position of the payload in its wdiff
 *    32     4  bytes of the payload as stored
 *    36     4  walb's checksum of the stored bytes
 *    40     4  sectors of the payload before the extent
 * </pre>
 *
 * @param rank position of the diff in the chain; newer diffs have higher ranks
 */
record ChainExtent(long offsetSectors, int sectors, int rank, Content content) {
  static final int BYTES = 48;
  private static final int ZEROES = 1;
  private static final int PAYLOAD = 2;

  sealed interface Content {}

  /** A range that was zeroed or discarded. Both read as zeroes. */
  record Zeroes() implements Content {}

  /**
   * Part of a record's data.
   *
   * @param skipSectors number of payload sectors before this part
   */
  record PayloadSlice(PayloadRef payload, int skipSectors) implements Content {}

  /** The data of one record, as stored in the wdiff. */
  record PayloadRef(
      long position, int storedBytes, int checksum, Compression.Type compression, int sectors) {}

  ChainExtent {
    boolean inside =
        !(content instanceof PayloadSlice(PayloadRef payload, int skip))
            || skip >= 0 && skip + (long) sectors <= payload.sectors;
    if (offsetSectors < 0 || sectors <= 0 || rank < 0 || !inside)
      throw new IllegalArgumentException(
          "%d sectors at %d of diff %d: %s".formatted(sectors, offsetSectors, rank, content));
  }

  long end() {
    return offsetSectors + sectors;
  }

  /** The part of this extent within {@code [from, to)}. The range must overlap the extent. */
  ChainExtent clip(long from, long to) {
    long begin = Math.max(from, offsetSectors);
    int length = (int) (Math.min(to, end()) - begin);
    if (begin == offsetSectors && length == sectors) return this;
    return new ChainExtent(
        begin,
        length,
        rank,
        switch (content) {
          case Zeroes zeroes -> zeroes;
          case PayloadSlice(PayloadRef payload, int skip) ->
              new PayloadSlice(payload, skip + (int) (begin - offsetSectors));
        });
  }

  /** A copy whose rank is shifted as if {@code diffs} diffs were prepended. */
  ChainExtent shiftRank(int diffs) {
    return diffs == 0 ? this : new ChainExtent(offsetSectors, sectors, rank + diffs, content);
  }

  /** Joins the two extents if {@code next} continues this extent's content. */
  Optional<ChainExtent> join(ChainExtent next) {
    long length = (long) sectors + next.sectors;
    if (next.offsetSectors != end() || length > Integer.MAX_VALUE) return Optional.empty();
    boolean same =
        switch (content) {
          case Zeroes zeroes -> next.content instanceof Zeroes;
          case PayloadSlice(PayloadRef payload, int skip) ->
              rank == next.rank
                  && next.content instanceof PayloadSlice(PayloadRef other, int from)
                  && other.equals(payload)
                  && from == skip + sectors;
        };
    return same
        ? Optional.of(new ChainExtent(offsetSectors, (int) length, rank, content))
        : Optional.empty();
  }

  void write(ByteBuffer out) {
    int begin = out.position();
    out.putLong(offsetSectors).putInt(sectors).putInt(rank);
    switch (content) {
      case Zeroes zeroes -> out.putInt(ZEROES).putInt(0).putLong(0).putInt(0).putInt(0).putInt(0);
      case PayloadSlice(PayloadRef payload, int skip) ->
          out.putInt(PAYLOAD | payload.compression.ordinal() << 8)
              .putInt(payload.sectors)
              .putLong(payload.position)
              .putInt(payload.storedBytes)
              .putInt(payload.checksum)
              .putInt(skip);
    }
    out.putInt(0);
    if (out.position() != begin + BYTES) throw new IllegalStateException("an extent's size");
  }

  static long offsetSectors(ByteBuffer in, int from) {
    return in.getLong(from);
  }

  static long end(ByteBuffer in, int from) {
    return offsetSectors(in, from) + in.getInt(from + 8);
  }

  static ChainExtent read(ByteBuffer in, int from) {
    int kind = in.getInt(from + 16);
    Content content =
        (kind & 0xff) == ZEROES
            ? new Zeroes()
            : new PayloadSlice(
                new PayloadRef(
                    in.getLong(from + 24),
                    in.getInt(from + 32),
                    in.getInt(from + 36),
                    Compression.Type.values()[kind >>> 8],
                    in.getInt(from + 20)),
                in.getInt(from + 40));
    return new ChainExtent(in.getLong(from), in.getInt(from + 8), in.getInt(from + 12), content);
  }
}
