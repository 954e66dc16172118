package io.backstay.proxy;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.backstay.chain.Diff;
import io.backstay.diff.DiffDraft;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.proxy.IntervalConverter.ConvertedDiff;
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
 *   damaged-TIME-MC-GIDS.wdiff                 can no longer be sent; kept with what is left of its
 *   damaged-SESSION-GIDS.side                  sidecar
 *   bookmark-ARCHIVE                           name of the sidecar at which sending resumes
 * </pre>
 */
final class SpoolFiles {
  private static final Logger LOG = LoggerFactory.getLogger(SpoolFiles.class);
  private static final String QUARANTINE_PREFIX = "aside-";
  private static final String DAMAGED = "damaged-";
  private static final String BOOKMARK = "bookmark-";
  private static final String TEMPORARY = ".tmp";

  private final String volume;
  private final Directory directory;
  private final AtomicLong drafts = new AtomicLong();
  private final Set<String> bookmarks = ConcurrentHashMap.newKeySet();
  private final AtomicInteger quarantined = new AtomicInteger();

  SpoolFiles(String volume, Directory directory) {
    this.volume = volume;
    this.directory = directory;
  }

  /** Thrown when a diff's files are damaged or missing, as opposed to temporarily unreadable. */
  static final class DamagedException extends IOException {
    DamagedException(String found) {
      super(found);
    }
  }

  /**
   * @param bytes total size of the wdiff files
   */
  record ScanResult(DiffIdSet diffs, long bytes) {}

  /**
   * Finds the diffs left from before the restart, using only file names. Incomplete files are
   * removed: they were never acknowledged. A wdiff without a sidecar is quarantined.
   */
  ScanResult scan() throws IOException {
    directory.sync();
    DiffIdSet diffs = new DiffIdSet();
    DiffIdSet described = new DiffIdSet();
    directory.scan(name -> {
      DiffId.ofSidecar(name)
          .ifPresent(id -> {
            diffs.add(id);
            described.add(withoutSession(id.gid()));
          });
      if (name.endsWith(TEMPORARY)) directory.delete(name);
      else if (name.startsWith(QUARANTINE_PREFIX)) quarantined.incrementAndGet();
      else if (name.startsWith(BOOKMARK)) bookmarks.add(name);
    });
    DiffIdSet wdiffs = new DiffIdSet();
    AtomicLong bytes = new AtomicLong();
    directory.scan(name -> {
      Optional<Diff> diff = Diff.parseFileName(name);
      if (diff.isEmpty()) return;
      DiffId id = withoutSession(diff.get().to().begin());
      if (id.hasGidsOf(diff.get()) && described.contains(id)) {
        wdiffs.add(id);
        bytes.addAndGet(sizeOrZero(name));
      } else quarantineDamaged(name, "it has no sidecar");
    });
    // A sidecar without a wdiff means that the diff never got its final name, or that all archives
    // already have it.
    for (DiffId id :
        diffs.stream().filter(diffId -> !wdiffs.contains(withoutSession(diffId.gid()))).toList()) {
      directory.delete(id.sidecarName());
      diffs.remove(id);
    }
    if (diffs.isEmpty()) deleteBookmarks();
    return new ScanResult(diffs, bytes.get());
  }

  /** The id for a wdiff file, whose name does not include the session. */
  private static DiffId withoutSession(long gid) {
    return new DiffId(0, gid);
  }

  /** One bad file must not block the others. The error is reported when the diff is sent. */
  private long sizeOrZero(String name) {
    try {
      return directory.sizeBytes(name);
    } catch (IOException e) {
      return 0;
    }
  }

  /**
   * Reads the sidecar of a diff, and checks that its wdiff exists and has the correct size.
   *
   * @throws DamagedException if the check fails; any other error may be transient
   */
  DiffSidecar readAndValidate(DiffId id) throws IOException {
    DiffSidecar sidecar = sidecar(id);
    String name = SpooledDiff.of(sidecar).diff().fileName();
    if (!directory.exists(name)) throw new DamagedException(name + " is missing");
    long bytes = directory.sizeBytes(name);
    if (bytes == sidecar.fileBytes()) return sidecar;
    throw new DamagedException(
        "it has %d bytes, expected %d".formatted(bytes, sidecar.fileBytes()));
  }

  DiffSidecar sidecar(DiffId id) throws IOException {
    String name = id.sidecarName();
    if (!directory.exists(name)) throw new DamagedException(name + " is missing");
    byte[] content = directory.read(name);
    DiffSidecar sidecar;
    try {
      sidecar = DiffSidecar.decodeFile(name, content);
    } catch (IOException e) {
      throw new DamagedException(String.valueOf(e.getMessage()));
    }
    if (sidecar.fileName().equals(name)) return sidecar;
    throw new DamagedException(
        "%s contains the data that belongs in %s".formatted(name, sidecar.fileName()));
  }

  /**
   * Quarantines a diff that cannot be sent, by renaming it. As in {@link #delete}, the sidecar is
   * handled last.
   *
   * @return the size of its wdiff; 0 if unknown
   */
  long quarantineDamaged(DiffId id, String reason) throws IOException {
    long bytes = 0;
    LOG.error("volume {}: the diff for {} is damaged: {}", volume, id.sidecarName(), reason);
    for (String name : wdiffNames(id)) {
      bytes += sizeOrZero(name);
      quarantineDamaged(name, "its diff is damaged");
    }
    directory.sync();
    if (directory.exists(id.sidecarName()))
      directory.rename(id.sidecarName(), DAMAGED + id.sidecarName());
    return bytes;
  }

