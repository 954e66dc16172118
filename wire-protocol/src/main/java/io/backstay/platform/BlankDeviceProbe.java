package io.backstay.platform;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;

/**
 * Checks whether a block device is empty, so that it may be overwritten without asking. Empty means
 * that its first and last MiB are zero, and that it has no signature of a file system, volume
 * manager, swap area, encrypted container or partition table. Most signatures are within the first
 * MiB. The others are checked at their known offsets.
 */
public final class BlankDeviceProbe {
  /** Number of bytes that are examined at each end of the device. */
  public static final int ZERO_BYTES = 1 << 20;

  private record Signature(String description, long offset, byte[] magic) {
    static Signature of(String description, long offset, String magic) {
      return new Signature(description, offset, magic.getBytes(ISO_8859_1));
    }

    /** The signature's position on the device. Negative offsets count from the end. */
    long position(long deviceBytes) {
      return offset < 0 ? deviceBytes + offset : offset;
    }
  }

  /** More specific signatures come first, because ext4 may coexist with a stale partition table. */
  private static final List<Signature> SIGNATURES =
      List.of(
          Signature.of("a LUKS container", 0, "LUKS\u00ba\u00be"),
          Signature.of("an xfs file system", 0, "XFSB"),
          Signature.of("a btrfs file system", 0x10040, "_BHRfS_M"),
          Signature.of("an ext2, ext3 or ext4 file system", 0x438, "\u0053\u00ef"),
          Signature.of("an LVM2 physical volume", 0, "LABELONE"),
          Signature.of("an LVM2 physical volume", 512, "LABELONE"),
          Signature.of("an LVM2 physical volume", 1024, "LABELONE"),
          Signature.of("an LVM2 physical volume", 1536, "LABELONE"),
          Signature.of("a swap area", 4096 - 10, "SWAPSPACE2"),
          Signature.of("a swap area", 4096 - 10, "SWAP-SPACE"),
          Signature.of("a swap area", 16384 - 10, "SWAPSPACE2"),
          Signature.of("a swap area", 65536 - 10, "SWAPSPACE2"),
          Signature.of("a GPT partition table", 512, "EFI PART"),
          Signature.of("a GPT partition table", 4096, "EFI PART"),
          Signature.of("a GPT partition table", -512, "EFI PART"),
          Signature.of("a GPT partition table", -4096, "EFI PART"),
          Signature.of("an MBR partition table or boot sector", 510, "\u0055\u00aa"),
          Signature.of("a LUKS2 container", 0x4000, "SKUL\u00ba\u00be"),
          Signature.of("a LUKS2 container", 0x8000, "SKUL\u00ba\u00be"),
          Signature.of("a LUKS2 container", 0x10000, "SKUL\u00ba\u00be"),
          Signature.of("a LUKS2 container", 0x20000, "SKUL\u00ba\u00be"),
          Signature.of("a LUKS2 container", 0x40000, "SKUL\u00ba\u00be"),
          Signature.of("a LUKS2 container", 0x80000, "SKUL\u00ba\u00be"),
          Signature.of("a LUKS2 container", 0x100000, "SKUL\u00ba\u00be"),
          Signature.of("a LUKS2 container", 0x200000, "SKUL\u00ba\u00be"),
          Signature.of("a LUKS2 container", 0x400000, "SKUL\u00ba\u00be"));

  private BlankDeviceProbe() {}

  /** Describes the data on the device in human-readable form; empty if the device is empty. */
  public static Optional<String> detectContent(BlockDevice device) throws IOException {
    for (Signature signature : SIGNATURES) {
      if (hasSignature(device, signature)) return Optional.of(signature.description());
    }
    long size = device.sizeBytes();
    if (!isZero(device, 0, Math.min(ZERO_BYTES, size)))
      return Optional.of("non-zero bytes in its first MiB");
    long last = Math.max(0, size - ZERO_BYTES);
    if (!isZero(device, last, size)) return Optional.of("non-zero bytes in its last MiB");
    return Optional.empty();
  }

  private static boolean hasSignature(BlockDevice device, Signature signature) throws IOException {
    byte[] magic = signature.magic();
    long from = signature.position(device.sizeBytes());
    if (from < 0 || from + magic.length > device.sizeBytes()) return false;
    return read(device, from, from + magic.length).equals(ByteBuffer.wrap(magic));
  }

  private static boolean isZero(BlockDevice device, long from, long to) throws IOException {
    ByteBuffer bytes = read(device, from, to);
    return bytes.mismatch(ByteBuffer.allocate(bytes.remaining())) < 0;
  }

  private static ByteBuffer read(BlockDevice device, long from, long to) throws IOException {
    long alignedFrom = from & -BufferPool.ALIGNMENT_BYTES;
    long alignedTo =
        Math.min(
            to + BufferPool.ALIGNMENT_BYTES - 1 & -BufferPool.ALIGNMENT_BYTES, device.sizeBytes());
    ByteBuffer bytes = BufferPool.allocateAligned((int) (alignedTo - alignedFrom));
    device.read(alignedFrom, bytes);
    return bytes.slice((int) (from - alignedFrom), (int) (to - from));
  }
}
