package io.backstay.wire;

import io.backstay.model.ActiveTemporalHost;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Reservation;
import io.backstay.model.RevocationList;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * All records of the catalog, and how recent they are.
 *
 * @param version the state of the catalog
 * @param confirmed when the catalog itself sent these records; in the past if they come from a
 *     stored copy
 * @param signed the signed records by volume, to be sent to servers unchanged
 * @param paths the signed path permissions of the volumes
 * @param revocations the console tokens that were ended early
 * @param isCopy true if the catalog did not respond and these are its last known records
 * @param nodes see {@link Membership}
 * @param active see {@link Membership}
 */
public record CatalogView(
    CatalogVersion version,
    String group,
    Instant confirmed,
    List<ServerRecord> servers,
    Map<String, VolumeRecord> volumes,
    Map<String, SignedContent> signed,
    List<Reservation> reservations,
    List<SignedContent> paths,
    RevocationList revocations,
    boolean isCopy,
    Optional<CatalogNodeList> nodes,
    Optional<ActiveTemporalHost> active) {
  /**
   * Maximum number of volumes in one group. Every message and workflow history that grows with the
   * number of volumes is sized for this many.
   */
  public static final int VOLUMES_MAX = 4000;

  public CatalogView {
    paths = List.copyOf(paths);
    servers = List.copyOf(servers);
    volumes = Map.copyOf(volumes);
    signed = Map.copyOf(signed);
    reservations = List.copyOf(reservations);
  }

  public Membership membership() {
    return new Membership(servers, nodes, active);
  }

  /** These records, marked as a copy because the catalog is unreachable. */
  public CatalogView asCachedCopy() {
    return new CatalogView(
        version,
        group,
        confirmed,
        servers,
        volumes,
        signed,
        reservations,
        paths,
        revocations,
        true,
        nodes,
        active);
  }

  /**
   * The refusal for a volume or server that is not in this view. A copy of the catalog may predate
   * the volume, so it cannot prove that the volume does not exist. A copy therefore returns {@code
   * unreachable}.
   *
   * @param error used if the records came from the catalog itself
   */
  public ErrorInfo notFoundError(ErrorInfo error) {
    if (!isCopy) return error;
    return ErrorInfo.of(ErrorCode.UNREACHABLE, "the catalog cannot be reached")
        .attempted(error.attempted())
        .found("%s, according to the catalog copy from %s".formatted(error.message(), confirmed))
        .next("check the servers with 'backstay status', then try again");
  }

  public Optional<ServerRecord> findServer(String name) {
    return servers.stream().filter(server -> server.name().equals(name)).findFirst();
  }

  /** The name of a server's host. For a server that was removed, returns the server's own name. */
  public String hostOfServer(String server) {
    return findServer(server).map(ServerRecord::host).orElse(server);
  }

  public List<ServerRecord> servers(Role role) {
    return servers.stream().filter(server -> server.role() == role).toList();
  }
}
