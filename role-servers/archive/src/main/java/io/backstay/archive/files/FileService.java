package io.backstay.archive.files;

import io.backstay.archive.export.OpenExports;
import io.backstay.archive.export.Points;
import io.backstay.archive.images.PointImage;
import io.backstay.files.FileEntry;
import io.backstay.model.GivenCommand;
import io.backstay.model.Pass;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.BufferPool;
import io.backstay.seam.DamagedDataException;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.Time;
import io.backstay.server.CommandRights;
import io.backstay.server.GivenCommands;
import io.backstay.server.RoleParts;
import io.backstay.transfer.Prefetch;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Command;
import io.backstay.wire.ExportFacts;
import io.backstay.wire.Message;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Answers {@link Message.OpenFiles} (rules W12, W13). File systems are read through a temporary
 * export, which holds the point and takes the writes of a journal replay. A whole point is read
 * directly, under its own hold. Neither survives a restart.
 */
public final class FileService {
  private static final Logger LOG = LoggerFactory.getLogger(FileService.class);

  /** Each reader has a thread, and up to two programs. */
  static final int READERS_MAX = 16;

  static final int IMAGES_MAX = 4;

  /** How often passes are checked again, and idle points are closed. */
  private static final Duration CHECK_EVERY = Duration.ofSeconds(10);

  private static final int LISTED_AT_ONCE = 32;

  /** A listing is kept in memory. Operators get up to this many entries. */
  private static final int ENTRIES_MAX = 200_000;

  private static final int ENTRIES_WITH_PASS_MAX = 10_000;
  private static final String HOLDER = "download/";

  /**
   * What an archive needs from its host.
   *
   * @param log where downloads are recorded
   */
  public record Host(FileSystems fileSystems, GivenCommands log) {}

  /** Opens a held point. */
  public interface Images {
    PointImage open(String volume, long gid) throws RefusedException, IOException;
  }

  private final RoleParts parts;
  private final Time time;
  private final Host host;
  private final OpenExports exports;
  private final Points holds;
  private final Images images;
  private final OpenPoints points;
  private final PeriodicTask watcher;
  private final Set<Reader> readers = ConcurrentHashMap.newKeySet();
  private final Semaphore readerSlots = new Semaphore(READERS_MAX);
  private final Semaphore imageSlots = new Semaphore(IMAGES_MAX);

  /** Separate from the archive's pool, so that slow downloads cannot stall backups. */
  private final BufferPool buffers;

  public FileService(RoleParts parts, Host host, OpenExports exports, Points holds, Images images) {
    this.parts = parts;
    this.time = parts.time();
    this.host = host;
    this.exports = exports;
    this.holds = holds;
    this.images = images;
    this.points = new OpenPoints(this::mount, time);
    this.watcher =
        new PeriodicTask(time, "serve all downloads of files", CHECK_EVERY, this::checkReaders);
    this.buffers = parts.buffers(IMAGES_MAX * (Prefetch.AHEAD + 4), Message.ImageChunk.RANGE_BYTES);
  }

  public void start() throws IOException {
    host.fileSystems().cleanUp();
    for (Points.Held held : holds.held(HOLDER)) holds.release(held.volume(), held.holder());
    watcher.start();
  }

  public void stop() {
    watcher.stop();
    readers.forEach(Reader::disconnect);
    points.close();
  }

  private void checkReaders() throws IOException, InterruptedException {
    for (Reader reader : readers) reader.check(this::authorise);
    points.closeIdle();
    for (Reader reader : readers) reader.requireProgress();
  }

  public void serve(Channel channel, Message.OpenFiles open)
      throws RefusedException, IOException, InterruptedException {
    CommandRights.requireReader(channel.peer(), open, parts.config().name());
    String user = authorise(open).map(Pass::holder).orElse(channel.peer().name());
    take(readerSlots, "requests for files", READERS_MAX);
    Reader reader = new Reader(channel, open, time);
    try {
      admit(reader);
      if (open.wanted() == Message.OpenFiles.Wanted.LIST) onOwnThread(() -> list(reader, open));
      else download(reader, open, user, channel.peer().name());
    } finally {
      readers.remove(reader);
      readerSlots.release();
    }
  }

  private Optional<Pass> authorise(Message.OpenFiles open)
      throws RefusedException, IOException, InterruptedException {
    if (open.pass().isEmpty()) return Optional.empty();
    Pass pass = parts.grants().checkPass(open.pass().get());
    pass.require(
        Pass.Right.FILES, open.volume(), parts.servers().catalog().revocations(), time.now());
    return Optional.of(pass);
  }

  private synchronized void admit(Reader reader) throws RefusedException {
    reader.requireRoom(readers);
    readers.add(reader);
  }

  private static void take(Semaphore slots, String what, int limit) throws RefusedException {
    if (!slots.tryAcquire()) throw busy(what, limit);
  }

  static RefusedException busy(String what, int limit) {
    return new RefusedException(
        Refusal.of(RefusalCode.BUSY, "too many %s are in progress".formatted(what))
            .found("%d, the limit".formatted(limit))
            .next("try again when a download has finished"));
  }

  /**
   * A read from a file system blocks in the kernel until this process has served the export. On a
   * virtual thread, it could occupy the carrier that the export needs.
   */
  private Optional<String> onOwnThread(Callable<Optional<String>> work)
      throws RefusedException, IOException, InterruptedException {
    FutureTask<Optional<String>> task = new FutureTask<>(work);
    time.forkPlatform("read files", task);
    try {
      return task.get();
    } catch (ExecutionException e) {
      if (e.getCause() instanceof RefusedException refused) throw refused;
      if (e.getCause() instanceof ChannelClosedException closed) throw closed;
      if (e.getCause() instanceof IOException failed)
        throw new RefusedException(
            Refusal.of(RefusalCode.OTHER, "the files cannot be read")
                .found(String.valueOf(failed.getMessage()))
                .next(
                    "try another point, or use the file system's own tools: backstay export open"));
      throw new IllegalStateException("reading files: " + e.getCause(), e.getCause());
    }
  }

