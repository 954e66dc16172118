package io.backstay.archive.diffs;

import io.backstay.chain.Diff;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * Reads wdiffs and sidecars by their names, whether they are loose files or members of a bundle. A
 * bundle is published before its loose files are deleted, so a reader that tries the loose file
 * first never misses a diff. Thread-safe.
 */
final class DiffFiles {
  private final Directory directory;
  private final BundleSet bundles;

  DiffFiles(Directory directory, ChainReadCache memory) {
    this.directory = directory;
    this.bundles = new BundleSet(directory, memory);
  }

  /** The real directory, which does not show the members of bundles. */
  Directory directory() {
    return directory;
  }

  BundleSet bundles() {
    return bundles;
  }

  String description() {
    return directory.description();
  }

  /** Like {@link Directory#scan}, but a file that is being bundled may be visited twice. */
  void scan(Directory.Visitor visitor) throws IOException {
    directory.scan(visitor);
    bundles.scan(visitor);
  }

  byte[] readSidecar(String name) throws IOException {
    return access(name, () -> directory.read(name), entry -> entry.member().sidecarFile());
  }

  BlockDevice openWdiff(String name) throws IOException {
    return access(name, () -> directory.openDevice(name), Bundle.Entry::openWdiff);
  }

  long wdiffBytes(String name) throws IOException {
    return access(name, () -> directory.sizeBytes(name), this::wdiffBytes);
  }

  private long wdiffBytes(Bundle.Entry entry) throws IOException {
    // A cached table does not prove that its file still exists.
    String file = entry.bundle().name().fileName();
    if (!directory.exists(file)) throw new NoSuchFileException(description() + "/" + file);
    return entry.member().wdiffBytes();
  }

  /** The members of an unreadable bundle count as missing. */
  boolean exists(StoredDiff stored) throws IOException {
    if (isLoose(stored) && directory.exists(stored.sidecarName())) return true;
    try {
      return bundles.access(DiffFileNameScanner.ParsedName.of(stored), this::wdiffBytes) > 0;
    } catch (IOException e) {
      return false;
    }
  }

  boolean isLoose(StoredDiff stored) throws IOException {
    return directory.exists(stored.diff().fileName());
  }

  private <T> T access(
      String name, SharedCache.Loader<T> loose, SharedCache.ValueFunction<Bundle.Entry, T> bundled)
      throws IOException {
    Optional<DiffFileNameScanner.ParsedName> parsed = DiffFileNameScanner.ParsedName.parse(name);
    if (parsed.isEmpty()) return loose.load();
    if (!bundles.covers(parsed.get())
        || !bundles.isKnownMember(parsed.get()) && directory.exists(name)) {
      try {
        return loose.load();
      } catch (NoSuchFileException e) {
        // It may just have been bundled.
      }
    }
    try {
      return bundles.access(parsed.get(), bundled);
    } catch (NoSuchFileException e) {
      return loose.load(); // A heal may just have replaced the member with a loose file.
    }
  }

  /**
   * Durably deletes the loose wdiffs and then their sidecars, so that a crash never leaves a wdiff
   * without its sidecar.
   *
   * @param names returns the names that a wdiff may have
   */
  void deleteLoose(List<StoredDiff> gone, Function<StoredDiff, List<Diff>> names)
      throws IOException {
    for (StoredDiff stored : gone)
      for (Diff diff : names.apply(stored)) directory.delete(diff.fileName());
    directory.sync();
    for (StoredDiff stored : gone) directory.delete(stored.sidecarName());
  }
}
