package io.backstay.archive.guestfs;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Path;

/** The features in the superblock of ext2 to ext4 that decide how it can be read. */
record ExtFeatures(int incompatible, int readOnlyCompatible) {
  private static final int OFFSET = 1024 + 0x60;
  private static final int NEEDS_RECOVERY = 0x4;
  private static final int BIGALLOC = 0x200;

  /**
   * filetype, extent, 64bit, flex_bg, ea_inode, metadata_csum_seed, large_dir and casefold. With
   * others, such as inline_data, meta_bg or encrypt, 7-Zip fails or returns wrong bytes.
   */
  private static final int KNOWN_TO_SEVEN_ZIP =
      0x2 | 0x40 | 0x80 | 0x200 | 0x400 | 0x2000 | 0x4000 | 0x20000;

  static ExtFeatures of(Path fileSystem) throws IOException {
    try (FileChannel file = FileChannel.open(fileSystem)) {
      ByteBuffer bytes = ByteBuffer.allocate(2 * Integer.BYTES).order(ByteOrder.LITTLE_ENDIAN);
      file.read(bytes, OFFSET);
      return new ExtFeatures(bytes.getInt(0), bytes.getInt(Integer.BYTES));
    }
  }

  boolean needsRecovery() {
    return (incompatible & NEEDS_RECOVERY) != 0;
  }

  /** Whether 7-Zip reads the file system exactly, once its journal has been replayed. */
  boolean isReadableBySevenZip() {
    return (incompatible & ~(KNOWN_TO_SEVEN_ZIP | NEEDS_RECOVERY)) == 0
        && (readOnlyCompatible & BIGALLOC) == 0;
  }
}
