package io.backstay.archive.images;

import io.backstay.seam.Directory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.zip.CRC32C;

/**
 * Rewrites the checksums of a small image in format version 1, as builds before rule G8 wrote them.
 */
public final class OldSidecars {
  private OldSidecars() {}

  public static void downgrade(Directory volume, String sums) throws IOException {
    ByteBuffer now = ByteBuffer.wrap(volume.read(sums)).order(ByteOrder.LITTLE_ENDIAN);
    ByteBuffer old = ByteBuffer.allocate(now.capacity() - 4096).order(ByteOrder.LITTLE_ENDIAN);
    old.put(0, now, 0, 24).put(7, (byte) '1').putInt(24, crc(old.slice(0, 24)));
    old.put(4096, now, 8192, old.capacity() - 4096);
    for (int range = 0; (long) range << 20 < now.getLong(8); range++) {
      if (old.getInt(4096 + 128 * range) != 0) continue;
      ByteBuffer covered = ByteBuffer.allocate(8 + 124).order(ByteOrder.LITTLE_ENDIAN);
      old.putInt(4096 + 128 * range + 4, crc(covered.putLong(0, range)));
    }
    for (String name : List.of(sums, sums + "-copy")) volume.publish(name, old.array());
  }

  private static int crc(ByteBuffer bytes) {
    CRC32C crc = new CRC32C();
    crc.update(bytes);
    return (int) crc.getValue();
  }
}
