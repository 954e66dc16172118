package io.backstay.host.file;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** Reads the files of one file system. Paths have no leading slash; the root is "". */
interface FileSystemReader {
  /**
   * @return the entries of a directory, or a single entry for a file; empty if there is no such
   *     path
   */
  Optional<List<FileEntry>> list(String path) throws IOException, InterruptedException;

  /**
   * Copies a file, or a directory with everything in it, to the same relative path under {@code
   * into}.
   *
   * @return a description of any data that is missing or incomplete because the file system is
   *     damaged
   */
  Optional<String> extract(String path, Path into) throws IOException, InterruptedException;
}
