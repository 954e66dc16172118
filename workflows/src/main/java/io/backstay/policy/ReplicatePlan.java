package io.backstay.policy;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The source and the destination archive of a replication.
 *
 * @param record that names both archives
 * @param known whether both archives already have this record
 * @param there whether the other archive knows the volume, perhaps with an older record
 * @param isRefill whether the other archive is in the record already; null means no
 */
public record ReplicatePlan(
    Head head,
    ProtectionRecord record,
    String archive,
    String to,
    long bytesPerSecondMax,
    boolean known,
    boolean there,
    Boolean isRefill)
    implements Plan {

  /**
   * The servers that need the record, besides the other archive. A refill does not change it, so it
   * works without the storage, which may be lost too.
   */
  public List<String> told() {
    return Boolean.TRUE.equals(isRefill) ? List.of(archive) : List.of(archive, record.storage());
  }

  /**
   * @param from one of the volume's archives; empty for its primary one
   * @param facts the servers' answers about the volume, by their names; servers that do not know it
   *     are missing
   * @throws RefusedException {@code bad-input}, {@code unknown-server}, or {@code already-exists}
   *     if the destination is the primary archive
   */
  public static ReplicatePlan choose(
      Head head,
      CatalogView view,
      ProtectionRecord record,
      Optional<String> from,
      String to,
      long bytesPerSecondMax,
      Map<String, Reply.VolumeFacts> facts)
      throws RefusedException {
    String source = ArchiveChoice.of(view, record, from).name();
    // The archive with the only copy must not become the destination, for example because of a
    // schedule.
    if (source.equals(to) && record.copies().size() == 1)
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.WRONG_STATE,
                  "%s has the only copy of %s".formatted(to, record.volume()))
              .attempted("replicate %s from %s to %s".formatted(record.volume(), source, to))
              .next("name another archive with --to; backstay status shows them"));
    if (source.equals(to))
      throw new RefusedException(
          Refusal.of(
                  from.isPresent() ? RefusalCode.BAD_INPUT : RefusalCode.ALREADY_EXISTS,
                  from.isPresent()
                      ? "--archive and --to name the same archive"
                      : "%s is already the primary archive of %s".formatted(to, record.volume()))
              .attempted("replicate %s from %s to %s".formatted(record.volume(), source, to))
              .next("name another archive with --to; backstay status shows them"));
    ProtectionRecord next = record.copies().contains(to) ? record : record.withReplica(to);
    // The other archive gets newer records together with the data. If its record is older than the
    // volume's first one, its data belong to an earlier volume with the same name (rule R0).
    boolean there =
        facts.containsKey(to) && facts.get(to).recordVersion() >= record.born().orElse(0L);
    boolean known = there && isUnder(next, facts.get(source));
    return new ReplicatePlan(
        head, next, source, to, bytesPerSecondMax, known, there, next.equals(record));
  }

  /**
   * The archive with that name.
   *
   * @param seedNode node of the seed file that the archive has to read
   * @throws RefusedException {@code unknown-server}, or {@code bad-input} if it is on another node
   */
  public static ServerRecord target(CatalogView view, String name, Optional<String> seedNode)
      throws RefusedException {
    ServerRecord archive = new GroupServers(view).named(name, Role.ARCHIVE);
    if (seedNode.isEmpty() || seedNode.get().equals(archive.node())) return archive;
    throw new RefusedException(
        Refusal.of(RefusalCode.BAD_INPUT, "a seed must be on the node of the archive that gets it")
            .found("%s is on node %s".formatted(name, archive.node()))
            .next("copy the file there: --seed %s:/path".formatted(archive.node())));
  }

  private static boolean isUnder(ProtectionRecord record, Reply.VolumeFacts facts) {
    return facts != null && facts.recordVersion() >= record.version();
  }

  @Override
  public String volume() {
    return record.volume();
  }

  @Override
  public String server() {
    return archive;
  }

  @Override
  public String words() {
    return "replicate %s from %s to %s%s"
        .formatted(volume(), archive, to, Plan.rate(bytesPerSecondMax));
  }
}
