package io.backstay.archive.guestfs;

import io.backstay.files.DirectoryListing;
import io.backstay.files.FileSink;
import io.backstay.model.BackstayException;
import java.io.IOException;
import java.util.Optional;

/** Reads the files of one file system. Paths have no leading slash; the root is "". */
interface FileSystemReader {
  /** The entry's path relative to {@code top}; empty if it is elsewhere. */
  static Optional<String> relativize(String entry, String top) {
    if (entry.equals(top)) return Optional.of("");
    String prefix = top.isEmpty() ? "" : top + "/";
    return entry.startsWith(prefix)
        ? Optional.of(entry.substring(prefix.length()))
        : Optional.empty();
  }

  /**
   * @return the first entries of a directory, or a single entry for a file; empty if there is no
   *     such path, or if it leads through a symbolic link
   */
  Optional<DirectoryListing> list(String path, int entriesMax)
      throws BackstayException, IOException, InterruptedException;

  /** The target, if the path is a symbolic link. Its parents must not be links. */
  Optional<String> readLink(String path)
      throws BackstayException, IOException, InterruptedException;

  /**
   * Copies a file, or a directory with everything in it.
   *
   * @return a description of any data that is missing or incomplete because the file system is
   *     damaged
   */
  Optional<String> copyFileTree(String path, FileSink sink)
      throws BackstayException, IOException, InterruptedException;
}
