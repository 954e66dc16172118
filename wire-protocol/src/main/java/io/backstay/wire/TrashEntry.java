package io.backstay.wire;

import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeRecord;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A deleted volume or a deleted point that an archive can still recover.
 *
 * @param gid gid of the point; empty for a whole volume
 * @param copy name under which the points of a deleted volume can now be restored, such as
 *     "vol0~2026-12-23"; for a point, the volume name
 * @param deleted when the operator deleted it
 * @param until when it is purged; earlier if the disk is full
 * @param newestPoint time of the point, or of the volume's newest point
 * @param storedBytes disk space that it uses; empty if currently unknown
 */
public record TrashEntry(
    String volume,
    Optional<Long> gid,
    String copy,
    String archive,
    Instant deleted,
    Instant until,
    Optional<Instant> newestPoint,
    Optional<Long> storedBytes) {

  /**
   * Everything that can be recovered, newest first.
   *
   * @param replies replies by server name
   */
  public static List<TrashEntry> listFromReplies(Map<String, Reply.Volumes> replies) {
    List<TrashEntry> all = new ArrayList<>();
    replies.forEach((server, answer) -> {
      for (Reply.VolumeInfo info : answer.volumes())
        for (Reply.DeletedItem deleted :
            info.archive().map(Reply.ArchiveVolumeInfo::deleted).orElse(List.of()))
          all.add(of(server, info.volume(), deleted));
    });
    all.sort(
        Comparator.comparing(TrashEntry::deleted).reversed().thenComparing(TrashEntry::archive));
    return all;
  }

  /** The most recently deleted volume whose name or copy name matches. */
  public static Optional<TrashEntry> findDeletedVolume(List<TrashEntry> newestFirst, String name) {
    return newestFirst.stream()
        .filter(trash -> trash.gid().isEmpty())
        .filter(trash -> trash.copy().equals(name) || trash.volume().equals(name))
        .findFirst();
  }

  private static TrashEntry of(String archive, String name, Reply.DeletedItem deleted) {
    return new TrashEntry(
        Names.nameBeforeQuarantine(name),
        deleted.gid(),
        name,
        archive,
        deleted.at(),
        deleted.until(),
        deleted.newestPoint(),
        deleted.storedBytes());
  }

  /**
   * Looks up a deleted volume's record by the name of its retained copy. The catalog may no longer
   * know the volume, or may have another volume with the same name.
   *
   * @return empty only if every archive reports that it has no such copy
   * @throws UnreachableException if no reachable archive has the copy but an unreachable one might
   */
  public static Optional<VolumeRecord> fetchDeletedVolumeRecord(ServerRpc servers, String copy)
      throws IOException, InterruptedException {
    Optional<UnreachableException> unanswered = Optional.empty();
    for (ServerRecord archive : servers.fetchCatalog().servers(Role.ARCHIVE)) {
      try {
        Reply reply = servers.call(archive.name(), new Command.FindVolumeRecord(copy));
        if (reply instanceof Reply.SignedVolumeRecord signed)
          return Optional.of(Cbor.decodeVolumeRecord(signed.record()).withQuarantineName(copy));
        if (reply instanceof Reply.Refused refused
            && refused.error().code().retryAdvice() == ErrorCode.RetryAdvice.RETRY)
          throw new UnreachableException(
              "%s: %s".formatted(archive.name(), refused.error().message()), null);
      } catch (UnreachableException e) {
        unanswered = Optional.of(e); // Another archive may also have the copy.
      }
    }
    if (unanswered.isPresent()) throw unanswered.get();
    return Optional.empty();
  }
}
