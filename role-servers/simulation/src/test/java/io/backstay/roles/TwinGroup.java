package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.ArchiveService;
import io.backstay.model.Bytes;
import io.backstay.model.Grant;
import io.backstay.model.OperationKind;
import io.backstay.model.OperationReport;
import io.backstay.model.PathPermission;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RemovalDecision;
import io.backstay.model.RemovalSummary;
import io.backstay.model.RequestingRun;
import io.backstay.model.Reservation;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Role;
import io.backstay.model.Signed;
import io.backstay.model.VolumeKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.nbd.MemoryDoor;
import io.backstay.proxy.ProxyService;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.BufferPool;
import io.backstay.seam.Time;
import io.backstay.server.RoleParts;
import io.backstay.server.RoleService;
import io.backstay.server.ServerConfig;
import io.backstay.space.ReservedDirectory;
import io.backstay.storage.StorageService;
import io.backstay.twin.MemoryDisk;
import io.backstay.twin.MemoryNetwork;
import io.backstay.twin.MemoryWire;
import io.backstay.twin.MortalTime;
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
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * A storage and an archive with in-memory disks and an in-memory network. Each of them can die and
 * restart.
 */
final class TwinGroup implements AfterEachCallback {
  static final int MIB = 1 << 20;
  static final String SOURCE = "/dev/source";

  /** Interval between polls of a server. It leaves some processor time for other tests. */
  private static final long POLL_NANOS = 200_000;

  static final Peer WORKER = new Peer("g", "w0", Role.WORKER);
  static final Peer OPERATOR = new Peer("g", "operator", Role.OPERATOR);

  private final Time clock;
  final MemoryWire wire = new MemoryWire(Time.system());
  final Server storage = new Server(Role.STORAGE, "s0", "n0");
  final Server archive = new Server(Role.ARCHIVE, "a0", "n1");
  final Server proxy = new Server(Role.PROXY, "p0", "n2");

  /** Started only by tests that need them. */
  final Server otherProxy = new Server(Role.PROXY, "p1", "n3");

  final Server otherArchive = new Server(Role.ARCHIVE, "a1", "n4");
  final Server otherStorage = new Server(Role.STORAGE, "s1", "n5");

  /** The volume's record in the catalog, if a test sets it. */
  volatile Optional<ProtectionRecord> record = Optional.empty();

  /** The operators' approvals; see {@link #permission}. */
  volatile List<Signed> permitted = List.of();

  /** While the catalog is unreachable, the servers use their copy of its records. */
  volatile boolean isCatalogUnreachable;

  volatile List<Reservation> reservations = List.of();

  /** The catalog's answer to servers that ask about a run. All other requests fail. */
  volatile Function<Command.MayDestroy, Reply> catalog = _ -> new Reply.Done();

  /** Cancellations that runs have left with the catalog. */
  volatile List<Command.MayResume> cancelled = List.of();

  TwinGroup() {
    this(Time.system());
  }

  TwinGroup(Time clock) {
    this.clock = clock;
  }

  /** The catalog confirms every epoch, but gives this answer before data is destroyed. */
  void whenDestroying(Function<Command.MayDestroy, Reply> answer) {
    catalog =
        asked ->
            asked.operation() == OperationKind.FULL_BACKUP ? new Reply.Done() : answer.apply(asked);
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
    final String node;
    final String address;
    RoleService service;
    volatile Consumer<Message> saying = _ -> {};

    /** The servers to which this one cannot open connections. */
    volatile Set<String> blocked = Set.of();

    MemoryDoor door = new MemoryDoor();
    private MemoryNetwork network;
    private MortalTime time;

    Server(Role role, String name, String node) {
      this.self = new Peer("g", name, role);
      this.node = node;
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
        return ((Reply.Volumes) service.answer(WORKER, new Command.ListVolumes()))
            .volumes().stream()
                .anyMatch(one -> one.trouble(ReportedProblem.Kind.OPENING).isPresent());
      } catch (RefusedException e) {
        throw new AssertionError(e);
      }
    }

