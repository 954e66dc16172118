package io.backstay.platform;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;

/**
 * A directory of Backstay's own files. Tests use an in-memory implementation. Names are plain file
 * names: no slash, no leading dot, at most 200 characters.
 *
 * <p>Directory changes (create, link, rename, delete) survive a power loss only after {@link
 * #sync()}. In a file system they always survive a process crash. In a pool of disks, a process
 * crash may lose as much as a power loss: unsynced names, and whatever was not flushed or synced in
 * a file. So files that must survive a process crash without a flush belong in a server's own
 * directory.
 */
public interface Directory {
  int NAME_CHARACTERS_MAX = 200;

  /** Maximum number of bytes that {@link #read} returns. */
  int READ_BYTES_MAX = 64 << 20;

  /** The path, for messages. */
  String description();

  /**
   * Returns a subdirectory, and creates it if necessary. Its name is durable only after {@link
   * #sync()} on this directory, even if files in it were synced.
   */
  Directory child(String name) throws IOException;

  /** Sorted file and directory names. Omits hidden ones (leading dot), which are not Backstay's. */
  List<String> list() throws IOException;

  /** Receives the names of a directory, one at a time. */
  interface Visitor {
    void visit(String name) throws IOException;
  }

  /**
   * Visits the names that {@link #list} returns, in any order and without holding them in memory.
   * Names that are created or deleted meanwhile may or may not be visited.
   */
  default void scan(Visitor visitor) throws IOException {
    for (String name : list()) visitor.visit(name);
  }

  boolean exists(String name) throws IOException;

  /**
   * Reads a small file completely (at most {@link #READ_BYTES_MAX}). Throws NoSuchFileException if
   * it is missing.
   */
  byte[] read(String name) throws IOException;

  /** Length of a file. Throws NoSuchFileException if it is missing. */
  default long sizeBytes(String name) throws IOException {
    try (BlockDevice device = openDevice(name)) {
      return device.sizeBytes();
    }
  }

  /**
   * Opens a file for appending, and creates it if necessary. To make it durable, sync both the file
   * and this directory.
   */
  AppendFile openForAppend(String name) throws IOException;

  /**
   * Creates a sparse, zero-filled file. Replaces any existing file with that name; open handles to
   * the old file stay usable. The size is durable when this returns, the name only after {@link
   * #sync()}.
   */
  BlockDevice createDevice(String name, long sizeBytes) throws IOException;

  /** Opens an existing file for reading and writing. Throws NoSuchFileException if missing. */
  BlockDevice openDevice(String name) throws IOException;

  /**
   * Renames a file atomically, even across a power loss. Replaces any file that already has the new
   * name. Throws NoSuchFileException if the file is missing, and FileAlreadyExistsException if the
   * new name belongs to a directory. As in POSIX, does nothing if both names are links to one file.
   */
  void rename(String from, String to) throws IOException;

  /**
   * Creates a hard link: a second name for a file in this or another directory of the same disk or
   * pool. The file exists until its last name is deleted. The name is durable after {@link #sync()}
   * on this directory.
   *
   * @throws java.nio.file.NoSuchFileException if the source is missing
   * @throws java.nio.file.FileAlreadyExistsException if the name is taken
   * @throws IOException if the file cannot have another link, as at ext4's limit of 65,000, or the
   *     directories are on different disks. Nothing is changed
   */
  void link(String name, Directory source, String sourceName) throws IOException;

  /** The number of names that a file has. Throws NoSuchFileException if it is missing. */
  int linkCount(String name) throws IOException;

  /**
   * For implementations of {@link #link}: the directory beneath all wrappers. A wrapper overrides
   * this, so that it can be the source of a link in a directory that is wrapped differently.
   */
  default Directory unwrap() throws IOException {
    return this;
  }

  /**
   * Deletes a file, or a directory with its content. Does nothing if there is no such name.
   * Deleting a directory is not atomic: after a crash, part of its content may still be there.
   */
  void delete(String name) throws IOException;

  /** Makes earlier creations, links, renames and deletions in this directory durable. */
  void sync() throws IOException;

  /** Free space for files in this directory, in bytes. */
  long usableBytes() throws IOException;

  /** Total size of the disk, or of its quota, in bytes. */
  long totalBytes() throws IOException;

  /** The disk's inode counts. Empty if the file system has no fixed inode limit, such as btrfs. */
  Optional<InodeCounts> inodes() throws IOException;

  /**
   * Checks the free space before large writes: images, diffs, and changes to a writable export.
   * These writes must not use the space reserved for metadata, deletion and restore.
   *
   * @param bytes number of bytes to be written
   * @throws NoSpaceException if there are not enough bytes or inodes outside the reserve
   */
  default void requireSpace(long bytes) throws IOException {}

  /**
   * Registers a callback that frees space on a full disk. {@link #requireSpace} calls it before
   * failing.
   *
   * @param delete deletes some expendable data; returns false if none is left
   */
  default void onDiskFull(BooleanSupplier delete) {}

  /**
   * A view of this directory that lets even large files use part of the reserved space. Use it for
   * files that ultimately free space, and for temporary files needed for reading.
   */
  default Directory withReserveAccess() throws IOException {
    return this;
  }

  /** Space available for metadata: the free space plus the metadata reserve. */
  default long usableMetadataBytes() throws IOException {
    return usableBytes();
  }

  /**
   * For implementations: refuses invalid names.
   *
   * @throws IllegalArgumentException if the name is invalid
   */
  static String requireValidName(String name) {
    if (name.isEmpty()
        || name.length() > NAME_CHARACTERS_MAX
        || name.startsWith(".")
        || name.indexOf('/') >= 0
        || name.indexOf('\0') >= 0) {
      throw new IllegalArgumentException(
          "'%s' is not a valid file name: use 1 to %d characters, with no slash and no leading dot"
              .formatted(name, NAME_CHARACTERS_MAX));
    }
    return name;
  }

  /**
   * Replaces a small file atomically: after any crash, the file has either the complete old content
   * or the complete new content. Writes a temporary file, syncs it, renames it and syncs the
   * directory. The new content is durable when this returns. Only one writer may replace a file at
   * a time, because the temporary file has a fixed name.
   */
  default void writeAtomically(String name, byte[] content) throws IOException {
    String temporary = name + ".tmp";
    delete(temporary);
    try (AppendFile file = openForAppend(temporary)) {
      file.append(ByteBuffer.wrap(content));
      file.sync();
    }
    rename(temporary, name);
    sync();
  }
}
