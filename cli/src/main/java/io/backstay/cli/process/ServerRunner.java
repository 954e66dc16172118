package io.backstay.cli.process;

import io.backstay.archive.ArchiveService;
import io.backstay.archive.PoolKitCopier;
import io.backstay.archive.PooledArchive;
import io.backstay.archive.encryption.ArchiveEncryption;
import io.backstay.archive.files.FileDownloadService;
import io.backstay.archive.guestfs.GuestFileSystemProvider;
import io.backstay.authority.Signer;
import io.backstay.catalog.CatalogNode;
import io.backstay.catalog.CatalogService;
import io.backstay.catalog.CatalogSigner;
import io.backstay.device.FileDirectory;
import io.backstay.device.IsalErasureCode;
import io.backstay.device.LinuxDeviceProvider;
import io.backstay.device.LinuxPoolMounts;
import io.backstay.device.LinuxSharedMemoryStore;
import io.backstay.device.ProgramRunner;
import io.backstay.host.attach.AttachmentController;
import io.backstay.host.failure.FailureInjector;
import io.backstay.host.failure.SimulatedFailureStore;
import io.backstay.host.group.CrashLog;
import io.backstay.host.group.FileAuditLog;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.SharedHostPaths;
import io.backstay.host.group.Version;
import io.backstay.host.kit.ArchiveKeyStore;
import io.backstay.host.supervisor.DirectoryLock;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.nbd.NbdLimits;
import io.backstay.nbd.UnixSocketPublisher;
import io.backstay.pki.ArchiveKey;
import io.backstay.platform.BufferPool;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.ErasureCode;
import io.backstay.platform.MonitoredEnv;
import io.backstay.platform.PeriodicTask;
import io.backstay.platform.PoolMounts;
import io.backstay.proxy.ProxyService;
import io.backstay.server.AuditLog;
import io.backstay.server.PathClaimRegistry;
import io.backstay.server.RoleService;
import io.backstay.server.ServerConfig;
import io.backstay.server.ServerContext;
import io.backstay.server.ServerProcess;
import io.backstay.space.ReserveBackedDirectory;
import io.backstay.space.SpaceReserve;
import io.backstay.storage.StorageService;
import io.backstay.vm.LibvirtVmHost;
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
public final class ServerRunner {

