package io.backstay.archive.images;

import io.backstay.model.Bytes;
import io.backstay.wire.Message.ImageChunk;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;

/**
 * A range of 1 MiB in a {@link SectionTable}. Its four frames are stored without gaps. A frame
 * contains only the listed pages, and is zstd unless it is exactly as long as they are. The other
 * pages of data blocks come from the base, or are zero if there is no base.
 *
 * <pre>
 *  off  size
 *    0     4  length of the range in bytes
 *    4     2  state: 0 stored, 1 not compressed yet, 2 lost
 *    6     2  bit i: block i holds data
 *    8     4  position of the first frame in the file, in units of 4096 bytes
 *   12    16  length of each frame in bytes
 *   28    32  bit i: page i is in this file
 *   60    16  hash of the range
 *   76    64  CRC32C of each data block, followed by zeroes
 * </pre>
 */
@SuppressWarnings("ArrayRecordComponent") // never compared, never changed
record RangeEntry(
    State state,
    int lengthBytes,
    RangeChecksums checksums,
    BitSet pages,
    long position,
    int[] frameBytes) {

  static final RangeEntry HOLE = withoutFrames(State.STORED, 0, RangeChecksums.EMPTY);
  static final RangeEntry LOST = withoutFrames(State.LOST, 0, RangeChecksums.EMPTY);

  private static final List<State> STATE_CODES =
      List.of(State.STORED, State.UNCOMPRESSED, State.LOST);

  enum State {
    STORED,
    /** The data looks compressible, but the backup had no time for it. */
    UNCOMPRESSED,
    /** Neither the data nor its checksums are known, because an earlier file was unusable. */
    LOST
  }

  static RangeEntry withoutFrames(State state, int lengthBytes, RangeChecksums checksums) {
    return new RangeEntry(state, lengthBytes, checksums, new BitSet(), 0, new int[Pages.FRAMES]);
  }

  RangeEntry withPosition(long newPosition) {
    return new RangeEntry(state, lengthBytes, checksums, pages, newPosition, frameBytes);
  }

  boolean isLost() {
    return state == State.LOST;
  }

  boolean isHole() {
    return !isLost() && checksums.dataBlocks() == 0;
  }

  boolean isRawFrame(int frame) {
    return frameBytes[frame] == Pages.bytesInFrame(pages, frame);
  }

  long framePosition(int frame) {
    return position + Arrays.stream(frameBytes, 0, frame).sum();
  }

  /** The space that the frames take in the file, with padding. */
  int fileBytes() {
    return (int) Pages.roundUp(framePosition(Pages.FRAMES) - position);
  }

  /** The uncompressed size of the data blocks. */
  int dataBytes() {
    return checksums.dataBlocks() == 0 ? 0 : toChunk(0).payloadBytes();
  }

  ImageChunk toChunk(long offset) {
    return new ImageChunk(offset, lengthBytes, checksums.dataBlocks(), checksums.sourceHash());
  }

  void write(ByteBuffer to) {
    to.putInt(lengthBytes).putShort((short) STATE_CODES.indexOf(state));
    to.putShort((short) checksums.dataBlocks()).putInt(Math.toIntExact(position / Pages.BYTES));
    for (int bytes : frameBytes) to.putInt(bytes);
    to.put(Arrays.copyOf(pages.toByteArray(), Pages.PER_RANGE / Byte.SIZE));
    to.put(checksums.sourceHash().toArray());
    for (int checksum : Arrays.copyOf(checksums.checksums(), Pages.BLOCKS)) to.putInt(checksum);
  }

  static RangeEntry read(ByteBuffer from) {
    int lengthBytes = from.getInt();
    State state = STATE_CODES.get(from.getShort());
    int dataBlocks = Short.toUnsignedInt(from.getShort());
    long position = (long) from.getInt() * Pages.BYTES;
    int[] frameBytes = readInts(from, Pages.FRAMES);
    byte[] pages = new byte[Pages.PER_RANGE / Byte.SIZE];
    byte[] hash = new byte[ImageChunk.HASH_BYTES];
    from.get(pages).get(hash);
    int[] ofData = Arrays.copyOf(readInts(from, Pages.BLOCKS), Integer.bitCount(dataBlocks));
    var checksums = new RangeChecksums(dataBlocks, ofData, Bytes.of(hash));
    return new RangeEntry(
        state, lengthBytes, checksums, BitSet.valueOf(pages), position, frameBytes);
  }

  private static int[] readInts(ByteBuffer from, int count) {
    int[] values = new int[count];
    Arrays.setAll(values, _ -> from.getInt());
    return values;
  }
}
