package io.backstay.storage.log;

import io.backstay.platform.BufferPool;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.PackBuilder;
import io.backstay.wlog.PackHeader;
import io.backstay.wlog.WalbChecksum;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.IntSupplier;

/**
 * Builds a pack's header from its entries and writes it to the tail, in front of their data. The
 * same entries always give the same header. Not thread-safe.
 */
final class PackHeaderWriter {
  private final TailMemory memory;
  private final IntSupplier salt;
  private final ByteBuffer block = BufferPool.allocateAligned(LogLayout.LOG_BLOCK);

  PackHeaderWriter(TailMemory memory, IntSupplier salt) {
    this.memory = memory;
    this.salt = salt;
  }

  PackHeader write(long lsid, List<TailEntry> entries) {
    PackBuilder pack = new PackBuilder(LogLayout.LOG_BLOCK, lsid);
    for (TailEntry entry : entries) add(pack, entry);
    PackHeader header = pack.build();
    header.write(block.clear(), salt.getAsInt());
    memory.putBlock(lsid, block.flip());
    return header;
  }

  private void add(PackBuilder pack, TailEntry entry) {
    long sectors = entry.lengthBytes() / LogLayout.SECTOR_BYTES;
    long offset = entry.offset() / LogLayout.SECTOR_BYTES;
    switch (entry.kind()) {
      case WRITE -> pack.addWrite(offset, (int) sectors, checksum(entry));
      case DISCARD -> pack.addDiscard(offset, sectors);
      case PADDING -> pack.addPadding(entry.blocks());
    }
  }

  private int checksum(TailEntry entry) {
    int[] sum = {salt.getAsInt()};
    memory.forEachSlice(
        entry.lsid(),
        0,
        (int) entry.lengthBytes(),
        (from, part) -> sum[0] = WalbChecksum.addToSum(sum[0], part));
    return WalbChecksum.finishSum(sum[0]);
  }
}
