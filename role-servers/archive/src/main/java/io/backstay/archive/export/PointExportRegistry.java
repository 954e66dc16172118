package io.backstay.archive.export;

import io.backstay.archive.export.ExportEntry.Phase;
import io.backstay.metadata.DamagedMetadataException;
import io.backstay.metadata.MetadataFile;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.nbd.ExportPublisher;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.ExponentialBackoff;
import io.backstay.platform.SharedMemoryStore;
import io.backstay.server.CrashLoopBreaker;
import io.backstay.wire.Command;
import io.backstay.wire.CrashStatus;
import io.backstay.wire.ExportInfo;
import io.backstay.wire.ReportedProblem;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens, closes and lists the exports of an archive: points that it serves over NBD without a
 * restore. After a restart, exports are served again on the same socket, with the same data.
 *
 * <p><b>Order.</b> To open: write the entry, hold the point, create the files if the export is
 * writable, mark the entry as open, and only then accept clients. To close: disconnect the clients,
 * mark the entry as closing, delete the files, release the hold, and remove the entry. Each step is
 * durable before the next one starts. After a crash, the list therefore shows what was unfinished,
 * and startup removes every export that is not marked as open. No holds or files are left behind.
 */
public final class PointExportRegistry {
  private static final Logger LOG = LoggerFactory.getLogger(PointExportRegistry.class);

  static final int EXPORTS_MAX = 16;

  private static final Duration RETRY_MIN = Duration.ofMillis(250);
  private static final Duration RETRY_MAX = Duration.ofSeconds(10);

  /** Maximum number of threads that read one point in parallel. */
  private static final int READERS_MAX = 8;

  /** Number of page frames (16 MiB in total). There must be more frames than readers. */
  private static final int FRAMES = 256;

  /** The names of temporary exports. The list may be lost, so only the name marks them. */
  private static final Pattern TEMPORARY = Pattern.compile("read-[0-9a-f]{16}");

  private static final String LIST = "exports";

  /** Directory with one subdirectory per export, named after the export. */
  private static final String FILES = "export-files";

  private final ExportPublisher endpoint;
  private final PointProvider points;
  private final Env env;
  private final ExportedPoint.Factory factory;
  private final MetadataFile<ExportList> file;
  private final CrashLoopBreaker crashes;

  /** Only one export is opened or closed at a time. */
  private final CloseableLock lock = new CloseableLock();

  private final Map<String, ActiveExport> served = new ConcurrentHashMap<>();
  private final Map<String, String> problems = new ConcurrentHashMap<>();
  private final Map<String, CrashLoopBreaker.TrackedWork> reopening = new ConcurrentHashMap<>();
  private volatile ExportList list = ExportList.EMPTY;
  private volatile boolean isStopped;

  private record ActiveExport(ExportedPoint point, String nbdUri) {}

  /**
   * @param server directory of the archive
   * @param memories provides the host's boot id
   */
  public PointExportRegistry(
      Directory server,
      DeviceProvider devices,
      SharedMemoryStore memories,
      Env env,
      ExportPublisher endpoint,
      CrashLoopBreaker crashes,
      PointProvider points)
      throws IOException {
    this(server, devices, memories, env, endpoint, crashes, points, FRAMES);
  }

  /**
   * @param frames number of cached pages; must be at least the number of readers
   */
  PointExportRegistry(
      Directory server,
      DeviceProvider devices,
      SharedMemoryStore memories,
      Env env,
      ExportPublisher endpoint,
      CrashLoopBreaker crashes,
      PointProvider points,
      int frames)
      throws IOException {
    this.endpoint = endpoint;
    this.points = points;
    this.env = env;
    this.file = new MetadataFile<>(server, LIST, ExportList.class);
    this.crashes = crashes;
    Directory files = server.child(FILES);
    server.sync();
    this.factory =
        new ExportedPoint.Factory(
            files,
            devices,
            memories,
            env,
            new PageCache(frames),
            new ChangeMapCache(ChangeMapCache.PAGES_MAX),
            READERS_MAX);
  }

  /**
   * Removes unfinished and temporary exports and schedules the others for reopening. Errors in
   * individual exports are reported by {@link #list} and do not stop the archive.
   */
  public void recoverAtStartup() throws IOException {
    list = loaded();
    for (ExportEntry entry : list.exports()) {
      if (entry.phase() == Phase.OPEN && !isTemporary(entry.name())) scheduleReopen(entry);
      else finishRemoval(entry);
    }
  }

  /**
   * A held point without an entry means that the list was lost, because the entry is written before
   * the point is held and removed after the hold is released.
   */
  private ExportList loaded() throws IOException {
    ExportList found = stored();
    for (PointProvider.HeldPoint held : points.listHolds(ExportEntry.HOLDER)) {
      String name = held.holder().substring(ExportEntry.HOLDER.length());
      if (found.find(name).isPresent()) continue;
      boolean isWritable = factory.hasFiles(name);
      ExportEntry entry =
          new ExportEntry(name, held.volume(), held.gid(), isWritable, held.since(), Phase.OPEN);
      LOG.warn("export {} of {} was missing from the export list", name, entry.description());
      found = found.with(entry);
    }
    return found;
  }

