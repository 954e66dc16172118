package io.backstay.vm;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.CannotFreezeException;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.LocalDateTime;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.zip.ZipEntry;
import java.util.zip.ZipException;
import java.util.zip.ZipInputStream;
import java.util.zip.ZipOutputStream;

/**
 * Everything of a virtual machine's moment except its disks. It is backed up like one more disk,
 * which is mostly empty:
 *
 * <pre>
 *   0        the definition in UTF-8, padded with zeroes
 *   256 KiB  a ZIP file; absent in the points of early releases
 *              autostart      empty; present if the VM starts when its host boots
 *              media/TARGET   a small CD image
 *              disks          the targets that belong to the moment, one per line
 *              nvram          the UEFI variables
 *              tpm/DIR/FILE   the state of swtpm
 * </pre>
 *
 * @param disks empty if the point does not say, in which case all disks belong to the moment
 * @param files the content of the other entries, by name
 */
record VmConfigBundle(
    VmDefinition definition, Optional<Set<String>> disks, SortedMap<String, byte[]> files) {
  static final int SIZE_BYTES = 32 << 20;
  static final String AUTOSTART = "autostart";
  static final String NVRAM = "nvram";
  static final String MEDIA = "media/";
  static final String TPM = "tpm/";

  /** The limit for all files together. The UEFI variables of an Arm guest take 64 MiB. */
  static final int FILES_BYTES_MAX = 96 << 20;

  private static final int XML_BYTES = 1 << 18;

  /** Counted for each entry, which limits their number. */
  private static final int ENTRY_BYTES = 4096;

  private static final String DISKS = "disks";

  /** A point may come from a compromised host, so no name may lead out of a directory. */
  private static final Pattern FILE =
      Pattern.compile("autostart|nvram|media/\\w{1,32}|tpm/\\w[\\w.-]{0,63}/\\w[\\w.-]{0,63}");

  /** The same for all entries, so that unchanged files give unchanged bytes. */
  private static final LocalDateTime WRITTEN = LocalDateTime.of(2000, 1, 1, 0, 0);

  /**
   * @param bytes the disk, or its beginning if the rest is zeroes
   */
  static VmConfigBundle decode(byte[] bytes) throws IOException {
    int end = 0;
    while (end < Math.min(bytes.length, XML_BYTES) && bytes[end] != 0) end++;
    VmDefinition definition = new VmDefinition(new String(bytes, 0, end, StandardCharsets.UTF_8));
    SortedMap<String, byte[]> files = new TreeMap<>();
    int start = Math.min(bytes.length, XML_BYTES);
    int remainingBytes = FILES_BYTES_MAX;
    try (var zip =
        new ZipInputStream(new ByteArrayInputStream(bytes, start, bytes.length - start))) {
      for (ZipEntry entry; (entry = zip.getNextEntry()) != null; ) {
        byte[] content = zip.readNBytes(remainingBytes + 1);
        remainingBytes -= content.length + ENTRY_BYTES;
        if (remainingBytes < 0 || !entry.getName().equals(DISKS) && !isValid(entry.getName()))
          throw new ZipException("an entry is too large or has an invalid name");
        files.put(entry.getName(), content);
      }
    } catch (IllegalArgumentException e) {
      throw new ZipException("the name of an entry is not UTF-8");
    }
    Optional<Set<String>> disks =
        Optional.ofNullable(files.remove(DISKS))
            .map(list -> Set.copyOf(new String(list, StandardCharsets.UTF_8).lines().toList()));
    return new VmConfigBundle(definition, disks, files);
  }

  /** Whether there are UEFI variables, a TPM's state or CD images. */
  boolean hasStateFiles() {
    return files.keySet().stream().anyMatch(name -> !name.equals(AUTOSTART));
  }

  static boolean isValid(String name) {
    return FILE.matcher(name).matches();
  }

  /**
   * The beginning of the disk.
   *
   * @throws CannotFreezeException if the content does not fit
   */
  byte[] encode() throws IOException {
    byte[] xml = definition.xml().getBytes(StandardCharsets.UTF_8);
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.write(Arrays.copyOf(xml, XML_BYTES));
    try (ZipOutputStream zip = new ZipOutputStream(out)) {
      for (Map.Entry<String, byte[]> file : files.entrySet())
        add(zip, file.getKey(), file.getValue());
      if (disks.isPresent())
        add(
            zip,
            DISKS,
            String.join("\n", new TreeSet<>(disks.get())).getBytes(StandardCharsets.UTF_8));
    }
    if (xml.length > XML_BYTES || out.size() > SIZE_BYTES)
      throw new CannotFreezeException(
          "the VM's definition has %d bytes and its other files have %d; the limits are %d and %d"
              .formatted(xml.length, out.size() - XML_BYTES, XML_BYTES, SIZE_BYTES - XML_BYTES),
          "leave out a CD image with 'backstay vm add --exclude', or shorten the definition");
    return out.toByteArray();
  }

  private static void add(ZipOutputStream zip, String name, byte[] content) throws IOException {
    ZipEntry entry = new ZipEntry(name);
    entry.setTimeLocal(WRITTEN);
    zip.putNextEntry(entry);
    zip.write(content);
  }

  /** The files whose names have this beginning, by the rest of their names. */
  Map<String, byte[]> filesUnder(String directory) {
    Map<String, byte[]> found = new TreeMap<>();
    files.forEach((name, content) -> {
      if (name.startsWith(directory)) found.put(name.substring(directory.length()), content);
    });
    return found;
  }

  BlockDevice asBlockDevice() throws IOException {
    return new BundleDevice(ByteBuffer.wrap(encode()));
  }

  private record BundleDevice(ByteBuffer head) implements BlockDevice {
    @Override
    public long sizeBytes() {
      return SIZE_BYTES;
    }

    @Override
    public int alignmentBytes() {
      return 1;
    }

    @Override
    public void read(long offset, ByteBuffer into) {
      requireRange(offset, into);
      int from = (int) Math.min(offset, head.capacity());
      into.put(head.slice(from, Math.min(into.remaining(), head.capacity() - from)));
      into.put(new byte[into.remaining()]);
    }

    @Override
    public long nextDataOffset(long offset) {
      return offset < head.capacity() ? offset : SIZE_BYTES;
    }

    @Override
    public void write(long offset, ByteBuffer from) {
      throw new IllegalStateException("a definition is read-only");
    }

    @Override
    public void zero(long offset, long lengthBytes) {
      throw new IllegalStateException("a definition is read-only");
    }

    @Override
    public void flush() {}

    @Override
    public void close() {}
  }
}
