package io.backstay.cli.demo;

import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.zip.Deflater;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import java.util.zip.ZipOutputStream;

/**
 * Stores files as a ZIP file in the last {@link #SPACE_BYTES} bytes of an image. This needs no
 * programs, and works whatever the rest of the image contains.
 */
final class ZipFileStore implements DemoFileStore {

  ZipFileStore() {}

  @Override
  public String locationDescription() {
    return "a ZIP file at the end of the disk";
  }

  @Override
  public void write(SparseImageReader image, Map<String, byte[]> files) throws IOException {
    try (var zip = new ZipOutputStream(Channels.newOutputStream(open(image)))) {
      zip.setLevel(Deflater.NO_COMPRESSION);
      for (var file : files.entrySet()) {
        zip.putNextEntry(new ZipEntry(file.getKey()));
        zip.write(file.getValue());
      }
    }
  }

  @Override
  public void deleteAllFiles(SparseImageReader image, Set<String> names) throws IOException {
    write(image, Map.of());
  }

  @Override
  public Map<String, byte[]> read(SparseImageReader image) throws IOException {
    Map<String, byte[]> files = new TreeMap<>();
    try (var zip = new ZipInputStream(Channels.newInputStream(open(image)))) {
      for (ZipEntry entry; (entry = zip.getNextEntry()) != null; )
        files.put(entry.getName(), zip.readAllBytes());
    }
    return files;
  }

  private static FileChannel open(SparseImageReader image) throws IOException {
    return FileChannel.open(image.path(), StandardOpenOption.READ, StandardOpenOption.WRITE)
        .position(image.sizeBytes() - SPACE_BYTES);
  }
}
