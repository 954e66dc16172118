package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.ArchiveService;
import io.backstay.fake.KillableEnv;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.MemoryNetwork;
import io.backstay.fake.MemoryNetworkFabric;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.model.Grant;
import io.backstay.model.OperationKind;
import io.backstay.model.OperationReport;
import io.backstay.model.PathPermission;
import io.backstay.model.Point;
import io.backstay.model.PointRemovalDecision;
import io.backstay.model.PointRemovalPreview;
import io.backstay.model.RequestingRun;
import io.backstay.model.Reservation;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.nbd.MemoryEndpoint;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.proxy.ProxyService;
import io.backstay.server.RoleService;
import io.backstay.server.ServerConfig;
import io.backstay.server.ServerContext;
import io.backstay.space.ReserveBackedDirectory;
import io.backstay.storage.DeviceAttacher;
import io.backstay.storage.StorageService;
import io.backstay.storage.VmHost;
import io.backstay.wire.Cbor;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Network;
import io.backstay.wire.Payload;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * A storage and an archive with in-memory disks and an in-memory network. Each of them can die and
 * restart.
 */
final class InMemoryGroup implements AfterEachCallback {
  static final int MIB = 1 << 20;
  static final String SOURCE = "/dev/source";

  /** Interval between polls of a server. It leaves some processor time for other tests. */
  private static final long POLL_NANOS = 200_000;

  static final Peer WORKER = new Peer("g", "w0", Role.WORKER);
  static final Peer OPERATOR = new Peer("g", "operator", Role.OPERATOR);

  private final Env clock;
  final MemoryNetworkFabric wire = new MemoryNetworkFabric(Env.system());
  final Server storage = new Server(Role.STORAGE, "s0", "n0");
  final Server archive = new Server(Role.ARCHIVE, "a0", "n1");
  final Server proxy = new Server(Role.PROXY, "p0", "n2");

  /** Started only by tests that need them. */
  final Server otherProxy = new Server(Role.PROXY, "p1", "n3");

  final Server otherArchive = new Server(Role.ARCHIVE, "a1", "n4");
  final Server otherStorage = new Server(Role.STORAGE, "s1", "n5");

  /** The volume's record in the catalog, if a test sets it. */
  volatile Optional<VolumeRecord> record = Optional.empty();

  /** The operators' approvals; see {@link #pathApproval}. */
  volatile List<SignedContent> permitted = List.of();

  /** While the catalog is unreachable, the servers use their copy of its records. */
  volatile boolean isCatalogUnreachable;

  volatile List<Reservation> reservations = List.of();

  volatile List<ScheduleRecord> schedules = List.of();

  /** The catalog's answer to servers that ask about a run. All other requests fail. */
  volatile Function<Command.CheckDestroyAllowed, Reply> catalog = _ -> new Reply.Done();

  /** May replace one server's reply to another. */
  volatile UnaryOperator<Reply> replyInterceptor = reply -> reply;

  /** Cancellations that runs have left with the catalog. */
  volatile List<Command.CheckResumeAllowed> cancelled = List.of();

  InMemoryGroup() {
    this(Env.system());
  }

  InMemoryGroup(Env clock) {
    this.clock = clock;
  }

  /** The catalog confirms every epoch, but gives this answer before data is destroyed. */
  void stubDestroyCheck(Function<Command.CheckDestroyAllowed, Reply> answer) {
    catalog =
        asked ->
            asked.operation() == OperationKind.FULL_BACKUP ? new Reply.Done() : answer.apply(asked);
  }

  /** The number of diffs that the proxy holds for its only volume. */
  int spooledDiffs() throws Exception {
    var reply = (Reply.Volumes) proxy.service.handle(WORKER, new Command.ListVolumes());
    return reply.volumes().getFirst().spool().orElseThrow().diffs();
  }

  /** One server. Its disk survives the death of its process. */
  final class Server {
    MemoryDisk disk = new MemoryDisk();

    /** Reserved disk space for the next process. Tests that measure used space have none. */
    long reservedBytes;

    /** Number of 1 MiB buffers of the next process. */
    int buffers = 16;

    /** Where the next process may use files without an operator's approval. */
    List<String> volumeRoots = List.of("/");

