package io.backstay.cli.process;

import io.backstay.archive.ArchiveService;
import io.backstay.archive.KitsOnDisks;
import io.backstay.archive.PooledArchive;
import io.backstay.archive.files.FileService;
import io.backstay.archive.guestfs.GuestFileSystems;
import io.backstay.authority.Signer;
import io.backstay.catalog.CatalogKey;
import io.backstay.catalog.CatalogNode;
import io.backstay.catalog.CatalogService;
import io.backstay.device.FileDirectory;
import io.backstay.device.IsalErasureCode;
import io.backstay.device.LinuxDevices;
import io.backstay.device.LinuxMounts;
import io.backstay.device.LinuxSharedMemories;
import io.backstay.device.Tools;
import io.backstay.host.attach.DeviceController;
import io.backstay.host.failure.OwnFailures;
import io.backstay.host.failure.SimulatedFailures;
import io.backstay.host.group.CommandLog;
import io.backstay.host.group.CrashLog;
import io.backstay.host.group.Layout;
import io.backstay.host.group.MachineFiles;
import io.backstay.host.group.Version;
import io.backstay.host.supervisor.DirectoryLock;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.nbd.NbdLimits;
import io.backstay.nbd.UnixDoor;
import io.backstay.proxy.ProxyService;
import io.backstay.seam.BufferPool;
import io.backstay.seam.Devices;
import io.backstay.seam.Directory;
import io.backstay.seam.ErasureCode;
import io.backstay.seam.MonitoredTime;
import io.backstay.seam.Mounts;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.Time;
import io.backstay.server.GivenCommands;
import io.backstay.server.PathUses;
import io.backstay.server.RoleParts;
import io.backstay.server.RoleService;
import io.backstay.server.ServerConfig;
import io.backstay.server.ServerProcess;
import io.backstay.space.ReservedDirectory;
import io.backstay.space.SpaceReserve;
import io.backstay.storage.StorageService;
import io.backstay.vm.Hypervisor;
import io.backstay.wire.Cbor;
import io.backstay.wire.Message;
import io.backstay.wire.Network;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs one server, wiring its role to the real disks, network and clock. */
public final class RoleProcess {

  private static final String SOCKETS = "nbd";

  private static final String LOCK = "process.lock";
  private static final Duration LOOK_EVERY = Duration.ofSeconds(1);
  private static final Logger LOG = LoggerFactory.getLogger(RoleProcess.class);

  private final ServerConfig config;
  private final Optional<OwnFailures> failures;
  private final Time time;

  /**
   * @param failures simulated failures; present only in a test group
   */
  public RoleProcess(ServerConfig config, Optional<SimulatedFailures> failures, Time time) {
    this.config = config;
    this.failures = failures.map(all -> new OwnFailures(config.name(), all, time));
    this.time = new MonitoredTime(time);
  }

  /** Serves until the process receives SIGTERM. */
  public void run() throws IOException, InterruptedException, RefusedException {
    if (failures.isPresent()) failures.get().begin();
    Path own = Files.createDirectories(Path.of(config.directory()));
    try (DirectoryLock lock = lock(own)) {
      FileDirectory disk = FileDirectory.at(own);
      Directory directory =
          ReservedDirectory.over(
              failures.map(injected -> injected.disk(own).over(disk)).orElse(disk),
              SpaceReserve.BYTES_MAX);
      try (ServerProcess process =
          ServerProcess.open(config, Version.software(), directory, this::network, time)) {
        process.stopOnSignal();
        process.show(commandLog());
        Layout.ofServer(config.directory())
            .ifPresent(group -> process.showCrashes(() -> new CrashLog(group).all(time.now())));
        new HeapTrimmer(time).start();
        Directory state = directory.child(config.role().word());
        directory.sync(); // Otherwise a power failure could lose the new directory.
        process.serve(role(process, state));
        if (config.role() != Role.STORAGE)
          new PeriodicTask(
                  time, "check its directory", LOOK_EVERY, () -> stopIfReplaced(disk, process))
              .start();
        process.awaitStop();
      }
    }
  }

  /**
   * Stops the server if its directory has been replaced, for example by a remount. The new
   * directory is checked at the next startup (rule P1). A storage server keeps running, because
   * clients are still writing to its open files.
   */
  private void stopIfReplaced(FileDirectory disk, ServerProcess process) {
    try {
      disk.requireSame();
    } catch (IOException e) {
      LOG.error("{} stops: {}", config.name(), e.toString());
      process.close();
    }
  }

  private GivenCommands commandLog() {
    return Layout.ofServer(config.directory())
        .<GivenCommands>map(group ->
            config.role() == Role.WORKER
                ? CommandLog.ofServer(group, config.name())
                : new CommandLog(group))
        .orElse(GivenCommands.NONE);
  }

  private Network network(Network real) {
    return failures.map(injected -> injected.over(real)).orElse(real);
  }

