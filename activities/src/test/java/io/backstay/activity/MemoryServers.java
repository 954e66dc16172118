package io.backstay.activity;

import io.backstay.model.*;
import io.backstay.model.OpenRun;
import io.backstay.model.OperationReport.State;
import io.backstay.model.WriteLogConfig;
import io.backstay.platform.Env;
import io.backstay.wire.*;
import io.backstay.wire.ReplyLogInfoBuilder;
import io.backstay.wire.ScrubInfo;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiPredicate;

/**
 * A group in memory: catalog c0, storage s0, proxy p0 and archive a0 on host n0, storage s1 on n1.
 * A test can stop servers, lose replies, refuse commands and stop operations. It can also inspect
 * the received commands and the remaining state.
 */
public final class MemoryServers implements ServerRpc {
  /**
   * A hook that a test runs on a call, either before the call reaches the server or after the
   * server has acted on it.
   */
  public interface CallHook {
    /** Throwing {@link UnreachableException} loses the call, or its reply. */
    void onCall(int call, String server, Command command) throws UnreachableException;
  }

  public static final String DEVICE = "/dev/vol";

  /** An operator's signed grant as it appears in JSON. */
  public static final String GRANT_IN_JSON = "c2VjcmV0";

  public static final long DEVICE_BYTES = 8 * MemoryServer.STEP_BYTES;

  /** Size of a volume that a test adds; its device has grown since. */
  public static final long VOLUME_BYTES = 4 * MemoryServer.STEP_BYTES;

  /** Time between the points of a logged volume. */
  public static final Duration BETWEEN_CUTS = Duration.ofMinutes(1);

  /** Time without writes after a point of a logged volume. */
  public static final Duration QUIET = Duration.ofSeconds(30);

  private final MemoryCatalog fetchCatalog;
  private final Map<String, MemoryServer> servers = new LinkedHashMap<>();
  private final Set<String> down = new TreeSet<>();
  private final List<String> journal = new ArrayList<>();
  private final Env env;
  private boolean paused;
  private CallHook before = (_, _, _) -> {};
  private CallHook after = (_, _, _) -> {};
  private BiPredicate<String, Command> refused = (_, _) -> false;
  private ErrorInfo error;
  private int calls;

  public MemoryServers(Env env) {
    this.env = env;
    List<ServerRecord> records =
        List.of(
            new ServerRecord("c0", Role.CATALOG, "n0", "h:1", ""),
            new ServerRecord("s0", Role.STORAGE, "n0", "h:2", ""),
            new ServerRecord("a0", Role.ARCHIVE, "n0", "h:3", ""),
            new ServerRecord("s1", Role.STORAGE, "n1", "h:4", ""),
            new ServerRecord("p0", Role.PROXY, "n0", "h:5", ""));
    fetchCatalog = new MemoryCatalog(env, new ArrayList<>(records));
    for (ServerRecord record : records) {
      if (record.role() != Role.CATALOG)
        servers.put(record.name(), new MemoryServer(record, env, this));
    }
    servers.get("s0").devices.put(DEVICE, DEVICE_BYTES);
  }

  /** Original run ids of the runs that may no longer destroy data. */
  public synchronized Set<String> endedRuns() {
    return Set.copyOf(fetchCatalog.ended);
  }

  /** Clusters whose recovery is over. */
  public synchronized Set<String> withdrawnClusters() {
    return Set.copyOf(fetchCatalog.withdrawn);
  }

  /** Whether an operator approves each run that destroys data as soon as it starts. */
  public synchronized void approve(boolean isApproving) {
    fetchCatalog.isApproving = isApproving;
  }

  /** Adds a volume with this number of points. */
  public synchronized void protect(String volume, int points) {
    protect(
        VolumeRecord.builder()
            .version(1)
            .volume(volume)
            .kind(VolumeKind.PLAIN)
            .sizeBytes(VOLUME_BYTES)
            .device(DEVICE)
            .storage("s0")
            .archives(List.of("a0"))
            .primary("a0")
            .build());
    for (int i = 0; i < points; i++) server("a0").addPoint(volume);
  }

  /** Adds a volume that was deleted and can be recovered (rule U13). */
  public synchronized void protectDeleted(String volume) {
    protect(volume, 1);
    VolumeRecord record = fetchCatalog.record(volume);
    forget(volume);
    String copy = volume + MemoryServer.DELETED;
    server("a0").volumes.put(copy, record.withQuarantineName(copy));
  }