    final Peer self;
    final String host;
    final String address;
    RoleService service;
    volatile Consumer<Message> saying = _ -> {};
    volatile Predicate<Message> breaksAt = _ -> false;

    /** The servers to which this one cannot open connections. */
    volatile Set<String> blocked = Set.of();

    MemoryEndpoint endpoint = new MemoryEndpoint();
    VmHost vms = VmHost.NONE;
    private MemoryNetwork network;
    private KillableEnv time;
    UnaryOperator<Directory> stateWrapper = UnaryOperator.identity();

    Server(Role role, String name, String host) {
      this.self = new Peer("g", name, role);
      this.host = host;
      this.address = name + ":1";
    }

    /**
     * Starts the server, and waits until a storage has opened its volumes. The storage's own wait
     * for them times out too soon with the fast clock of these tests.
     */
    void start() throws IOException, InterruptedException {
      startWithoutWaiting();
      while (self.role() == Role.STORAGE && isOpening()) pause();
    }

    private boolean isOpening() throws IOException, InterruptedException {
      try {
        return ((Reply.Volumes) service.handle(WORKER, new Command.ListVolumes()))
            .volumes().stream()
                .anyMatch(volume -> volume.findProblem(ReportedProblem.Kind.OPENING).isPresent());
      } catch (BackstayException e) {
        throw new AssertionError(e);
      }
    }

    void startWithoutWaiting() throws IOException, InterruptedException {
      network = new MemoryNetwork(wire, self);
      time = new KillableEnv(clock);
      ServerConfig config = FakeServerContexts.config(self, host, address, volumeRoots);
      ServerContext context =
          new ServerContext(
              config,
              "test",
              stateWrapper.apply(
                  ReserveBackedDirectory.wrap(disk.directory("/state"), reservedBytes)),
              disk.devices(),
              time,
              this::dial,
              new InMemoryServerRpc(self, InMemoryGroup.this),
              FakeServerContexts.RECORDS,
              FakeServerContexts.GRANTS,
              FakeServerContexts.pathClaims(disk, config),
              new BufferPool(buffers, MIB));
      endpoint = new MemoryEndpoint();
      RoleService next =
          switch (self.role()) {
            case STORAGE ->
                new StorageService(
                    context, disk.sharedMemoryStore(), endpoint, DeviceAttacher.NONE, vms);
            case PROXY -> new ProxyService(context);
            default -> new ArchiveService(context, disk.sharedMemoryStore(), endpoint);
          };
      next.start();
      service = next; // like a real server, it answers only after it has read its metadata
      Network.Listener listener = network.listen(address);
      time.startVirtualThread("accept " + address, () -> acceptAll(listener));
    }

    private Channel dial(String server, String at) throws IOException, InterruptedException {
      if (blocked.contains(server)) throw new UnreachableException(server + " is blocked", null);
      return network.connect(at);
    }

    /** Kills the process as SIGKILL does, and starts the next one. */
    void killAndRestart() throws IOException, InterruptedException {
      kill();
      start();
    }

    /** Kills the process as SIGKILL does. */
    void kill() {
      service = null;
      network.killProcess(new Random(1));
      disk.killProcess();
      time.killProcess();
    }

    /** Kills the process and deletes its disk. */
    void loseDisk() {
      disk = new MemoryDisk();
    }

    private void acceptAll(Network.Listener listener) {
      try {
        while (true) {
          Channel channel = listener.accept();
          Channel overheard =
              new ObservedChannel(
                  channel, message -> saying.accept(message), message -> breaksAt.test(message));
          time.startVirtualThread("conversation", () -> converse(overheard));
        }
      } catch (IOException | InterruptedException e) {
        // the process has died
      }
    }

    private void converse(Channel channel) {
      try (channel) {
        try {
          service.handleTransfer(channel, channel.receive().message());
        } catch (BackstayException e) {
          channel.send(Frame.of(new Message.Response(new Reply.Refused(e.error()))));
        }
      } catch (IOException | InterruptedException e) {
        // the peer gets a closed connection
      }
    }

    OperationReport start(String operation, long epoch, Work work)
        throws BackstayException, IOException, InterruptedException {
      return start(operation, epoch, work, RequestingRun.NONE);
    }

