package io.backstay.platform;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;

/**
 * Reads the uuid of the file system, container or partition table on a device. The uuid is part of
 * the data, so a copy has the same uuid.
 */
public final class ContentUuidReader {

  private record UuidLocation(
      String formatName, int magicOffset, String magic, int uuidOffset, int uuidBytes) {}

  /** If several entries match a device, the first is used. */
  private static final List<UuidLocation> UUIDS =
      List.of(
          new UuidLocation("LUKS container", 0, "LUKS\u00ba\u00be", 168, 40),
          new UuidLocation("xfs file system", 0, "XFSB", 32, 16),
          new UuidLocation("btrfs file system", 0x10040, "_BHRfS_M", 0x10020, 16),
          new UuidLocation("ext file system", 0x438, "\u0053\u00ef", 0x468, 16),
          new UuidLocation("LVM2 physical volume", 512, "LABELONE", 512 + 32, 32),
          new UuidLocation("swap area", 4096 - 10, "SWAPSPACE2", 1024 + 12, 16),
          new UuidLocation("GPT partition table", 512, "EFI PART", 512 + 56, 16),
          new UuidLocation("MBR partition table", 510, "\u0055\u00aa", 440, 4));

  private static final int HEAD_BYTES = 0x11000;

  private ContentUuidReader() {}

  /** Returns a description such as "ext file system 3f2a..."; empty if nothing is recognised. */
  public static String read(BlockDevice device) throws IOException {
    int length = (int) Math.min(HEAD_BYTES, device.sizeBytes());
    ByteBuffer head = BufferPool.allocateAligned(HEAD_BYTES).limit(length);
    device.read(0, head);
    head.flip();
    for (UuidLocation uuid : UUIDS) {
      byte[] found = bytes(head, uuid.uuidOffset(), uuid.uuidBytes());
      boolean there =
          new String(bytes(head, uuid.magicOffset(), uuid.magic().length()), ISO_8859_1)
              .equals(uuid.magic());
      if (there && !isZero(found)) return uuid.formatName() + " " + text(found);
    }
    return "";
  }

  private static byte[] bytes(ByteBuffer head, int at, int length) {
    if (at + length > head.limit()) return new byte[0];
    byte[] bytes = new byte[length];
    head.get(at, bytes);
    return bytes;
  }

  private static boolean isZero(byte[] bytes) {
    for (byte value : bytes) if (value != 0) return false;
    return true;
  }

  /** LUKS and LVM2 store their uuid as text. */
  private static String text(byte[] uuid) {
    return uuid.length > 16
        ? new String(uuid, ISO_8859_1).replace("\0", "").strip()
        : HexFormat.of().formatHex(uuid);
  }
}
