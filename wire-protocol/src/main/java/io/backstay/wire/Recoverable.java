package io.backstay.wire;

import io.backstay.model.Names;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusalCode;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * What an operator deleted and an archive can bring back: a cleared volume, or a single point (rule
 * U13).
 *
 * @param gid of the point; empty for a whole volume
 * @param copy name under which the points of a cleared volume can be restored now, such as
 *     "vol0~2026-12-23"; for a point, the volume
 * @param deleted time when that happened
 * @param until then, it is deleted for good; earlier if the disk is full
 * @param newestPoint time of the point, or of the volume's newest one
 * @param storedBytes disk space that it needs; empty if not known now
 */
public record Recoverable(
    String volume,
    Optional<Long> gid,
    String copy,
    String archive,
    Instant deleted,
    Instant until,
    Optional<Instant> newestPoint,
    Optional<Long> storedBytes) {

  /**
   * All that can be brought back, the newest first.
   *
   * @param answers by server
   */
  public static List<Recoverable> in(Map<String, Reply.Volumes> answers) {
    List<Recoverable> all = new ArrayList<>();
    answers.forEach((server, its) -> {
      for (Reply.VolumeFacts facts : its.volumes())
        for (Reply.Deleted deleted :
            facts.archive().map(Reply.ArchiveFacts::deleted).orElse(List.of()))
          all.add(of(server, facts.volume(), deleted));
    });
    all.sort(
        Comparator.comparing(Recoverable::deleted).reversed().thenComparing(Recoverable::archive));
    return all;
  }

  /**
   * The cleared volume that has this name: that of the volume, or of the copy. If the name was
   * cleared several times, the newest.
   */
  public static Optional<Recoverable> volume(List<Recoverable> newestFirst, String name) {
    return newestFirst.stream()
        .filter(one -> one.gid().isEmpty())
        .filter(one -> one.copy().equals(name) || one.volume().equals(name))
        .findFirst();
  }

  private static Recoverable of(String archive, String name, Reply.Deleted deleted) {
    return new Recoverable(
        Names.volumeOf(name),
        deleted.gid(),
        name,
        archive,
        deleted.at(),
        deleted.until(),
        deleted.newestPoint(),
        deleted.storedBytes());
  }

  /**
   * The record of a copy that an archive has put aside, under the name of the copy. The catalog may
   * not know the volume any more, or have another one with its name.
   *
   * @return empty only if every archive says that it has no such copy
   * @throws UnreachableException if only an archive that cannot answer now may have it
   */
  public static Optional<ProtectionRecord> record(Servers servers, String copy)
      throws IOException, InterruptedException {
    Optional<UnreachableException> unanswered = Optional.empty();
    for (ServerRecord archive : servers.catalog().servers(Role.ARCHIVE)) {
      try {
        Reply reply = servers.call(archive.name(), new Command.FindRecord(copy));
        if (reply instanceof Reply.SignedRecord signed)
          return Optional.of(Cbor.volume(signed.record()).named(copy));
        if (reply instanceof Reply.Refused refused
            && refused.refusal().code().advice() == RefusalCode.Advice.RETRY)
          throw new UnreachableException(
              "%s: %s".formatted(archive.name(), refused.refusal().message()), null);
      } catch (UnreachableException e) {
        unanswered = Optional.of(e); // Another archive may have it, too.
      }
    }
    if (unanswered.isPresent()) throw unanswered.get();
    return Optional.empty();
  }
}
