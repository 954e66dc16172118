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
record Extent(long at, int sectors, int rank, Content content) {
  static final int BYTES = 48;
  private static final int ZEROES = 1;
  private static final int PAYLOAD = 2;

  sealed interface Content {}

  /** A range that was zeroed or discarded. Both read as zeroes (rule L7). */
  record Zeroes() implements Content {}

  /**
   * Part of a record's data.
   *
   * @param skip number of payload sectors before this part
   */
  record Piece(Payload payload, int skip) implements Content {}

  /** The data of one record, as stored in the wdiff. */
  record Payload(
      long position, int storedBytes, int checksum, Compression.Type compression, int sectors) {}

  Extent {
    boolean inside =
        !(content instanceof Piece(Payload payload, int skip))
            || skip >= 0 && skip + (long) sectors <= payload.sectors;
    if (at < 0 || sectors <= 0 || rank < 0 || !inside)
      throw new IllegalArgumentException(
          "%d sectors at %d of diff %d: %s".formatted(sectors, at, rank, content));
  }

  long end() {
    return at + sectors;
  }

  /** The part of this extent within {@code [from, to)}. The range must overlap the extent. */
  Extent within(long from, long to) {
    long begin = Math.max(from, at);
    int length = (int) (Math.min(to, end()) - begin);
    if (begin == at && length == sectors) return this;
    return new Extent(
        begin,
        length,
        rank,
        switch (content) {
          case Zeroes zeroes -> zeroes;
          case Piece(Payload payload, int skip) -> new Piece(payload, skip + (int) (begin - at));
        });
  }

  /** A copy whose rank is shifted as if {@code diffs} diffs were prepended. */
  Extent after(int diffs) {
    return diffs == 0 ? this : new Extent(at, sectors, rank + diffs, content);
  }

  /** Joins the two extents if {@code next} continues this extent's content. */
  Optional<Extent> with(Extent next) {
    long length = (long) sectors + next.sectors;
    if (next.at != end() || length > Integer.MAX_VALUE) return Optional.empty();
    boolean same =
        switch (content) {
          case Zeroes zeroes -> next.content instanceof Zeroes;
          case Piece(Payload payload, int skip) ->
              rank == next.rank
                  && next.content instanceof Piece(Payload other, int from)
                  && other.equals(payload)
                  && from == skip + sectors;
        };
    return same ? Optional.of(new Extent(at, (int) length, rank, content)) : Optional.empty();
  }

  void write(ByteBuffer out) {
    int begin = out.position();
    out.putLong(at).putInt(sectors).putInt(rank);
    switch (content) {
      case Zeroes zeroes -> out.putInt(ZEROES).putInt(0).putLong(0).putInt(0).putInt(0).putInt(0);
      case Piece(Payload payload, int skip) ->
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

  static long at(ByteBuffer in, int from) {
    return in.getLong(from);
  }

  static long end(ByteBuffer in, int from) {
    return at(in, from) + in.getInt(from + 8);
  }

  static Extent read(ByteBuffer in, int from) {
    int kind = in.getInt(from + 16);
    Content content =
        (kind & 0xff) == ZEROES
            ? new Zeroes()
            : new Piece(
                new Payload(
                    in.getLong(from + 24),
                    in.getInt(from + 32),
                    in.getInt(from + 36),
                    Compression.Type.values()[kind >>> 8],
                    in.getInt(from + 20)),
                in.getInt(from + 40));
    return new Extent(in.getLong(from), in.getInt(from + 8), in.getInt(from + 12), content);
  }
}