  /** Locks the directory, because two processes would damage each other's data. */
  private static DirectoryLock lock(Path own) throws IOException, RefusedException {
    Optional<DirectoryLock> lock = DirectoryLock.tryTake(own.resolve(LOCK));
    if (lock.isPresent()) return lock.get();
    throw new RefusedException(
        Refusal.of(RefusalCode.ALREADY_RUNNING, "another process is already serving this directory")
            .attempted("serve " + own)
            .found(own.resolve(LOCK) + " is held")
            .next("stop that process first"));
  }

  private RoleService role(ServerProcess process, Directory directory)
      throws IOException, RefusedException {
    return switch (config.role()) {
      case CATALOG -> {
        CatalogKey key = new CatalogKey(signer(), process.authority().authority());
        CatalogService service =
            new CatalogService(config.group(), directory, key, time, process.metrics());
        yield new CatalogNode(
            config.name(), service, directory, key, new ProcessSite(config, process), time);
      }
      case STORAGE -> storage(process, directory);
      case PROXY -> new ProxyService(parts(process, directory, files()));
      case ARCHIVE -> archive(process, parts(process, directory, files()));
      case WORKER -> new WorkerService(config, process, commandLog(), time);
      case GATEWAY -> new GatewayService(config, process, time);
      case OPERATOR, CLIENT ->
          throw new IllegalArgumentException(
              "%s: %s is not a server role".formatted(config.name(), config.role().word()));
    };
  }

  private RoleService storage(ServerProcess process, Directory directory)
      throws IOException, RefusedException {
    var self =
        new Hypervisor.Server(
            config.name(), Path.of(config.directory()), process.servers(), process.authority());
    Hypervisor machines = new Hypervisor(self, files(), tools(), time);
    UnixDoor door = door(process);
    return new StorageService(
        parts(process, directory, machines.devices()),
        LinuxSharedMemories.ofThisMachine(),
        door,
        new DeviceController(Path.of(config.directory()), door, tools(), time),
        machines);
  }

  private RoleService archive(ServerProcess process, RoleParts own)
      throws IOException, RefusedException {
    PooledArchive.Factory archive =
        parts ->
            new ArchiveService(
                parts, LinuxSharedMemories.ofThisMachine(), door(process), fileHost());
    PooledArchive.requireSameLayout(own);
    if (config.pool().isEmpty()) return archive.create(own);
    ErasureCode code = IsalErasureCode.of(config.pool().get().scheme());
    LinuxMounts real = new LinuxMounts(tools());
    Mounts mounts = failures.map(injected -> injected.over(real.withStandIns())).orElse(real);
    PooledArchive pooled = new PooledArchive(own, mounts, code, archive, process::stopFor);
    new KitsOnDisks(process.directory(), pooled::pool, mounts, time).start();
    return pooled;
  }

  private FileService.Host fileHost() {
    return new FileService.Host(
        new GuestFileSystems(tools(), time, Cbor.hash(config.directory()).substring(0, 8)),
        commandLog());
  }

  private static Tools tools() {
    return new Tools(System.getenv().getOrDefault("PATH", ""));
  }

  private UnixDoor door(ServerProcess process) throws IOException {
    UnixDoor door =
        new UnixDoor(
            Path.of(config.directory(), SOCKETS),
            config.role() == Role.ARCHIVE ? NbdLimits.EXPORTS : NbdLimits.DEFAULT,
            ServerProcess.credentials(config),
            process.operators(),
            time,
            process.metrics());
    if (config.nbdListen().isPresent()) door.listen(config.nbdListen().get());
    return door;
  }

  private Devices files() {
    Devices all = new LinuxDevices(time);
    return failures
        .map(injected -> injected.disk(Path.of(config.directory())).over(all))
        .orElse(all);
  }

  private RoleParts parts(ServerProcess process, Directory directory, Devices devices)
      throws IOException, RefusedException {
    PathUses uses =
        new PathUses(
            MachineFiles.pathUses(), devices, config, directory, MachineFiles.ofGroup(config));
    return new RoleParts(
        config,
        Version.software(),
        directory,
        devices,
        time,
        process.dialer(),
        process.servers(),
        process.records(),
        process.authority(),
        uses,
        new BufferPool(buffers(), Message.ImageChunk.RANGE_BYTES, devices::memory));
  }

  /**
   * A proxy needs fewer buffers: it transfers no images, and converts the log in separate memory.
   */
  private int buffers() {
    int buffers = config.transfers().buffers();
    return config.role() == Role.PROXY ? Math.max(4, buffers / 3) : buffers;
  }

  /** The catalog's signing key is stored next to its TLS key (c0-signing.crt next to c0.crt). */
  private Signer signer() throws IOException {
    Path beside = Path.of(config.certificateFile());
    return Signer.load(
        beside.resolveSibling(config.name() + "-signing.key"),
        beside.resolveSibling(config.name() + "-signing.crt"));
  }
}
