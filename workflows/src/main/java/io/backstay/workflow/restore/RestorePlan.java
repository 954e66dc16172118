package io.backstay.workflow.restore;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.Plan;
import io.backstay.policy.RestoreArchiveChoice;
import io.backstay.policy.ServerResolver;
import io.backstay.wire.CatalogView;
import java.time.Instant;
import java.util.Optional;

/**
 * The point and the archive for a restore, and the server that writes the target.
 *
 * @param receiver the storage server that writes the target; empty if the archive writes the target
 *     directly
 * @param gap present if a time was requested
 * @param newer a newer point at another archive, if the user explicitly chose {@code archive}
 * @param unreachable the primary archive, if it is unreachable and may have a later point
 */
public record RestorePlan(
    Head head,
    String volume,
    String archive,
    long gid,
    Instant pointTime,
    long sizeBytes,
    String host,
    Optional<Work.RestoreReceiver> receiver,
    String path,
    long bytesPerSecondMax,
    Optional<ChosenPoint.GapToRequestedTime> gap,
    Optional<RestoreArchiveChoice.NewerPoint> newer,
    Optional<String> unreachable)
    implements Plan.Persistent {

  /**
   * @param from the archive that has the point
   * @param host host of the path; empty if there is only one host
   * @throws BackstayException {@code bad-input} or {@code unknown-server}
   */
  public static RestorePlan choose(
      Head head,
      CatalogView view,
      VolumeRecord record,
      String from,
      ChosenPoint chosen,
      Optional<String> host,
      String path,
      long bytesPerSecondMax)
      throws BackstayException {
    ServerResolver servers = new ServerResolver(view);
    String on = servers.resolveHost(host);
    ServerRecord archive = servers.byName(from, Role.ARCHIVE);
    return new RestorePlan(
        head,
        record.volume(),
        archive.name(),
        chosen.point().gid(),
        chosen.point().time(),
        chosen.point().sizeBytes(),
        on,
        receiver(view, archive, on),
        path,
        bytesPerSecondMax,
        chosen.gap(),
        Optional.empty(),
        Optional.empty());
  }

  public RestorePlan withSourceWarnings(
      Optional<RestoreArchiveChoice.NewerPoint> elsewhere, Optional<String> unreachablePrimary) {
    return new RestorePlan(
        head,
        volume,
        archive,
        gid,
        pointTime,
        sizeBytes,
        host,
        receiver,
        path,
        bytesPerSecondMax,
        gap,
        elsewhere,
        unreachablePrimary);
  }

  /**
   * The host of a target.
   *
   * @param name name of the host; empty if there is only one
   * @throws BackstayException {@code bad-input} or {@code unknown-server}
   */
  public static String resolveDestinationHost(CatalogView view, Optional<String> name)
      throws BackstayException {
    return new ServerResolver(view).resolveHost(name);
  }

  /** The archive writes local targets; a storage server writes those on other hosts. */
  private static Optional<Work.RestoreReceiver> receiver(
      CatalogView view, ServerRecord archive, String host) throws BackstayException {
    if (archive.host().equals(host)) return Optional.empty();
    Optional<Work.RestoreReceiver> storage =
        view.servers(Role.STORAGE).stream()
            .filter(server -> server.host().equals(host))
            .map(server -> new Work.RestoreReceiver(server.name(), server.address()))
            .findFirst();
    if (storage.isPresent()) return storage;
    throw ErrorCode.UNKNOWN_SERVER
        .exception(
            "no server on host '%s' can write data from archive %s".formatted(host, archive.name()))
        .found("no storage server on that host")
        .next(
            "restore to the archive's host, %s, or use --archive to choose an archive on %s"
                .formatted(archive.host(), host));
  }

  @Override
  public String server() {
    return archive;
  }

  @Override
  public String description() {
    return "write %s of %s at gid %d (%s%s) from %s to %s:%s%s%s"
        .formatted(
            Plan.formatBytes(sizeBytes),
            volume,
            gid,
            pointTime,
            ChosenPoint.description(gap),
            archive,
            host,
            path,
            Plan.formatRateLimit(bytesPerSecondMax),
            newer.map(value -> "; " + value.description()).orElse(""));
  }
}