  private static final String SOCKETS = "nbd";

  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);
  private static final Logger LOG = LoggerFactory.getLogger(ServerRunner.class);

  private final ServerConfig config;
  private final Optional<FailureInjector> failures;
  private final Env env;

  /**
   * @param failures simulated failures; present only in a test group
   */
  public ServerRunner(ServerConfig config, Optional<SimulatedFailureStore> failures, Env env) {
    this.config = config;
    this.failures = failures.map(all -> new FailureInjector(config.name(), all, env));
    this.env = new MonitoredEnv(env);
  }

  /** Serves until the process receives SIGTERM. */
  public void run() throws IOException, InterruptedException, BackstayException {
    if (failures.isPresent()) failures.get().startAndWaitOutOutage();
    Path own = Files.createDirectories(Path.of(config.directory()));
    try (DirectoryLock lock = lock(own)) {
      FileDirectory disk = FileDirectory.openOrCreate(own);
      Directory directory =
          ReserveBackedDirectory.wrap(
              failures.map(injected -> injected.failingDisk(own).wrap(disk)).orElse(disk),
              config.role() == Role.ARCHIVE
                  ? SpaceReserve.ARCHIVE_BYTES_MAX
                  : SpaceReserve.BYTES_MAX);
      try (ServerProcess process =
          ServerProcess.open(config, Version.fullVersion(), directory, this::network, env)) {
        process.stopOnSignal();
        process.setAuditLog(auditLog());
        GroupLayout.findByServerDirectory(config.directory())
            .ifPresent(group ->
                process.setCrashReportSupplier(() -> new CrashLog(group).activeAt(env.now())));
        new HeapTrimmer(env).start();
        Directory state = directory.child(config.role().externalName());
        directory.sync(); // Otherwise a power failure could lose the new directory.
        process.serve(role(process, state));
        if (config.role() != Role.STORAGE)
          new PeriodicTask(
                  env, "check its directory", POLL_INTERVAL, () -> stopIfReplaced(disk, process))
              .start();
        process.awaitStop();
      }
    }
  }

  /**
   * Stops the server if its directory has been replaced, for example by a remount. The new
   * directory is checked at the next startup. A storage server keeps running, because clients are
   * still writing to its open files.
   */
  private void stopIfReplaced(FileDirectory disk, ServerProcess process) {
    try {
      disk.requireNotReplaced();
    } catch (IOException e) {
      LOG.error("{} stops: {}", config.name(), e.toString());
      process.close();
    }
  }

  private AuditLog auditLog() {
    return GroupLayout.findByServerDirectory(config.directory())
        .<AuditLog>map(group ->
            config.role() == Role.WORKER
                ? FileAuditLog.ofServer(group, config.name())
                : new FileAuditLog(group))
        .orElse(AuditLog.NONE);
  }

  private Network network(Network real) {
    return failures.map(injected -> injected.wrap(real)).orElse(real);
  }

  /** Locks the directory, because two processes would damage each other's data. */
  private static DirectoryLock lock(Path own) throws IOException, BackstayException {
    Optional<DirectoryLock> lock = DirectoryLock.tryAcquire(own.resolve(DirectoryLock.SERVER_FILE));
    if (lock.isPresent()) return lock.get();
    throw ErrorCode.ALREADY_RUNNING
        .exception("another process is already serving this directory")
        .attempted("serve " + own)
        .found(own.resolve(DirectoryLock.SERVER_FILE) + " is held")
        .next("stop that process first");
  }

  private RoleService role(ServerProcess process, Directory directory)
      throws IOException, BackstayException {
    return switch (config.role()) {
      case CATALOG -> {
        CatalogSigner key = new CatalogSigner(signer(), process.verifier().signatureVerifier());
        CatalogService service =
            new CatalogService(config.group(), directory, key, env, process.metrics());
        yield new CatalogNode(
            config.name(),
            service,
            directory,
            key,
            new CatalogNodeProcessContext(config, process),
            env);
      }
      case STORAGE -> storage(process, directory);
      case PROXY -> new ProxyService(context(process, directory, files()));
      case ARCHIVE -> archive(process, context(process, directory, files()));
      case WORKER -> new WorkerService(config, process, auditLog(), env);
      case GATEWAY -> new GatewayService(config, process, env);
      case OPERATOR, CLIENT ->
          throw new IllegalArgumentException(
              "%s: %s is not a server role".formatted(config.name(), config.role().externalName()));
    };
  }

  private RoleService storage(ServerProcess process, Directory directory)
      throws IOException, BackstayException {
    var self =
        new LibvirtVmHost.StorageServerContext(
            config.name(), Path.of(config.directory()), process.serverClient(), process.verifier());
    LibvirtVmHost vms = new LibvirtVmHost(self, files(), tools(), env);
    UnixSocketPublisher endpoint = endpoint(process);
    return new StorageService(
        context(process, directory, vms.devices()),
        LinuxSharedMemoryStore.ofThisHost(),
        endpoint,
        new AttachmentController(Path.of(config.directory()), endpoint, tools(), env),
        vms);
  }

  private RoleService archive(ServerProcess process, ServerContext plain)
      throws IOException, BackstayException {
    Optional<ArchiveKey> key =
        ArchiveKeyStore.readIfNamed(config.encryptionKeyFile().map(Path::of));
    ArchiveEncryption encryption = new ArchiveEncryption(key);
    encryption.requireMatchingKey(plain.directory()); // Before a pool replays its journal.
    Optional<EncryptionReporter> reporter =
        key.map(found -> new EncryptionReporter(config, found.id(), process.directory()));
    ServerContext own = reporter.map(found -> plain.withEncryption(found::info)).orElse(plain);
    own.encryption().ifPresent(process::setEncryptionSupplier);
    PooledArchive.ArchiveServiceFactory archive =
        context ->
            new ArchiveService(
                encryption.open(context),
                LinuxSharedMemoryStore.ofThisHost(),
                endpoint(process),
                fileHost());
    PooledArchive.requireUnchangedPoolMode(own);
    if (config.pool().isEmpty()) return archive.create(own);
    ErasureCode code = IsalErasureCode.load(config.pool().get().scheme());
    LinuxPoolMounts real = new LinuxPoolMounts(tools());
    PoolMounts mounts = failures.map(injected -> injected.wrap(real.withFakeDisks())).orElse(real);
    PooledArchive pooled = new PooledArchive(own, mounts, code, archive, process::stopWithReason);
    PoolKitCopier copier = new PoolKitCopier(process.directory(), pooled::poolInfo, mounts, env);
    reporter.ifPresent(found -> found.watchPool(copier));
    copier.start();
    return pooled;
  }

  private FileDownloadService.HostServices fileHost() {
    return new FileDownloadService.HostServices(
        new GuestFileSystemProvider(tools(), env, Cbor.hash(config.directory()).substring(0, 8)),
        auditLog());
  }

  private static ProgramRunner tools() {
    return new ProgramRunner(System.getenv().getOrDefault("PATH", ""));
  }

  private UnixSocketPublisher endpoint(ServerProcess process) throws IOException {
    UnixSocketPublisher endpoint =
        new UnixSocketPublisher(
            Path.of(config.directory(), SOCKETS),
            config.role() == Role.ARCHIVE ? NbdLimits.EXPORTS : NbdLimits.DEFAULT,
            ServerProcess.credentials(config),
            process.operatorKeyFilter(),
            env,
            process.metrics());
    if (config.nbdListen().isPresent()) endpoint.listenTcp(config.nbdListen().get());
    return endpoint;
  }

  private DeviceProvider files() {
    DeviceProvider all = new LinuxDeviceProvider(env);
    return failures
        .map(injected -> injected.failingDisk(Path.of(config.directory())).wrap(all))
        .orElse(all);
  }

  private ServerContext context(ServerProcess process, Directory directory, DeviceProvider devices)
      throws IOException, BackstayException {
    PathClaimRegistry uses =
        new PathClaimRegistry(
            SharedHostPaths.pathClaimsDirectory(),
            devices,
            config,
            directory,
            SharedHostPaths.groupDirectories(config));
    return new ServerContext(
        config,
        Version.fullVersion(),
        directory,
        devices,
        env,
        process.dialer(),
        process.serverClient(),
        process.recordVerifier(),
        process.verifier(),
        uses,
        new BufferPool(buffers(), Message.ImageChunk.RANGE_BYTES, devices::allocateBuffer));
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
