package io.backstay.host;

import io.backstay.client.GroupClient;
import io.backstay.client.connection.NoOperatorKeyException;
import io.backstay.client.connection.VolumeLookup;
import io.backstay.client.status.Diagnosis;
import io.backstay.client.status.HostInspection;
import io.backstay.device.DirectoryOwnerCheck;
import io.backstay.host.bucket.BucketAdmin;
import io.backstay.host.bucket.BucketSettingsStore;
import io.backstay.host.connection.GroupConnection;
import io.backstay.host.connection.LostServerDirectories;
import io.backstay.host.failure.SimulatedFailureStore;
import io.backstay.host.group.DamagedGroupException;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupFilesChecker;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.host.group.LostDirectoryCheck;
import io.backstay.host.group.OperatorCredentials;
import io.backstay.host.group.ProcessLauncher;
import io.backstay.host.group.ServerSettings;
import io.backstay.host.group.ServerSettingsStore;
import io.backstay.host.join.CatalogCopyFetcher;
import io.backstay.host.kit.KitSourceFile;
import io.backstay.host.supervisor.CatalogLossHandler;
import io.backstay.host.supervisor.GroupController;
import io.backstay.host.supervisor.ProcessIdentity;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.UnsupportedFormatException;
import io.backstay.platform.Env;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.TemporalClientConfig;
import io.backstay.worker.TemporalValidator;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * The group in a directory of this host. It may be missing, unreadable, stopped or running.
 *
 * <p>Parameters named {@code onProgress} receive human-readable progress messages, with times in
 * UTC.
 */
public final class LocalGroup implements Closeable {
  private final GroupLayout layout;
  private final GroupController controller;
  private final Env env;
  private final String start;
  private GroupConnection connection;

  /**
   * @param start the command that starts the group, for error messages
   */
  public LocalGroup(GroupLayout layout, ProcessLauncher launch, Env env, String start) {
    this.layout = layout;
    this.controller = new GroupController(layout, launch, env);
    this.env = env;
    this.start = start;
    this.connection = new GroupConnection(layout, env);
  }

  /** The entry point for programs. The directory has the same meaning as {@code --dir}. */
  public static LocalGroup of(Path directory) {
    return new LocalGroup(
        new GroupLayout(directory),
        ProcessLauncher.fromCurrentProcess(),
        Env.system(),
        "backstay up --dir " + directory);
  }

  /**
   * The Java API of the running group. The client is valid until this object is closed or is used
   * to start the group.
   *
   * @throws BackstayException as {@link #requireRunning} does
   */
  public GroupClient client() throws BackstayException, IOException {
    return client(requireRunning());
  }

  /** Like {@link #client()}, but also works if the group is stopped. */
  public GroupClient client(GroupConfigFile file) {
    return connection().client(file);
  }

  /**
   * Prepares to read the content of a volume's points. Without an operator key, that is possible
   * only from an archive on this host, with that archive's own certificate. Earlier clients may
   * become invalid.
   *
   * @param named the archive that the user chose, or null
   * @return the archive to read from; null to choose as a restore does
   * @throws UnreachableException if this host has neither an operator key nor such an archive
   */
  public String selectArchiveAndCredentials(String volume, String named)
      throws BackstayException, IOException, InterruptedException {
    GroupConfigFile file = requireRunning();
    if (file.isFirstHost() || connection().operatorCredentials().exist()) return named;
    Optional<String> archive =
        VolumeLookup.require(connection().serverRpc(file), volume).allArchives().stream()
            .filter(copy -> file.hasLocalServer(copy) && (named == null || named.equals(copy)))
            .findFirst();
    if (archive.isEmpty())
      throw new UnreachableException(
          "this host has no operator key",
          new NoOperatorKeyException(file.firstHostCatalogNode().addressHost()));
    synchronized (this) {
      connection.close();
      connection = new GroupConnection(layout, env, archive);
    }
    return archive.get();
  }

  /** For low-level work that the API does not cover, such as joining or moving a group. */
  public synchronized GroupConnection connection() {
    return connection;
  }

  public GroupLayout layout() {
    return layout;
  }

