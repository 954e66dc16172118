package io.backstay.host;

import io.backstay.client.GroupClient;
import io.backstay.client.connection.NoOperatorKeyException;
import io.backstay.client.connection.VolumeRecords;
import io.backstay.client.status.Diagnosis;
import io.backstay.client.status.HostFacts;
import io.backstay.device.OwnDirectory;
import io.backstay.host.bucket.BucketFiles;
import io.backstay.host.bucket.BucketSetup;
import io.backstay.host.connection.GroupConnection;
import io.backstay.host.connection.LostServers;
import io.backstay.host.failure.SimulatedFailures;
import io.backstay.host.group.DamagedGroupException;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupFiles;
import io.backstay.host.group.GroupOptions;
import io.backstay.host.group.Launch;
import io.backstay.host.group.Layout;
import io.backstay.host.group.OperatorFiles;
import io.backstay.host.group.ServerDirectory;
import io.backstay.host.join.CopiesElsewhere;
import io.backstay.host.kit.KeptFile;
import io.backstay.host.supervisor.Group;
import io.backstay.host.supervisor.LostCatalog;
import io.backstay.host.supervisor.ProcessIdentity;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.UnsupportedFormatException;
import io.backstay.seam.Time;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.TemporalAccess;
import io.backstay.worker.TemporalCheck;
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
 * <p>Parameters named {@code say} receive human-readable progress messages, with times in UTC.
 */
public final class LocalGroup implements Closeable {
  private final Layout layout;
  private final Group processes;
  private final Time time;
  private final String start;
  private GroupConnection connection;

  /**
   * @param start the command that starts the group, for error messages
   */
  public LocalGroup(Layout layout, Launch launch, Time time, String start) {
    this.layout = layout;
    this.processes = new Group(layout, launch, time);
    this.time = time;
    this.start = start;
    this.connection = new GroupConnection(layout, time);
  }

  /** The entry point for programs. The directory has the same meaning as {@code --dir}. */
  public static LocalGroup at(Path directory) {
    return new LocalGroup(
        new Layout(directory),
        Launch.asThisProcess(),
        Time.system(),
        "backstay up --dir " + directory);
  }

  /**
   * The Java API of the running group. The client is valid until this object is closed or is used
   * to start the group.
   *
   * @throws RefusedException as {@link #running} does
   */
  public GroupClient client() throws RefusedException, IOException {
    return client(running());
  }

  /** Like {@link #client()}, but also works if the group is stopped. */
  public GroupClient client(GroupFile file) {
    return connection().client(file);
  }

  /**
   * Prepares to read the content of a volume's points. Without an operator key, that is possible
   * only from an archive on this host, with that archive's own certificate (rule W12). Earlier
   * clients may become invalid.
   *
   * @param named the archive that the user chose, or null
   * @return the archive to read from; null to choose as a restore does
   * @throws UnreachableException if this host has neither an operator key nor such an archive
   */
  public String prepareReading(String volume, String named)
      throws RefusedException, IOException, InterruptedException {
    GroupFile file = running();
    if (file.isOfFirstHost() || connection().operator().exist()) return named;
    Optional<String> archive =
        VolumeRecords.find(connection().servers(file), volume).copies().stream()
            .filter(copy -> file.has(copy) && (named == null || named.equals(copy)))
            .findFirst();
    if (archive.isEmpty())
      throw new UnreachableException(
          "this host has no operator key", new NoOperatorKeyException(file.catalog().host()));
    synchronized (this) {
      connection.close();
      connection = new GroupConnection(layout, time, archive);
    }
    return archive.get();
  }

  /** For low-level work that the API does not cover, such as joining or moving a group. */
  public synchronized GroupConnection connection() {
    return connection;
  }

  public Layout layout() {
    return layout;
  }

  /** The processes of the group on this host. */
  public Group processes() {
    return processes;
  }

  /**
   * What is wrong, and how to fix it. Unlike the client's diagnosis, this also works if the group
   * is stopped or its files are damaged.
   *
   * @param volume limits the diagnosis to this volume and the servers; empty for the whole group
   */
  public Diagnosis diagnose(Optional<String> volume)
      throws RefusedException, IOException, InterruptedException {
    GroupFiles files = new GroupFiles(layout);
    List<String> broken = files.broken();
    if (GroupFiles.stopCommands(broken))
      return Diagnosis.only(time.now(), HostFacts.damaged(layout.directory().toString(), broken));
    GroupFile file = read();
    boolean isLost = !LostServers.find(layout, file).names().isEmpty();
    if (!isLost && isStopped(file)) return Diagnosis.stopped(time.now(), file.group());
    // A repair may have replaced keys and addresses since the last call.
    try (GroupConnection fresh = new GroupConnection(layout, time)) {
      return fresh.client(file).status().diagnose(volume);
    }
  }

