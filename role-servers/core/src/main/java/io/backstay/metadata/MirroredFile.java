package io.backstay.metadata;

import io.backstay.platform.AppendFile;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A {@link MetadataFile} with a copy in the same directory: {@code NAME} and {@code NAME-copy}. If
 * one of them is damaged, the value is read from the other one, and the damaged file is rewritten.
 *
 * <p>The copy is renamed first, so it is never older than a value that has been used. A change
 * takes effect when the main file is renamed into place.
 */
public final class MirroredFile<T> {
  private static final Logger LOG = LoggerFactory.getLogger(MirroredFile.class);

  /** Suffix of the copy's name. */
  public static final String COPY = "-copy";

  private static final String TEMPORARY = ".tmp";
  private static final String DAMAGED = ".damaged";

  private final Directory directory;
  private final String name;
  private final Class<T> type;

  public MirroredFile(Directory directory, String name, Class<T> type) {
    this.directory = directory;
    this.name = name;
    this.type = type;
  }

  private List<String> fileNames() {
    return List.of(name + COPY, name);
  }

  /** The content of one of the two files: a value, nothing, or the reason why it cannot be read. */
  private record ReadResult<T>(Optional<T> value, Optional<IOException> failure) {}

  /**
   * Returns the value, or empty if neither file exists or both are damaged. If both are damaged,
   * they are kept under new names. If a value is returned, both files are intact.
   */
  public Optional<T> load() throws IOException {
    try {
      return loadAndRepair();
    } catch (DamagedMetadataException e) {
      LOG.error(
          "{}; the file's copy is also unreadable. Both are quarantined and treated as lost",
          e.getMessage());
      for (String file : fileNames())
        if (directory.exists(file)) directory.rename(file, file + DAMAGED);
      directory.sync();
      return Optional.empty();
    }
  }

  private Optional<T> loadAndRepair() throws IOException {
    ReadResult<T> first = tryRead(name);
    ReadResult<T> copy = tryRead(name + COPY);
    Optional<T> value = first.value().or(copy::value);
    if (value.isEmpty()) {
      throwFailure(first, copy);
      return value;
    }
    if (first.value().equals(copy.value())) return value;
    LOG.warn(
        "{} in {} differs from its copy; rewriting both: {}",
        name,
        directory.description(),
        first.failure().or(copy::failure).map(IOException::getMessage).orElse("a crash, or loss"));
    writeDurably(value.get());
    return value;
  }

  /** Whether both files can be read. Changes nothing. */
  public boolean isIntact() {
    return fileNames().stream().allMatch(file -> tryRead(file).value().isPresent());
  }

  private ReadResult<T> tryRead(String file) {
    try {
      return new ReadResult<>(new MetadataFile<>(directory, file, type).load(), Optional.empty());
    } catch (IOException e) {
      return new ReadResult<>(Optional.empty(), Optional.of(e));
    }
  }

  /** A disk read error does not count as damage, because a retry may succeed. */
  private static <T> void throwFailure(ReadResult<T> first, ReadResult<T> copy) throws IOException {
    List<IOException> failures =
        List.of(first, copy).stream().flatMap(result -> result.failure().stream()).toList();
    for (IOException failure : failures)
      if (!(failure instanceof DamagedMetadataException)) throw failure;
    if (!failures.isEmpty()) throw failures.getFirst();
  }

  /** The value is durable when this returns. */
  public void writeDurably(T value) throws IOException {
    byte[] content = MetadataFile.encode(value);
    for (String file : fileNames()) {
      directory.delete(file + TEMPORARY);
      try (AppendFile temporary = directory.openForAppend(file + TEMPORARY)) {
        temporary.append(ByteBuffer.wrap(content));
        temporary.sync();
      }
    }
    for (String file : fileNames()) directory.rename(file + TEMPORARY, file);
    directory.sync();
  }
}
