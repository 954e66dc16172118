package io.backstay.target;

import io.backstay.metadata.DamagedMetadataException;
import io.backstay.metadata.MetadataFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The files that one server keeps for its restores: a record for each restore, and the first MiB of
 * each target that is written in place ({@link DeferredHeaderDevice}).
 */
final class RestoreRecordStore {
  private static final Duration RETENTION = Duration.ofDays(30);

  /** Minimum number of records to keep regardless of age, in case the clock was changed. */
  static final int RETAINED_MIN = 50;

  /** The suffix that {@link Directory#writeAtomically} uses before the rename. */
  private static final String UNFINISHED = ".tmp";

  private static final String HEADER = ".head";
  private static final String DAMAGED = ".damaged";
  private static final Logger LOG = LoggerFactory.getLogger(RestoreRecordStore.class);

  private final Directory directory;
  private final Env env;

  RestoreRecordStore(Directory directory, Env env) {
    this.directory = directory;
    this.env = env;
  }

  MetadataFile<RestoreTargetRecord> fileOf(String operation) {
    return new MetadataFile<>(directory, fileName(operation), RestoreTargetRecord.class);
  }

  Optional<RestoreTargetRecord> find(String operation) throws IOException {
    return load(fileName(operation));
  }

  /**
   * Loads a record, quarantining it if damaged. The affected restore starts over, and is refused if
   * the target is not empty. Other restores are not affected.
   */
  private Optional<RestoreTargetRecord> load(String name) throws IOException {
    try {
      return new MetadataFile<>(directory, name, RestoreTargetRecord.class).load();
    } catch (NoSuchFileException e) {
      return Optional.empty(); // Another restore has just deleted the record.
    } catch (DamagedMetadataException e) {
      LOG.error("a restore record is damaged and was quarantined: {}", e.getMessage());
      directory.rename(name, name + DAMAGED);
      return Optional.empty();
    }
  }

  List<RestoreTargetRecord> all() throws IOException {
    List<RestoreTargetRecord> all = new ArrayList<>();
    for (String name : directory.list()) {
      if (name.endsWith(UNFINISHED) || name.endsWith(HEADER) || name.endsWith(DAMAGED)) continue;
      load(name).ifPresent(all::add);
    }
    return all;
  }

  Optional<RestoreTargetRecord> findUnfinished(String path) throws IOException {
    return all().stream()
        .filter(record -> record.path().equals(path))
        .filter(record -> record.progress() != RestoreTargetRecord.Phase.COMPLETE)
        .max(Comparator.comparing(RestoreTargetRecord::changed));
  }

  void delete(String operation) throws IOException {
    directory.delete(fileName(operation));
    directory.delete(fileName(operation) + HEADER);
  }

  /**
   * Deletes old records, and any files left by crashed processes. Call before any target is opened.
   * An earlier process may have renamed files without a sync, so the directory is synced first.
   */
  void pruneOld() throws IOException {
    directory.sync();
    for (String name : directory.list()) if (name.endsWith(UNFINISHED)) directory.delete(name);
    List<RestoreTargetRecord> all = all();
    for (RestoreTargetRecord record : all) if (isComplete(record)) deleteHeader(record.operation());
    for (RestoreTargetRecord record : expired(all)) delete(record.operation());
  }

  /** Deletes the old records of completed restores. Safe to call while other targets are open. */
  void pruneCompleted() throws IOException {
    for (RestoreTargetRecord record : expired(all()))
      if (isComplete(record)) delete(record.operation());
  }

  /** The records unchanged for 30 days. The newest KEPT_MIN records never expire. */
  private List<RestoreTargetRecord> expired(List<RestoreTargetRecord> all) {
    return all.stream()
        .sorted(Comparator.comparing(RestoreTargetRecord::changed).reversed())
        .skip(RETAINED_MIN)
        .filter(record -> record.changed().plus(RETENTION).isBefore(env.now()))
        .toList();
  }

  private static boolean isComplete(RestoreTargetRecord record) {
    return record.progress() == RestoreTargetRecord.Phase.COMPLETE;
  }

  // ---- first MiB of targets that are written in place

  boolean hasHeader(String operation) throws IOException {
    return directory.exists(fileName(operation) + HEADER);
  }

  BlockDevice openHeader(String operation) throws IOException {
    return directory.openDevice(fileName(operation) + HEADER);
  }

  /** Creates a zero-filled file and makes its directory entry durable. */
  BlockDevice createHeader(String operation, long sizeBytes) throws IOException {
    BlockDevice head = directory.createDevice(fileName(operation) + HEADER, sizeBytes);
    directory.sync();
    return head;
  }

  /** Transfers the saved first MiB to the restore that resumes this one. */
  void reassignHeader(String from, String to) throws IOException {
    if (!hasHeader(from)) return;
    directory.rename(fileName(from) + HEADER, fileName(to) + HEADER);
    directory.sync();
  }

  void deleteHeader(String operation) throws IOException {
    directory.delete(fileName(operation) + HEADER);
  }

  private static String fileName(String operation) {
    try {
      byte[] hash =
          MessageDigest.getInstance("SHA-256").digest(operation.getBytes(StandardCharsets.UTF_8));
      return HexFormat.of().formatHex(hash, 0, 16);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every JDK has SHA-256", e);
    }
  }
}