  /**
   * Creates or starts the group, and returns when all its servers are ready.
   *
   * @param replaced servers that may start without their lost files
   */
  public GroupFile up(GroupOptions options, List<String> replaced, Consumer<String> say)
      throws RefusedException, IOException, InterruptedException {
    compareCatalog(replaced, say);
    for (String server : replaced) {
      requireStopped(server);
      replace(server, say);
    }
    close();
    if (options.temporal().isPresent() && !layout.exists())
      connection().requireFree(options.temporal().get(), options.temporalNamespace());
    return processes.up(options, connection(), say);
  }

  /**
   * If this whole host was rolled back to a snapshot, only the copies on other hosts reveal that
   * its catalog is stale. So fetch them before the local catalog is started or replaced (rule N1).
   */
  private void compareCatalog(List<String> replaced, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    if (!KeptFile.isWhole(layout.groupFile())) return;
    GroupFile file = read();
    String catalog = file.catalog().name();
    boolean runs = processes.process(catalog).isPresent();
    if (new LostCatalog(layout, file).usesRaft()) return; // A leader brings it up to date.
    if (file.hosts().isEmpty() || !file.has(catalog) || (runs && !replaced.contains(catalog)))
      return;
    try {
      new CopiesElsewhere(time).fetch(layout);
    } catch (IOException e) {
      say.accept(" could not fetch catalog copies from other hosts: " + e.getMessage());
    }
    // A stale catalog may already be running, if no other host was reachable when it started.
    if (runs
        && new LostCatalog(layout, file).lookAtFiles().filter(LostCatalog.Lost::isOld).isPresent())
      processes.kill(catalog);
  }