  /** The processes of the group on this host. */
  public GroupController controller() {
    return controller;
  }

  /**
   * What is wrong, and how to fix it. Unlike the client's diagnosis, this also works if the group
   * is stopped or its files are damaged.
   *
   * @param volume limits the diagnosis to this volume and the servers; empty for the whole group
   */
  public Diagnosis diagnose(Optional<String> volume)
      throws BackstayException, IOException, InterruptedException {
    GroupFilesChecker files = new GroupFilesChecker(layout);
    List<String> broken = files.brokenFiles();
    if (GroupFilesChecker.blocksCommands(broken))
      return Diagnosis.ofSingleProblem(
          env.now(),
          HostInspection.damagedGroupFilesProblem(layout.directory().toString(), broken));
    GroupConfigFile file = readGroupFile();
    boolean isLost = !LostServerDirectories.find(layout, file).names().isEmpty();
    if (!isLost && isStopped(file)) return Diagnosis.ofStoppedGroup(env.now(), file.group());
    // A repair may have replaced keys and addresses since the last call.
    try (GroupConnection fresh = new GroupConnection(layout, env)) {
      return fresh.client(file).status().diagnose(volume);
    }
  }

  /**
   * Creates or starts the group, and returns when all its servers are ready.
   *
   * @param replaced servers that may start without their lost files
   */
  public GroupConfigFile up(
      GroupStartOptions options, List<String> replaced, Consumer<String> onProgress)
      throws BackstayException, IOException, InterruptedException {
    compareCatalog(replaced, onProgress);
    for (String server : replaced) {
      requireStopped(server);
      replace(server, onProgress);
    }
    close();
    if (options.temporal().isPresent() && !layout.exists())
      connection().requireFreeNamespace(options.temporal().get(), options.temporalNamespace());
    return controller.up(options, connection(), onProgress);
  }

  /**
   * If this whole host was rolled back to a snapshot, only the copies on other hosts reveal that
   * its catalog is stale. So fetch them before the local catalog is started or replaced.
   */
  private void compareCatalog(List<String> replaced, Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    if (!KitSourceFile.isIntact(layout.groupFile())) return;
    GroupConfigFile file = readGroupFile();
    String catalog = file.firstHostCatalogNode().name();
    boolean runs = controller.findProcess(catalog).isPresent();
    if (new CatalogLossHandler(layout, file).usesRaft()) return; // A leader brings it up to date.
    if (file.hosts().isEmpty()
        || !file.hasLocalServer(catalog)
        || (runs && !replaced.contains(catalog))) return;
    try {
      new CatalogCopyFetcher(env).fetch(layout);
    } catch (IOException e) {
      onProgress.accept(" could not fetch catalog copies from other hosts: " + e.getMessage());
    }
    // A stale catalog may already be running, if no other host was reachable when it started.
    if (runs
        && new CatalogLossHandler(layout, file)
            .checkForLostFiles()
            .filter(CatalogLossHandler.Loss::isStale)
            .isPresent()) controller.killProcess(catalog);
  }

  /** A running server may still be serving clients from open files that are already deleted. */
  private void requireStopped(String server) throws BackstayException {
    Optional<ProcessIdentity> process = controller.findProcess(server);
    if (process.isEmpty()) return;
    throw ErrorCode.WRONG_STATE
        .exception(server + " is still running")
        .attempted("start %s without its files".formatted(server))
        .found("pid %d, which may still be using the missing files".formatted(process.get().pid()))
        .next("stop the group first: backstay down; then run this command again");
  }

