package io.backstay.archive.repair;

import io.backstay.archive.diffs.ChainMemory;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.ArchiveVolume.State;
import io.backstay.archive.images.CheckResults;
import io.backstay.archive.images.FollowedSessions;
import io.backstay.archive.images.Image;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageNote;
import io.backstay.archive.images.PolicyHistory;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Session;
import io.backstay.model.Signed;
import io.backstay.model.VolumeKind;
import io.backstay.seam.Directory;
import io.backstay.volume.Ledger;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Rebuilds the metadata of a volume from the files in its directory: images with their notes, and
 * diffs with their sidecars (rule X9). The rebuild loses holds, operations, epochs, any partial
 * image and point deletion marks.
 */
public final class MetadataRebuild {
  /** Number of gids to skip, because some issued gids may have left no trace (rule M2). */
  private static final long GIDS_SKIPPED = 1L << 32;

  private MetadataRebuild() {}

  /**
   * @param metadata the rebuilt metadata; nothing is changed on disk
   * @param left files that could not be used, each with the reason
   */
  public record Found(ArchiveVolume metadata, List<String> left) {
    public Found {
      left = List.copyOf(left);
    }
  }

  /**
   * @param directory the volume's directory
   * @param cache the directory for its indexes, if they are kept elsewhere
   * @param record the volume's record from the catalog
   */
  public static Found of(
      Directory directory, Optional<Directory> cache, Signed signed, ProtectionRecord record)
      throws IOException {
    List<String> left = new ArrayList<>();
    List<Image> images = images(directory, left);
    DiffStore diffs = DiffStore.open(directory, cache, new ChainMemory());
    diffs.damage().forEach(one -> left.add(one.toString()));
    TreeMap<Integer, Session> sessions = new TreeMap<>();
    diffs.all().lasts().forEach(kept -> sessions.put(kept.session().number(), kept.session()));
    for (Image image : images)
      sessions.put(image.base().session().number(), image.base().session());
    long gid = diffs.nextGid();
    for (Image image : images) gid = Math.max(gid, image.point().gid() + 1);
    for (Session session : sessions.values())
      gid = Math.max(gid, session.firstGid().orElse(-1L) + 1);
    ArchiveVolume metadata =
        new ArchiveVolume(
            record.volume(),
            images.isEmpty() ? State.SYNC_READY : State.ARCHIVED,
            Optional.of(signed),
            Optional.of(record),
            images,
            Optional.empty(),
            List.of(),
            gid + GIDS_SKIPPED,
            nextSerial(directory),
            record.kind() == VolumeKind.LOGGED ? followed(images, sessions) : FollowedSessions.NONE,
            Ledger.EMPTY,
            Optional.empty(),
            PolicyHistory.NONE,
            CheckResults.NONE,
            Optional.empty(),
            Map.of());
    return new Found(metadata, left);
  }

  private static List<Image> images(Directory directory, List<String> left) throws IOException {
    List<Image> images = new ArrayList<>();
    for (String name : directory.list()) {
      Optional<Long> serial = ImageNote.serial(name);
      if (serial.isEmpty()) continue;
      try {
        Image image = ImageNote.read(directory, serial.get()).orElseThrow();
        ImageFiles.require(directory, image);
        images.add(image);
      } catch (IOException e) {
        left.add("%s: %s".formatted(name, e.getMessage()));
      }
    }
    images.sort(Comparator.comparingLong(image -> image.point().gid()));
    return images;
  }

  private static long nextSerial(Directory directory) throws IOException {
    return ImageFiles.serials(directory).stream().mapToLong(serial -> serial + 1).max().orElse(0);
  }

  /** The newest image's session is the current session. Later sessions are pending. */
  private static FollowedSessions followed(List<Image> images, TreeMap<Integer, Session> sessions) {
    Optional<Session> current =
        images.stream()
            .map(image -> image.base().session())
            .max(Comparator.comparingInt(Session::number));
    int number = current.map(Session::number).orElse(-1);
    return new FollowedSessions(current, List.copyOf(sessions.tailMap(number, false).values()));
  }
}
