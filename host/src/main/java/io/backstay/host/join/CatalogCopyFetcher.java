package io.backstay.host.join;

import io.backstay.authority.SignatureVerifier;
import io.backstay.device.FileDirectory;
import io.backstay.host.connection.GroupConnection;
import io.backstay.host.group.CatalogCopyFinder;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import io.backstay.server.CatalogCopy;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The copies of the catalog held by servers on other hosts. These copies may be newer than any
 * local copy if this host was rolled back to a snapshot, was offline, or has only a recovery kit.
 * An outdated catalog must not undo later removals.
 */
public final class CatalogCopyFetcher {
  private static final Logger LOG = LoggerFactory.getLogger(CatalogCopyFetcher.class);

  private final Env env;

  public CatalogCopyFetcher(Env env) {
    this.env = env;
  }

  /** Stores the newest copy as the operator's copy, if it is newer than every copy on this host. */
  public void fetch(GroupLayout layout) throws IOException, InterruptedException {
    Optional<CatalogCopy> here = newestIn(layout, GroupConfigFile.read(layout).group());
    if (here.isPresent()) storeNewestOfSameHistory(copies(layout, here.get()), here.get(), layout);
  }

  /**
   * Fetches the newest copy for a host that has no operator keys yet.
   *
   * @param kitFile if it is on a disk of a pool, the copy next to it counts too
   */
  public void fetch(RecoveryKit kit, Optional<Path> kitFile, GroupLayout into)
      throws IOException, InterruptedException {
    if (kit.catalogCopy().isEmpty()) return;
    // The requests need the kit's keys, which must not be installed in the group's directory yet.
    Path keys = Files.createTempDirectory(Files.createDirectories(into.directory()), "asking-");
    try {
      kit.restore(keys);
      Optional<CatalogCopy> here = newestIn(into, kit.groupId());
      List<CatalogCopy> copies =
          new ArrayList<>(copies(new GroupLayout(keys), kit.catalogCopy().get()));
      SignatureVerifier signatureVerifier = authority(new GroupLayout(keys), kit.groupId());
      if (kitFile.isPresent())
        copies.addAll(
            CatalogCopyFinder.filterVerified(
                readNextToKit(kitFile.get()).stream().toList(), signatureVerifier));
      if (here.isPresent()) storeNewestOfSameHistory(copies, here.get(), into);
      else storeNewest(copies.stream(), kit.catalogCopy().get(), into);
    } finally {
      try (Stream<Path> files = Files.walk(keys)) {
        for (Path file : files.sorted(Comparator.reverseOrder()).toList()) Files.delete(file);
      }
    }
  }

  private static Optional<CatalogCopy> readNextToKit(Path kitFile) throws IOException {
    Path file = kitFile.resolveSibling(CatalogCopy.FILE);
    return Files.isRegularFile(file)
        ? CatalogCopy.decodeIfValid(Files.readAllBytes(file), file.toString())
        : Optional.empty();
  }

  private static SignatureVerifier authority(GroupLayout keys, String group) throws IOException {
    return SignatureVerifier.load(group, keys.caDirectory().resolve("ca.crt"));
  }

  /** A copy from another history, such as a rehearsal, may have higher revisions. */
  private static void storeNewestOfSameHistory(
      List<CatalogCopy> copies, CatalogCopy here, GroupLayout into) throws IOException {
    storeNewest(copies.stream().filter(copy -> history(copy).equals(history(here))), here, into);
  }

  private static void storeNewest(Stream<CatalogCopy> copies, CatalogCopy known, GroupLayout into)
      throws IOException {
    Optional<CatalogCopy> newest =
        copies
            .filter(copy -> revision(copy) > revision(known))
            .max(Comparator.comparingLong(CatalogCopyFetcher::revision));
    if (newest.isPresent()) newest.get().store(FileDirectory.openShared(into.operatorDirectory()));
  }

  private static String history(CatalogCopy copy) {
    return copy.records().version().history().id();
  }

  private static Optional<CatalogCopy> newestIn(GroupLayout layout, String group)
      throws IOException {
    return new CatalogCopyFinder(layout, group).newest().map(CatalogCopyFinder.StoredCopy::copy);
  }

  private static long revision(CatalogCopy copy) {
    return copy.records().version().revision();
  }

  private List<CatalogCopy> copies(GroupLayout keys, CatalogCopy known)
      throws IOException, InterruptedException {
    GroupConfigFile group = GroupConfigFile.read(keys);
    List<ServerRecord> others =
        known.records().servers().stream()
            .filter(server -> !group.hasLocalServer(server.name()))
            .toList();
    if (others.isEmpty()) return List.of();
    List<CatalogCopy> copies = new ArrayList<>(List.of(known));
    try (GroupConnection connection = new GroupConnection(keys, env)) {
      copies.addAll(queryCopies(connection.serverRpc(group), others).values());
    }
    return CatalogCopyFinder.filterVerified(copies, authority(keys, group.group()));
  }

  /**
   * The unchecked copies of these servers, by name. Asks all in parallel, so that dead hosts cause
   * little delay. Gateways are the most exposed servers, and are not asked.
   */
  Map<String, CatalogCopy> queryCopies(ServerRpc servers, List<ServerRecord> asked)
      throws InterruptedException {
    Map<String, CatalogCopy> copies = new ConcurrentHashMap<>();
    List<Thread> asking =
        asked.stream()
            .filter(server -> server.role() != Role.GATEWAY)
            .map(ServerRecord::name)
            .map(name ->
                env.startVirtualThread(
                    "copy of " + name,
                    () -> copy(servers, name).ifPresent(copy -> copies.put(name, copy))))
            .toList();
    for (Thread thread : asking) thread.join();
    return copies;
  }

  private static Optional<CatalogCopy> copy(ServerRpc servers, String server) {
    try {
      Reply reply = servers.call(server, new Command.ReadCatalogCopy());
      if (reply instanceof Reply.CopyOfCatalog(var file))
        return CatalogCopy.decodeIfValid(file.toArray(), server);
      LOG.info("{} did not return a copy of the catalog: {}", server, reply);
    } catch (IOException e) {
      LOG.info("{} was not reached: {}", server, e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return Optional.empty();
  }
}
