package io.backstay.proxy;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.backstay.chain.Diff;
import io.backstay.diff.DiffDraft;
import io.backstay.proxy.IntervalConverter.Converted;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.BufferPool;
import io.backstay.seam.Directory;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The files of a {@link Spool}.
 *
 * <pre>
 *   TIME-MC-GIDS.wdiff    SESSION-GIDS.side    the sidecar is durable before the wdiff's name
 *   aside-TIME-MC-GIDS.wdiff                   refused by the archives, kept for analysis
 *   damaged-TIME-MC-GIDS.wdiff                 cannot be sent any more; next to it the rest of its
 *   damaged-SESSION-GIDS.side                  sidecar
 *   bookmark-ARCHIVE                           name of the sidecar at which sending resumes
 * </pre>
 */
final class SpoolFiles {
  private static final Logger LOG = LoggerFactory.getLogger(SpoolFiles.class);
  private static final String ASIDE = "aside-";
  private static final String DAMAGED = "damaged-";
  private static final String BOOKMARK = "bookmark-";
  private static final String TEMPORARY = ".tmp";

  private final String volume;
  private final Directory directory;
  private final AtomicLong drafts = new AtomicLong();
  private final Set<String> bookmarks = ConcurrentHashMap.newKeySet();
  private final AtomicInteger aside = new AtomicInteger();

  SpoolFiles(String volume, Directory directory) {
    this.volume = volume;
    this.directory = directory;
  }

  /** The files of a diff can be read, but are damaged or missing. */
  static final class DamagedException extends IOException {
    DamagedException(String found) {
      super(found);
    }
  }

  /**
   * @param bytes total size of their wdiffs
   */
  record Found(DiffIds diffs, long bytes) {}

  /**
   * Finds the diffs of an earlier process by their names. Incomplete files are removed: they were
   * never acknowledged. A wdiff without a sidecar is put aside.
   */
  Found find() throws IOException {
    directory.sync();
    DiffIds diffs = new DiffIds();
    DiffIds described = new DiffIds();
    directory.scan(name -> {
      DiffId.ofSidecar(name)
          .ifPresent(id -> {
            diffs.add(id);
            described.add(withoutSession(id.gid()));
          });
      if (name.endsWith(TEMPORARY)) directory.delete(name);
      else if (name.startsWith(ASIDE)) aside.incrementAndGet();
      else if (name.startsWith(BOOKMARK)) bookmarks.add(name);
    });
    DiffIds wdiffs = new DiffIds();
    AtomicLong bytes = new AtomicLong();
    directory.scan(name -> {
      Optional<Diff> diff = Diff.parse(name);
      if (diff.isEmpty()) return;
      DiffId id = withoutSession(diff.get().to().begin());
      if (id.hasGidsOf(diff.get()) && described.contains(id)) {
        wdiffs.add(id);
        bytes.addAndGet(sizeOrZero(name));
      } else putAside(name, "it has no sidecar");
    });
    // Without a wdiff, the diff never got its final name, or all archives have it already.
    for (DiffId id :
        diffs.stream().filter(it -> !wdiffs.contains(withoutSession(it.gid()))).toList()) {
      directory.delete(id.sidecarName());
      diffs.remove(id);
    }
    if (diffs.isEmpty()) deleteBookmarks();
    return new Found(diffs, bytes.get());
  }

  /** For a wdiff, whose name does not contain the session. */
  private static DiffId withoutSession(long gid) {
    return new DiffId(0, gid);
  }

  /** One bad file must not stop the others. Its error is reported when it is sent. */
  private long sizeOrZero(String name) {
    try {
      return directory.sizeBytes(name);
    } catch (IOException e) {
      return 0;
    }
  }

  /**
   * Reads the sidecar of a diff, and checks that its wdiff is there and has the right size.
   *
   * @throws DamagedException if not; any other error may pass
   */
  DiffSidecar examine(DiffId id) throws IOException {
    DiffSidecar sidecar = sidecar(id);
    String name = SpooledDiff.of(sidecar).diff().fileName();
    if (!directory.has(name)) throw new DamagedException(name + " is missing");
    long bytes = directory.sizeBytes(name);
    if (bytes == sidecar.fileBytes()) return sidecar;
    throw new DamagedException(
        "it has %d bytes, expected %d".formatted(bytes, sidecar.fileBytes()));
  }

  DiffSidecar sidecar(DiffId id) throws IOException {
    String name = id.sidecarName();
    if (!directory.has(name)) throw new DamagedException(name + " is missing");
    byte[] content = directory.read(name);
    DiffSidecar sidecar;
    try {
      sidecar = DiffSidecar.decodeTwice(name, content);
    } catch (IOException e) {
      throw new DamagedException(String.valueOf(e.getMessage()));
    }
    if (sidecar.fileName().equals(name)) return sidecar;
    throw new DamagedException("%s has the content of %s".formatted(name, sidecar.fileName()));
  }

  /**
   * Renames a diff that cannot be sent. As in {@link #delete}, its sidecar is last.
   *
   * @return the size of its wdiff; 0 if that is not known
   */
  long putAside(DiffId id, String why) throws IOException {
    long bytes = 0;
    LOG.error("volume {}: the diff of {} is damaged: {}", volume, id.sidecarName(), why);
    for (String name : wdiffNames(id)) {
      bytes += sizeOrZero(name);
      putAside(name, "its diff is damaged");
    }
    directory.sync();
    if (directory.has(id.sidecarName()))
      directory.rename(id.sidecarName(), DAMAGED + id.sidecarName());
    return bytes;
  }

