package io.backstay.host.supervisor;

import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.KitCopyStore;
import io.backstay.host.group.LostDirectoryCheck;
import io.backstay.host.group.ProcessLauncher;
import io.backstay.host.group.ProcessSpec;
import io.backstay.host.group.ReceivedInvitationFile;
import io.backstay.host.group.ServerSystemUser;
import io.backstay.host.group.TaskFailureFile;
import io.backstay.host.group.TemporalServerSetup;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import io.backstay.platform.MonitoredEnv;
import io.backstay.platform.PeriodicTask;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the processes of a group running until the supervisor itself is stopped. There is one
 * supervisor per directory. If the supervisor dies, the processes keep running, and the next
 * supervisor finds and adopts them. A supervisor stops the processes only if the group's lifetime
 * is tied to another process and that process has exited.
 */
public final class Supervisor {
  private static final Logger LOG = LoggerFactory.getLogger(Supervisor.class);
  static final Duration POLL_INTERVAL = Duration.ofMillis(200);

  private static final int LOCK_TRIES_MAX = 10;

  private static final Duration NOTIFY_INTERVAL = Duration.ofMinutes(1);
  private static final Duration NOTIFY_TIMEOUT = Duration.ofMinutes(15);

  /** The process that admits hosts exits when no invitations are left. */
  private static final Duration ADMIT_EVERY = Duration.ofSeconds(1);

  /** Changes to the group are sent immediately, without waiting for this interval. */
  private static final Duration UPKEEP_INTERVAL = Duration.ofHours(1);

  private static final Duration REFRESH_EVERY = Duration.ofSeconds(10);

  private final GroupLayout layout;
  private final Function<Env, PeriodicTask> reporter;

  private final ProcessLauncher launch;
  private final Optional<Long> ownerPid;
  private final ProcessTable table = ProcessTable.ofThisHost();
  private final ProcessRegistry processes;
  private final MonitoredEnv time;

  /**
   * @param reporter starts the task that reports to the gateways
   * @param ownerPid stop the group when this process exits
   */
  public Supervisor(
      GroupLayout layout,
      Function<Env, PeriodicTask> reporter,
      ProcessLauncher launch,
      Optional<Long> ownerPid,
      Env env) {
    this.layout = layout;
    this.reporter = reporter;
    this.launch = launch;
    this.ownerPid = ownerPid;
    this.processes = new ProcessRegistry(layout, table);
    this.time = new MonitoredEnv(env);
  }

  /**
   * Runs until the process in {@code ownerPid} exits. Returns immediately if another supervisor is
   * already running.
   */
  public void run() throws IOException, InterruptedException {
    Optional<DirectoryLock> lock = acquireLock();
    if (lock.isEmpty()) {
      LOG.info("another supervisor is already running for {}", layout.directory());
      return;
    }
    try (DirectoryLock held = lock.get()) {
      processes.register(ProcessSpec.SUPERVISOR, ProcessHandle.current().pid());
      LOG.info("supervising {}", layout.directory());
      supervise();
    }
  }

  /** Retries, because commands briefly hold the lock to check whether a supervisor is running. */
  private Optional<DirectoryLock> acquireLock() throws IOException, InterruptedException {
    for (int attempt = 0; attempt < LOCK_TRIES_MAX; attempt++) {
      Optional<DirectoryLock> lock = DirectoryLock.tryAcquire(layout.supervisorLockFile());
      if (lock.isPresent()) return lock;
      time.sleep(POLL_INTERVAL);
    }
    return Optional.empty();
  }

