package io.backstay.wire;

import io.backstay.model.CatalogMark;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.Reservation;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.Signed;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * All records of the catalog, and how recent they are.
 *
 * @param mark the state of the catalog
 * @param confirmed time at which the catalog itself sent these records; earlier if they come from
 *     the last durable copy
 * @param signed the signed records by volume, to be sent to servers unchanged
 * @param paths that operators have permitted for volumes, signed (rule U2)
 * @param isCopy whether the catalog did not answer, so that these are its last known records
 */
public record CatalogView(
    CatalogMark mark,
    String group,
    Instant confirmed,
    List<ServerRecord> servers,
    Map<String, ProtectionRecord> volumes,
    Map<String, Signed> signed,
    List<Reservation> reservations,
    List<Signed> paths,
    boolean isCopy) {
  /**
   * The most volumes in one group. Every message and workflow history that grows with the number of
   * volumes is sized for this many (rule G9).
   */
  public static final int VOLUMES_MAX = 4000;

  public CatalogView {
    paths = List.copyOf(paths);
    servers = List.copyOf(servers);
    volumes = Map.copyOf(volumes);
    signed = Map.copyOf(signed);
    reservations = List.copyOf(reservations);
  }

  /** The records from the catalog itself. */
  public CatalogView(
      CatalogMark mark,
      String group,
      Instant confirmed,
      List<ServerRecord> servers,
      Map<String, ProtectionRecord> volumes,
      Map<String, Signed> signed,
      List<Reservation> reservations) {
    this(mark, group, confirmed, servers, volumes, signed, reservations, List.of(), false);
  }

  /** The same records, if the catalog no longer answers. */
  public CatalogView asCopy() {
    return new CatalogView(
        mark, group, confirmed, servers, volumes, signed, reservations, paths, true);
  }

  /**
   * The refusal for a volume or server that is not in here. A copy may be older than the volume, so
   * it does not prove that the volume does not exist. Then the refusal is {@code unreachable}.
   *
   * @param refusal used if the catalog itself has answered
   */
  public Refusal absent(Refusal refusal) {
    if (!isCopy) return refusal;
    return Refusal.of(RefusalCode.UNREACHABLE, "the catalog cannot be reached")
        .attempted(refusal.attempted())
        .found("%s in its copy of %s".formatted(refusal.message(), confirmed))
        .next("see which servers answer: backstay status; then try again");
  }

  public Optional<ServerRecord> server(String name) {
    return servers.stream().filter(server -> server.name().equals(name)).findFirst();
  }

  public List<ServerRecord> servers(Role role) {
    return servers.stream().filter(server -> server.role() == role).toList();
  }
}
