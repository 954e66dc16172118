package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.LocalDate;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The data and log files that a storage server creates when no device is specified. */
final class ManagedVolumeFiles {
  private static final String DATA = "data";
  private static final String LOG = "log-device";
  private static final String DAMAGED_LOG = "damaged-log-device";
  private static final String PRESERVED = "kept-";

  /** Prefix for data that an operator deleted. Such files are kept for a few days. */
  private static final String DELETED = "deleted-";

  /**
   * Matches the names that {@link #preserveData} builds from the date, {@code createdVersion} and
   * version.
   */
  private static final Pattern QUARANTINE =
      Pattern.compile("(?:kept|deleted)-(\\d{4}-\\d{2}-\\d{2})((?:-\\d+)?)-(\\d+)\\.img");

  private final Directory directory;

  ManagedVolumeFiles(Directory directory) {
    this.directory = directory;
  }

  Reply.DefaultPaths location() {
    return new Reply.DefaultPaths(path(DATA), path(LOG));
  }

  private String path(String name) {
    return directory.description() + "/" + name;
  }

  boolean hasData() throws IOException {
    return directory.exists(DATA);
  }

  /** Whether the data file may contain any data. */
  private boolean isWritten() throws IOException {
    if (!directory.exists(DATA)) return false;
    try (BlockDevice data = directory.openDevice(DATA)) {
      return data.nextDataOffset(0) < data.sizeBytes();
    }
  }

  /**
   * Deletes the files of an earlier, failed attempt to create the volume.
   *
   * @throws BackstayException {@code not-empty} if they contain data
   */
  void deleteUnused(String volume) throws BackstayException, IOException {
    if (isWritten())
      throw ErrorCode.NOT_EMPTY
          .exception("data from an earlier volume with this name still exists")
          .attempted("create the data file of " + volume)
          .found(path(DATA))
          .next("move that file elsewhere, or delete it if you no longer need it");
    directory.delete(DATA);
    deleteLog();
  }

  /**
   * Renames the data file, so that later volumes with the same name do not use it. A file without
   * data is deleted. Idempotent.
   *
   * @param record supplies the {@code createdVersion} value and version, which distinguish the file
   *     from those of other volumes with the same name and from earlier data of this volume
   * @param isDeleted whether {@link DataFilePurger} deletes the file later
   * @return path of the data; empty if there is none
   */
  Optional<String> preserveData(VolumeRecord record, LocalDate today, boolean isDeleted)
      throws IOException {
    String end = "%s-%d.img".formatted(versionSuffix(record), record.version());
    if (isWritten()) directory.rename(DATA, (isDeleted ? DELETED : PRESERVED) + today + end);
    else directory.delete(DATA);
    directory.sync();
    return directory.list().stream()
        .filter(name -> QUARANTINE.matcher(name).matches() && name.endsWith(end))
        .map(this::path)
        .findFirst();
  }

  private static String versionSuffix(VolumeRecord record) {
    return record.createdVersion().map(createdVersion -> "-" + createdVersion).orElse("");
  }

  /** The newest data file that {@link #preserveData} has preserved for this volume. */
  Optional<String> preservedData(VolumeRecord record) throws IOException {
    if (record.createdVersion().isEmpty() || hasData()) return Optional.empty();
    return directory.list().stream()
        .map(QUARANTINE::matcher)
        .filter(name -> name.matches() && name.group(2).equals(versionSuffix(record)))
        .max(Comparator.comparingLong(name -> Long.parseLong(name.group(3))))
        .map(Matcher::group);
  }

  List<FileAwaitingPurge> listDeleted() throws IOException {
    return directory.list().stream()
        .filter(name -> name.startsWith(DELETED))
        .map(QUARANTINE::matcher)
        .filter(Matcher::matches)
        .map(name -> new FileAwaitingPurge(this, name.group(), LocalDate.parse(name.group(1))))
        .toList();
  }

  record FileAwaitingPurge(ManagedVolumeFiles owner, String name, LocalDate day) {
    void purge() throws IOException {
      owner.directory.delete(name);
      owner.directory.sync();
    }

    @Override
    public String toString() {
      return owner.path(name);
    }
  }

  /** Reinstates the preserved file as the volume's data file. */
  void reinstateData(VolumeRecord record) throws IOException {
    Optional<String> preserved = preservedData(record);
    if (preserved.isEmpty()) return;
    directory.rename(preserved.get(), DATA);
    directory.sync();
  }

  /** Renames a damaged log to preserve it: it may contain writes that exist nowhere else. */
  void quarantineLog() throws IOException {
    if (directory.exists(LOG)) directory.rename(LOG, DAMAGED_LOG);
    directory.sync();
  }

  void deleteLog() throws IOException {
    directory.delete(DAMAGED_LOG);
    directory.delete(LOG);
    directory.sync();
  }
}