  private void supervise() throws IOException, InterruptedException {
    GroupConfigFile group = GroupConfigFile.read(layout);
    Optional<String> binary =
        group.temporal().embedded() ? TemporalServerSetup.recordedBinary(layout) : Optional.empty();
    ServerSystemUser user = ServerSystemUser.detect(layout, group);
    user.grantDirectoryAccess();
    List<ProcessSpec> members = ProcessSpec.all(layout, group, launch, binary);
    List<ProcessWatchdog> watchdogs =
        members.stream()
            .map(processSpec ->
                new ProcessWatchdog(
                    processSpec,
                    preStartHook(processSpec, group, binary, user),
                    user,
                    layout,
                    launch,
                    processes,
                    time))
            .toList();
    Optional<ProcessIdentity> other = ownerPid.flatMap(table::find);
    CertificateRenewer renewal = new CertificateRenewer(layout, group, time);
    DiskSpaceReserve reserve = DiskSpaceReserve.open(layout);
    KitCopyStore kits = new KitCopyStore(layout, time);
    // Only this side process talks to hosts that have no certificate.
    PeriodicProcess invitations =
        helper(
            ProcessSpec.INVITATIONS, ADMIT_EVERY, () -> hasEntries(layout.invitationsDirectory()));
    PeriodicProcess upkeep =
        helper(
            ProcessSpec.UPKEEP,
            UPKEEP_INTERVAL,
            () -> hasOtherHosts(layout) || Files.isDirectory(layout.bucketsDirectory()));
    GroupConfigUpdater role =
        new GroupConfigUpdater(layout, new ProcessStopper(processes, time), time);
    // Joining replaces this supervisor, and the next one must have the same lifetime.
    List<String> joining =
        new ArrayList<>(
            launch.command("join", "--offered", "--dir", layout.directory().toString()));
    ownerPid.ifPresent(pid -> joining.addAll(List.of("--while", Long.toString(pid))));
    PeriodicProcess join =
        new PeriodicProcess(
            layout,
            launch,
            time,
            new ProcessSpec("join", joining),
            ADMIT_EVERY,
            () -> ReceivedInvitationFile.file(layout, group).isPresent());
    PeriodicProcess notifications =
        helper(
            ProcessSpec.NOTIFIER, NOTIFY_INTERVAL, () -> Files.exists(layout.notifySettingsFile()));
    List<PeriodicTask> tasks = new ArrayList<>();
    BiConsumer<String, PeriodicTask.Body> add =
        (name, task) -> tasks.add(new PeriodicTask(time, name, Duration.ZERO, task));
    for (ProcessWatchdog watchdog : watchdogs) {
      PeriodicTask.Body poll =
          watchdog.name().equals(ProcessSpec.TEMPORAL)
              ? new TemporalController(layout, group, watchdog, processes, time)::reconcile
              : watchdog::restartIfDue;
      add.accept(
          "keep %s running".formatted(watchdog.name()),
          () -> {
            if (!isRemoved(watchdog.name(), group)) poll.run();
          });
    }
    // A first host that returns may find that another one has taken its place.
    AtomicBoolean isFirst = new AtomicBoolean(group.isFirstHost());
    BiConsumer<String, PeriodicTask.Body> addIfFirst =
        (name, task) ->
            add.accept(
                name,
                () -> {
                  if (isFirst.get()) task.run();
                });
    addIfFirst.accept("renew the certificates", renewal::renewIfDue);
    addIfFirst.accept(
        "update the recovery kits",
        () -> {
          if (kits.updateIfDue()) upkeep.markDue();
        });
    addIfFirst.accept("admit invited hosts", invitations::startIfDue);
    addIfFirst.accept("update the other hosts", upkeep::startIfDue);
    if (group.hosts().isPresent()) {
      tasks.add(
          new PeriodicTask(
              time,
              "follow the catalog",
              GroupConfigUpdater.POLL_INTERVAL,
              () -> {
                role.poll();
                isFirst.set(GroupConfigFile.read(layout).isFirstHost());
              }));
      add.accept("accept an invitation", join::startIfDue);
    }
    add.accept("keep disk space in reserve", reserve::resize);
    add.accept(
        "send notifications",
        () -> {
          notifications.startIfDue();
          notifications.requireHealthy(NOTIFY_TIMEOUT);
        });
    add.accept("rotate the output files", () -> OutputFileRotator.rotate(layout));
    for (ServerRecord gateway : group.servers(Role.GATEWAY))
      tasks.add(
          new PeriodicTask(
              time,
              "update the files of " + gateway.name(),
              REFRESH_EVERY,
              () -> user.copyCertificatesToGateway(gateway.name())));
    PeriodicTask reporting = reporter.apply(time);
    new TaskFailureFile(layout).startPublishing(time);
    while (ownerPid.isEmpty() || other.filter(table::isAlive).isPresent()) {
      for (PeriodicTask task : tasks) task.runIfDue();
      time.sleep(POLL_INTERVAL);
    }
    reporting.cancel();
    LOG.info("process {} exited: stopping the group", ownerPid.get());
    new ProcessStopper(processes, time).stopGroup(group, LOG::info);
  }

  private PeriodicProcess helper(
      String name, Duration every, PeriodicProcess.StartCondition condition) {
    String[] arguments = ProcessSpec.identifyingArguments(layout, name).toArray(String[]::new);
    return new PeriodicProcess(
        layout, launch, time, new ProcessSpec(name, launch.command(arguments)), every, condition);
  }

  private static boolean hasEntries(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) return false;
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, "*.json")) {
      return files.iterator().hasNext();
    }
  }

  private static boolean hasOtherHosts(GroupLayout layout) throws IOException {
    return GroupConfigFile.read(layout)
        .hosts()
        .filter(hosts -> !hosts.given().isEmpty())
        .isPresent();
  }

  /** {@link ServerRemover} deletes a server's configuration before it stops the server. */
  private boolean isRemoved(String process, GroupConfigFile group) {
    // Temporal goes with the host's catalog node.
    String server =
        process.equals(ProcessSpec.TEMPORAL)
            ? group.localCatalogNode().orElseThrow().name()
            : process;
    return !Files.exists(layout.serverConfigFile(server));
  }

  private ProcessWatchdog.PreStartHook preStartHook(
      ProcessSpec processSpec,
      GroupConfigFile group,
      Optional<String> binary,
      ServerSystemUser user) {
    String name = processSpec.name();
    if (name.equals(ProcessSpec.TEMPORAL)) {
      TemporalDatabaseRecovery database =
          new TemporalDatabaseRecovery(
              layout, launch, user, group.temporal(), binary.orElseThrow(), time);
      return isCrashLooping -> {
        if (isCrashLooping) database.replaceIfDamaged();
      };
    }
    // The server also checks its directory, but this check avoids pointless restarts while 'up' may
    // be replacing the files.
    return _ -> {
      boolean isNode =
          group.localCatalogNode().filter(node -> node.name().equals(name)).isPresent();
      if (isNode) new CatalogLossHandler(layout, group).prepareNodeStart();
      Optional<ErrorInfo> missing =
          isNode
              ? new CatalogLossHandler(layout, group)
                  .checkForLostFiles()
                  .map(CatalogLossHandler.Loss::reason)
              : new LostDirectoryCheck(layout, name).findStartupError();
      if (missing.isPresent()) throw new IOException(missing.get().toString());
    };
  }
}
