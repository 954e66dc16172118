package io.backstay.supervisor;

import io.backstay.catalog.CatalogService;
import io.backstay.device.FileDirectory;
import io.backstay.device.SmallFile;
import io.backstay.group.CatalogCopies;
import io.backstay.group.GroupFile;
import io.backstay.group.Layout;
import io.backstay.group.ServerDirectory;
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
 * Detects missing or damaged files of the catalog. If it started without them, it would be empty,
 * know no volume, and assign epochs again that were used before (rules K1, K2). All other servers
 * have a copy of its data.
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
   * @param why the catalog must not be started
   * @param isOld whether its files are older than the copies of other servers
   */
  public record Lost(Refusal why, boolean isOld) {}

  /**
   * Like {@link #lookAtFiles}, but also empty while the catalog runs, because its files change
   * then.
   */
  public Optional<Lost> look() throws IOException {
    boolean runs = new Processes(layout, ProcessTable.ofThisMachine()).find(name).isPresent();
    return runs ? Optional.empty() : lookAtFiles();
  }

  /** Empty if nothing is lost, if the group is new, or if another host has the catalog. */
  public Optional<Lost> lookAtFiles() throws IOException {
    if (!group.has(name)) return Optional.empty();
    Path kept = kept();
    try {
      boolean isThere =
          Files.isDirectory(kept) && CatalogService.isIn(FileDirectory.at(kept), group.group());
      if (isThere) return older(CatalogService.markIn(FileDirectory.at(kept), group.group()));
    } catch (IOException e) {
      return Optional.of(
          lost(refusal("the files of the catalog of group %s are damaged", e.getMessage())));
    }
    List<Path> files = copies.files();
    if (files.isEmpty()) return new ServerDirectory(layout, name).look().map(LostCatalog::lost);
    return Optional.of(
        lost(
            refusal(
                "the data of the catalog of group %s are missing",
                "%s is empty, but there are copies of its data: %s"
                    .formatted(
                        kept, String.join(", ", files.stream().map(Path::toString).toList())))));
  }

  private static Lost lost(Refusal why) {
    return new Lost(why, false);
  }

  /** A catalog with older files would assign epochs again that were used before (rule J5). */
  private Optional<Lost> older(Optional<CatalogMark> files) throws IOException {
    if (files.isEmpty()) return Optional.empty();
    Optional<CatalogMark> newest = copies.newest().map(CatalogCopies.Found::mark);
    return newest
        .filter(copy -> !files.get().continues(copy))
        .map(copy ->
            new Lost(
                refusal(
                    "the files of the catalog of group %s are older than the copies that other servers have",
                    "%s in %s, but %s in the copies".formatted(files.get(), kept(), copy)),
                true));
  }

  private Refusal refusal(String message, String found) {
    return Refusal.of(RefusalCode.CORRUPT, message.formatted(group.group()))
        .attempted("start the catalog " + name)
        .found(found)
        .next(
            "if its disk is not mounted, mount it, then: backstay up; if its files are lost: backstay up --replace "
                + name);
  }

  /**
   * Replaces the lost files of the catalog with the newest copy. Remaining files are renamed.
   *
   * @return time of the copy; later changes are missing. Empty if no server ever had a copy
   * @throws RefusedException {@code not-empty} if the files are not lost, {@code not-found} if no
   *     copy can be read
   */
  public Optional<Instant> replace() throws IOException, RefusedException {
    String attempted = "start %s with a copy of its data".formatted(name);
    if (look().isEmpty())
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_EMPTY, "the files of %s are not lost".formatted(name))
              .attempted(attempted)
              .next("backstay up"));
    List<Path> files = copies.files();
    Optional<CatalogCopies.Found> newest = copies.newest();
    if (newest.isEmpty() && !files.isEmpty())
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_FOUND, "no copy of the catalog can be read")
              .attempted(attempted)
              .found(String.join(", ", files.stream().map(Path::toString).toList()))
              .next("restore its directory from a backup of this machine"));
    Path kept = kept();
    if (Files.exists(kept)) putAside(kept);
    Files.createDirectories(kept);
    if (newest.isPresent())
      SmallFile.replaceBelowOther(kept.resolve(COPY), SmallFile.read(newest.get().file()));
    return newest.map(CatalogCopies.Found::confirmed);
  }

  /**
   * Used when a group is put together from copies, perhaps for a rehearsal while the original
   * works. Even if the catalog's own files are among them, they are treated as a copy, so that the
   * group gets a new history (rule J1).
   */
  public void beginAgain(Instant now) throws IOException {
    Path kept = kept();
    boolean runs = new Processes(layout, ProcessTable.ofThisMachine()).find(name).isPresent();
    if (runs || !Files.isDirectory(kept)) return;
    Optional<CatalogCopy> copy = CatalogService.copyOf(FileDirectory.at(kept), group.group(), now);
    if (copy.isEmpty()) return;
    putAside(kept);
    Files.createDirectories(kept);
    SmallFile.replaceBelowOther(kept.resolve(COPY), copy.get().encode());
  }

  private Path kept() {
    return layout.serverDirectory(name).resolve(group.catalog().role().word());
  }

  private static void putAside(Path directory) throws IOException {
    for (int i = 0; ; i++) {
      Path aside = directory.resolveSibling("%s-lost-%d".formatted(directory.getFileName(), i));
      if (Files.exists(aside)) continue;
      Files.move(directory, aside, StandardCopyOption.ATOMIC_MOVE);
      return;
    }
  }
}