    OperationReport start(String operation, long epoch, Work work, RequestingRun asker)
        throws BackstayException, IOException, InterruptedException {
      return report(
          service.handle(
              WORKER, new Command.StartOperation(operation, "vol0", epoch, work, asker)));
    }

    OperationReport watch(String operation)
        throws BackstayException, IOException, InterruptedException {
      return report(service.handle(WORKER, new Command.WatchOperation(operation, "vol0")));
    }

    OperationReport cancel(String operation)
        throws BackstayException, IOException, InterruptedException {
      return report(service.handle(WORKER, new Command.CancelOperation(operation, "vol0")));
    }

    /** Waits until the operation is blocked, and returns the reason. */
    String awaitWaiting(String operation)
        throws BackstayException, IOException, InterruptedException {
      OperationReport report = watch(operation);
      while (report.waiting().isEmpty()) {
        assertThat(report.isRunning()).as(report.toString()).isTrue();
        pause();
        report = watch(operation);
      }
      return report.waiting().get().cause();
    }

    /** Watches the operation until it has finished. */
    OperationReport await(String operation)
        throws BackstayException, IOException, InterruptedException {
      OperationReport report = watch(operation);
      while (report.isRunning()) {
        pause();
        report = watch(operation);
      }
      return report;
    }

    private static OperationReport report(Reply reply) {
      return ((Reply.Operation) reply).report();
    }
  }

  void start() throws IOException, InterruptedException {
    for (Server server : List.of(storage, archive)) {
      for (String made : List.of("/dev", "/etc", "/restore")) server.disk.directory(made).list();
    }
    storage.start();
    archive.start();
  }

  @Override
  public void afterEach(ExtensionContext context) {
    killAll();
  }

  /** Otherwise, their threads would keep running and hold the disks in memory. */
  void killAll() {
    for (Server server : servers()) if (server.service != null) server.kill();
  }

  /** Waits between two checks. */
  static void pause() {
    LockSupport.parkNanos(POLL_NANOS);
  }

  List<Server> servers() {
    return List.of(storage, archive, proxy, otherProxy, otherArchive, otherStorage);
  }

  /** Creates the source and adds the volume at both servers. */
  byte[] addVolume(int bytes, long seed)
      throws IOException, BackstayException, InterruptedException {
    byte[] content = content(bytes, seed);
    try (BlockDevice device = storage.disk.devices().create(SOURCE, bytes)) {
      write(device, content);
    }
    Work add = addWork(bytes);
    archive.start("add/a0", 1, add);
    archive.await("add/a0");
    storage.start("add/s0", 1, add);
    storage.await("add/s0");
    return content;
  }

  /** The location of data and log files that the storage creates itself. */
  Reply.DefaultPaths defaultPaths() throws IOException, BackstayException, InterruptedException {
    return (Reply.DefaultPaths)
        storage.service.handle(WORKER, new Command.FindDefaultPaths("vol0"));
  }

  /** Replaces the data of the source. */
  byte[] rewriteSource(int bytes, long seed) throws IOException {
    byte[] content = content(bytes, seed);
    try (BlockDevice device = storage.disk.devices().openWritable(SOURCE)) {
      write(device, content);
    }
    return content;
  }

  static Work addWork(int bytes) {
    return addWork(record(bytes));
  }

  static Work addWork(VolumeRecord record) {
    return new Work.AddVolume(signed(Cbor.write(record)));
  }

  static Work resizeWork(VolumeRecord record) {
    return new Work.Resize(signed(Cbor.write(record)));
  }

  static Work setVolumeWork(VolumeRecord record) {
    return new Work.SetVolume(signed(Cbor.write(record)));
  }

  WorkResult.BackedUp backUp(String operation, long epoch) throws Exception {
    storage.start(operation, epoch, backupWork());
    return (WorkResult.BackedUp) storage.await(operation).result().orElseThrow();
  }

  byte[] restoreAndRead(String operation, long gid, String path) throws Exception {
    archive.start(operation, 0, restoreWork(gid, path));
    assertThat(archive.await(operation).state()).isEqualTo(OperationReport.State.DONE);
    return read(archive.disk, path);
  }

