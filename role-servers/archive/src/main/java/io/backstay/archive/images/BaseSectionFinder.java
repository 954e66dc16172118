package io.backstay.archive.images;

import io.backstay.archive.images.ScratchPool.Scratch;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongPredicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Searches other images for bases that resemble the sections of one image. It compares only
 * checksums, so its result is a suggestion; {@link SectionDraft} compares the bytes.
 *
 * <p>The work for a section does not grow with the archive. The images that matched last are tried
 * first. The others take turns, starting with those of the same size. Not thread-safe.
 */
final class BaseSectionFinder {
  private static final Logger LOG = LoggerFactory.getLogger(BaseSectionFinder.class);

  private static final int COMPARISONS_MAX = 16;
  private static final int MAP_LOOKUPS_MAX = 64;
  private static final int RECENT_MATCHES_MAX = 4;
  private static final int EQUAL_PERCENT_MIN = 25;
  private static final int GOOD_PERCENT = 95;

  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final Deque<VolumeImage> recentMatches = new ArrayDeque<>();
  private final Deque<VolumeImage> others = new ArrayDeque<>();
  private final Map<Long, ImageFiles> opened = new HashMap<>();
  private final SectionMapCache maps = new SectionMapCache();

  private record Match(VolumeImage image, BaseSection base, int equalBlocks) {
    boolean covers(SectionTable section, long percent) {
      return equalBlocks > 0
          && 100L * equalBlocks * Payload.CHECKSUM_BLOCK >= percent * section.dataBytes();
    }
  }

  BaseSectionFinder(
      VolumeMetadataStore<ArchiveVolumeMetadata> store,
      VolumeImage image,
      Collection<VolumeImage> all) {
    this.store = store;
    all.stream()
        .filter(other -> other.id() != image.id() && other.volume().allowsSharing())
        .sorted(
            Comparator.comparing(
                other -> other.record().ref().sizeBytes() != image.record().ref().sizeBytes()))
        .forEach(others::add);
  }

  /** The most similar base, if it seems to contain at least a quarter of the section's data. */
  Optional<BaseSection> find(SectionTable section, LongPredicate isOwnerAllowed, Scratch scratch) {
    List<Match> matches = new ArrayList<>();
    // Clones have the same base, so one comparison for each file is enough.
    Set<Long> comparedFiles = new HashSet<>();
    for (VolumeImage image : recentMatches)
      compare(section, image, isOwnerAllowed, comparedFiles, scratch).ifPresent(matches::add);
    // Searching further would gain little, and may have to read many maps.
    boolean isGoodEnough = matches.stream().anyMatch(match -> match.covers(section, GOOD_PERCENT));
    for (int left = isGoodEnough ? 0 : Math.min(others.size(), MAP_LOOKUPS_MAX);
        left > 0 && comparedFiles.size() < COMPARISONS_MAX;
        left--) {
      others.addLast(others.removeFirst());
      compare(section, others.getLast(), isOwnerAllowed, comparedFiles, scratch)
          .ifPresent(matches::add);
    }

    Optional<Match> best =
        matches.stream()
            .max(Comparator.comparingInt(Match::equalBlocks))
            .filter(match -> match.covers(section, EQUAL_PERCENT_MIN));
    best.ifPresent(match -> remember(match.image));
    return best.map(Match::base);
  }

  private void remember(VolumeImage match) {
    recentMatches.removeIf(image -> image.id() == match.id());
    recentMatches.addFirst(match);
    if (recentMatches.size() > RECENT_MATCHES_MAX) recentMatches.removeLast();
  }

  private Optional<Match> compare(
      SectionTable section,
      VolumeImage image,
      LongPredicate isOwnerAllowed,
      Set<Long> comparedFiles,
      Scratch scratch) {
    long number = section.number();
    if (number >= image.record().ref().sectionCount()) return Optional.empty();
    try {
      if (!opened.containsKey(image.id())) opened.put(image.id(), image.open(store));
      ImageFiles files = opened.get(image.id());
      SectionMap.Entry entry = maps.entryOf(files, number);
      if (!entry.isShareable()
          || comparedFiles.contains(entry.baseId())
          || !isOwnerAllowed.test(entry.ownerId())) return Optional.empty();

      try (Section other = files.openSection(number, entry, scratch)) {
        return other
            .fullFile()
            .filter(full -> comparedFiles.add(full.table().fileId()))
            .filter(
                full -> full.table().imageId() == entry.ownerId() && full.hasBothTables(scratch))
            .map(full -> section.countEqualChecksums(full.table()))
            .flatMap(
                blocks -> BaseSection.of(files, other).map(base -> new Match(image, base, blocks)));
      }
    } catch (IOException e) {
      LOG.debug(
          "{}: section {} cannot serve as a base: {}", image.volumeName(), number, e.toString());
      return Optional.empty();
    }
  }
}
