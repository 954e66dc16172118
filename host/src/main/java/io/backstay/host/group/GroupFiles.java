package io.backstay.host.group;

import io.backstay.host.kit.KeptFile;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * The small files that servers and commands need in the group's directory. If one is missing or
 * damaged, {@code up} restores it from the archives' copies. Certificates can be regenerated; the
 * other files cannot.
 */
public final class GroupFiles {
  private static final String GROUP = "group.json";

  private final Layout layout;

  public GroupFiles(Layout layout) {
    this.layout = layout;
  }

  /** Names of the missing or damaged files, relative to the group's directory. */
  public List<String> broken() throws IOException {
    if (isNew()) return List.of();
    if (!isWhole(GROUP)) return List.of(GROUP);
    return isMade() ? missing() : List.of();
  }

  /** The required files that are missing or damaged. The group's server list must be intact. */
  public List<String> missing() throws IOException {
    return needed(GroupFile.read(layout)).stream().filter(name -> !isWhole(name)).toList();
  }

  /** Whether certificates have been issued. If not, the initial 'up' was interrupted. */
  boolean isMade() throws IOException {
    return holds(layout.certificates()) || holds(layout.operator()) || holdsServers();
  }

  private static boolean holds(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) return false;
    try (Stream<Path> files = Files.list(directory)) {
      return files.findAny().isPresent();
    }
  }

  /** An empty disk mounted at a server's directory does not count as server data. */
  private boolean holdsServers() throws IOException {
    if (!Files.isDirectory(layout.servers())) return false;
    try (Stream<Path> files = Files.find(layout.servers(), 2, (path, _) -> isOfServer(path))) {
      return files.findAny().isPresent();
    }
  }

  private boolean isOfServer(Path path) {
    return layout.servers().relativize(path).getNameCount() == 2 && !path.endsWith("lost+found");
  }

  /** Whether these broken files prevent commands from connecting to servers. */
  public static boolean stopCommands(List<String> broken) {
    return broken.stream()
        .anyMatch(
            name -> name.equals(GROUP) || name.equals("ca/ca.crt") || name.startsWith("operator/"));
  }

  private boolean isWhole(String name) {
    return KeptFile.isWhole(layout.directory().resolve(name));
  }

  /** Whether no group has been created here yet. */
  public boolean isNew() throws IOException {
    return !Files.exists(layout.groupFile())
        && !Files.exists(layout.authority())
        && !holdsServers();
  }

  private static List<String> needed(GroupFile group) {
    List<String> names = new ArrayList<>(List.of("ca/ca.crt"));
    if (group.isOfFirstHost()) {
      names.add("ca/ca.key");
      addPairs(names, "operator/" + OperatorFiles.NAME, true);
      if (group.temporal().hasOwnCertificate()) addPairs(names, "certs/" + Member.TEMPORAL, false);
    }
    if (group.temporal().cluster().isPresent()) names.add("ca/temporal.crt");
    if (group.temporal().embedded()) names.add("configs/%s.json".formatted(Member.TEMPORAL));
    for (ServerRecord server : group.servers()) {
      if (group.removed().contains(server.name())) continue;
      names.add("configs/%s.json".formatted(server.name()));
      addPairs(names, "certs/" + server.name(), server.role() == Role.CATALOG);
    }
    return names;
  }

  private static void addPairs(List<String> names, String name, boolean signs) {
    names.addAll(List.of(name + ".crt", name + ".key"));
    if (signs) names.addAll(List.of(name + "-signing.crt", name + "-signing.key"));
  }

  /**
   * Restores what is missing or damaged.
   *
   * @throws RefusedException {@code corrupt} if a file required for startup has no copy to restore
   *     from
   */
  public void restore(Consumer<String> say) throws IOException, RefusedException {
    List<String> broken = broken();
    if (broken.isEmpty()) return;
    Optional<RecoveryKit> newest = KitCopies.newest(layout);
    if (newest.isPresent()) {
      RecoveryKit kit = RemovedSince.find(layout, newest.get()).outOf(newest.get());
      // The list of servers is needed to find out which other files are missing.
      restore(kit, broken, say);
      restore(kit, broken(), say);
    }
    for (String name : broken())
      if (name.equals(GROUP) || name.startsWith("ca/")) throw withoutCopy(name);
  }

  private void restore(RecoveryKit kit, List<String> names, Consumer<String> say)
      throws IOException {
    for (String name : kit.restore(layout.directory(), names))
      say.accept(
          "%s was missing or damaged, and has been restored from the recovery kit".formatted(name));
  }

  private RefusedException withoutCopy(String name) {
    return new RefusedException(
        Refusal.of(RefusalCode.CORRUPT, "%s is missing or damaged".formatted(name))
            .attempted("start the group in " + layout.directory())
            .found("no readable copy on any of this host's archive disks")
            .next(
                "restore the file from a backup of this host, or from a recovery kit:"
                    + " backstay kit restore FILE"));
  }
}