  /**
   * Adds a logged volume with this number of points, the last one a minute ago. After each point,
   * nothing was written for {@link #QUIET}. The point with gid 1 is a snapshot.
   */
  public synchronized void protectLogged(String volume, int points) {
    WriteLogConfig log =
        new WriteLogConfig(
            "/own/log", 1 << 30, 1 << 26, LogFullPolicy.BLOCK, WriteLogConfig.CUT_SECONDS);
    protect(
        VolumeRecord.builder()
            .version(1)
            .volume(volume)
            .kind(VolumeKind.LOGGED)
            .sizeBytes(VOLUME_BYTES)
            .device(DEVICE)
            .storage("s0")
            .archives(List.of("a0"))
            .primary("a0")
            .log(Optional.of(log))
            .shipping(Optional.of(ShippingSettings.defaults(List.of("p0"))))
            .build());
    MemoryServer archive = server("a0");
    for (int i = 0; i < points; i++) {
      Instant at = env.now().minus(BETWEEN_CUTS.multipliedBy(points - i));
      archive.points.add(volume, archive.cut(volume, at, i == 1, Optional.empty(), QUIET));
    }
  }

  /** The storage's facts about the log of a volume. */
  public synchronized void setLogInfo(String volume, Reply.LogInfo info) {
    server("s0").logs.put(volume, info);
  }

  /** The log overflowed and was discarded from this lsid on. A new backup starts a new session. */
  public synchronized void discardLog(String volume, long lsid, Instant at) {
    setLogInfo(volume, logInfo(1, Optional.of(at), Optional.of(0L), Optional.of(lsid), null));
  }

  /** The log was discarded before the archive had it, so the missing data never arrives. */
  public synchronized void loseLog(String volume, Instant at) {
    discardLog(volume, 0, at);
    server("a0").points.lose(volume);
  }

  /** Simulates the end of a backup that closes a gap: snapshots taken during it are lost. */
  public synchronized void closeGap(String volume) {
    Point end = server("a0").addPoint(volume);
    server("a0").points.lose(volume);
    releaseLog(volume, end.gid());
  }

  /** Other programs could write to the volume's disk until this time. */
  public synchronized void exposeDisk(String volume, Instant until) {
    var log = logInfo(1, Optional.empty(), Optional.of(0L), Optional.empty(), null);
    setLogInfo(volume, ReplyLogInfoBuilder.builder(log).exposedUntil(Optional.of(until)).build());
  }

  /** Starts a later session of the log at this gid. */
  public synchronized void beginSession(String volume, int session, long firstGid) {
    setLogInfo(
        volume, logInfo(session, Optional.empty(), Optional.of(firstGid), Optional.empty(), null));
  }

  /** The log up to that gid was sent and released. The archive has a chain, but no image. */
  public synchronized void releaseLog(String volume, long gid) {
    Reply.ShippingInfo shipping =
        new Reply.ShippingInfo(
            Optional.of("p0"),
            0,
            0,
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.of(gid));
    setLogInfo(volume, logInfo(1, Optional.empty(), Optional.of(0L), Optional.empty(), shipping));
    setChainInfo(volume, false);
  }

  /** Marks data that the volume's new points need as damaged at the archive. */
  public synchronized void damage(String volume, String found) {
    server("a0").damages.put(volume, found);
  }

  /** A scrub of a0 has found damage that new points would need. */
  public synchronized void scrubFindsDamage(String volume, Instant found) {
    damage(volume, "an image");
    var damage = new ScrubInfo.Damage(found, List.of("an image"), true);
    server("a0").scrubs.put(volume, new ScrubInfo(found, Optional.of(damage)));
  }

  public synchronized void repairDamage(String volume) {
    server("a0").damages.remove(volume);
    server("a0").scrubs.remove(volume);
  }

  /** The disk space that the volume takes at a0. */
  public synchronized void store(String volume, long bytes) {
    server("a0").storedBytes.put(volume, bytes);
  }

  /** The automatic schedule of a0 applies the volume's policy from this time on. */
  public synchronized void retainFrom(String volume, Instant from) {
    var info = new Reply.RetentionInfo(Optional.empty(), Optional.of(from), Optional.empty());
    server("a0").retentions.put(volume, info);
  }

  /** The archive's facts about the diffs of a volume. */
  public synchronized void setChainInfo(String volume, boolean imageComing) {
    Reply.DiffChainInfo info =
        new Reply.DiffChainInfo(
            Optional.of(1),
            List.of(),
            0,
            0,
            Optional.of(3L),
            Optional.empty(),
            Optional.empty(),
            imageComing);
    server("a0").chains.put(volume, info);
  }

