package io.backstay.archive.export;

import io.backstay.archive.export.ExportEntry.Phase;
import io.backstay.metadata.DamagedMetadataException;
import io.backstay.metadata.MetadataFile;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.nbd.VolumeDoor;
import io.backstay.seam.Devices;
import io.backstay.seam.Directory;
import io.backstay.seam.Guard;
import io.backstay.seam.SharedMemories;
import io.backstay.seam.Time;
import io.backstay.server.CrashGuard;
import io.backstay.wire.Command;
import io.backstay.wire.ExportFacts;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.Stability;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens, closes and lists the exports of an archive: points that it serves over NBD without a
 * restore (rule X8). After a restart, exports are served again on the same socket, with the same
 * data.
 *
 * <p><b>Order.</b> To open: write the entry, hold the point (rule X10), create the files if the
 * export is writable, mark the entry as open, and only then accept clients. To close: disconnect
 * the clients, mark the entry as closing, delete the files, release the hold, and remove the entry.
 * Each step is durable before the next one starts. After a crash, the list therefore shows what was
 * unfinished, and startup removes every export that is not marked as open. No holds or files are
 * left behind.
 */
public final class OpenExports {
  private static final Logger LOG = LoggerFactory.getLogger(OpenExports.class);

  static final int EXPORTS_MAX = 16;

  /** Maximum number of threads that read one point in parallel. */
  private static final int READERS_MAX = 8;

  /** Number of page frames (16 MiB in total). There must be more frames than readers. */
  private static final int FRAMES = 256;

  /** The names of temporary exports. The list may be lost, so only the name marks them. */
  private static final Pattern TEMPORARY = Pattern.compile("read-[0-9a-f]{16}");

  private static final String LIST = "exports";

  /** Directory with one subdirectory per export, named after the export. */
  private static final String FILES = "export-files";

  private final VolumeDoor door;
  private final Points points;
  private final Time time;
  private final ServedPoint.Ground ground;
  private final MetadataFile<ExportList> file;
  private final CrashGuard crashes;

  /** Only one export is opened or closed at a time. */
  private final Guard lock = new Guard();

  private final Map<String, Served> served = new ConcurrentHashMap<>();
  private final Map<String, String> troubles = new ConcurrentHashMap<>();
  private final Map<String, CrashGuard.Watched> reopening = new ConcurrentHashMap<>();
  private volatile ExportList list = ExportList.EMPTY;

  private record Served(ServedPoint point, String nbdUri) {}

  /**
   * @param server directory of the archive
   * @param memories provides the host's boot id
   */
  public OpenExports(
      Directory server,
      Devices devices,
      SharedMemories memories,
      Time time,
      VolumeDoor door,
      CrashGuard crashes,
      Points points)
      throws IOException {
    this(server, devices, memories, time, door, crashes, points, FRAMES);
  }

  /**
   * @param frames number of cached pages; must be at least the number of readers
   */
  OpenExports(
      Directory server,
      Devices devices,
      SharedMemories memories,
      Time time,
      VolumeDoor door,
      CrashGuard crashes,
      Points points,
      int frames)
      throws IOException {
    this.door = door;
    this.points = points;
    this.time = time;
    this.file = new MetadataFile<>(server, LIST, ExportList.class);
    this.crashes = crashes;
    Directory files = server.child(FILES);
    server.sync();
    this.ground =
        new ServedPoint.Ground(
            files,
            devices,
            memories,
            time,
            new PageCache(frames),
            new RecentPages(RecentPages.PAGES_MAX),
            READERS_MAX);
  }

  /**
   * Removes unfinished and temporary exports and schedules the others for reopening. Errors in
   * individual exports are reported by {@link #list} and do not stop the archive.
   */
  public void start() throws IOException {
    list = loaded();
    for (ExportEntry entry : list.exports()) {
      if (entry.phase() == Phase.OPEN && !isTemporary(entry.name())) serveSoon(entry);
      else finishTakingBack(entry);
    }
  }

