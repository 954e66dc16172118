package io.backstay.host.group;

import io.backstay.authority.Pem;
import io.backstay.authority.SignatureVerifier;
import io.backstay.catalog.CatalogService;
import io.backstay.device.FileDirectory;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.server.CatalogCopy;
import io.backstay.wire.Cbor;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The servers and volumes removed from the group since a recovery kit was created. Restoring the
 * kit must not bring them back. The servers on this host have copies of the catalog's records,
 * which may be newer than the kit's.
 *
 * @param until time of the newest known records; later removals are undone by the restore
 * @param isKitNewest whether this host has no records newer than the kit's
 */
public record RemovalsSinceKit(
    Instant until, boolean isKitNewest, List<String> servers, List<String> volumes) {
  private static final String GROUP = "group.json";

  public static RemovalsSinceKit find(GroupLayout layout, RecoveryKit kit) throws IOException {
    Optional<CatalogCopy> then = kit.catalogCopy();
    Optional<CatalogCopy> now = newest(layout, group(kit), authority(kit));
    if (now.isEmpty() || revision(then) >= revision(now))
      return new RemovalsSinceKit(
          then.map(CatalogCopy::confirmed).orElse(kit.createdAt()), true, List.of(), List.of());
    Set<String> remaining = servers(now);
    Set<String> former = servers(then);
    // The kit's group file may list a server that is not yet in the kit's copy of the catalog.
    if (now.get().confirmed().isAfter(kit.createdAt()))
      group(kit).servers().forEach(server -> former.add(server.name()));
    former.removeAll(remaining);
    Set<String> volumes = volumes(then);
    volumes.removeAll(volumes(now));
    return new RemovalsSinceKit(
        now.get().confirmed(), false, List.copyOf(former), List.copyOf(volumes));
  }

  /** The newest records: from the catalog's own files if they exist, else from other servers. */
  private static Optional<CatalogCopy> newest(
      GroupLayout layout, GroupConfigFile group, SignatureVerifier signatureVerifier)
      throws IOException {
    Optional<CatalogCopy> copy =
        new CatalogCopyFinder(layout, group.group())
            .findNewestVerified(signatureVerifier)
            .map(CatalogCopyFinder.StoredCopy::copy);
    return Stream.of(copy, ofCatalog(layout, group))
        .flatMap(Optional::stream)
        .max(Comparator.comparingLong(catalogCopy -> catalogCopy.records().version().revision()));
  }

  private static Optional<CatalogCopy> ofCatalog(GroupLayout layout, GroupConfigFile group)
      throws IOException {
    Path own = layout.catalogDirectory(group.firstHostCatalogNode().name());
    if (!Files.isDirectory(own)) return Optional.empty();
    Instant written = Files.getLastModifiedTime(own).toInstant();
    try {
      return CatalogService.readDirectoryAsCopy(
          FileDirectory.openOrCreate(own), group.group(), written);
    } catch (IOException e) {
      return Optional.empty(); // 'up' reports the damage
    }
  }

  private static long revision(Optional<CatalogCopy> copy) {
    return copy.map(catalogCopy -> catalogCopy.records().version().revision()).orElse(-1L);
  }

  private static Set<String> servers(Optional<CatalogCopy> copy) {
    return copy
        .map(CatalogCopy::records)
        .map(Reply.CatalogRecords::servers)
        .orElse(List.of())
        .stream()
        .map(ServerRecord::name)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private static Set<String> volumes(Optional<CatalogCopy> copy) throws IOException {
    Set<String> names = new TreeSet<>();
    if (copy.isPresent())
      for (SignedContent signed : copy.get().records().volumeRecords())
        names.add(Cbor.decodeVolumeRecord(signed).volume());
    return names;
  }

  private static SignatureVerifier authority(RecoveryKit kit) throws IOException {
    return new SignatureVerifier(
        kit.groupId(), Pem.parseCertificate(kit.files().get("ca/ca.crt"), "the kit's ca.crt"));
  }

  private static GroupConfigFile group(RecoveryKit kit) throws IOException {
    return Cbor.jsonMapper().readValue(kit.files().get(GROUP), GroupConfigFile.class);
  }

  /** The kit without the removed servers, and without their certificates. */
  public RecoveryKit applyTo(RecoveryKit kit) throws IOException {
    if (servers.isEmpty()) return kit;
    GroupConfigFile group = group(kit);
    SortedMap<String, byte[]> files = new TreeMap<>(kit.files());
    for (String server : servers) {
      group = group.withServerRemoved(server);
      Pattern pattern =
          Pattern.compile("(certs|configs)/%s(-signing)?\\..*".formatted(Pattern.quote(server)));
      files.keySet().removeIf(name -> pattern.matcher(name).matches());
    }
    GroupConfigFile smaller =
        group.with(
            group.servers().stream().filter(server -> !servers.contains(server.name())).toList());
    files.put(GROUP, Cbor.jsonMapper().writerWithDefaultPrettyPrinter().writeValueAsBytes(smaller));
    return new RecoveryKit(kit.createdAt(), files);
  }
}
