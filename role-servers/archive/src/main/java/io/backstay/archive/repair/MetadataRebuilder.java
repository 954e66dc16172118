package io.backstay.archive.repair;

import io.backstay.archive.diffs.ChainReadCache;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.images.AcceptedSessions;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ArchiveVolumeMetadata.State;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageNoteFile;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.images.ImageStore;
import io.backstay.archive.images.RetentionPolicyHistory;
import io.backstay.archive.images.VerificationResults;
import io.backstay.model.LogSession;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.OperationLedger;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Rebuilds the metadata of a volume from the files in its directory: images with their notes, and
 * diffs with their sidecars. The rebuild loses holds, operations, epochs, any partial image and
 * point deletion marks.
 */
public final class MetadataRebuilder {
  /** Number of gids to skip, because some issued gids may have left no trace. */
  private static final long GIDS_SKIPPED = 1L << 32;

  private MetadataRebuilder() {}

  /**
   * @param metadata the rebuilt metadata; nothing is changed on disk
   * @param skipped files that could not be used, each with the reason
   */
  public record Result(ArchiveVolumeMetadata metadata, List<String> skipped) {
    public Result {
      skipped = List.copyOf(skipped);
    }
  }

  /**
   * @param directory the volume's directory
   * @param cache the directory for its indexes, if they are kept elsewhere
   * @param record the volume's record from the catalog
   */
  public static Result rebuild(
      Directory directory, Optional<Directory> cache, SignedContent signed, VolumeRecord record)
      throws IOException {
    List<String> skipped = new ArrayList<>();
    List<ImageRecord> images = images(directory, skipped);
    DiffStore diffs = DiffStore.open(directory, cache, new ChainReadCache());
    diffs.excludedDiffs().forEach(diff -> skipped.add(diff.toString()));
    TreeMap<Integer, LogSession> sessions = new TreeMap<>();
    diffs
        .all()
        .lastOfEachSpan()
        .forEach(storedDiff -> sessions.put(storedDiff.session().number(), storedDiff.session()));
    for (ImageRecord image : images)
      sessions.put(image.base().session().number(), image.base().session());
    long gid = diffs.nextGid();
    for (ImageRecord image : images) gid = Math.max(gid, image.point().gid() + 1);
    for (LogSession session : sessions.values())
      gid = Math.max(gid, session.firstGid().orElse(-1L) + 1);
    ArchiveVolumeMetadata metadata =
        new ArchiveVolumeMetadata(
            record.volume(),
            images.isEmpty() ? State.SYNC_READY : State.ARCHIVED,
            Optional.of(signed),
            Optional.of(record),
            images,
            Optional.empty(),
            List.of(),
            gid + GIDS_SKIPPED,
            nextSerial(directory),
            record.kind() == VolumeKind.LOGGED
                ? acceptedSessions(images, sessions)
                : AcceptedSessions.NONE,
            OperationLedger.EMPTY,
            Optional.empty(),
            RetentionPolicyHistory.NONE,
            VerificationResults.NONE,
            Optional.empty(),
            Map.of());
    return new Result(metadata, skipped);
  }

  private static List<ImageRecord> images(Directory directory, List<String> skipped)
      throws IOException {
    ImageStore store = new ImageStore(Env.system());
    List<ImageRecord> images = new ArrayList<>();
    for (String name : directory.list()) {
      Optional<Long> serial = ImageNoteFile.parseSerial(name);
      if (serial.isEmpty()) continue;
      try {
        ImageRecord image = ImageNoteFile.read(directory, serial.get()).orElseThrow();
        store.requireUsable(directory, image.ref());
        images.add(image);
      } catch (IOException e) {
        skipped.add("%s: %s".formatted(name, e.getMessage()));
      }
    }
    images.sort(Comparator.comparingLong(image -> image.point().gid()));
    return images;
  }

  private static long nextSerial(Directory directory) throws IOException {
    return ImageFiles.listSerials(directory).values().stream()
        .mapToLong(serial -> serial + 1)
        .max()
        .orElse(0);
  }

  /** The newest image's session is the current session. Later sessions are pending. */
  private static AcceptedSessions acceptedSessions(
      List<ImageRecord> images, TreeMap<Integer, LogSession> sessions) {
    Optional<LogSession> current =
        images.stream()
            .map(image -> image.base().session())
            .max(Comparator.comparingInt(LogSession::number));
    int number = current.map(LogSession::number).orElse(-1);
    return new AcceptedSessions(current, List.copyOf(sessions.tailMap(number, false).values()));
  }
}
