package io.backstay.host.group;

import io.backstay.authority.Authority;
import io.backstay.device.FileDirectory;
import io.backstay.model.CatalogMark;
import io.backstay.model.NodeList;
import io.backstay.model.RefusedException;
import io.backstay.model.UnsupportedFormatException;
import io.backstay.server.CatalogCopy;
import io.backstay.wire.CatalogProof;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The copies of the catalog's records on this host. Each server has one, and so does the operator
 * (rule K1).
 *
 * @param group id of the group, because a directory may contain another group's files
 */
public record CatalogCopies(Layout layout, String group) {
  private static final Logger LOG = LoggerFactory.getLogger(CatalogCopies.class);

  /** A copy that can be read. */
  public record Found(Path file, CatalogCopy copy) {
    public CatalogMark mark() {
      return copy.records().mark();
    }

    public Instant confirmed() {
      return copy.confirmed();
    }
  }

  /** All copies, including damaged ones. */
  public List<Path> files() throws IOException {
    List<Path> places = new ArrayList<>();
    if (Files.isDirectory(layout.servers()))
      try (Stream<Path> servers = Files.list(layout.servers())) {
        servers.sorted().forEach(places::add);
      }
    // A gateway could forge its copy, so that counts only on a host without other servers.
    GatewayUser gateways = new GatewayUser(layout);
    if (!places.stream().allMatch(gateways::owns)) places.removeIf(gateways::owns);
    places.addFirst(layout.operator());
    return places.stream()
        .map(place -> place.resolve(CatalogCopy.FILE))
        .filter(Files::exists)
        .toList();
  }

  /**
   * The newest copy from the history that most servers share. A single server may have higher
   * revision numbers just because it took part in a rehearsal (rule J5).
   */
  public Optional<Found> newest() throws IOException {
    return newest(all());
  }

  /** Like {@link #newest()}, among the copies that a node of the catalog has signed (rule C4). */
  public Optional<Found> newestProven() throws IOException {
    return newestProven(Authority.load(group, layout.authority().resolve("ca.crt")));
  }

  public Optional<Found> newestProven(Authority authority) throws IOException {
    List<Found> all = all();
    List<CatalogCopy> proven = proven(all.stream().map(Found::copy).toList(), authority);
    return newest(all.stream().filter(found -> proven.contains(found.copy())).toList());
  }

  /**
   * Those of the copies that are unaltered, and signed by a node in the newest list that any of
   * them contains. A removed node therefore cannot vouch for a copy with an older list.
   */
  public static List<CatalogCopy> proven(Collection<CatalogCopy> copies, Authority authority) {
    Optional<NodeList> nodes = Optional.empty();
    for (CatalogCopy copy : copies) {
      try {
        nodes = authority.newerNodes(nodes, copy.records().nodes());
      } catch (RefusedException e) {
        // The check below rejects this copy, or disregards its list.
      }
    }
    List<CatalogCopy> proven = new ArrayList<>();
    for (CatalogCopy copy : copies) {
      try {
        authority.verifyCatalog(copy.records(), CatalogProof.of(copy.records()), nodes);
        proven.add(copy);
      } catch (RefusedException e) {
        LOG.debug("a copy of the catalog is not used: {}", e.getMessage());
      }
    }
    return proven;
  }

  private List<Found> all() throws IOException {
    List<Found> copies = new ArrayList<>();
    for (Path copy : files()) {
      try {
        CatalogCopy.load(FileDirectory.at(copy.getParent()))
            .filter(read -> read.records().group().equals(group))
            .ifPresent(read -> copies.add(new Found(copy, read)));
      } catch (UnsupportedFormatException e) {
        // Only the server that owns this directory is refused.
        LOG.debug("a copy of the catalog is not used: {}", e.getMessage());
      }
    }
    return copies;
  }

  private static Optional<Found> newest(List<Found> copies) {
    Map<String, List<Found>> histories =
        copies.stream().collect(Collectors.groupingBy(copy -> copy.mark().history().id()));
    return histories.values().stream()
        .max(
            Comparator.<List<Found>>comparingInt(List::size)
                .thenComparing(
                    value -> value.stream().map(Found::confirmed).max(Instant::compareTo).get()))
        .flatMap(
            each -> each.stream().max(Comparator.comparingLong(copy -> copy.mark().revision())));
  }
}