    void startWithoutWaiting() throws IOException, InterruptedException {
      network = new MemoryNetwork(wire, self);
      time = new MortalTime(clock);
      ServerConfig config = TwinParts.config(self, node, address, volumeRoots);
      RoleParts parts =
          new RoleParts(
              config,
              "test",
              ReservedDirectory.over(disk.directory("/state"), reservedBytes),
              disk.devices(),
              time,
              this::dial,
              new TwinServers(self, TwinGroup.this),
              TwinParts.RECORDS,
              TwinParts.GRANTS,
              TwinParts.uses(disk, config),
              new BufferPool(buffers, MIB));
      door = new MemoryDoor();
      RoleService next =
          switch (self.role()) {
            case STORAGE -> new StorageService(parts, disk.sharedMemories(), door);
            case PROXY -> new ProxyService(parts);
            default -> new ArchiveService(parts, disk.sharedMemories(), door);
          };
      next.start();
      service = next; // like a real server, it answers only after it has read its metadata
      Network.Listener listener = network.listen(address);
      time.fork("accept " + address, () -> acceptAll(listener));
    }

    private Channel dial(String server, String at) throws IOException, InterruptedException {
      if (blocked.contains(server)) throw new UnreachableException(server + " is blocked", null);
      return network.connect(at);
    }

    /** Kills the process as SIGKILL does, and starts the next one. */
    void dieAndStart() throws IOException, InterruptedException {
      die();
      start();
    }

    /** Kills the process as SIGKILL does. */
    void die() {
      service = null;
      network.processDeath(new Random(1));
      disk.processDeath();
      time.processDeath();
    }

    /** Kills the process and deletes its disk. */
    void loseDisk() {
      disk = new MemoryDisk();
    }

    private void acceptAll(Network.Listener listener) {
      try {
        while (true) {
          Channel channel = listener.accept();
          Channel overheard = new OverheardChannel(channel, said -> saying.accept(said));
          time.fork("conversation", () -> converse(overheard));
        }
      } catch (IOException | InterruptedException e) {
        // the process has died
      }
    }

    private void converse(Channel channel) {
      try (channel) {
        try {
          service.converse(channel, channel.receive().message());
        } catch (RefusedException e) {
          channel.send(Frame.of(new Message.Answer(new Reply.Refused(e.refusal()))));
        }
      } catch (IOException | InterruptedException e) {
        // the peer gets a closed connection
      }
    }

    OperationReport start(String operation, long epoch, Work work)
        throws RefusedException, IOException, InterruptedException {
      return start(operation, epoch, work, RequestingRun.NOBODY);
    }

    OperationReport start(String operation, long epoch, Work work, RequestingRun asker)
        throws RefusedException, IOException, InterruptedException {
      return report(
          service.answer(WORKER, new Command.Start(operation, "vol0", epoch, work, asker)));
    }

    OperationReport watch(String operation)
        throws RefusedException, IOException, InterruptedException {
      return report(service.answer(WORKER, new Command.Watch(operation, "vol0")));
    }

    OperationReport cancel(String operation)
        throws RefusedException, IOException, InterruptedException {
      return report(service.answer(WORKER, new Command.Cancel(operation, "vol0")));
    }

    /** Waits until the operation is blocked, and returns the reason. */
    String awaitWaiting(String operation)
        throws RefusedException, IOException, InterruptedException {
      OperationReport report = watch(operation);
      while (report.waiting().isEmpty()) {
        assertThat(report.running()).as(report.toString()).isTrue();
        pause();
        report = watch(operation);
      }
      return report.waiting().get().cause();
    }

