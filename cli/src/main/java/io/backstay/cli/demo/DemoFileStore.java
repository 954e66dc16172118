package io.backstay.cli.demo;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;

/** Stores the demo's files in a disk image without mounting it, which would need root. */
sealed interface DemoFileStore permits ExtFileStore, ZipFileStore {
  /** The space that {@link #generateFileContents()}'s files need, with a margin for metadata. */
  int SPACE_BYTES = 64 << 20;

  int TEXT_FILES = 100;
  int LARGE_FILES = 4;
  int LARGE_FILE_BYTES = 12 << 20;

  /** The contents by file name. The large files make a backup long enough to interrupt. */
  static Map<String, byte[]> generateFileContents() {
    SplittableRandom random = new SplittableRandom(1);
    Map<String, byte[]> files = new TreeMap<>();
    for (int i = 1; i <= TEXT_FILES; i++)
      files.put(
          "order-%d.txt".formatted(i),
          "order %d: paid%n".formatted(i).getBytes(StandardCharsets.UTF_8));
    for (int i = 1; i <= LARGE_FILES; i++) {
      byte[] content = new byte[LARGE_FILE_BYTES];
      random.nextBytes(content);
      files.put("scan-%d.bin".formatted(i), content);
    }
    return files;
  }

  /** Where the files are stored, for messages. */
  String locationDescription();

  void write(SparseImageReader image, Map<String, byte[]> files)
      throws IOException, InterruptedException;

  /** Deletes the files. {@code names} must list every file that {@link #write} stored. */
  void deleteAllFiles(SparseImageReader image, Set<String> names)
      throws IOException, InterruptedException;

  /** The contents by file name. */
  Map<String, byte[]> read(SparseImageReader image) throws IOException, InterruptedException;
}