  private ExportList stored() throws IOException {
    try {
      return file.load().orElse(ExportList.EMPTY);
    } catch (DamagedMetadataException e) {
      LOG.error("the list of exports is damaged and will be recreated: {}", e.getMessage());
      return ExportList.EMPTY;
    }
  }

  private void finishRemoval(ExportEntry entry) {
    try {
      remove(entry);
    } catch (IOException | RuntimeException e) {
      LOG.error("export {} of {} cannot be closed", entry.name(), entry.description(), e);
      problems.put(
          entry.name(), "the export was not fully closed; retry closing it: " + e.getMessage());
    }
  }

  /** Backs off if the archive keeps crashing while opening this export. */
  private void scheduleReopen(ExportEntry entry) {
    var work =
        new CrashStatus.ResumableWork(
            CrashStatus.ResumableWork.EXPORT, entry.volume(), entry.name());
    CrashLoopBreaker.TrackedWork opening = crashes.trackResumed(entry.holder(), work, 0);
    reopening.put(entry.name(), opening);
    env.startVirtualThread("open " + entry.name(), () -> reopenWithRetries(entry, opening));
  }

  /** Retries because the archive may still be indexing, or a disk may be unavailable. */
  private void reopenWithRetries(ExportEntry entry, CrashLoopBreaker.TrackedWork opening) {
    try {
      for (Duration delay = RETRY_MIN; ; delay = ExponentialBackoff.nextDelay(delay, RETRY_MAX)) {
        if (isStopped) return;
        Optional<CrashLoopBreaker.RunDelay> crashDelay = opening.beginAttemptOrGetDelay();
        if (crashDelay.isEmpty() && tryReopen(entry)) return;
        opening.endAttempt();
        env.sleep(crashDelay.map(CrashLoopBreaker.RunDelay::duration).orElse(delay));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Returns true if the export is served now, or is no longer wanted. */
  private boolean tryReopen(ExportEntry entry) {
    String name = entry.name();
    String previousProblem = problems.get(name);
    try (var _ = lock.acquire()) {
      if (!isStopped && list.find(name).equals(Optional.of(entry)) && !served.containsKey(name))
        serve(entry);
      return true;
    } catch (IOException | BackstayException | RuntimeException e) {
      if (!Objects.equals(previousProblem, problems.get(name)))
        LOG.warn("cannot serve export {} of {} yet; retrying", name, entry.description(), e);
      return false;
    }
  }

  /** Disconnects all clients. Their changes are kept. */
  public void stop() throws InterruptedException {

    try (var _ = lock.acquireInterruptibly()) {
      isStopped = true;
      for (String name : List.copyOf(served.keySet())) {
        ExportedPoint point = withdraw(name).orElseThrow();
        flush(name, point);
        close(name, point);
      }
    }
  }

  // ---- commands

  /**
   * Serves a point. The export is durable when this returns. Idempotent if the export is already
   * open with these settings.
   *
   * @throws BackstayException {@code already-exists} if another export has the name, or any refusal
   *     from {@link PointProvider#hold}
   */
  public ExportInfo openExport(Command.OpenExport wanted)
      throws BackstayException, IOException, InterruptedException {
    try (var _ = lock.acquireInterruptibly()) {
      Optional<ExportEntry> known = list.find(wanted.name());
      if (known.isEmpty()) return info(openNew(wanted));
      ExportEntry same = requireSame(known.get(), wanted);
      if (!served.containsKey(same.name())) serve(same);
      return info(same);
    }
  }

  /**
   * Serves a point under a random name, writable, until it is closed or the archive restarts. The
   * caller limits the number of such exports.
   */
  public ExportInfo openTemporary(String volume, long gid)
      throws BackstayException, IOException, InterruptedException {
    return openExport(
        new Command.OpenExport(volume, gid, "read-%016x".formatted(env.random().nextLong()), true));
  }

  private static boolean isTemporary(String name) {
    return TEMPORARY.matcher(name).matches();
  }

  public boolean isServed(String name) {
    return served.containsKey(name);
  }

  private static ExportEntry requireSame(ExportEntry known, Command.OpenExport wanted)
      throws BackstayException {
    if (known.phase() == Phase.OPEN && known.matches(wanted)) return known;
    throw ErrorCode.ALREADY_EXISTS
        .exception("an export with this name already exists")
        .attempted(
            "export %s at gid %d as %s".formatted(wanted.volume(), wanted.gid(), wanted.name()))
        .found(known.description())
        .next("close the existing export, or choose another name");
  }

  private ExportEntry openNew(Command.OpenExport wanted) throws BackstayException, IOException {
    if (!isTemporary(wanted.name())
        && list.exports().stream().filter(open -> !isTemporary(open.name())).count() >= EXPORTS_MAX)
      throw ErrorCode.WRONG_STATE
          .exception("too many exports are open")
          .attempted("export %s at gid %d".formatted(wanted.volume(), wanted.gid()))
          .found("%d, the limit".formatted(EXPORTS_MAX))
          .next("close one");
    ExportEntry entry = ExportEntry.of(wanted, env.now());
    publish(list.with(entry));
    try {
      points.hold(entry.volume(), entry.gid(), entry.holder());
      if (entry.writable()) createFiles(entry);
      ExportEntry open = entry.withPhase(Phase.OPEN);
      publish(list.with(open));
      serve(open);

      return open;
    } catch (BackstayException | IOException e) {
      remove(entry);
      throw e;
    }
  }

  private void createFiles(ExportEntry entry) throws BackstayException, IOException {
    try (PointReader reader = points.openHeldPoint(entry.volume(), entry.gid())) {
      factory.createFiles(entry, reader.sizeBytes());
    }
  }

  /** Stops attributing crashes of the archive to the reopening of this export. */
  private void finishReopening(ExportEntry entry) {
    Optional.ofNullable(reopening.remove(entry.name()))
        .ifPresent(CrashLoopBreaker.TrackedWork::finish);
  }

  private void serve(ExportEntry entry) throws BackstayException, IOException {
    String name = entry.name();
    try {
      PointReader reader = points.openHeldPoint(entry.volume(), entry.gid());
      ExportedPoint point;
      try {
        point = factory.open(entry, reader);
      } catch (IOException | RuntimeException e) {
        reader.close();
        throw e;
      }
      served.put(name, new ActiveExport(point, openEndpoint(point)));
      problems.remove(name);
      finishReopening(entry);
      LOG.info("serving export {} of {}", name, entry.description());
    } catch (BackstayException | IOException | RuntimeException e) {
      problems.put(name, "it is not being served: " + e.getMessage());
      throw e;
    }
  }

  private String openEndpoint(ExportedPoint point) throws IOException {
    try {
      return endpoint.open(point.export());
    } catch (IOException | RuntimeException e) {
      close(point.export().name(), point);
      throw e;
    }
  }

  /** Disconnects the clients and deletes their changes. Does nothing if there is no such export. */
  public void close(Command.CloseExport command)
      throws BackstayException, IOException, InterruptedException {
    try (var _ = lock.acquireInterruptibly()) {
      Optional<ExportEntry> entry = list.find(command.name());
      if (entry.isEmpty()) return;
      if (!entry.get().volume().equals(command.volume()))
        throw ErrorCode.NOT_FOUND.exception(
            "the export %s belongs to volume %s".formatted(command.name(), entry.get().volume()));
      withdraw(command.name()).ifPresent(point -> close(command.name(), point));
      remove(entry.get());
    }
  }

  /** Removes an export, in the order described in the class comment. */
  private void remove(ExportEntry entry) throws IOException {
    publish(list.with(entry.withPhase(Phase.CLOSING)));
    factory.delete(entry);
    points.releaseHold(entry.volume(), entry.holder());
    publish(list.without(entry.name()));
    finishReopening(entry);
    problems.remove(entry.name());
  }

  private void publish(ExportList next) throws IOException {
    file.writeDurably(next);
    list = next;
  }

  /** Disconnects the clients. Empty if the export is not served. */
  private Optional<ExportedPoint> withdraw(String name) {
    endpoint.close(name);
    return Optional.ofNullable(served.remove(name)).map(ActiveExport::point);
  }

  private static void flush(String name, ExportedPoint point) {
    try {
      point.flush();
    } catch (IOException e) {
      LOG.error("export {} did not stop cleanly; flushed data is safe", name, e);
    }
  }

  private static void close(String name, ExportedPoint point) {
    try {
      point.close();
    } catch (IOException e) {
      LOG.warn("export {} was not closed cleanly", name, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  public List<ExportInfo> list(Optional<String> volume) {
    return list.exports().stream()
        .filter(entry -> volume.isEmpty() || volume.get().equals(entry.volume()))
        .map(this::info)
        .toList();
  }

  /** Describes a problem with one of the volume's exports; empty if there is none. */
  public Optional<ReportedProblem> findProblemForVolume(String volume) {
    return list(Optional.of(volume)).stream()
        .flatMap(export ->
            export.error().stream()
                .map(error -> "its export %s: %s".formatted(export.name(), error)))
        .reduce((joined, other) -> joined + "; " + other)
        .map(found -> new ReportedProblem(ReportedProblem.Kind.EXPORT_FAILING, found));
  }

  private ExportInfo info(ExportEntry entry) {
    Optional<ActiveExport> now = Optional.ofNullable(served.get(entry.name()));
    return new ExportInfo(
        entry.name(),
        entry.volume(),
        entry.gid(),
        entry.writable(),
        now.map(ActiveExport::nbdUri),
        entry.since(),
        now.flatMap(export -> export.point().error())
            .or(() -> Optional.ofNullable(problems.get(entry.name())))
            .or(() ->
                Optional.ofNullable(reopening.get(entry.name()))
                    .flatMap(CrashLoopBreaker.TrackedWork::currentDelay)
                    .map(runDelay -> "it is not being served: its archive " + runDelay.reason())),
        // The client of a temporary export is this archive's own file reader, which stays connected
        // while it is idle.
        now.isPresent() && !isTemporary(entry.name())
            ? endpoint.clientDescriptions(entry.name())
            : List.of());
  }
}