  /**
   * A held point without an entry means that the list was lost, because the entry is written before
   * the point is held and removed after the hold is released.
   */
  private ExportList loaded() throws IOException {
    ExportList found = stored();
    for (Points.Held held : points.held(ExportEntry.HOLDER)) {
      String name = held.holder().substring(ExportEntry.HOLDER.length());
      if (found.find(name).isPresent()) continue;
      boolean isWritable = ground.hasFiles(name);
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

  private void finishTakingBack(ExportEntry entry) {
    try {
      takeBack(entry);
    } catch (IOException | RuntimeException e) {
      LOG.error("export {} of {} cannot be closed", entry.name(), entry.description(), e);
      troubles.put(
          entry.name(), "the export was not fully closed; retry closing it: " + e.getMessage());
    }
  }

  /** Backs off if the archive keeps crashing while opening this export (rule G6). */
  private void serveSoon(ExportEntry entry) {
    var work = new Stability.Resumed(Stability.Resumed.EXPORT, entry.volume(), entry.name());
    CrashGuard.Watched opening = crashes.resume(entry.holder(), work, 0);
    reopening.put(entry.name(), opening);
    time.fork(
        "open " + entry.name(),
        () -> {
          try {
            for (Optional<CrashGuard.Wait> wait; (wait = opening.tryToRun()).isPresent(); )
              time.sleep(wait.get().duration());
            serveAgain(entry);
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          }
        });
  }

  /** Does nothing if the export was closed meanwhile. */
  private void serveAgain(ExportEntry entry) {
    lock.lock();
    try {
      if (list.find(entry.name()).equals(Optional.of(entry)) && !served.containsKey(entry.name()))
        serveOnceMore(entry);
    } catch (IOException | RefusedException | RuntimeException e) {
      LOG.error("export {} of {} is not being served", entry.name(), entry.description(), e);
    } finally {
      lock.unlock();
    }
  }

  /** Disconnects all clients. Their changes are kept. */
  public void stop() throws InterruptedException {

    try (var _ = lock.holdInterruptibly()) {
      for (String name : List.copyOf(served.keySet())) {
        ServedPoint point = withdraw(name).orElseThrow();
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
   * @throws RefusedException {@code already-exists} if another export has the name, or any refusal
   *     from {@link Points#hold}
   */
  public ExportFacts open(Command.OpenExport wanted)
      throws RefusedException, IOException, InterruptedException {
    try (var _ = lock.holdInterruptibly()) {
      Optional<ExportEntry> known = list.find(wanted.name());
      if (known.isEmpty()) return facts(openNew(wanted));
      ExportEntry same = same(known.get(), wanted);
      if (!served.containsKey(same.name())) serveOnceMore(same);
      return facts(same);
    }
  }

  /**
   * Serves a point under a random name, writable, until it is closed or the archive restarts. The
   * caller limits the number of such exports.
   */
  public ExportFacts openTemporary(String volume, long gid)
      throws RefusedException, IOException, InterruptedException {
    return open(
        new Command.OpenExport(
            volume, gid, "read-%016x".formatted(time.random().nextLong()), true));
  }

  private static boolean isTemporary(String name) {
    return TEMPORARY.matcher(name).matches();
  }

  public boolean isServed(String name) {
    return served.containsKey(name);
  }

  private static ExportEntry same(ExportEntry known, Command.OpenExport wanted)
      throws RefusedException {
    if (known.phase() == Phase.OPEN && known.isAsWanted(wanted)) return known;
    throw new RefusedException(
        Refusal.of(RefusalCode.ALREADY_EXISTS, "an export with this name already exists")
            .attempted(
                "export %s at gid %d as %s".formatted(wanted.volume(), wanted.gid(), wanted.name()))
            .found(known.description())
            .next("close the existing export, or choose another name"));
  }

  private ExportEntry openNew(Command.OpenExport wanted) throws RefusedException, IOException {
    if (!isTemporary(wanted.name())
        && list.exports().stream().filter(open -> !isTemporary(open.name())).count() >= EXPORTS_MAX)
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_STATE, "too many exports are open")
              .attempted("export %s at gid %d".formatted(wanted.volume(), wanted.gid()))
              .found("%d, the limit".formatted(EXPORTS_MAX))
              .next("close one"));
    ExportEntry entry = ExportEntry.of(wanted, time.now());
    publish(list.with(entry));
    try {
      points.hold(entry.volume(), entry.gid(), entry.holder());
      if (entry.writable()) makeFiles(entry);
      ExportEntry open = entry.in(Phase.OPEN);
      publish(list.with(open));
      serve(open);

      return open;
    } catch (RefusedException | IOException e) {
      takeBack(entry);
      throw e;
    }
  }

  private void makeFiles(ExportEntry entry) throws RefusedException, IOException {
    try (PointReader reader = points.open(entry.volume(), entry.gid())) {
      ground.make(entry, reader.sizeBytes());
    }
  }

  private void serveOnceMore(ExportEntry entry) throws RefusedException, IOException {
    try {
      serve(entry);
    } finally {
      reopened(entry);
    }
  }

  /**
   * Records that the attempt to reopen the export, successful or not, did not crash the process.
   */
  private void reopened(ExportEntry entry) {
    Optional.ofNullable(reopening.remove(entry.name())).ifPresent(CrashGuard.Watched::end);
  }

  private void serve(ExportEntry entry) throws RefusedException, IOException {
    String name = entry.name();
    try {
      PointReader reader = points.open(entry.volume(), entry.gid());
      ServedPoint point;
      try {
        point = ground.open(entry, reader);
      } catch (IOException | RuntimeException e) {
        reader.close();
        throw e;
      }
      served.put(name, new Served(point, openDoor(point)));
      troubles.remove(name);
      LOG.info("serving export {} of {}", name, entry.description());
    } catch (RefusedException | IOException | RuntimeException e) {
      troubles.put(name, "it is not being served: " + e.getMessage());
      throw e;
    }
  }

  private String openDoor(ServedPoint point) throws IOException {
    try {
      return door.open(point.export());
    } catch (IOException | RuntimeException e) {
      close(point.export().name(), point);
      throw e;
    }
  }

  /** Disconnects the clients and deletes their changes. Does nothing if there is no such export. */
  public void close(Command.CloseExport command)
      throws RefusedException, IOException, InterruptedException {
    try (var _ = lock.holdInterruptibly()) {
      Optional<ExportEntry> entry = list.find(command.name());
      if (entry.isEmpty()) return;
      if (!entry.get().volume().equals(command.volume()))
        throw new RefusedException(
            RefusalCode.NOT_FOUND,
            "the export %s belongs to volume %s".formatted(command.name(), entry.get().volume()));
      withdraw(command.name()).ifPresent(point -> close(command.name(), point));
      takeBack(entry.get());
    }
  }

  /** Removes an export, in the order described in the class comment. */
  private void takeBack(ExportEntry entry) throws IOException {
    publish(list.with(entry.in(Phase.CLOSING)));
    ground.delete(entry);
    points.release(entry.volume(), entry.holder());
    publish(list.without(entry.name()));
    reopened(entry);
    troubles.remove(entry.name());
  }

  private void publish(ExportList next) throws IOException {
    file.publish(next);
    list = next;
  }

  /** Disconnects the clients. Empty if the export is not served. */
  private Optional<ServedPoint> withdraw(String name) {
    door.close(name);
    return Optional.ofNullable(served.remove(name)).map(Served::point);
  }

  private static void flush(String name, ServedPoint point) {
    try {
      point.flush();
    } catch (IOException e) {
      LOG.error("export {} did not stop cleanly; flushed data is safe", name, e);
    }
  }

  private static void close(String name, ServedPoint point) {
    try {
      point.close();
    } catch (IOException e) {
      LOG.warn("export {} was not closed cleanly", name, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  public List<ExportFacts> list(Optional<String> volume) {
    return list.exports().stream()
        .filter(entry -> volume.isEmpty() || volume.get().equals(entry.volume()))
        .map(this::facts)
        .toList();
  }

  /** Describes a problem with one of the volume's exports; empty if there is none. */
  public Optional<ReportedProblem> trouble(String volume) {
    return list(Optional.of(volume)).stream()
        .flatMap(export ->
            export.trouble().stream()
                .map(trouble -> "its export %s: %s".formatted(export.name(), trouble)))
        .reduce((one, other) -> one + "; " + other)
        .map(found -> new ReportedProblem(ReportedProblem.Kind.EXPORT_FAILING, found));
  }

  private ExportFacts facts(ExportEntry entry) {
    Optional<Served> now = Optional.ofNullable(served.get(entry.name()));
    return new ExportFacts(
        entry.name(),
        entry.volume(),
        entry.gid(),
        entry.writable(),
        now.map(Served::nbdUri),
        entry.since(),
        now.flatMap(one -> one.point().trouble())
            .or(() -> Optional.ofNullable(troubles.get(entry.name())))
            .or(() ->
                Optional.ofNullable(reopening.get(entry.name()))
                    .flatMap(CrashGuard.Watched::obstacle)
                    .map(wait -> "it is not being served: its archive " + wait.reason())),
        now.isPresent() ? door.clients(entry.name()) : List.of());
  }
}
