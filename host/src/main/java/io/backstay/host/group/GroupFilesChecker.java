package io.backstay.host.group;

import io.backstay.host.kit.KitSourceFile;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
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
public final class GroupFilesChecker {
  private static final String GROUP = "group.json";

  private final GroupLayout layout;

  public GroupFilesChecker(GroupLayout layout) {
    this.layout = layout;
  }

  /** Names of the missing or damaged files, relative to the group's directory. */
  public List<String> brokenFiles() throws IOException {
    if (isNewGroup()) return List.of();
    if (!isIntact(GROUP)) return List.of(GROUP);
    return hasCertificates() ? missingRequiredFiles() : List.of();
  }

  /** The required files that are missing or damaged. The group's server list must be intact. */
  public List<String> missingRequiredFiles() throws IOException {
    return requiredFiles(GroupConfigFile.read(layout)).stream()
        .filter(name -> !isIntact(name))
        .toList();
  }

  /** Whether certificates have been issued. If not, the initial 'up' was interrupted. */
  boolean hasCertificates() throws IOException {
    return hasEntries(layout.certificatesDirectory())
        || hasEntries(layout.operatorDirectory())
        || hasServerFiles();
  }

  private static boolean hasEntries(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) return false;
    try (Stream<Path> files = Files.list(directory)) {
      return files.findAny().isPresent();
    }
  }

  /** An empty disk mounted at a server's directory does not count as server data. */
  private boolean hasServerFiles() throws IOException {
    if (!Files.isDirectory(layout.serversDirectory())) return false;
    try (Stream<Path> files =
        Files.find(layout.serversDirectory(), 2, (path, _) -> isServerFile(path))) {
      return files.findAny().isPresent();
    }
  }

  private boolean isServerFile(Path path) {
    return layout.serversDirectory().relativize(path).getNameCount() == 2
        && !path.endsWith("lost+found");
  }

  /** Whether these broken files prevent commands from connecting to servers. */
  public static boolean blocksCommands(List<String> broken) {
    return broken.stream()
        .anyMatch(
            name -> name.equals(GROUP) || name.equals("ca/ca.crt") || name.startsWith("operator/"));
  }

  private boolean isIntact(String name) {
    return KitSourceFile.isIntact(layout.directory().resolve(name));
  }

  /** Whether no group has been created here yet. */
  public boolean isNewGroup() throws IOException {
    return !Files.exists(layout.groupFile())
        && !Files.exists(layout.caDirectory())
        && !hasServerFiles();
  }

  private static List<String> requiredFiles(GroupConfigFile group) {
    List<String> names = new ArrayList<>(List.of("ca/ca.crt"));
    if (group.isFirstHost()) {
      names.add("ca/ca.key");
      addPairs(names, "operator/" + OperatorCredentials.NAME, true);
      if (group.temporal().usesGroupCertificate())
        addPairs(names, "certs/" + ProcessSpec.TEMPORAL, false);
    }
    if (group.temporal().cluster().isPresent()) names.add("ca/temporal.crt");
    if (group.temporal().embedded()) names.add("configs/%s.json".formatted(ProcessSpec.TEMPORAL));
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
   * @throws BackstayException {@code corrupt} if a file required for startup has no copy to restore
   *     from
   */
  public void restore(Consumer<String> onProgress) throws IOException, BackstayException {
    restoreRequiredFiles(onProgress);
    if (layout.exists()) KitCopyStore.restoreArchiveKeys(layout, onProgress);
  }

  private void restoreRequiredFiles(Consumer<String> onProgress)
      throws IOException, BackstayException {
    List<String> broken = brokenFiles();
    if (broken.isEmpty()) return;
    Optional<RecoveryKit> newest = KitCopyStore.newest(layout);
    if (newest.isPresent()) {
      RecoveryKit kit = RemovalsSinceKit.find(layout, newest.get()).applyTo(newest.get());
      // The list of servers is needed to find out which other files are missing.
      restore(layout, kit, broken, onProgress);
      restore(layout, kit, brokenFiles(), onProgress);
    }
    for (String name : brokenFiles())
      if (name.equals(GROUP) || name.startsWith("ca/")) throw noCopyError(name);
  }

  static void restore(
      GroupLayout layout, RecoveryKit kit, List<String> names, Consumer<String> onProgress)
      throws IOException {
    for (String name : kit.restore(layout.directory(), names))
      onProgress.accept(
          "%s was missing or damaged, and has been restored from the recovery kit".formatted(name));
  }

  private BackstayException noCopyError(String name) {
    return ErrorCode.CORRUPT
        .exception("%s is missing or damaged".formatted(name))
        .attempted("start the group in " + layout.directory())
        .found("no readable copy on any of this host's archive disks")
        .next(
            "restore the file from a backup of this host, or from a recovery kit:"
                + " backstay kit restore FILE");
  }
}
