package io.backstay.workflow.replication;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.ArchiveSelector;
import io.backstay.policy.Plan;
import io.backstay.policy.ServerResolver;
import io.backstay.wire.CatalogView;

/**
 * A plan to start or stop sending a volume's log to an archive.
 *
 * @param record the record after the change
 */
public record SynchronizePlan(Head head, VolumeRecord record, String archive, boolean stop)
    implements Plan {
  /**
   * @param stop whether to stop sending the log
   * @throws BackstayException {@code needs-log}, {@code unknown-server} or {@code bad-input}
   */
  public static SynchronizePlan planStartOrStop(
      Head head, CatalogView view, VolumeRecord record, String archive, boolean stop)
      throws BackstayException {
    String attempted =
        "%s the log of %s to %s"
            .formatted(stop ? "stop sending" : "send", record.volume(), archive);
    ArchiveSelector.requireLoggedVolume(record, "change which archives receive the log of");
    new ServerResolver(view).byName(archive, Role.ARCHIVE);
    if (archive.equals(record.primary()))
      throw ErrorCode.BAD_INPUT
          .exception("%s is the primary archive".formatted(archive))
          .attempted(attempted)
          .found("the log is always sent to the primary archive")
          .next(
              "specify a different archive; see: backstay volume show %s"
                  .formatted(record.volume()));
    if (stop && !record.allArchives().contains(archive))
      throw ErrorCode.BAD_INPUT
          .exception("%s is not an archive for %s".formatted(archive, record.volume()))
          .attempted(attempted)
          .found("the volume's archives: " + String.join(", ", record.allArchives()));
    boolean isSo = (stop ? record.replicas() : record.archives()).contains(archive);
    VolumeRecord next =
        isSo ? record : stop ? record.withReplica(archive) : record.withAddedArchive(archive);
    return new SynchronizePlan(head, next, archive, stop);
  }

  @Override
  public String volume() {
    return record.volume();
  }

  public String primaryArchive() {
    return record.primary();
  }

  public String storageServer() {
    return record.storage();
  }

  @Override
  public String server() {
    return archive;
  }

  @Override
  public String description() {
    return stop
        ? "%s receives data for %s only through replication".formatted(archive, volume())
        : "the log of %s is also sent to %s".formatted(volume(), archive);
  }
}