  /** Searches the directory only if the sidecar cannot tell the name. */
  private List<String> wdiffNames(DiffId id) throws IOException {
    List<String> names = new ArrayList<>();
    try {
      names.add(SpooledDiff.of(sidecar(id)).diff().fileName());
    } catch (IOException e) {
      directory.scan(name -> {
        if (Diff.parse(name).filter(id::hasGidsOf).isPresent()) names.add(name);
      });
    }
    return names;
  }

  private void putAside(String wdiff, String why) throws IOException {
    if (!directory.has(wdiff)) return;
    LOG.error("volume {}: {} was put aside: {}", volume, wdiff, why);
    directory.rename(wdiff, DAMAGED + wdiff);
  }

  /**
   * Describes the damage of a diff's files. Empty if they are good.
   *
   * @throws IOException if they cannot be read at the moment, but may be good
   */
  Optional<String> damage(SpooledDiff diff) throws IOException {
    DiffSidecar sidecar;
    try {
      sidecar = examine(diff.id());
    } catch (DamagedException e) {
      return Optional.of(e.getMessage());
    }
    try (BlockDevice device = open(diff)) {
      ByteBuffer block = BufferPool.aligned(Payload.CHECKSUM_BLOCK);
      for (long at = 0; at < sidecar.fileBytes(); at += Payload.CHECKSUM_BLOCK) {
        int length = (int) Math.min(Payload.CHECKSUM_BLOCK, sidecar.fileBytes() - at);
        device.read(at, block.clear().limit(length));
        if (Payload.checksumsOf(block.flip())[0] != sidecar.checksum((int) (at / block.capacity())))
          return Optional.of("wrong checksum at byte " + at);
      }
      return Optional.empty();
    }
  }

  /** As {@link Directory#requireRoom}. */
  void requireRoom(long wdiffBytes) throws IOException {
    directory.requireRoom(wdiffBytes);
  }

  /**
   * Creates a file for the data of a new wdiff.
   *
   * @param memory owned by the caller, who must keep it until the draft is finished
   */
  DiffDraft draft(ByteBuffer memory) throws IOException {
    String name = "draft-%d%s".formatted(drafts.incrementAndGet(), TEMPORARY);
    return new DiffDraft(directory, name, memory);
  }

  /** Gives a draft with durable data its final name: first the sidecar, then the wdiff. */
  void publish(Converted made) throws IOException {
    directory.publish(made.sidecar().fileName(), made.sidecar().encodeTwice());
    made.draft().rename(made.diff().fileName());
    directory.sync();
  }

  BlockDevice open(SpooledDiff diff) throws IOException {
    return directory.openDevice(diff.diff().fileName());
  }

  /**
   * Deletes a diff that all its archives have durably. After a crash, it may be offered again. The
   * wdiff is deleted durably before its sidecar, because a wdiff alone would stay for ever.
   */
  void delete(SpooledDiff diff) throws IOException {
    directory.delete(diff.diff().fileName());
    directory.sync();
    directory.delete(diff.id().sidecarName());
  }

  /**
   * Renames the wdiff, because it may be too large for a copy. Its sidecar is deleted as in {@link
   * #delete}.
   */
  void moveAside(SpooledDiff diff) throws IOException {
    String name = diff.diff().fileName();
    // An earlier, interrupted attempt may have renamed it already.
    if (directory.has(name)) directory.rename(name, ASIDE + name);
    aside.incrementAndGet();
    LOG.warn("volume {}: {} was put aside, because no archive accepts it", volume, name);
    delete(diff);
  }

  /** Number of diffs that were put aside and that nobody has deleted. */
  int putAside() {
    int known = aside.get();
    if (known == 0) return 0;
    AtomicInteger found = new AtomicInteger();
    try {
      directory.scan(name -> found.addAndGet(name.startsWith(ASIDE) ? 1 : 0));
    } catch (IOException e) {
      LOG.warn("volume {}: cannot count the diffs that were put aside: {}", volume, e.toString());
      return known;
    }
    aside.compareAndSet(known, found.get());
    return found.get();
  }

  // ---- bookmarks; an error here only makes the next restart slower

  /** The bookmarks that can be read, by archive. */
  Map<String, DiffId> bookmarks() {
    Map<String, DiffId> found = new TreeMap<>();
    for (String name : bookmarks) {
      try {
        DiffId.ofSidecar(new String(directory.read(name), US_ASCII))
            .ifPresent(id -> found.put(name.substring(BOOKMARK.length()), id));
      } catch (IOException e) {
        LOG.warn("volume {}: {} cannot be read: {}", volume, name, e.toString());
      }
    }
    return found;
  }

  /** Notes that the archive has acknowledged all diffs before this one. */
  void writeBookmark(String archive, DiffId id) {
    bookmarks.add(BOOKMARK + archive);
    try {
      directory.publish(BOOKMARK + archive, id.sidecarName().getBytes(US_ASCII));
    } catch (IOException e) {
      LOG.warn("volume {}: no bookmark for {} was written: {}", volume, archive, e.toString());
    }
  }

  void deleteBookmarks() {
    try {
      for (String name : bookmarks) directory.delete(name);
      bookmarks.clear();
    } catch (IOException e) {
      LOG.warn("volume {}: its bookmarks cannot be deleted: {}", volume, e.toString());
    }
  }
}