  private static Reply.LogInfo logInfo(
      int session,
      Optional<Instant> discarded,
      Optional<Long> firstGid,
      Optional<Long> lsid,
      Reply.ShippingInfo shipping) {
    return new Reply.LogInfo(
        "nbd+unix:///log0",
        0,
        1 << 30,
        0,
        0,
        0,
        Optional.empty(),
        session,
        discarded.isEmpty(),
        discarded,
        0,
        Optional.empty(),
        Optional.ofNullable(shipping),
        firstGid,
        lsid,
        List.of(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty());
  }

  /** The proxy's facts about a volume. */
  public synchronized void spool(String volume, Reply.SpoolInfo info) {
    server("p0").volumes.put(volume, fetchCatalog.record(volume));
    server("p0").spools.put(volume, info);
  }

  /** Each archive of the record has the same points as a0. */
  public synchronized void protect(VolumeRecord record) {
    fetchCatalog.put(record);
    for (String storage : record.storages()) server(storage).volumes.put(record.volume(), record);
    for (String copy : record.allArchives()) {
      server(copy).volumes.put(record.volume(), record);
      server(copy).points.copy(record.volume(), server("a0").points);
    }
  }

  public synchronized void protectOnlyAt(String server, String volume) {
    protect(volume, 0);
    servers.values().stream()
        .filter(other -> !other.record.name().equals(server))
        .forEach(other -> other.volumes.remove(volume));
  }

  /** As if the volume had never been protected. */
  public synchronized void forget(String volume) {
    fetchCatalog.forget(volume);
    servers.values().forEach(server -> server.volumes.remove(volume));
  }

  /** Simulates the loss of the server's disk, but keeps its volumes. */
  public synchronized void forgetOperations(String server) {
    server(server).ledger.clear();
  }

  /** Makes the data of all volumes at this storage differ from the other storages. */
  public synchronized void makeDifferent(String storage) {
    server(storage).hash = new byte[] {1};
  }

  /** Adds another archive, for tests that need two. */
  public synchronized void addArchive(String name) {
    add(name, Role.ARCHIVE);
  }

  public synchronized void add(String name, Role role) {
    ServerRecord record = new ServerRecord(name, role, "n1", "h:9", "");
    servers.computeIfAbsent(name, _ -> new MemoryServer(fetchCatalog.add(record), env, this));
  }

  /** The storage has lost all data of the volume. */
  public synchronized void loseSource(String volume) {
    server("s0").volumes.remove(volume);
    server("s0").devices.remove(DEVICE);
  }

  /** The disk of the storage is back. */
  public synchronized void findSource(String volume) {
    server("s0").volumes.put(volume, fetchCatalog.record(volume));
    server("s0").devices.put(DEVICE, DEVICE_BYTES);
  }

  /** The archive that gets a volume's next point: the primary, unless only another one is up. */
  synchronized MemoryServer receiver(VolumeRecord record) {
    if (!down.contains(record.primary())) return server(record.primary());
    return server(
        record.archives().stream()
            .filter(archive -> !down.contains(archive))
            .findFirst()
            .orElse(record.primary()));
  }

  public synchronized void stop(String server) {
    down.add(server);
  }

  public synchronized void restart(String server) {
    down.remove(server);
  }

  /** Operations make no progress until {@link #resumeOperations}, even on servers added later. */
  public synchronized void pauseOperations() {
    paused = true;
  }

  public synchronized void resumeOperations() {
    paused = false;
  }

  synchronized boolean isPaused() {
    return paused;
  }

  /** Fails all running operations with this refusal, which their servers record. */
  public synchronized void refuseOperations(ErrorInfo reason) {
    for (MemoryServer server : servers.values())
      for (MemoryOperation operation : server.ledger.values())
        if (operation.state == State.RUNNING) operation.refuse(reason);
  }

  /** Parks every running operation, as if nobody had watched it for 30 minutes (rule K3). */
  public synchronized void park() {
    for (MemoryServer server : servers.values()) {
      for (MemoryOperation operation : server.ledger.values()) {
        if (operation.state == State.RUNNING) operation.state = State.PARKED;
      }
    }
  }

  /** Drops all holds on points, as if nobody had renewed them in time (rule X10). */
  public synchronized void expireHolds() {
    servers.values().forEach(server -> server.holds.clear());
  }

  public synchronized void setCallHooks(CallHook before, CallHook after) {
    this.before = before;
    this.after = after;
  }

  /** Answers matching commands with this refusal. */
  public synchronized void refuse(BiPredicate<String, Command> which, ErrorInfo with) {
    this.refused = which;
    this.error = with;
  }

  /** Removes all call hooks. */
  public synchronized void clearCallHooks() {
    before = (_, _, _) -> {};
    after = (_, _, _) -> {};
    refused = (_, _) -> false;
  }

  /** Adds a reservation held by another run. */
  public synchronized void addReservation(Reservation reservation) {
    fetchCatalog.addReservation(reservation);
  }

  /** One entry for each call that reached its server, such as "s0 StartOperation". */
  public synchronized List<String> journal() {
    return List.copyOf(journal);
  }

  public synchronized int calls() {
    return calls;
  }

  public synchronized List<Reservation> reservations() {
    return fetchCatalog.reservations();
  }

  /** The runs that the catalog lists as open, oldest first. */
  public synchronized List<OpenRun> openRuns() {
    return List.copyOf(fetchCatalog.open.values());
  }

  public synchronized boolean isProtected(String volume) {
    return fetchCatalog.hasVolume(volume);
  }

  public synchronized boolean hasVolume(String server, String volume) {
    return server(server).volumes.containsKey(volume);
  }

  /** The size in the record that the server uses; 0 if there is none. */
  public synchronized long sizeAt(String server, String volume) {
    return recordAt(server, volume).map(VolumeRecord::sizeBytes).orElse(0L);
  }

  /** The size in the record that the server uses; 0 if there is none. */
  public synchronized long versionAt(String server, String volume) {
    return recordAt(server, volume).map(VolumeRecord::version).orElse(0L);
  }

  public synchronized Optional<VolumeRecord> recordAt(String server, String volume) {
    return Optional.ofNullable(
        server.equals("c0") ? fetchCatalog.record(volume) : server(server).volumes.get(volume));
  }

  /**
   * Gives the catalog's record to the servers that it names, as happens some time after a change.
   */
  public synchronized void propagateRecord(String volume) {
    VolumeRecord record = fetchCatalog.record(volume);
    server(record.storage()).volumes.put(volume, record);
    for (String archive : record.allArchives()) server(archive).volumes.replace(volume, record);
  }

  /** Lets the archive a0 receive the volume's next restore point, if one is on its way. */
  public synchronized void deliver(String volume) {
    server("a0").points.deliverNext(volume);
  }

  public synchronized List<Point> points(String volume) {
    return server("a0").points.of(volume);
  }

  /** The state of each operation of a server, by id, in the order in which they started. */
  public synchronized Map<String, State> operations(String server) {
    Map<String, State> states = new LinkedHashMap<>();
    server(server).ledger.forEach((id, operation) -> states.put(id, operation.state));
    return states;
  }

  /** Whether no operation is running or parked, and nothing is reserved or held. */
  public synchronized boolean isSteady() {
    return fetchCatalog.reservations().isEmpty()
        && server("a0").holds.isEmpty()
        && servers.values().stream()
            .flatMap(server -> server.ledger.values().stream())
            .noneMatch(MemoryOperation::isOpen);
  }

  MemoryServer server(String name) {
    return servers.get(name);
  }

  boolean isDown(String server) {
    return down.contains(server);
  }

  @Override
  public Reply call(String name, Command command) throws UnreachableException {
    String server = resolved(name);
    int call = numbered();
    // Outside the lock, because a test's hook may be slow.
    before().onCall(call, server, command);
    try {
      return answered(server, command);
    } finally {
      after().onCall(call, server, command); // also if the server is down
    }
  }

  /** This group without the hooks and the numbering, for calls that are not part of a run. */
  public ServerRpc withoutHooks() {
    return new ServerRpc() {
      @Override
      public Reply call(String name, Command command) throws UnreachableException {
        return answered(resolved(name), command);
      }

      @Override
      public CatalogView fetchCatalog() {
        return MemoryServers.this.fetchCatalog();
      }
    };
  }

  /** The catalog's only node is always its leader. */
  private static String resolved(String name) {
    return name.equals(CATALOG) ? "c0" : name;
  }

  private synchronized int numbered() {
    return ++calls;
  }

  private synchronized CallHook before() {
    return before;
  }

  private synchronized CallHook after() {
    return after;
  }

  private synchronized Reply answered(String server, Command command) throws UnreachableException {
    if (down.contains(server)) {
      throw new UnreachableException(server + " at h:9: connection refused", null);
    }
    journal.add(server + " " + command.getClass().getSimpleName());
    if (refused.test(server, command)) return new Reply.Refused(error);
    try {
      return server.equals("c0")
          ? fetchCatalog.handle(command)
          : servers.get(server).answer(command);
    } catch (BackstayException e) {
      return new Reply.Refused(e.error());
    }
  }

  @Override
  public synchronized CatalogView fetchCatalog() {
    return fetchCatalog.view(env.now());
  }

  /** Puts a snapshot on its way to a0. */
  Point send(String volume, Instant at, Optional<String> label) {
    Point point = server("a0").cut(volume, at, true, label, Duration.ZERO);
    server("a0").points.send(volume, point);
    return point;
  }
}
