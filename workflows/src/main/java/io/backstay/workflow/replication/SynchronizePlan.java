package io.backstay.workflow.replication;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.policy.ArchiveChoice;
import io.backstay.policy.GroupServers;
import io.backstay.policy.Plan;
import io.backstay.wire.CatalogView;

/**
 * A plan to start or stop sending a volume's log to an archive (rule R5).
 *
 * @param record the record after the change
 */
public record SynchronizePlan(Head head, ProtectionRecord record, String archive, boolean stop)
    implements Plan {
  /**
   * @param stop whether to stop sending the log
   * @throws RefusedException {@code needs-log}, {@code unknown-server} or {@code bad-input}
   */
  public static SynchronizePlan choose(
      Head head, CatalogView view, ProtectionRecord record, String archive, boolean stop)
      throws RefusedException {
    String attempted =
        "%s the log of %s to %s"
            .formatted(stop ? "stop sending" : "send", record.volume(), archive);
    ArchiveChoice.requireLog(record, "change which archives receive the log of");
    new GroupServers(view).named(archive, Role.ARCHIVE);
    if (archive.equals(record.primary()))
      throw new RefusedException(
          Refusal.of(RefusalCode.BAD_INPUT, "%s is the primary archive".formatted(archive))
              .attempted(attempted)
              .found("the log is always sent to the primary archive")
              .next(
                  "specify a different archive; see: backstay volume show %s"
                      .formatted(record.volume())));
    if (stop && !record.copies().contains(archive))
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.BAD_INPUT,
                  "%s is not an archive for %s".formatted(archive, record.volume()))
              .attempted(attempted)
              .found("the volume's archives: " + String.join(", ", record.copies())));
    boolean isSo = (stop ? record.replicas() : record.archives()).contains(archive);
    ProtectionRecord next =
        isSo ? record : stop ? record.withReplica(archive) : record.withArchive(archive);
    return new SynchronizePlan(head, next, archive, stop);
  }

  @Override
  public String volume() {
    return record.volume();
  }

  public String primary() {
    return record.primary();
  }

  public String storage() {
    return record.storage();
  }

  @Override
  public String server() {
    return archive;
  }

  @Override
  public String words() {
    return stop
        ? "%s receives data for %s only through replication".formatted(archive, volume())
        : "the log of %s is also sent to %s".formatted(volume(), archive);
  }
}
