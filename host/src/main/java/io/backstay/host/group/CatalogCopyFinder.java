package io.backstay.host.group;

import io.backstay.authority.SignatureVerifier;
import io.backstay.device.FileDirectory;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.CatalogVersion;
import io.backstay.model.UnsupportedFormatException;
import io.backstay.server.CatalogCopy;
import io.backstay.wire.CatalogDigest;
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
 * The copies of the catalog's records on this host. Each server has one, and so does the operator.
 */
public final class CatalogCopyFinder {
  private static final Logger LOG = LoggerFactory.getLogger(CatalogCopyFinder.class);

  private final GroupLayout layout;
  private final String group;

  /**
   * @param group id of the group, because a directory may contain another group's files
   */
  public CatalogCopyFinder(GroupLayout layout, String group) {
    this.layout = layout;
    this.group = group;
  }

  /** A copy that can be read. */
  public record StoredCopy(Path file, CatalogCopy copy) {
    public CatalogVersion catalogVersion() {
      return copy.records().version();
    }

    public Instant confirmedAt() {
      return copy.confirmed();
    }
  }

  /** All copies, including damaged ones. */
  public List<Path> files() throws IOException {
    List<Path> places = new ArrayList<>();
    if (Files.isDirectory(layout.serversDirectory()))
      try (Stream<Path> servers = Files.list(layout.serversDirectory())) {
        servers.sorted().forEach(places::add);
      }
    // A gateway could forge its copy, so that counts only on a host without other servers.
    GatewaySystemUser gateways = new GatewaySystemUser(layout);
    if (!places.stream().allMatch(gateways::owns)) places.removeIf(gateways::owns);
    places.addFirst(layout.operatorDirectory());
    return places.stream()
        .map(place -> place.resolve(CatalogCopy.FILE))
        .filter(Files::exists)
        .toList();
  }

  /**
   * The newest copy from the history that most servers share. A single server may have higher
   * revision numbers just because it took part in a rehearsal.
   */
  public Optional<StoredCopy> newest() throws IOException {
    return newest(all());
  }

  /** Like {@link #newest()}, among the copies that a node of the catalog has signed. */
  public Optional<StoredCopy> findNewestVerified() throws IOException {
    return findNewestVerified(
        SignatureVerifier.load(group, layout.caDirectory().resolve("ca.crt")));
  }

  public Optional<StoredCopy> findNewestVerified(SignatureVerifier signatureVerifier)
      throws IOException {
    List<StoredCopy> all = all();
    List<CatalogCopy> verified =
        filterVerified(all.stream().map(StoredCopy::copy).toList(), signatureVerifier);
    return newest(all.stream().filter(storedCopy -> verified.contains(storedCopy.copy())).toList());
  }

  /**
   * Those of the copies that are unaltered, and signed by a node in the newest list that any of
   * them contains. A removed node therefore cannot vouch for a copy with an older list.
   */
  public static List<CatalogCopy> filterVerified(
      Collection<CatalogCopy> copies, SignatureVerifier signatureVerifier) {
    Optional<CatalogNodeList> nodes = Optional.empty();
    for (CatalogCopy copy : copies) {
      try {
        nodes = signatureVerifier.newestVerifiedNodeList(nodes, copy.records().nodes());
      } catch (BackstayException e) {
        // The check below rejects this copy, or disregards its list.
      }
    }
    List<CatalogCopy> verified = new ArrayList<>();
    for (CatalogCopy copy : copies) {
      try {
        signatureVerifier.verifyCatalog(copy.records(), CatalogDigest.of(copy.records()), nodes);
        verified.add(copy);
      } catch (BackstayException e) {
        LOG.debug("a copy of the catalog is not used: {}", e.getMessage());
      }
    }
    return verified;
  }

  private List<StoredCopy> all() throws IOException {
    List<StoredCopy> copies = new ArrayList<>();
    for (Path copy : files()) {
      try {
        CatalogCopy.load(FileDirectory.openOrCreate(copy.getParent()))
            .filter(read -> read.records().group().equals(group))
            .ifPresent(read -> copies.add(new StoredCopy(copy, read)));
      } catch (UnsupportedFormatException e) {
        // Only the server that owns this directory is refused.
        LOG.debug("a copy of the catalog is not used: {}", e.getMessage());
      }
    }
    return copies;
  }

  private static Optional<StoredCopy> newest(List<StoredCopy> copies) {
    Map<String, List<StoredCopy>> histories =
        copies.stream()
            .collect(Collectors.groupingBy(copy -> copy.catalogVersion().history().id()));
    return histories.values().stream()
        .max(
            Comparator.<List<StoredCopy>>comparingInt(List::size)
                .thenComparing(value ->
                    value.stream().map(StoredCopy::confirmedAt).max(Instant::compareTo).get()))
        .flatMap(candidates ->
            candidates.stream()
                .max(Comparator.comparingLong(copy -> copy.catalogVersion().revision())));
  }
}
