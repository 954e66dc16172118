package io.backstay.storage;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.Directory;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.LocalDate;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The data and log files that a storage server creates when no device is specified. */
record OwnFiles(Directory directory) {
  private static final String DATA = "data";
  private static final String LOG = "log-device";
  private static final String DAMAGED_LOG = "damaged-log-device";
  private static final String KEPT = "kept-";

  /** Prefix for data that an operator deleted. Such files are kept for a few days (rule U13). */
  private static final String DELETED = "deleted-";

  /** Matches the names that {@link #keepData} builds from the date, {@code born} and version. */
  private static final Pattern SET_ASIDE =
      Pattern.compile("(?:kept|deleted)-(\\d{4}-\\d{2}-\\d{2})((?:-\\d+)?)-(\\d+)\\.img");

  Reply.OwnPlace place() {
    return new Reply.OwnPlace(path(DATA), path(LOG));
  }

  private String path(String name) {
    return directory.description() + "/" + name;
  }

  boolean hasData() throws IOException {
    return directory.has(DATA);
  }

  /** Whether the data file may contain any data. */
  private boolean isWritten() throws IOException {
    if (!directory.has(DATA)) return false;
    try (BlockDevice data = directory.openDevice(DATA)) {
      return data.nextData(0) < data.sizeBytes();
    }
  }

  /**
   * Deletes the files of an earlier, failed attempt to create the volume.
   *
   * @throws RefusedException {@code not-empty} if they contain data
   */
  void deleteUnused(String volume) throws RefusedException, IOException {
    if (isWritten())
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.NOT_EMPTY, "data from an earlier volume with this name still exists")
              .attempted("create the data file of " + volume)
              .found(path(DATA))
              .next("move that file elsewhere, or delete it if you no longer need it"));
    directory.delete(DATA);
    deleteLog();
  }

  /**
   * Renames the data file, so that later volumes with the same name do not use it. A file without
   * data is deleted. Idempotent.
   *
   * @param record supplies the {@code born} value and version, which distinguish the file from
   *     those of other volumes with the same name and from earlier data of this volume
   * @param isDeleted whether {@link ClearedFiles} deletes the file later
   * @return path of the data; empty if there is none
   */
  Optional<String> keepData(ProtectionRecord record, LocalDate today, boolean isDeleted)
      throws IOException {
    String end = "%s-%d.img".formatted(born(record), record.version());
    if (isWritten()) directory.rename(DATA, (isDeleted ? DELETED : KEPT) + today + end);
    else directory.delete(DATA);
    directory.sync();
    return directory.list().stream()
        .filter(name -> SET_ASIDE.matcher(name).matches() && name.endsWith(end))
        .map(this::path)
        .findFirst();
  }

  private static String born(ProtectionRecord record) {
    return record.born().map(born -> "-" + born).orElse("");
  }

  /** The newest data file that {@link #keepData} has preserved for this volume. */
  Optional<String> kept(ProtectionRecord record) throws IOException {
    if (record.born().isEmpty() || hasData()) return Optional.empty();
    return directory.list().stream()
        .map(SET_ASIDE::matcher)
        .filter(name -> name.matches() && name.group(2).equals(born(record)))
        .max(Comparator.comparingLong(name -> Long.parseLong(name.group(3))))
        .map(Matcher::group);
  }

  List<Deleted> deleted() throws IOException {
    return directory.list().stream()
        .filter(name -> name.startsWith(DELETED))
        .map(SET_ASIDE::matcher)
        .filter(Matcher::matches)
        .map(name -> new Deleted(this, name.group(), LocalDate.parse(name.group(1))))
        .toList();
  }

  record Deleted(OwnFiles in, String name, LocalDate day) {
    void forGood() throws IOException {
      in.directory.delete(name);
      in.directory.sync();
    }

    @Override
    public String toString() {
      return in.path(name);
    }
  }

  /** Reinstates the preserved file as the volume's data file (rule U13). */
  void useKept(ProtectionRecord record) throws IOException {
    Optional<String> kept = kept(record);
    if (kept.isEmpty()) return;
    directory.rename(kept.get(), DATA);
    directory.sync();
  }

  /** Renames a damaged log to preserve it: it may contain writes that exist nowhere else. */
  void keepLog() throws IOException {
    if (directory.has(LOG)) directory.rename(LOG, DAMAGED_LOG);
    directory.sync();
  }

  void deleteLog() throws IOException {
    directory.delete(DAMAGED_LOG);
    directory.delete(LOG);
    directory.sync();
  }
}