  /** Searches the directory only if the name cannot be derived from the sidecar. */
  private List<String> wdiffNames(DiffId id) throws IOException {
    List<String> names = new ArrayList<>();
    try {
      names.add(SpooledDiff.of(sidecar(id)).diff().fileName());
    } catch (IOException e) {
      directory.scan(name -> {
        if (Diff.parseFileName(name).filter(id::hasGidsOf).isPresent()) names.add(name);
      });
    }
    return names;
  }

  private void quarantineDamaged(String wdiff, String reason) throws IOException {
    if (!directory.exists(wdiff)) return;
    LOG.error("volume {}: {} was quarantined: {}", volume, wdiff, reason);
    directory.rename(wdiff, DAMAGED + wdiff);
  }

  /**
   * Describes the damage to a diff's files. Empty if they are intact.
   *
   * @throws IOException if the files are temporarily unreadable but may be intact
   */
  Optional<String> findDamage(SpooledDiff diff) throws IOException {
    DiffSidecar sidecar;
    try {
      sidecar = readAndValidate(diff.id());
    } catch (DamagedException e) {
      return Optional.of(e.getMessage());
    }
    try (BlockDevice device = open(diff)) {
      ByteBuffer block = BufferPool.allocateAligned(Payload.CHECKSUM_BLOCK);
      for (long at = 0; at < sidecar.fileBytes(); at += Payload.CHECKSUM_BLOCK) {
        int length = (int) Math.min(Payload.CHECKSUM_BLOCK, sidecar.fileBytes() - at);
        device.read(at, block.clear().limit(length));
        if (Payload.checksumsOf(block.flip())[0]
            != sidecar.blockChecksum((int) (at / block.capacity())))
          return Optional.of("checksum mismatch at byte " + at);
      }
      return Optional.empty();
    }
  }

  void requireSpace(long wdiffBytes) throws IOException {
    directory.requireSpace(wdiffBytes);
  }

  /**
   * Creates a file for the data of a new wdiff.
   *
   * @param memory owned by the caller, who must keep it until the draft is finished
   */
  DiffDraft createDraft(ByteBuffer memory) throws IOException {
    String name = "draft-%d%s".formatted(drafts.incrementAndGet(), TEMPORARY);
    return new DiffDraft(directory, name, memory);
  }

  /** Publishes an already durable draft: the sidecar first, then the wdiff. */
  void publish(ConvertedDiff converted) throws IOException {
    directory.writeAtomically(converted.sidecar().fileName(), converted.sidecar().encodeFile());
    converted.draft().rename(converted.diff().fileName());
    directory.sync();
  }

  BlockDevice open(SpooledDiff diff) throws IOException {
    return directory.openDevice(diff.diff().fileName());
  }

  /**
   * Deletes a diff once all its archives have stored it durably. After a crash, the diff may be
   * offered again. The wdiff is deleted durably before its sidecar, because an orphaned wdiff would
   * never be removed.
   */
  void delete(SpooledDiff diff) throws IOException {
    directory.delete(diff.diff().fileName());
    directory.sync();
    directory.delete(diff.id().sidecarName());
  }

  /**
   * Quarantines the wdiff by renaming it, since it may be too large to copy. Its sidecar is deleted
   * as in {@link #delete}.
   */
  void quarantineRejected(SpooledDiff diff) throws IOException {
    String name = diff.diff().fileName();
    // An earlier, interrupted attempt may have renamed it already.
    if (directory.exists(name)) directory.rename(name, QUARANTINE_PREFIX + name);
    quarantined.incrementAndGet();
    LOG.warn("volume {}: {} was quarantined because no archive accepts it", volume, name);
    delete(diff);
  }

  /** Number of quarantined diffs that have not been deleted. */
  int quarantineCount() {
    int known = quarantined.get();
    if (known == 0) return 0;
    AtomicInteger found = new AtomicInteger();
    try {
      directory.scan(name -> found.addAndGet(name.startsWith(QUARANTINE_PREFIX) ? 1 : 0));
    } catch (IOException e) {
      LOG.warn("volume {}: cannot count the quarantined diffs: {}", volume, e.toString());
      return known;
    }
    quarantined.compareAndSet(known, found.get());
    return found.get();
  }

  // ---- bookmarks; an error here only makes the next restart slower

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

  /** Records that the archive has acknowledged all diffs before this one. */
  void writeBookmark(String archive, DiffId id) {
    bookmarks.add(BOOKMARK + archive);
    try {
      directory.writeAtomically(BOOKMARK + archive, id.sidecarName().getBytes(US_ASCII));
    } catch (IOException e) {
      LOG.warn("volume {}: could not write the bookmark for {}: {}", volume, archive, e.toString());
    }
  }

  void deleteBookmarks() {
    try {
      for (String name : bookmarks) directory.delete(name);
      bookmarks.clear();
    } catch (IOException e) {
      LOG.warn("volume {}: could not delete the bookmarks: {}", volume, e.toString());
    }
  }
}
