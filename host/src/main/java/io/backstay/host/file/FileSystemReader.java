package io.backstay.host.file;

import io.backstay.files.FileEntry;
import io.backstay.files.FileSink;
import io.backstay.model.RefusedException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** Reads the files of one file system. Paths have no leading slash; the root is "". */
interface FileSystemReader {
  /** A listing is kept in memory. */
  int ENTRIES_MAX = 200_000;

  /** The limit for the total length of the names in a listing. */
  int CHARACTERS_MAX = 100 * ENTRIES_MAX;

  static IOException tooManyEntries() {
    return new IOException(
        "a directory is too large: the limit is %d entries".formatted(ENTRIES_MAX));
  }

  /**
   * @return the entries of a directory, or a single entry for a file; empty if there is no such
   *     path
   */
  Optional<List<FileEntry>> list(String path) throws IOException, InterruptedException;

  /**
   * Copies a file, or a directory with everything in it.
   *
   * @return a description of any data that is missing or incomplete because the file system is
   *     damaged
   */
  Optional<String> copy(String path, FileSink sink)
      throws RefusedException, IOException, InterruptedException;
}