  private void replace(String lost, Consumer<String> onProgress)
      throws IOException, BackstayException {
    GroupConfigFile group = readGroupFile();
    Optional<Role> role =
        group.servers().stream()
            .filter(server -> server.name().equals(lost))
            .map(ServerRecord::role)
            .findFirst();
    if (role.equals(Optional.of(Role.CATALOG))) {
      CatalogLossHandler catalog = new CatalogLossHandler(layout, group);
      Optional<Instant> copied = catalog.replaceLostFiles();
      if (catalog.usesRaft()) {
        onProgress.accept(
            "  %s is starting empty, and the catalog's leader will fill it".formatted(lost));
        return;
      }
      onProgress.accept(
          copied
              .map(at ->
                  " %s is starting from a copy dated %s; later additions and changes are missing"
                      .formatted(lost, at.truncatedTo(ChronoUnit.SECONDS)))
              .orElse(" %s is starting empty because no other server has a copy".formatted(lost)));
      return;
    }
    if (role.filter(LostDirectoryCheck::appliesTo).isEmpty())
      throw ErrorCode.UNKNOWN_SERVER
          .exception("this host has no storage server, proxy, archive or catalog with that name")
          .attempted("start %s without its files".formatted(lost))
          .next(
              "run the command on the server's host; 'backstay server list' shows which"
                  + " host that is");
    new LostDirectoryCheck(layout, lost)
        .replaceLostWithEmpty()
        .ifPresent(quarantined ->
            onProgress.accept(
                " the directory of %s contained another server's files; they were moved to %s"
                    .formatted(lost, quarantined)));
  }

  /**
   * Removes a server from the group, and stops it if it runs on this host. Its files are kept.
   *
   * @return the processes that have not exited yet
   */
  public List<String> removeServer(String server, Consumer<String> onProgress)
      throws BackstayException, IOException, InterruptedException {
    GroupConfigFile file = requireRunning();
    ServerRpc servers = connection().serverRpc(file);
    if (servers.fetchCatalog().findServer(server).isEmpty() && !file.hasLocalServer(server))
      throw ErrorCode.UNKNOWN_SERVER
          .exception("there is no server '%s'".formatted(server))
          .next("to see the group's servers: backstay status");
    client(file).servers().requireUnused(server);
    return controller.removeServer(server, servers, onProgress);
  }

  /**
   * Changes the settings of a server on this host, and restarts it if necessary. If it does not
   * start, the change is rolled back.
   *
   * @return all its settings
   */
  public ServerSettings configureServer(
      String server, ServerSettings change, Consumer<String> onProgress)
      throws BackstayException, IOException, InterruptedException {
    ServerSettingsStore store = new ServerSettingsStore(layout);
    ServerSettings before = store.read(server);
    controller.storeServerSettings(server, change, onProgress);
    if (store.needsRestart(server) && !isStopped(readGroupFile()))
      try {
        // Mounted volumes wait while their server is down, so roll back after the first failure.
        controller.restartServerOnce(server, connection(), onProgress);
      } catch (BackstayException e) {
        controller.storeServerSettings(server, before, onProgress);
        onProgress.accept("rolling back the settings of " + server);
        controller.restartServers(List.of(server), connection(), onProgress);
        store.markRestarted(server);
        throw e.error()
            .code()
            .exception(
                "could not restart %s with the new settings, so they were rolled back"
                    .formatted(server))
            .found(e.error().found())
            .next("see %s, and correct the settings".formatted(layout.logFile(server)));
      }
    store.markRestarted(server);
    return store.read(server);
  }

  /** Checks whether a Temporal server meets this group's requirements. Changes nothing. */
  public List<TemporalValidator.Finding> checkTemporalRequirements(
      TemporalClientConfig access, String namespace) throws BackstayException, IOException {
    GroupConfigFile file = readGroupFile();
    try (TemporalValidator check =
        new TemporalValidator(
            access,
            namespace,
            file.group(),
            OperatorCredentials.forTemporalClient(layout, file).ca())) {
      return check.run();
    }
  }

  /** Ends all simulated failures, and waits long enough for the servers to notice. */
  public void endSimulatedFailures() throws IOException, InterruptedException {
    layout.simulatedFailureStore().clear();
    env.sleep(SimulatedFailureStore.POLL_INTERVAL.multipliedBy(2));
  }

  /** Closes the connections. Later calls open new ones. */
  @Override
  public synchronized void close() {
    connection.close();
    connection = new GroupConnection(layout, env);
  }

