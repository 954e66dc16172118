package io.backstay.host.supervisor;

import io.backstay.catalog.CatalogService;
import io.backstay.device.FileDirectory;
import io.backstay.device.SmallFile;
import io.backstay.host.group.CatalogCopies;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Layout;
import io.backstay.host.group.ServerDirectory;
import io.backstay.model.CatalogMark;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.server.CatalogCopy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Detects missing or damaged catalog files. A catalog started without them would have no volumes
 * and would reuse epochs (rules K1, K2). Every other server has a copy of the catalog's data.
 */
public final class LostCatalog {
  private static final String COPY = CatalogCopy.FILE;

  private final Layout layout;
  private final GroupFile group;
  private final CatalogCopies copies;
  private final String name;

  public LostCatalog(Layout layout, GroupFile group) {
    this.layout = layout;
    this.group = group;
    this.copies = new CatalogCopies(layout, group.group());
    this.name = group.catalog().name();
  }

  /**
   * @param why the reason the catalog must not start
   * @param isOld whether the catalog's files are older than the copies on other servers
   */
  public record Lost(Refusal why, boolean isOld) {}

  /** Like {@link #lookAtFiles}, but empty while the catalog is running and changing its files. */
  public Optional<Lost> look() throws IOException {
    boolean runs = new Processes(layout, ProcessTable.ofThisMachine()).find(name).isPresent();
    return runs ? Optional.empty() : lookAtFiles();
  }

  /** Empty if nothing is lost, if the group is new, or if another host runs the catalog. */
  public Optional<Lost> lookAtFiles() throws IOException {
    if (!group.has(name)) return Optional.empty();
    Path kept = kept();
    try {
      boolean isThere =
          Files.isDirectory(kept) && CatalogService.isIn(FileDirectory.at(kept), group.group());
      if (isThere) return older(CatalogService.markIn(FileDirectory.at(kept), group.group()));
    } catch (IOException e) {
      return Optional.of(
          lost(refusal("the catalog files of group %s are damaged", e.getMessage())));
    }
    List<Path> files = copies.files();
    if (files.isEmpty()) return new ServerDirectory(layout, name).look().map(LostCatalog::lost);
    return Optional.of(
        lost(
            refusal(
                "the catalog data of group %s is missing",
                "%s is empty, but copies of the catalog exist: %s"
                    .formatted(
                        kept, String.join(", ", files.stream().map(Path::toString).toList())))));
  }

  private static Lost lost(Refusal why) {
    return new Lost(why, false);
  }

  /** A catalog with stale files would reuse epochs (rule J5). */
  private Optional<Lost> older(Optional<CatalogMark> files) throws IOException {
    if (files.isEmpty()) return Optional.empty();
    Optional<CatalogMark> newest = copies.newest().map(CatalogCopies.Found::mark);
    return newest
        .filter(copy -> !files.get().continues(copy))
        .map(copy ->
            new Lost(
                refusal(
                    "the catalog files of group %s are older than the copies on other servers",
                    "%s in %s, but the copies are at %s".formatted(files.get(), kept(), copy)),
                true));
  }

  private Refusal refusal(String message, String found) {
    return Refusal.of(RefusalCode.CORRUPT, message.formatted(group.group()))
        .attempted("start the catalog " + name)
        .found(found)
        .next(
            "if the catalog's disk is not mounted, mount it and run: backstay up; if the"
                + " files are lost, run: backstay up --replace "
                + name);
  }

  /**
   * Replaces the lost files of the catalog with the newest copy. Any surviving files are renamed.
   *
   * @return time of the copy; later changes are missing. Empty if no server ever had a copy
   * @throws RefusedException {@code not-empty} if the files are not lost, {@code not-found} if no
   *     copy can be read
   */
  public Optional<Instant> replace() throws IOException, RefusedException {
    String attempted = "start %s from a copy of its data".formatted(name);
    if (look().isEmpty())
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_EMPTY, "the files of %s still exist".formatted(name))
              .attempted(attempted)
              .next("backstay up"));
    List<Path> files = copies.files();
    Optional<CatalogCopies.Found> newest = copies.newest();
    if (newest.isEmpty() && !files.isEmpty())
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_FOUND, "no copy of the catalog can be read")
              .attempted(attempted)
              .found(String.join(", ", files.stream().map(Path::toString).toList()))
              .next("restore the catalog's directory from a backup of this host"));
    Path kept = kept();
    if (Files.exists(kept)) setAside(kept);
    Files.createDirectories(kept);
    if (newest.isPresent())
      SmallFile.replaceBelowOther(kept.resolve(COPY), SmallFile.read(newest.get().file()));
    return newest.map(CatalogCopies.Found::confirmed);
  }

  /**
   * Used when a group is rebuilt from copies, possibly for a rehearsal while the original is still
   * running. Even if the catalog's own files were restored too, they are treated as a copy, so that
   * the group gets a new history (rule J1).
   */
  public void beginAgain(Instant now) throws IOException {
    Path kept = kept();
    boolean runs = new Processes(layout, ProcessTable.ofThisMachine()).find(name).isPresent();
    if (runs || !Files.isDirectory(kept)) return;
    Optional<CatalogCopy> copy = CatalogService.copyOf(FileDirectory.at(kept), group.group(), now);
    if (copy.isEmpty()) return;
    setAside(kept);
    Files.createDirectories(kept);
    SmallFile.replaceBelowOther(kept.resolve(COPY), copy.get().encode());
  }

  private Path kept() {
    return layout.serverDirectory(name).resolve(group.catalog().role().word());
  }

  private static void setAside(Path directory) throws IOException {
    for (int i = 0; ; i++) {
      Path aside = directory.resolveSibling("%s-lost-%d".formatted(directory.getFileName(), i));
      if (Files.exists(aside)) continue;
      Files.move(directory, aside, StandardCopyOption.ATOMIC_MOVE);
      return;
    }
  }
}