  private Optional<String> list(Reader reader, Message.OpenFiles open)
      throws RefusedException, IOException, InterruptedException {
    try (OpenPoints.Shared point = points.use(open.volume(), open.gid())) {
      reader.whenStalled(point::discard);
      FileSystems.Disk disk = point.disk();
      if (open.path().isEmpty() && open.partition().isEmpty() && disk.readable().size() != 1) {
        reader.send(
            new Message.FilesFound(
                disk.partitions(), Optional.empty(), FileEntry.directory(""), false));
        return reader.end(Optional.empty());
      }
      int limit =
          Math.clamp(
              open.limit(), 1, open.pass().isPresent() ? ENTRIES_WITH_PASS_MAX : ENTRIES_MAX);
      FileSystems.Found found = find(reader, disk, open, limit);
      List<FileEntry> all = found.entries();
      int count = (int) Math.min(all.size(), open.limit());
      for (int from = 0; from < count; from += LISTED_AT_ONCE)
        reader.send(
            new Message.FilesListed(all.subList(from, Math.min(count, from + LISTED_AT_ONCE))));
      return reader.end(
          Optional.of("the directory has more entries")
              .filter(_ -> found.hasMore() || count < all.size()));
    }
  }

  private static FileSystems.Found find(
      Reader reader, FileSystems.Disk disk, Message.OpenFiles open, int entriesMax)
      throws RefusedException, IOException, InterruptedException {
    FileSystems.Found found = disk.find(open.path(), open.partition().orElse(null), entriesMax);
    reader.send(
        new Message.FilesFound(
            disk.partitions(),
            Optional.of(found.partition().name()),
            found.entry(),
            disk.wasRepaired(found.partition())));
    return found;
  }

  /** The server's log has the start of a download, and the log of commands its outcome. */
  private void download(Reader reader, Message.OpenFiles open, String user, String from)
      throws RefusedException, IOException, InterruptedException {
    boolean isImage = reader.isImage();
    String command =
        "download %s --gid %d%s%s"
            .formatted(
                open.volume(),
                open.gid(),
                open.partition().map(" --partition %s"::formatted).orElse(""),
                isImage ? "" : " /" + open.path());
    LOG.info("{} at {}: {}", user, from, command);
    Instant began = time.now();
    int exit = RefusalCode.OTHER.exitCode();
    try {
      Optional<String> problem =
          isImage ? sendImage(reader, open) : onOwnThread(() -> copy(reader, open));
      exit = problem.isEmpty() ? 0 : RefusalCode.PARTIAL_FAILURE.exitCode();
    } catch (RefusedException e) {
      exit = e.refusal().code().exitCode();
      throw e;
    } finally {
      record(new GivenCommand(began, user, from, command, exit));
    }
  }

  private void record(GivenCommand download) {
    try {
      host.log().add(download);
    } catch (IOException e) {
      LOG.warn("could not record {}: {}", download, e.getMessage());
    }
  }

  private Optional<String> copy(Reader reader, Message.OpenFiles open)
      throws RefusedException, IOException, InterruptedException {
    try (OpenPoints.Shared point = points.use(open.volume(), open.gid())) {
      reader.whenStalled(point::discard);
      FileSystems.Found found = find(reader, point.disk(), open, 1);
      return reader.end(point.disk().copy(found.partition(), found.path(), reader));
    }
  }

  private Optional<String> sendImage(Reader reader, Message.OpenFiles open)
      throws RefusedException, IOException, InterruptedException {
    String holder = HOLDER + Long.toHexString(time.random().nextLong());
    take(imageSlots, "downloads of whole points", IMAGES_MAX);
    try (Closeable _ = imageSlots::release;
        Closeable _ = () -> holds.release(open.volume(), holder)) {
      holds.hold(open.volume(), open.gid(), holder);
      try (PointImage image = images.open(open.volume(), open.gid());
          Prefetch ranges = new Prefetch(time, buffers, image, 0)) {
        reader.sendImage(image.sizeBytes(), ranges);
      }
    } catch (DamagedDataException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.CORRUPT, "the image of gid %d is damaged".formatted(open.gid()))
              .found(e.getMessage())
              .next(
                  "choose another point or archive; to repair this one: backstay doctor "
                      + open.volume()));
    }
    return reader.end(Optional.empty());
  }

  private OpenPoints.Opened mount(String volume, long gid)
      throws RefusedException, IOException, InterruptedException {
    ExportFacts export = exports.openTemporary(volume, gid);
    try {
      return new Mounted(exports, export, host.fileSystems().open(export.nbdUri().orElseThrow()));
    } catch (RefusedException | IOException | InterruptedException | RuntimeException e) {
      exports.close(new Command.CloseExport(volume, export.name()));
      throw e;
    }
  }

  private record Mounted(OpenExports exports, ExportFacts export, FileSystems.Disk disk)
      implements OpenPoints.Opened {
    @Override
    public boolean isServed() {
      return exports.isServed(export.name());
    }

    @Override
    public void close() throws IOException {
      try (Closeable _ = this::closeExport) {
        disk.close();
      }
    }

    private void closeExport() throws IOException {
      try {
        exports.close(new Command.CloseExport(export.volume(), export.name()));
      } catch (RefusedException e) {
        throw new IOException("close the export " + export.name(), e);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
