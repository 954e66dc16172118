package io.backstay.host.supervisor;

import io.backstay.host.group.GroupFile;
import io.backstay.host.group.KitCopies;
import io.backstay.host.group.Launch;
import io.backstay.host.group.Layout;
import io.backstay.host.group.Member;
import io.backstay.host.group.OfferedInvitation;
import io.backstay.host.group.ServerDirectory;
import io.backstay.host.group.ServerUser;
import io.backstay.host.group.SupervisorTasks;
import io.backstay.host.group.TemporalServer;
import io.backstay.model.Refusal;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.seam.MonitoredTime;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.Time;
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
 * supervisor per directory (rule K8). If the supervisor dies, the processes keep running, and the
 * next supervisor finds and adopts them. A supervisor stops the processes only if the group's
 * lifetime is tied to another process and that process has exited.
 */
public final class Supervisor {
  private static final Logger LOG = LoggerFactory.getLogger(Supervisor.class);
  static final Duration LOOK_EVERY = Duration.ofMillis(200);

  private static final int LOCK_TRIES_MAX = 10;

  private static final Duration NOTIFY_EVERY = Duration.ofMinutes(1);

  /** The process that admits hosts exits when no invitations are left. */
  private static final Duration ADMIT_EVERY = Duration.ofSeconds(1);

  /** Changes to the group are sent immediately, without waiting for this interval. */
  private static final Duration UPKEEP_EVERY = Duration.ofHours(1);

  private static final Duration REFRESH_EVERY = Duration.ofSeconds(10);

  private final Layout layout;
  private final Function<Time, PeriodicTask> reporter;

  private final Launch launch;
  private final Optional<Long> onlyWhile;
  private final ProcessTable table = ProcessTable.ofThisMachine();
  private final Processes processes;
  private final MonitoredTime time;

  /**
   * @param reporter starts the task that reports to the gateways
   * @param onlyWhile stop the group when this process exits
   */
  public Supervisor(
      Layout layout,
      Function<Time, PeriodicTask> reporter,
      Launch launch,
      Optional<Long> onlyWhile,
      Time time) {
    this.layout = layout;
    this.reporter = reporter;
    this.launch = launch;
    this.onlyWhile = onlyWhile;
    this.processes = new Processes(layout, table);
    this.time = new MonitoredTime(time);
  }

  /**
   * Runs until the process in {@code onlyWhile} exits. Returns immediately if another supervisor is
   * already running.
   */
  public void run() throws IOException, InterruptedException {
    Optional<DirectoryLock> lock = takeLock();
    if (lock.isEmpty()) {
      LOG.info("another supervisor is already running for {}", layout.directory());
      return;
    }
    try (DirectoryLock held = lock.get()) {
      processes.record(Member.SUPERVISOR, ProcessHandle.current().pid());
      LOG.info("supervising {}", layout.directory());
      keep();
    }
  }

  /** Retries, because commands briefly hold the lock to check whether a supervisor is running. */
  private Optional<DirectoryLock> takeLock() throws IOException, InterruptedException {
    for (int attempt = 0; attempt < LOCK_TRIES_MAX; attempt++) {
      Optional<DirectoryLock> lock = DirectoryLock.tryTake(layout.supervisorLock());
      if (lock.isPresent()) return lock;
      time.sleep(LOOK_EVERY);
    }
    return Optional.empty();
  }

