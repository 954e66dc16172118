package io.backstay.pki;

import io.backstay.platform.Directory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.zip.CRC32C;

/**
 * Lists the {@link ArchiveKey}s that a recovery kit's passphrase can recover, for servers, which
 * cannot decrypt the kit. A kit without such keys has no trailer. The list guards against accidents
 * and is not authenticated.
 *
 * <pre>
 *  size  field, big-endian
 *   8 n  key ids
 *     4  n
 *     8  "BKKEYIDS"
 *     4  CRC32C of all preceding bytes, including the kit's
 * </pre>
 */
public final class KitTrailer {
  private static final long MAGIC = 0x424b4b4559494453L;
  private static final int FIXED_BYTES = 16;

  private KitTrailer() {}

  public static byte[] append(byte[] kit, List<String> keyIds) {
    if (keyIds.isEmpty()) return kit;
    ByteBuffer file =
        ByteBuffer.allocate(kit.length + keyIds.size() * ArchiveKey.ID_BYTES + FIXED_BYTES)
            .put(kit);
    for (String id : keyIds) file.put(HexFormat.of().parseHex(id));
    file.putInt(keyIds.size()).putLong(MAGIC);
    return file.putInt(checksum(file.array())).array();
  }

  /** The length of a kit without its trailer. */
  public static int kitBytes(byte[] file) {
    ByteBuffer bytes = ByteBuffer.wrap(file);
    int fixedAt = file.length - FIXED_BYTES;
    if (fixedAt < 0
        || bytes.getLong(fixedAt + Integer.BYTES) != MAGIC
        || bytes.getInt(file.length - Integer.BYTES) != checksum(file)) return file.length;
    long idsAt = fixedAt - Integer.toUnsignedLong(bytes.getInt(fixedAt)) * ArchiveKey.ID_BYTES;
    return idsAt < 0 ? file.length : (int) idsAt;
  }

  /** Empty if any byte of the kit is damaged. */
  public static Set<String> keyIds(byte[] file) {
    Set<String> ids = new TreeSet<>();
    for (int at = kitBytes(file); at < file.length - FIXED_BYTES; at += ArchiveKey.ID_BYTES)
      ids.add(HexFormat.of().formatHex(file, at, at + ArchiveKey.ID_BYTES));
    return ids;
  }

  /**
   * Replaces a stored kit atomically.
   *
   * @throws IOException if the new kit lacks one of the stored kit's keys, which might be the last
   *     copy
   */
  public static void replaceKeepingKeys(Directory directory, String name, byte[] kit)
      throws IOException {
    if (directory.exists(name))
      requireKeepsKeys(directory.read(name), kit, directory.description());
    directory.writeAtomically(name, kit);
  }

  /**
   * @param location of the stored kit, for the message
   */
  public static void requireKeepsKeys(byte[] stored, byte[] kit, String location)
      throws IOException {
    Set<String> lost = keyIds(stored);
    lost.removeAll(keyIds(kit));
    if (!lost.isEmpty())
      throw new IOException(
          "the recovery kit in %s was not replaced, because the new kit lacks the archive keys %s; on the first host, run 'backstay kit restore FILE' with that kit"
              .formatted(location, lost));
  }

  private static int checksum(byte[] file) {
    CRC32C crc = new CRC32C();
    crc.update(file, 0, file.length - Integer.BYTES);
    return (int) crc.getValue();
  }
}
