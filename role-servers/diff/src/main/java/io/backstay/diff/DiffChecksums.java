package io.backstay.diff;

import io.backstay.platform.BufferPool;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Optional;
import java.util.zip.CRC32C;

/**
 * The CRC32C of each 64 KiB of a stored wdiff. The checksums are in the sidecar or, for a large
 * wdiff, in a {@link DiffSidecar.ChecksumTable table} at the end of the wdiff. One block of the
 * table is in memory at a time. Thread-safe.
 */
public final class DiffChecksums {

  static final int CHECKSUMS_PER_BLOCK = Payload.CHECKSUM_BLOCK / Integer.BYTES;

  private final String name;
  private final long fileBytes;
  private final ByteBuffer listed;

  /** Number of blocks whose checksums are in the table. */
  private final int tabled;

  private volatile Optional<TableBlock> last = Optional.empty();

  private record TableBlock(int number, ByteBuffer checksums) {}

  /** Reads a block of the wdiff, as {@link io.backstay.platform.BlockDevice#read} does. */
  public interface BlockReader {
    void read(long offset, ByteBuffer into) throws IOException;
  }

  public DiffChecksums(DiffSidecar sidecar) {
    this.name = sidecar.fileName();
    this.fileBytes = sidecar.fileBytes();
    this.listed = sidecar.checksums().view().order(ByteOrder.LITTLE_ENDIAN);
    this.tabled = (int) (sidecar.checksummedStartOffset() / Payload.CHECKSUM_BLOCK);
  }

  /** The maximum memory that this object uses. */
  public int memoryBytes() {
    return listed.limit() + (tabled == 0 ? 0 : Payload.CHECKSUM_BLOCK);
  }

  /** The table block that holds this block's checksum; empty if the sidecar holds it. */
  public Optional<Integer> findChecksumTableBlock(int block) {
    return block >= tabled ? Optional.empty() : Optional.of(tabled + block / CHECKSUMS_PER_BLOCK);
  }

  /**
   * @throws CorruptDiffException if the table is damaged
   */
  public int checksumOf(int block, BlockReader wdiff) throws IOException {
    if (block >= tabled) return listed.getInt(Integer.BYTES * (block - tabled));
    int number = block / CHECKSUMS_PER_BLOCK;
    Optional<TableBlock> known = last.filter(tableBlock -> tableBlock.number == number);
    if (known.isEmpty()) last = known = Optional.of(read(number, wdiff));
    return known.get().checksums.getInt(Integer.BYTES * (block % CHECKSUMS_PER_BLOCK));
  }

  /**
   * Fills a buffer, whose position is 0, from the wdiff and verifies it. The buffer is flipped.
   *
   * @param offset a multiple of 64 KiB
   * @throws CorruptDiffException if the data or the table is damaged
   */
  public void readVerified(BlockReader wdiff, long offset, ByteBuffer into) throws IOException {
    wdiff.read(offset, into);
    int block = (int) (offset / Payload.CHECKSUM_BLOCK);
    for (int found : Payload.checksumsOf(into.flip()))
      if (found != checksumOf(block++, wdiff))
        throw new CorruptDiffException("the data does not match the checksum in its sidecar");
  }

  private TableBlock read(int number, BlockReader wdiff) throws IOException {
    long offset = (long) (tabled + number) * Payload.CHECKSUM_BLOCK;
    int length = (int) Math.min(Payload.CHECKSUM_BLOCK, fileBytes - offset);
    ByteBuffer bytes = BufferPool.allocateAligned(Payload.CHECKSUM_BLOCK).limit(length);
    wdiff.read(offset, bytes);
    if (Payload.checksumsOf(bytes.flip())[0] != listed.getInt(Integer.BYTES * number))
      throw new CorruptDiffException(
          "the checksums at byte %d in the wdiff for %s are damaged".formatted(offset, name));
    return new TableBlock(number, bytes.order(ByteOrder.LITTLE_ENDIAN));
  }

  /** Verifies a wdiff as it is received, even though its table arrives last. */
  public final class StreamVerifier {
    private final CRC32C table = new CRC32C();
    private int block;

    /**
     * Checks the next block's checksum. Damaged data may be detected up to 1 GiB later, but always
     * before the table starts.
     */
    public boolean verifyNext(int checksum) {
      int number = block++;
      if (number >= tabled) return checksum == listed.getInt(Integer.BYTES * (number - tabled));
      table.update(BlockChecksums.encodeChecksum(checksum));
      if (block < tabled && block % CHECKSUMS_PER_BLOCK != 0) return true;
      boolean isValid =
          (int) table.getValue() == listed.getInt(Integer.BYTES * (number / CHECKSUMS_PER_BLOCK));
      table.reset();
      return isValid;
    }
  }
}