  private void keep() throws IOException, InterruptedException {
    GroupFile group = GroupFile.read(layout);
    Optional<String> binary =
        group.temporal().embedded() ? TemporalServer.recordedBinary(layout) : Optional.empty();
    ServerUser user = ServerUser.of(layout, group);
    user.prepare();
    List<Member> members = Member.all(layout, group, launch, binary);
    List<ProcessKeeper> keepers =
        members.stream()
            .map(member ->
                new ProcessKeeper(
                    member,
                    preparation(member, group, binary, user),
                    user,
                    layout,
                    launch,
                    processes,
                    time))
            .toList();
    Optional<ProcessIdentity> other = onlyWhile.flatMap(table::find);
    Renewal renewal = new Renewal(layout, group, time);
    SharedRoom room = SharedRoom.on(layout);
    KitCopies kits = new KitCopies(layout, time);
    // Only this side process talks to hosts that have no certificate.
    SideProcess invitations =
        side("invitations", ADMIT_EVERY, () -> holdsAny(layout.invitations()), "server", "admit");
    SideProcess upkeep =
        side(
            "upkeep",
            UPKEEP_EVERY,
            () -> hasOtherHosts(layout) || Files.isDirectory(layout.buckets()),
            "server",
            "upkeep");
    HostRole role = new HostRole(layout, new Stop(processes, time), time);
    // Joining replaces this supervisor, and the next one must have the same lifetime.
    List<String> joining = new ArrayList<>(List.of("join", "--offered"));
    onlyWhile.ifPresent(pid -> joining.addAll(List.of("--while", Long.toString(pid))));
    SideProcess join =
        side(
            "join",
            ADMIT_EVERY,
            () -> OfferedInvitation.file(layout, group).isPresent(),
            joining.toArray(String[]::new));
    SideProcess notifications =
        side("notify", NOTIFY_EVERY, () -> Files.exists(layout.notifications()), "notify", "send");
    List<PeriodicTask> tasks = new ArrayList<>();
    BiConsumer<String, PeriodicTask.Body> add =
        (name, task) -> tasks.add(new PeriodicTask(time, name, Duration.ZERO, task));
    for (ProcessKeeper keeper : keepers) {
      PeriodicTask.Body look =
          keeper.name().equals(Member.TEMPORAL)
              ? new ActiveTemporal(layout, group, keeper, processes, time)::look
              : keeper::look;
      add.accept(
          "keep %s running".formatted(keeper.name()),
          () -> {
            if (!isRemoved(keeper.name(), group)) look.run();
          });
    }
    // A first host that returns may find that another one has taken its place (rule C16).
    AtomicBoolean isFirst = new AtomicBoolean(group.isOfFirstHost());
    BiConsumer<String, PeriodicTask.Body> addIfFirst =
        (name, task) ->
            add.accept(
                name,
                () -> {
                  if (isFirst.get()) task.run();
                });
    addIfFirst.accept("renew the certificates", renewal::look);
    addIfFirst.accept(
        "update the recovery kits",
        () -> {
          if (kits.look()) upkeep.hurry();
        });
    addIfFirst.accept("admit invited hosts", invitations::look);
    addIfFirst.accept("update the other hosts", upkeep::look);
    if (group.hosts().isPresent()) {
      tasks.add(
          new PeriodicTask(
              time,
              "follow the catalog",
              HostRole.LOOK_EVERY,
              () -> {
                role.look();
                isFirst.set(GroupFile.read(layout).isOfFirstHost());
              }));
      add.accept("accept an invitation", join::look);
    }
    add.accept("keep disk space in reserve", room::look);
    add.accept("send notifications", notifications::look);
    add.accept("rotate the output files", () -> PrintedFiles.rotate(layout));
    for (ServerRecord gateway : group.servers(Role.GATEWAY))
      tasks.add(
          new PeriodicTask(
              time,
              "update the files of " + gateway.name(),
              REFRESH_EVERY,
              () -> user.refresh(gateway.name())));
    PeriodicTask reporting = reporter.apply(time);
    new SupervisorTasks(layout).startPublishing(time);
    while (onlyWhile.isEmpty() || other.filter(table::alive).isPresent()) {
      for (PeriodicTask task : tasks) task.runIfDue();
      time.sleep(LOOK_EVERY);
    }
    reporting.cancel();
    LOG.info("process {} exited: stopping the group", onlyWhile.get());
    new Stop(processes, time).inOrder(Member.stopOrder(group), LOG::info);
  }

  private SideProcess side(
      String name, Duration every, SideProcess.Wanted wanted, String... words) {
    return new SideProcess(layout, launch, time, name, every, wanted, words);
  }

  private static boolean holdsAny(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) return false;
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, "*.json")) {
      return files.iterator().hasNext();
    }
  }

  private static boolean hasOtherHosts(Layout layout) throws IOException {
    return GroupFile.read(layout).hosts().filter(hosts -> !hosts.given().isEmpty()).isPresent();
  }

  /** {@link ServerRemoval} deletes a server's configuration before it stops the server. */
  private boolean isRemoved(String process, GroupFile group) {
    // Temporal goes with the host's catalog node.
    String server =
        process.equals(Member.TEMPORAL) ? group.ownNode().orElseThrow().name() : process;
    return !Files.exists(layout.config(server));
  }

  private ProcessKeeper.Preparation preparation(
      Member member, GroupFile group, Optional<String> binary, ServerUser user) {
    String name = member.name();
    if (name.equals(Member.TEMPORAL)) {
      TemporalDatabase database =
          new TemporalDatabase(layout, launch, user, group.temporal(), binary.orElseThrow(), time);
      return isHopeless -> {
        if (isHopeless) database.replaceIfDamaged();
      };
    }
    // The server also checks its directory, but this check avoids pointless restarts while 'up' may
    // be replacing the files.
    return _ -> {
      boolean isNode = group.ownNode().filter(node -> node.name().equals(name)).isPresent();
      if (isNode) new LostCatalog(layout, group).prepare();
      Optional<Refusal> missing =
          isNode
              ? new LostCatalog(layout, group).lookAtFiles().map(LostCatalog.Lost::why)
              : new ServerDirectory(layout, name).look();
      if (missing.isPresent()) throw new IOException(missing.get().toString());
    };
  }
}
