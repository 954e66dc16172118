package io.backstay.metadata;

import io.backstay.seam.AppendFile;
import io.backstay.seam.Directory;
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
public final class TwinFile<T> {
  private static final Logger LOG = LoggerFactory.getLogger(TwinFile.class);

  /** Suffix of the copy's name. */
  public static final String COPY = "-copy";

  private static final String TEMPORARY = ".tmp";
  private static final String DAMAGED = ".damaged";

  private final Directory directory;
  private final String name;
  private final Class<T> type;

  public TwinFile(Directory directory, String name, Class<T> type) {
    this.directory = directory;
    this.name = name;
    this.type = type;
  }

  private List<String> names() {
    return List.of(name + COPY, name);
  }

  /** The content of one of the two files: a value, nothing, or the reason why it cannot be read. */
  private record Found<T>(Optional<T> value, Optional<IOException> failure) {}

  /**
   * Returns the value, or empty if neither file exists or both are damaged. If both are damaged,
   * they are kept under new names. If a value is returned, both files are intact.
   */
  public Optional<T> load() throws IOException {
    try {
      return loadWhole();
    } catch (DamagedMetadataException e) {
      LOG.error(
          "{}; the file's copy is also unreadable. Both are quarantined and treated as lost",
          e.getMessage());
      for (String file : names()) if (directory.has(file)) directory.rename(file, file + DAMAGED);
      directory.sync();
      return Optional.empty();
    }
  }

  private Optional<T> loadWhole() throws IOException {
    Found<T> first = look(name);
    Found<T> copy = look(name + COPY);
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
    publish(value.get());
    return value;
  }

  /** Whether both files can be read. Changes nothing. */
  public boolean isWhole() {
    return names().stream().allMatch(file -> look(file).value().isPresent());
  }

  private Found<T> look(String file) {
    try {
      return new Found<>(new MetadataFile<>(directory, file, type).load(), Optional.empty());
    } catch (IOException e) {
      return new Found<>(Optional.empty(), Optional.of(e));
    }
  }

  /** A disk read error does not count as damage, because a retry may succeed. */
  private static <T> void throwFailure(Found<T> first, Found<T> copy) throws IOException {
    List<IOException> failures =
        List.of(first, copy).stream().flatMap(one -> one.failure().stream()).toList();
    for (IOException failure : failures)
      if (!(failure instanceof DamagedMetadataException)) throw failure;
    if (!failures.isEmpty()) throw failures.getFirst();
  }

  /** The value is durable when this returns. */
  public void publish(T value) throws IOException {
    byte[] content = MetadataFile.encode(value);
    for (String file : names()) {
      directory.delete(file + TEMPORARY);
      try (AppendFile temporary = directory.append(file + TEMPORARY)) {
        temporary.append(ByteBuffer.wrap(content));
        temporary.sync();
      }
    }
    for (String file : names()) directory.rename(file + TEMPORARY, file);
    directory.sync();
  }
}