  /** A running server may still be serving clients from open files that are already deleted. */
  private void requireStopped(String server) throws RefusedException {
    Optional<ProcessIdentity> process = processes.process(server);
    if (process.isEmpty()) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, server + " is still running")
            .attempted("start %s without its files".formatted(server))
            .found(
                "pid %d, which may still be using the missing files".formatted(process.get().pid()))
            .next("stop the group first: backstay down; then run this command again"));
  }

  private void replace(String lost, Consumer<String> say) throws IOException, RefusedException {
    GroupFile group = read();
    Optional<Role> role =
        group.servers().stream()
            .filter(server -> server.name().equals(lost))
            .map(ServerRecord::role)
            .findFirst();
    if (role.equals(Optional.of(Role.CATALOG))) {
      LostCatalog catalog = new LostCatalog(layout, group);
      Optional<Instant> copied = catalog.replace();
      if (catalog.usesRaft()) {
        say.accept("  %s is starting empty, and the catalog's leader will fill it".formatted(lost));
        return;
      }
      say.accept(
          copied
              .map(at ->
                  " %s is starting from a copy dated %s; later additions and changes are missing"
                      .formatted(lost, at.truncatedTo(ChronoUnit.SECONDS)))
              .orElse(" %s is starting empty because no other server has a copy".formatted(lost)));
      return;
    }
    if (role.filter(ServerDirectory::isOf).isEmpty())
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.UNKNOWN_SERVER,
                  "this host has no storage server, proxy, archive or catalog with that name")
              .attempted("start %s without its files".formatted(lost))
              .next(
                  "run the command on the server's host; 'backstay server list' shows which"
                      + " host that is"));
    new ServerDirectory(layout, lost)
        .replace()
        .ifPresent(aside ->
            say.accept(
                " the directory of %s contained another server's files; they were moved to %s"
                    .formatted(lost, aside)));
  }

  /**
   * Removes a server from the group, and stops it if it runs on this host. Its files are kept.
   *
   * @return the processes that have not exited yet
   */
  public List<String> remove(String server, Consumer<String> say)
      throws RefusedException, IOException, InterruptedException {
    GroupFile file = running();
    Servers servers = connection().servers(file);
    if (servers.catalog().server(server).isEmpty() && !file.has(server))
      throw new RefusedException(
          Refusal.of(RefusalCode.UNKNOWN_SERVER, "there is no server '%s'".formatted(server))
              .next("to see the group's servers: backstay status"));
    client(file).servers().requireUnused(server);
    return processes.remove(server, servers, say);
  }

  /** Checks whether a Temporal server meets this group's requirements. Changes nothing. */
  public List<TemporalCheck.Finding> checkTemporal(TemporalAccess access, String namespace)
      throws RefusedException, IOException {
    GroupFile file = read();
    try (TemporalCheck check =
        new TemporalCheck(
            access, namespace, file.group(), OperatorFiles.ofMember(layout, file).ca())) {
      return check.run();
    }
  }

  /** Ends all simulated failures, and waits long enough for the servers to notice. */
  public void endSimulatedFailures() throws IOException, InterruptedException {
    layout.simulatedFailures().end();
    time.sleep(SimulatedFailures.LOOK_EVERY.multipliedBy(2));
  }

  /** Closes the connections. Later calls open new ones. */
  @Override
  public synchronized void close() {
    connection.close();
    connection = new GroupConnection(layout, time);
  }

  /**
   * Reads the description of the group, whether or not it is running.
   *
   * @throws RefusedException {@code not-found}, or {@code not-authorised} if the directory belongs
   *     to another user
   */
  public GroupFile read() throws RefusedException, IOException {
    String attempted = "find the group in " + layout.directory();
    try {
      GroupFile group = GroupFile.read(layout);
      OwnDirectory.require(layout.directory());
      return group;
    } catch (NoSuchFileException e) {
      if (!new GroupFiles(layout).isNew()) throw damaged(attempted, "no " + layout.groupFile());
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_FOUND, "there is no group here")
              .attempted(attempted)
              .found("no " + layout.groupFile())
              .next(
                  "make it: "
                      + start
                      + "; or specify another directory with --dir or BACKSTAY_DIR"));
    } catch (AccessDeniedException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_AUTHORISED, "permission denied")
              .attempted(attempted)
              .found(
                  "%s does not have permission to read %s"
                      .formatted(System.getProperty("user.name"), layout.groupFile()))
              .next("run the command as " + owner() + ", or specify another directory with --dir"));
    } catch (UnsupportedFormatException e) {
      throw new RefusedException(e.refusal().attempted(attempted));
    } catch (DamagedGroupException e) {
      throw damaged(attempted, e.getMessage());
    }
  }

  private RefusedException damaged(String attempted, String found) {
    return new RefusedException(
        Refusal.of(RefusalCode.CORRUPT, "the group's configuration file is missing or damaged")
            .attempted(attempted)
            .found(found)
            .next(
                "%s; this restores the file from the copy stored on each archive"
                    .formatted(start)));
  }

  /**
   * Returns the group if at least one of its processes is running.
   *
   * @throws RefusedException {@code unreachable} if it is stopped; see also {@link #read}
   */
  public GroupFile running() throws RefusedException, IOException {
    GroupFile file = read();
    if (!isStopped(file)) return file;
    throw new RefusedException(stopped());
  }

  /**
   * True if the group has no visible processes and its catalog is not listening. The second check
   * is needed because processes in a container are not visible from outside. Always false on an
   * operator's host, which runs no servers.
   */
  public boolean isStopped(GroupFile file) {
    return !file.isOfOperator()
        && !processes.lives(file)
        && !GroupConnection.listens(file.catalog().address());
  }

  /** Whether this is another host, and the first host's catalog node does not answer. */
  public boolean isFirstHostLost() throws RefusedException, IOException, InterruptedException {
    GroupFile file = read();
    if (file.isOfFirstHost()) return false;
    try {
      connection().requireReachable(file, file.catalog());
      return false;
    } catch (UnreachableException e) {
      return true;
    }
  }

  public Refusal stopped() {
    return Refusal.of(
            RefusalCode.UNREACHABLE,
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
  public BucketSetup buckets() throws RefusedException, IOException {
    GroupFile file = running();
    if (file.isOfFirstHost() && Files.isDirectory(layout.authority()))
      return new BucketSetup(layout, connection().servers(file), time);
    throw new RefusedException(
        Refusal.of(
                RefusalCode.WRONG_STATE,
                "a bucket's key belongs in the recovery kit, which only the first host can write")
            .next("run this command on " + file.catalog().host()));
  }

  /**
   * Sends the archives the settings of their buckets now. The supervisor would do so within an
   * hour.
   *
   * @return false if this host has no such settings
   */
  public boolean shareBuckets() throws RefusedException, IOException, InterruptedException {
    if (!new BucketFiles(layout).exist() || isStopped(read())) return false;
    new BucketSetup(layout, connection().servers(read()), time).share();
    return true;
  }
}