  /**
   * Reads the description of the group, whether or not it is running.
   *
   * @throws BackstayException {@code not-found}, or {@code not-authorised} if the directory belongs
   *     to another user
   */
  public GroupConfigFile readGroupFile() throws BackstayException, IOException {
    String attempted = "find the group in " + layout.directory();
    try {
      GroupConfigFile group = GroupConfigFile.read(layout);
      DirectoryOwnerCheck.requireSecure(layout.directory());
      return group;
    } catch (NoSuchFileException e) {
      if (!new GroupFilesChecker(layout).isNewGroup())
        throw damagedError(attempted, "no " + layout.groupFile());
      throw ErrorCode.NOT_FOUND
          .exception("there is no group here")
          .attempted(attempted)
          .found("no " + layout.groupFile())
          .next("make it: " + start + "; or specify another directory with --dir or BACKSTAY_DIR");
    } catch (AccessDeniedException e) {
      throw ErrorCode.NOT_AUTHORISED
          .exception("permission denied")
          .attempted(attempted)
          .found(
              "%s does not have permission to read %s"
                  .formatted(System.getProperty("user.name"), layout.groupFile()))
          .next("run the command as " + owner() + ", or specify another directory with --dir");
    } catch (UnsupportedFormatException e) {
      throw new BackstayException(e.error().attempted(attempted));
    } catch (DamagedGroupException e) {
      throw damagedError(attempted, e.getMessage());
    }
  }

  private BackstayException damagedError(String attempted, String found) {
    return ErrorCode.CORRUPT
        .exception("the group's configuration file is missing or damaged")
        .attempted(attempted)
        .found(found)
        .next("%s; this restores the file from the copy stored on each archive".formatted(start));
  }

  /**
   * Returns the group if at least one of its processes is running.
   *
   * @throws BackstayException {@code unreachable} if it is stopped; see also {@link #readGroupFile}
   */
  public GroupConfigFile requireRunning() throws BackstayException, IOException {
    GroupConfigFile file = readGroupFile();
    if (!isStopped(file)) return file;
    throw new BackstayException(stoppedError());
  }

  /**
   * True if the group has no visible processes and its catalog is not listening. The second check
   * is needed because processes in a container are not visible from outside. Always false on an
   * operator's host, which runs no servers.
   */
  public boolean isStopped(GroupConfigFile file) {
    return !file.isOperatorHost()
        && !controller.isRunning(file)
        && !GroupConnection.isListening(file.firstHostCatalogNode().address());
  }

  /** Whether this is another host, and the first host's catalog node does not answer. */
  public boolean isFirstHostUnreachable()
      throws BackstayException, IOException, InterruptedException {
    GroupConfigFile file = readGroupFile();
    if (file.isFirstHost()) return false;
    try {
      connection().requireReachable(file, file.firstHostCatalogNode());
      return false;
    } catch (UnreachableException e) {
      return true;
    }
  }

  public ErrorInfo stoppedError() {
    return ErrorInfo.of(
            ErrorCode.UNREACHABLE,
            "the group in %s is stopped; start it with: %s".formatted(layout.directory(), start))
        .next(start);
  }

  private String owner() {
    for (Path at = layout.directory(); at != null; at = at.getParent()) {
      try {
        return Files.getOwner(at).getName();
      } catch (IOException e) {
        // This directory is inaccessible; its parent usually has the same owner.
      }
    }
    return "its owner";
  }

  /** Adds, changes and removes buckets. Only the first host can do that. */
  public BucketAdmin bucketAdmin() throws BackstayException, IOException {
    GroupConfigFile file = requireRunning();
    if (file.isFirstHost() && Files.isDirectory(layout.caDirectory()))
      return new BucketAdmin(layout, connection().serverRpc(file), env);
    throw ErrorCode.WRONG_STATE
        .exception(
            "a bucket's key belongs in the recovery kit, which only the first host can write")
        .next("run this command on " + file.firstHostCatalogNode().addressHost());
  }

  /**
   * Sends the archives the settings of their buckets now. The supervisor would do so within an
   * hour.
   *
   * @return false if this host has no such settings
   */
  public boolean distributeBucketSettings()
      throws BackstayException, IOException, InterruptedException {
    if (!new BucketSettingsStore(layout).hasBuckets() || isStopped(readGroupFile())) return false;
    new BucketAdmin(layout, connection().serverRpc(readGroupFile()), env).distributeSettings();
    return true;
  }
}
