package io.backstay.seam;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;

/**
 * A directory with Backstay's own files, as an interface with an implementation in memory for
 * tests. Names are plain file names: no slash, no leading dot, at most 200 characters.
 *
 * <p>Changes of names survive a crash of the process immediately, but a loss of power only after
 * {@link #sync()}.
 */
public interface Directory {
  int NAME_CHARACTERS_MAX = 200;

  /** Maximum number of bytes that {@link #read} returns. */
  int READ_BYTES_MAX = 64 << 20;

  /** The path, for messages. */
  String description();

  /**
   * Returns a subdirectory, and creates it if necessary. Its name is durable only after {@link
   * #sync()} of this one, even if files in it were synced.
   */
  Directory child(String name) throws IOException;

  /**
   * The names of files and directories, sorted. Hidden ones (leading dot) do not belong to Backstay
   * and are left out.
   */
  List<String> list() throws IOException;

  /** Receives the names of a directory, one at a time. */
  interface Visitor {
    void visit(String name) throws IOException;
  }

  /**
   * Visits the names that {@link #list} returns, in any order and without holding them in memory.
   * Names that are created or deleted meanwhile may be visited or not.
   */
  default void scan(Visitor visitor) throws IOException {
    for (String name : list()) visitor.visit(name);
  }

  boolean has(String name) throws IOException;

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
   * Opens a file for appending, and creates it if necessary. Neither its name nor its bytes are
   * durable yet, and each needs its own sync.
   */
  AppendFile append(String name) throws IOException;

  /**
   * Makes a new sparse file of zeroes. It replaces an existing file with that name, which stays
   * usable where it is open. The size is durable when this returns, the name only after {@link
   * #sync()}.
   */
  BlockDevice createDevice(String name, long sizeBytes) throws IOException;

  /**
   * Opens an existing file for reading and writing. Throws NoSuchFileException if it is missing.
   */
  BlockDevice openDevice(String name) throws IOException;

  /**
   * Renames a file atomically, even if the power is lost meanwhile. Replaces an existing file with
   * the new name. Throws NoSuchFileException if the file is missing, and FileAlreadyExistsException
   * if the new name is that of a directory.
   */
  void rename(String from, String to) throws IOException;

  /**
   * Deletes a file, or a directory with its content. Does nothing if there is no such name.
   * Deleting a directory is not atomic: after a crash part of its content may still be there.
   */
  void delete(String name) throws IOException;

  /** Makes earlier creations, renames and deletions in this directory durable. */
  void sync() throws IOException;

  /** Free space for files in this directory, in bytes. */
  long usableBytes() throws IOException;

  /** Total size of the disk, or of its quota, in bytes. */
  long totalBytes() throws IOException;

  /** The inodes of the disk. Empty if its file system has no fixed number of them, like btrfs. */
  Optional<Inodes> inodes() throws IOException;

  /**
   * Checks the free space before large data are written: images, diffs, and changes of a writable
   * export. Space that is reserved for metadata, deletion and restore is not available for them.
   *
   * @param bytes number of bytes to be written
   * @throws NoSpaceException if there are not enough bytes or inodes besides the reserve
   */
  default void requireRoom(long bytes) throws IOException {}

  /**
   * Names data that make room on a full disk. {@link #requireRoom} asks for them before it refuses.
   *
   * @param delete deletes some of them; returns false if none are left
   */
  default void whenFull(BooleanSupplier delete) {}

  /**
   * The same directory, for files that finally free space, or that a read needs temporarily. On a
   * full disk, they may use a part of the reserved space. Other large files may not.
   */
  default Directory relief() throws IOException {
    return this;
  }

  /** Space for metadata: the free space and the reserve for it. */
  default long metadataBytes() throws IOException {
    return usableBytes();
  }

  /**
   * For implementations: refuses invalid names.
   *
   * @throws IllegalArgumentException if the name is invalid
   */
  static String requireName(String name) {
    if (name.isEmpty()
        || name.length() > NAME_CHARACTERS_MAX
        || name.startsWith(".")
        || name.indexOf('/') >= 0
        || name.indexOf('\0') >= 0) {
      throw new IllegalArgumentException(
          "'%s' is not a file name: 1 to %d characters, no slash, no leading dot"
              .formatted(name, NAME_CHARACTERS_MAX));
    }
    return name;
  }

  /**
   * Replaces a small file atomically: after any crash, either the old or the new content is there,
   * complete. Writes a temporary file, syncs it, renames it and syncs the directory. The new
   * content is durable when this returns.
   */
  default void publish(String name, byte[] content) throws IOException {
    String temporary = name + ".tmp";
    delete(temporary);
    try (AppendFile file = append(temporary)) {
      file.append(ByteBuffer.wrap(content));
      file.sync();
    }
    rename(temporary, name);
    sync();
  }
}
