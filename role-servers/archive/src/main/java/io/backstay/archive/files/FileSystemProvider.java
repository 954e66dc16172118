package io.backstay.archive.files;

import io.backstay.files.FileEntry;
import io.backstay.files.FileSink;
import io.backstay.files.Partition;
import io.backstay.model.BackstayException;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** Reads the file systems of a disk that is served over NBD. Calls may block in the kernel. */
public interface FileSystemProvider {
  /** Removes whatever a killed archive left behind. */
  void cleanUpAfterCrash() throws IOException;

  GuestDisk openGuestDisk(String nbdUri)
      throws BackstayException, IOException, InterruptedException;

  /**
   * A path in one of the file systems.
   *
   * @param path the path with symbolic links in its directories resolved
   * @param entries the directory's first entries, or the file itself
   * @param hasMore whether entries were left out
   */
  record LookupResult(Partition partition, String path, List<FileEntry> entries, boolean hasMore) {
    /** What is at the path. */
    public FileEntry entry() {
      return entries.stream()
          .filter(entry -> entry.path().equals(path))
          .findFirst()
          .orElse(FileEntry.forDirectory(path));
    }
  }

  /** Thread-safe. Closing it makes the calls in progress fail. */
  interface GuestDisk extends Closeable {
    /** Includes logical volumes and subvolumes once another call has had to look for them. */
    List<Partition> partitions();

    /** The partitions, logical volumes and subvolumes with a supported file system. */
    List<Partition> readablePartitions()
        throws BackstayException, IOException, InterruptedException;

    /**
     * Searches all file systems, because a guest's paths do not identify their partition.
     *
     * @param wanted the name of a partition; null if none was specified
     * @param entriesMax see {@link io.backstay.files.DirectoryListing}
     * @throws BackstayException unless exactly one file system contains the path
     */
    LookupResult resolvePath(String path, String wanted, int entriesMax)
        throws BackstayException, IOException, InterruptedException;

    /**
     * Copies a file, or a directory with everything in it.
     *
     * @return a description of what is missing because the file system is damaged
     */
    Optional<String> copyFileTree(Partition partition, String path, FileSink sink)
        throws BackstayException, IOException, InterruptedException;

    /** Whether the file system could only be read after a repair, which may have dropped files. */
    boolean wasFileSystemRepaired(Partition partition);
  }
}