  List<Point> points() throws Exception {
    return ((Reply.Points) archive.service.handle(WORKER, new Command.ListPoints("vol0"))).points();
  }

  static ErrorCode errorCode(OperationReport report) {
    return report.error().orElseThrow().code();
  }

  Work backupWork() {
    return new Work.FullBackup("a0", archive.address, 0);
  }

  static Work restoreWork(long gid, String path) {
    return restoreWork(
        gid, path, Optional.empty(), Work.OverwriteMode.ONLY_EMPTY, Optional.empty());
  }

  static Work restoreWork(
      long gid,
      String path,
      Optional<Work.RestoreReceiver> receiver,
      Work.OverwriteMode overwrite,
      Optional<SignedContent> grant) {
    return new Work.Restore(
        gid, receiver.isPresent() ? "n0" : "n1", receiver, path, overwrite, 0, grant);
  }

  /** The decision for each point in the rows of a plan. */
  List<PointRemovalDecision> decisions(Reply plan) throws Exception {
    List<PointRemovalDecision> decisions = new ArrayList<>();
    for (PointRemovalPreview.Row row : ((Reply.RemovalDecisionList) plan).summary().rows())
      for (Point point : points())
        if (row.containsGid(point.gid()))
          decisions.add(PointRemovalDecision.of(point, row.reasons()));
    return decisions;
  }

  /** With an operator's grant. */
  static Work setRetentionWork(RetentionPolicy policy, String nonce) {
    var set = new Work.SetRetention(Optional.of(policy), Optional.empty());
    return set.withGrant(Optional.of(grant("retain", set.grantTarget(), nonce)));
  }

  static SignedContent grant(String command, String target, String nonce) {
    return grant(command, "vol0", target, nonce);
  }

  static SignedContent grant(String command, String volume, String target, String nonce) {
    Grant grant =
        new Grant(
            "g",
            "run",
            command,
            volume,
            Optional.empty(),
            target,
            Optional.empty(),
            Env.system().now().plus(Duration.ofHours(1)),
            nonce);
    return signed(Cbor.write(grant));
  }

  /** An operator's approval of a path, given as HOST:PATH. */
  static SignedContent pathApproval(String place) {
    return signed(Cbor.write(new PathPermission("g", "vol0", List.of(place))));
  }

  static SignedContent signed(VolumeRecord record) {
    return signed(Cbor.write(record));
  }

  static SignedContent signed(byte[] content) {
    return new SignedContent(Bytes.of(content), Bytes.of(new byte[0]), Bytes.of(new byte[0]));
  }

  static VolumeRecord record(long bytes) {
    return VolumeRecord.builder()
        .version(1)
        .volume("vol0")
        .kind(VolumeKind.PLAIN)
        .sizeBytes(bytes)
        .device(SOURCE)
        .storage("s0")
        .archives(List.of("a0"))
        .primary("a0")
        .build();
  }

  /**
   * Random data interspersed with zeroes: whole ranges, single blocks, and incomplete blocks at the
   * end.
   */
  static byte[] content(int bytes, long seed) {
    Random random = new Random(seed);
    byte[] content = new byte[bytes];
    random.nextBytes(content);
    for (int at = 0; at < bytes; at += Payload.CHECKSUM_BLOCK) {
      boolean zero = random.nextInt(3) == 0 || at / MIB % 4 == 2;
      if (zero)
        java.util.Arrays.fill(content, at, Math.min(bytes, at + Payload.CHECKSUM_BLOCK), (byte) 0);
    }
    return content;
  }

  static void write(BlockDevice device, byte[] content) throws IOException {
    ByteBuffer buffer = BufferPool.allocateAligned(content.length);
    buffer.put(content).flip();
    device.write(0, buffer);
    device.flush();
  }

  static byte[] read(MemoryDisk disk, String path) throws IOException {
    try (BlockDevice device = disk.devices().openReadOnly(path)) {
      ByteBuffer buffer = BufferPool.allocateAligned((int) device.sizeBytes());
      device.read(0, buffer);
      byte[] content = new byte[(int) device.sizeBytes()];
      buffer.flip().get(content);
      return content;
    }
  }
}
