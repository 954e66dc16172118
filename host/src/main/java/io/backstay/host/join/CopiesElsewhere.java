package io.backstay.host.join;

import io.backstay.authority.Authority;
import io.backstay.device.FileDirectory;
import io.backstay.host.connection.GroupConnection;
import io.backstay.host.group.CatalogCopies;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Layout;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Time;
import io.backstay.server.CatalogCopy;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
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
 * An outdated catalog must not undo later removals (rules N1 and U11).
 */
public final class CopiesElsewhere {
  private static final Logger LOG = LoggerFactory.getLogger(CopiesElsewhere.class);

  private final Time time;

  public CopiesElsewhere(Time time) {
    this.time = time;
  }

  /** Stores the newest copy as the operator's copy, if it is newer than every copy on this host. */
  public void fetch(Layout layout) throws IOException, InterruptedException {
    Optional<CatalogCopy> here = newestIn(layout, GroupFile.read(layout).group());
    if (here.isPresent()) storeLater(copies(layout, here.get()), here.get(), layout);
  }

  /**
   * Fetches the newest copy for a host that has no operator keys yet.
   *
   * @param kitFile if it is on a disk of a pool, the copy next to it counts too
   */
  public void fetch(RecoveryKit kit, Optional<Path> kitFile, Layout into)
      throws IOException, InterruptedException {
    if (kit.catalog().isEmpty()) return;
    // The requests need the kit's keys, which must not be installed in the group's directory yet.
    Path keys = Files.createTempDirectory(Files.createDirectories(into.directory()), "asking-");
    try {
      kit.restore(keys);
      Optional<CatalogCopy> here = newestIn(into, kit.group());
      List<CatalogCopy> copies = new ArrayList<>(copies(new Layout(keys), kit.catalog().get()));
      Authority authority = authority(new Layout(keys), kit.group());
      if (kitFile.isPresent())
        copies.addAll(CatalogCopies.proven(nextTo(kitFile.get()).stream().toList(), authority));
      if (here.isPresent()) storeLater(copies, here.get(), into);
      else storeNewest(copies.stream(), kit.catalog().get(), into);
    } finally {
      try (Stream<Path> files = Files.walk(keys)) {
        for (Path file : files.sorted(Comparator.reverseOrder()).toList()) Files.delete(file);
      }
    }
  }

  private static Optional<CatalogCopy> nextTo(Path kitFile) throws IOException {
    Path file = kitFile.resolveSibling(CatalogCopy.FILE);
    return Files.isRegularFile(file)
        ? CatalogCopy.read(Files.readAllBytes(file), file.toString())
        : Optional.empty();
  }

  private static Authority authority(Layout keys, String group) throws IOException {
    return Authority.load(group, keys.authority().resolve("ca.crt"));
  }

  /** A copy from another history, such as a rehearsal, may have higher revisions (rule J5). */
  private static void storeLater(List<CatalogCopy> copies, CatalogCopy here, Layout into)
      throws IOException {
    storeNewest(copies.stream().filter(copy -> history(copy).equals(history(here))), here, into);
  }

  private static void storeNewest(Stream<CatalogCopy> copies, CatalogCopy known, Layout into)
      throws IOException {
    Optional<CatalogCopy> newest =
        copies
            .filter(copy -> revision(copy) > revision(known))
            .max(Comparator.comparingLong(CopiesElsewhere::revision));
    if (newest.isPresent()) newest.get().store(FileDirectory.at(into.operator()));
  }

  private static String history(CatalogCopy copy) {
    return copy.records().mark().history().id();
  }

  private static Optional<CatalogCopy> newestIn(Layout layout, String group) throws IOException {
    return new CatalogCopies(layout, group).newest().map(CatalogCopies.Found::copy);
  }

  private static long revision(CatalogCopy copy) {
    return copy.records().mark().revision();
  }

  private List<CatalogCopy> copies(Layout keys, CatalogCopy known)
      throws IOException, InterruptedException {
    GroupFile group = GroupFile.read(keys);
    List<ServerRecord> others =
        known.records().servers().stream().filter(server -> !group.has(server.name())).toList();
    if (others.isEmpty()) return List.of();
    List<CatalogCopy> copies = new ArrayList<>(List.of(known));
    try (GroupConnection connection = new GroupConnection(keys, time)) {
      copies.addAll(ask(connection.servers(group), others).values());
    }
    return CatalogCopies.proven(copies, authority(keys, group.group()));
  }

  /**
   * The unchecked copies of these servers, by name. Asks all in parallel, so that dead hosts cause
   * little delay. Gateways are the most exposed servers, and are not asked (rule W15).
   */
  Map<String, CatalogCopy> ask(Servers servers, List<ServerRecord> asked)
      throws InterruptedException {
    Map<String, CatalogCopy> copies = new ConcurrentHashMap<>();
    List<Thread> asking =
        asked.stream()
            .filter(server -> server.role() != Role.GATEWAY)
            .map(ServerRecord::name)
            .map(name ->
                time.fork(
                    "copy of " + name,
                    () -> copy(servers, name).ifPresent(copy -> copies.put(name, copy))))
            .toList();
    for (Thread one : asking) one.join();
    return copies;
  }

  private static Optional<CatalogCopy> copy(Servers servers, String server) {
    try {
      Reply reply = servers.call(server, new Command.ReadCopy());
      if (reply instanceof Reply.CopyOfCatalog(var file))
        return CatalogCopy.read(file.toArray(), server);
      LOG.info("{} did not return a copy of the catalog: {}", server, reply);
    } catch (IOException e) {
      LOG.info("{} was not reached: {}", server, e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return Optional.empty();
  }
}
