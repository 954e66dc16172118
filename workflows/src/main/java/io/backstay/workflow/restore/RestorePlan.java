package io.backstay.workflow.restore;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.Work;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.GroupServers;
import io.backstay.policy.Plan;
import io.backstay.policy.PointSource;
import io.backstay.wire.CatalogView;
import java.time.Instant;
import java.util.Optional;

/**
 * The point and the archive for a restore, and the server that writes the target (rules M4, K6).
 *
 * @param receiver the storage server that writes the target; empty if the archive writes the target
 *     directly
 * @param gap present if a time was requested
 * @param newer a newer point at another archive, if the user explicitly chose {@code archive}
 * @param away the primary archive, if it is unreachable and may have a later point
 */
public record RestorePlan(
    Head head,
    String volume,
    String archive,
    long gid,
    Instant pointTime,
    long sizeBytes,
    String node,
    Optional<Work.Receiver> receiver,
    String path,
    long bytesPerSecondMax,
    Optional<ChosenPoint.Gap> gap,
    Optional<PointSource.Newer> newer,
    Optional<String> away)
    implements Plan.Kept {

  /**
   * @param from the archive that has the point
   * @param node host of the path; empty if there is only one host
   * @throws RefusedException {@code bad-input} or {@code unknown-server}
   */
  public static RestorePlan choose(
      Head head,
      CatalogView view,
      ProtectionRecord record,
      String from,
      ChosenPoint chosen,
      Optional<String> node,
      String path,
      long bytesPerSecondMax)
      throws RefusedException {
    GroupServers servers = new GroupServers(view);
    String on = servers.node(node);
    ServerRecord archive = servers.named(from, Role.ARCHIVE);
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

  public RestorePlan with(
      Optional<PointSource.Newer> elsewhere, Optional<String> unreachablePrimary) {
    return new RestorePlan(
        head,
        volume,
        archive,
        gid,
        pointTime,
        sizeBytes,
        node,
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
   * @throws RefusedException {@code bad-input} or {@code unknown-server}
   */
  public static String node(CatalogView view, Optional<String> name) throws RefusedException {
    return new GroupServers(view).node(name);
  }

  /** The archive writes local targets; a storage server writes those on other hosts (rule K6). */
  private static Optional<Work.Receiver> receiver(
      CatalogView view, ServerRecord archive, String node) throws RefusedException {
    if (archive.node().equals(node)) return Optional.empty();
    Optional<Work.Receiver> storage =
        view.servers(Role.STORAGE).stream()
            .filter(server -> server.node().equals(node))
            .map(server -> new Work.Receiver(server.name(), server.address()))
            .findFirst();
    if (storage.isPresent()) return storage;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.UNKNOWN_SERVER,
                "no server on host '%s' can write data from archive %s"
                    .formatted(node, archive.name()))
            .found("no storage server on that host")
            .next(
                "restore to the archive's host, %s, or use --archive to choose an archive on %s"
                    .formatted(archive.node(), node)));
  }

  @Override
  public String server() {
    return archive;
  }

  @Override
  public String words() {
    return "write %s of %s at gid %d (%s%s) from %s to %s:%s%s%s"
        .formatted(
            Plan.bytes(sizeBytes),
            volume,
            gid,
            pointTime,
            ChosenPoint.words(gap),
            archive,
            node,
            path,
            Plan.rate(bytesPerSecondMax),
            newer.map(value -> "; " + value.words()).orElse(""));
  }
}
