package io.backstay.host.group;

import io.backstay.device.FileDirectory;
import io.backstay.model.CatalogMark;
import io.backstay.server.CatalogCopy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The copies of the catalog's records on this host. Each server has one, and so does the operator
 * (rule K1).
 *
 * @param group id of the group, because a directory may contain another group's files
 */
public record CatalogCopies(Layout layout, String group) {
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
    List<Found> copies = new ArrayList<>();
    for (Path copy : files())
      CatalogCopy.load(FileDirectory.at(copy.getParent()))
          .filter(read -> read.records().group().equals(group))
          .ifPresent(read -> copies.add(new Found(copy, read)));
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