    /** Watches the operation until it has finished. */
    OperationReport await(String operation)
        throws RefusedException, IOException, InterruptedException {
      OperationReport report = watch(operation);
      while (report.running()) {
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
    die();
  }

  /** Otherwise, their threads would keep running and hold the disks in memory. */
  void die() {
    for (Server server : all()) if (server.service != null) server.die();
  }

  /** Waits between two checks. */
  static void pause() {
    LockSupport.parkNanos(POLL_NANOS);
  }

  List<Server> all() {
    return List.of(storage, archive, proxy, otherProxy, otherArchive, otherStorage);
  }

  /** Creates the source and adds the volume at both servers. */
  byte[] addVolume(int bytes, long seed)
      throws IOException, RefusedException, InterruptedException {
    byte[] content = content(bytes, seed);
    try (BlockDevice device = storage.disk.devices().create(SOURCE, bytes)) {
      write(device, content);
    }
    Work add = add(bytes);
    archive.start("add/a0", 1, add);
    archive.await("add/a0");
    storage.start("add/s0", 1, add);
    storage.await("add/s0");
    return content;
  }

  /** The location of data and log files that the storage creates itself. */
  Reply.OwnPlace ownPlace() throws IOException, RefusedException, InterruptedException {
    return (Reply.OwnPlace) storage.service.answer(WORKER, new Command.FindOwnPlace("vol0"));
  }

  /** Replaces the data of the source. */
  byte[] rewriteSource(int bytes, long seed) throws IOException {
    byte[] content = content(bytes, seed);
    try (BlockDevice device = storage.disk.devices().openWritable(SOURCE)) {
      write(device, content);
    }
    return content;
  }

  static Work add(int bytes) {
    return add(record(bytes));
  }

  static Work add(ProtectionRecord record) {
    return new Work.AddVolume(signed(Cbor.write(record)));
  }

  static Work resize(ProtectionRecord record) {
    return new Work.Resize(signed(Cbor.write(record)));
  }

  static Work set(ProtectionRecord record) {
    return new Work.SetVolume(signed(Cbor.write(record)));
  }

  WorkResult.BackedUp backUp(String operation, long epoch) throws Exception {
    storage.start(operation, epoch, backup());
    return (WorkResult.BackedUp) storage.await(operation).result().orElseThrow();
  }

  byte[] restored(String operation, long gid, String path) throws Exception {
    archive.start(operation, 0, restore(gid, path));
    assertThat(archive.await(operation).state()).isEqualTo(OperationReport.State.DONE);
    return read(archive.disk, path);
  }

  List<Point> points() throws Exception {
    return ((Reply.Points) archive.service.answer(WORKER, new Command.ListPoints("vol0"))).points();
  }

  static RefusalCode refusal(OperationReport report) {
    return report.refusal().orElseThrow().code();
  }

  Work backup() {
    return new Work.FullBackup("a0", archive.address, 0);
  }

  static Work restore(long gid, String path) {
    return restore(gid, path, Optional.empty(), Work.Overwrite.ONLY_EMPTY, Optional.empty());
  }

  static Work restore(
      long gid,
      String path,
      Optional<Work.Receiver> receiver,
      Work.Overwrite overwrite,
      Optional<Signed> grant) {
    return new Work.Restore(
        gid, receiver.isPresent() ? "n0" : "n1", receiver, path, overwrite, 0, grant);
  }

  /** The decision for each point in the rows of a plan. */
  List<RemovalDecision> decisions(Reply plan) throws Exception {
    List<RemovalDecision> decisions = new ArrayList<>();
    for (RemovalSummary.Row row : ((Reply.Fates) plan).summary().rows())
      for (Point point : points())
        if (row.covers(point.gid())) decisions.add(RemovalDecision.of(point, row.reasons()));
    return decisions;
  }

  /** With an operator's grant. */
  static Work setRetention(RetentionPolicy policy, String nonce) {
    var set = new Work.SetRetention(Optional.of(policy), Optional.empty());
    return set.with(Optional.of(grant("retain", set.target(), nonce)));
  }

  static Signed grant(String command, String target, String nonce) {
    return grant(command, "vol0", target, nonce);
  }

  static Signed grant(String command, String volume, String target, String nonce) {
    Grant grant =
        new Grant(
            "g",
            "run",
            command,
            volume,
            Optional.empty(),
            target,
            Optional.empty(),
            Time.system().now().plus(Duration.ofHours(1)),
            nonce);
    return signed(Cbor.write(grant));
  }

  /** An operator's approval of a path, given as NODE:PATH. */
  static Signed permission(String place) {
    return signed(Cbor.write(new PathPermission("g", "vol0", List.of(place))));
  }

  static Signed signed(ProtectionRecord record) {
    return signed(Cbor.write(record));
  }

  static Signed signed(byte[] content) {
    return new Signed(Bytes.of(content), Bytes.of(new byte[0]), Bytes.of(new byte[0]));
  }

  static ProtectionRecord record(long bytes) {
    return ProtectionRecord.builder()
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
    ByteBuffer buffer = BufferPool.aligned(content.length);
    buffer.put(content).flip();
    device.write(0, buffer);
    device.flush();
  }

  static byte[] read(MemoryDisk disk, String path) throws IOException {
    try (BlockDevice device = disk.devices().openReadOnly(path)) {
      ByteBuffer buffer = BufferPool.aligned((int) device.sizeBytes());
      device.read(0, buffer);
      byte[] content = new byte[(int) device.sizeBytes()];
      buffer.flip().get(content);
      return content;
    }
  }
}
