package io.backstay.archive.images;

import io.backstay.archive.images.ScratchPool.Scratch;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Replaces sections of a complete image, never in place. Each step is durable before the next one
 * starts, so a crash or a full disk leaves either the old or the new section:
 *
 * <pre>
 *   create the marker "editing"
 *   for each section:  link its base, if it needs a new one
 *                      write a temporary file, and read back the data that it took over
 *                      rename it over the section
 *                      delete the link to the former base
 *   write the map
 *   delete the sections that the map has dropped
 *   delete the marker
 * </pre>
 *
 * <p>An editor that finds the marker first cleans up after its predecessor. Not thread-safe.
 */
public final class ImageEditor implements AutoCloseable {
  private static final Pattern SECTION_FILE = Pattern.compile("(\\d{6,18})(\\.\\p{XDigit}{16})?");

  final ImageStore store;
  final ImageFiles files;
  final Scratch scratch;

  private final Directory directory;
  private final CloseableLock.Handle writerLock;
  private final SortedMap<Long, SectionMap.Entry> changes = new TreeMap<>();
  private final List<String> droppedFiles = new ArrayList<>();
  private final SectionMapCache maps = new SectionMapCache();
  private boolean hasBegun;
  private boolean mayHaveLeftovers;

  /** How a section is written. */
  public enum Layout {
    FULL,
    /** As a patch of its current full file. It is written in full if that cannot be linked. */
    PATCH
  }

  ImageEditor(
      ImageStore store, ImageFiles files, CloseableLock.Handle writerLock, Scratch scratch) {
    this.store = store;
    this.files = files;
    this.directory = files.directory();
    this.writerLock = writerLock;
    this.scratch = scratch;
  }

  /** Starts the next version of a section. Only one draft may be open at a time. */
  public SectionDraft draft(long number, Layout layout) throws IOException {
    begin();
    return SectionDraft.open(
        this, number, old -> BaseSection.of(files, old).filter(_ -> layout == Layout.PATCH));
  }

  /** Starts a full draft, even if the disk cannot read the section's tables. */
  public SectionDraft draftForRepair(long number) throws IOException {
    begin();
    return SectionDraft.openForRepair(this, number);
  }

  /**
   * Rewrites a section as a full, compressed file with the same content.
   *
   * @throws CorruptImageException if the section is damaged; it is then left for a heal
   */
  public void rewrite(long number) throws IOException {
    if (entryOf(number).isHole()) return;
    try (SectionDraft draft = draft(number, Layout.FULL)) {
      draft.installIfIntact();
    }
  }

  /** Like {@link #rewrite}, but as a patch, unless the base is gone or has too few equal pages. */
  void rewriteAsPatch(long number, BaseSection base) throws IOException {
    begin();
    try (SectionDraft draft = SectionDraft.open(this, number, _ -> Optional.of(base))) {
      draft.installIfIntact();
      if (!draft.isPatchOversized()) return;
    }
    rewrite(number);
  }

  /** Zeroes a whole section. */
  public void erase(long number) throws IOException {
    SectionMap.Entry entry = entryOf(number);
    if (entry.isHole()) return;
    begin();
    int version = entry.version();
    try (Section section = files.openSection(number, entry, scratch)) {
      version = section.table().version();
      if (section.table().isPatch())
        droppedFiles.add(ImageFiles.baseName(number, section.table().baseId()));
      droppedFiles.add(ImageFiles.sectionName(number));
    } catch (IOException e) {
      expectLeftovers();
    }
    changes.put(number, SectionMap.Entry.hole(version));
  }

  /** Durably adds the maps for an image that has grown beyond this offset. */
  public void growFrom(long offset) throws IOException {
    files.createMapsFrom(offset);
  }

  /** Restores missing or damaged copies of the maps. Returns whether there were any. */
  public boolean repairMaps() throws IOException {
    return files.repairMaps();
  }

  /** Makes all changes durable, and deletes the files that they have made unnecessary. */
  public void commit() throws IOException {
    if (!hasBegun && !files.hasUnfinishedEdit()) return;
    begin();
    files.updateMaps(changes);
    for (String name : droppedFiles) directory.delete(name);
    if (mayHaveLeftovers) deleteLeftovers();
    for (long number : changes.keySet()) store.evictSection(files.ref(), number);
    directory.sync();
    directory.delete(ImageFiles.EDITING);
  }

  private void begin() throws IOException {
    if (hasBegun) return;
    boolean wasInterrupted = files.hasUnfinishedEdit();
    directory.openForAppend(ImageFiles.EDITING).close();
    // This also makes a crashed predecessor's renames durable, before anything relies on them.
    directory.sync();
    if (wasInterrupted) {
      files.repairMaps();
      deleteLeftovers();
    }
    hasBegun = true;
  }

  private void deleteLeftovers() throws IOException {
    directory.scan(name -> {
      if (isLeftover(name)) directory.delete(name);
    });
  }

  /**
   * A file is deleted only if an intact map or table shows that nothing needs it. This also
   * corrects the entries whose base has changed, because sharing is undone according to the map.
   */
  private boolean isLeftover(String name) throws IOException {
    Matcher file = SECTION_FILE.matcher(name);
    if (!file.matches()) return name.endsWith(ImageFiles.TEMPORARY);
    long number = Long.parseLong(file.group(1));
    try {
      if (entryOf(number).isHole()) return true;
      boolean isLink = file.group(2) != null;
      // A section that has gained or lost a base has either a link, or none that its entry names.
      if (!isLink && directory.exists(ImageFiles.fullFileName(number, entryOf(number).baseId())))
        return false;
      long baseId = readTableAndUpdateEntry(number).baseId();
      return isLink && !name.equals(ImageFiles.baseName(number, baseId));
    } catch (IOException e) {
      return false;
    }
  }

  SectionMap.Entry entryOf(long number) throws IOException {
    return changes.containsKey(number) ? changes.get(number) : maps.entryOf(files, number);
  }

  /** Reads a section's table, and updates its entry if a crash has left the map behind. */
  SectionTable refreshEntry(long number) throws IOException {
    begin();
    return readTableAndUpdateEntry(number);
  }

  private SectionTable readTableAndUpdateEntry(long number) throws IOException {
    try (Section section = files.openSection(number, entryOf(number), scratch)) {
      if (section.table().version() != entryOf(number).version())
        changes.put(number, section.toMapEntry());
      return section.table();
    }
  }

  void setShareable(long number, boolean isShareable) throws IOException {
    begin();
    if (!entryOf(number).isHole()) changes.put(number, entryOf(number).withShareable(isShareable));
  }

  void onInstalled(Section section, SectionMap.Entry former) {
    long number = section.table().number();
    // A new full file has not been compared with other images yet.
    changes.put(
        number,
        section.toMapEntry().withShareable(former.isShareable() && section.table().isPatch()));
    droppedFiles.remove(ImageFiles.sectionName(number));
    store.evictSection(files.ref(), number);
  }

  /** Makes the commit search the directory for files whose names are not known. */
  void expectLeftovers() {
    mayHaveLeftovers = true;
  }

  /** Without a commit, each edited section has either its old or its new content. */
  @Override
  public void close() {
    if (hasBegun) store.onEdited(files.ref());
    scratch.close();
    writerLock.close();
  }
}
