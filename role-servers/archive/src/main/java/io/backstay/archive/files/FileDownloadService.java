package io.backstay.archive.files;

import io.backstay.archive.export.PointExportRegistry;
import io.backstay.archive.export.PointProvider;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.points.DiffStoreRegistry.StillOpeningException;
import io.backstay.files.FileEntry;
import io.backstay.model.AccessToken;
import io.backstay.model.AuditEntry;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.BufferPool;
import io.backstay.platform.DamagedDataException;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import io.backstay.server.AuditLog;
import io.backstay.server.CommandAuthoriser;
import io.backstay.server.ServerContext;
import io.backstay.transfer.RangePrefetcher;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Command;
import io.backstay.wire.ExportInfo;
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
 * Answers {@link Message.OpenFiles}. File systems are read through a temporary export, which holds
 * the point and takes the writes of a journal replay. A whole point is read directly, under its own
 * hold. Neither survives a restart.
 */
public final class FileDownloadService {
  private static final Logger LOG = LoggerFactory.getLogger(FileDownloadService.class);

  /** Each reader has a thread, and up to two programs. */
  static final int READERS_MAX = 16;

  static final int IMAGES_MAX = 4;

  /** How often tokens are checked again, and idle points are closed. */
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(10);

  private static final int LIST_BATCH = 32;

  /** A listing is kept in memory. Operators get up to this many entries. */
  private static final int ENTRIES_MAX = 200_000;

  private static final int ENTRIES_WITH_TOKEN_MAX = 10_000;
  private static final String HOLDER = "download/";

  /**
   * What an archive needs from its host.
   *
   * @param log where downloads are recorded
   */
  public record HostServices(FileSystemProvider fileSystems, AuditLog log) {}

  /** Opens a held point. */
  public interface ImageOpener {
    PointImage open(String volume, long gid) throws BackstayException, IOException;
  }

  private final ServerContext context;
  private final Env env;
  private final HostServices host;
  private final PointExportRegistry exports;
  private final PointProvider holds;
  private final ImageOpener images;
  private final PointMountCache points;
  private final PeriodicTask watcher;
  private final Set<DownloadSession> readers = ConcurrentHashMap.newKeySet();
  private final Semaphore readerSlots = new Semaphore(READERS_MAX);
  private final Semaphore imageSlots = new Semaphore(IMAGES_MAX);

  /** Separate from the archive's pool, so that slow downloads cannot stall backups. */
  private final BufferPool buffers;

  public FileDownloadService(
      ServerContext context,
      HostServices host,
      PointExportRegistry exports,
      PointProvider holds,
      ImageOpener images) {
    this.context = context;
    this.env = context.env();
    this.host = host;
    this.exports = exports;
    this.holds = holds;
    this.images = images;
    this.points = new PointMountCache(this::mount, env);
    this.watcher =
        new PeriodicTask(env, "serve all downloads of files", CHECK_INTERVAL, this::checkReaders);
    this.buffers =
        context.newBufferPool(
            IMAGES_MAX * (RangePrefetcher.AHEAD + 4), Message.ImageChunk.RANGE_BYTES);
  }

  public void start() throws IOException {
    host.fileSystems().cleanUpAfterCrash();
    for (PointProvider.HeldPoint held : holds.listHolds(HOLDER))
      holds.releaseHold(held.volume(), held.holder());
    watcher.start();
  }

  public void stop() {
    watcher.stop();
    readers.forEach(DownloadSession::disconnect);
    points.close();
  }

  private void checkReaders() throws IOException, InterruptedException {
    for (DownloadSession downloadSession : readers)
      downloadSession.checkAccessAndStall(this::authorise);
    points.closeIdle();
    for (DownloadSession downloadSession : readers) downloadSession.requireProgress();
  }

  public void serve(Channel channel, Message.OpenFiles open)
      throws BackstayException, IOException, InterruptedException {
    CommandAuthoriser.requirePointReadAccess(channel.peer(), open, context.config().name());
    String user = authorise(open).map(AccessToken::displayName).orElse(channel.peer().name());
    acquireSlot(readerSlots, "requests for files", READERS_MAX);
    DownloadSession downloadSession = new DownloadSession(channel, open, env);
    try {
      admit(downloadSession);
      if (open.mode() == Message.OpenFiles.Mode.LIST)
        runOnOwnThread(() -> list(downloadSession, open));
      else download(downloadSession, open, user, channel.peer().name());
    } finally {
      readers.remove(downloadSession);
      readerSlots.release();
    }
  }

  private Optional<AccessToken> authorise(Message.OpenFiles open)
      throws BackstayException, IOException, InterruptedException {
    if (open.token().isEmpty()) return Optional.empty();
    AccessToken token = context.grantVerifier().verifyToken(open.token().get());
    token.requireCoversVolume(
        AccessToken.Right.FILES,
        open.volume(),
        context.servers().fetchCatalog().revocations(),
        env.now());
    return Optional.of(token);
  }

  private synchronized void admit(DownloadSession downloadSession) throws BackstayException {
    downloadSession.requireQuota(readers);
    readers.add(downloadSession);
  }

  private static void acquireSlot(Semaphore slots, String what, int limit)
      throws BackstayException {
    if (!slots.tryAcquire()) throw busyError(what, limit);
  }

  static BackstayException busyError(String what, int limit) {
    return ErrorCode.BUSY
        .exception("too many %s are in progress".formatted(what))
        .found("%d, the limit".formatted(limit))
        .next("try again when a download has finished");
  }

  /**
   * A read from a file system blocks in the kernel until this process has served the export. On a
   * virtual thread, it could occupy the carrier that the export needs.
   */
  private Optional<String> runOnOwnThread(Callable<Optional<String>> work)
      throws BackstayException, IOException, InterruptedException {
    FutureTask<Optional<String>> task = new FutureTask<>(work);
    env.startPlatformThread("read files", task);
    try {
      return task.get();
    } catch (ExecutionException e) {
      if (e.getCause() instanceof BackstayException refused) throw refused;
      if (e.getCause() instanceof ChannelClosedException closed) throw closed;
      if (e.getCause() instanceof StillOpeningException opening) throw opening.error();
      if (e.getCause() instanceof IOException failed)
        throw ErrorCode.OTHER
            .exception("the files cannot be read")
            .found(String.valueOf(failed.getMessage()))
            .next("try another point, or use the file system's own tools: backstay export open");
      throw new IllegalStateException("reading files: " + e.getCause(), e.getCause());
    }
  }

  private Optional<String> list(DownloadSession downloadSession, Message.OpenFiles open)
      throws BackstayException, IOException, InterruptedException {
    try (PointMountCache.SharedMount point = points.acquire(open.volume(), open.gid())) {
      downloadSession.onStall(point::discard);
      FileSystemProvider.GuestDisk disk = point.disk();
      if (open.path().isEmpty()
          && open.partition().isEmpty()
          && disk.readablePartitions().size() != 1) {
        downloadSession.send(
            new Message.FilesFound(
                disk.partitions(), Optional.empty(), FileEntry.forDirectory(""), false));
        return downloadSession.finish(Optional.empty());
      }
      int limit =
          Math.clamp(
              open.limit(), 1, open.token().isPresent() ? ENTRIES_WITH_TOKEN_MAX : ENTRIES_MAX);
      FileSystemProvider.LookupResult lookupResult = find(downloadSession, disk, open, limit);
      List<FileEntry> all = lookupResult.entries();
      int count = (int) Math.min(all.size(), open.limit());
      for (int from = 0; from < count; from += LIST_BATCH)
        downloadSession.send(
            new Message.FilesListed(all.subList(from, Math.min(count, from + LIST_BATCH))));
      return downloadSession.finish(
          Optional.of("the directory has more entries")
              .filter(_ -> lookupResult.hasMore() || count < all.size()));
    }
  }

  private static FileSystemProvider.LookupResult find(
      DownloadSession downloadSession,
      FileSystemProvider.GuestDisk disk,
      Message.OpenFiles open,
      int entriesMax)
      throws BackstayException, IOException, InterruptedException {
    FileSystemProvider.LookupResult lookupResult =
        disk.resolvePath(open.path(), open.partition().orElse(null), entriesMax);
    downloadSession.send(
        new Message.FilesFound(
            disk.partitions(),
            Optional.of(lookupResult.partition().name()),
            lookupResult.entry(),
            disk.wasFileSystemRepaired(lookupResult.partition())));
    return lookupResult;
  }

  /** The server's log has the start of a download, and the log of commands its outcome. */
  private void download(
      DownloadSession downloadSession, Message.OpenFiles open, String user, String from)
      throws BackstayException, IOException, InterruptedException {
    boolean isImage = downloadSession.isImage();
    String command =
        "download %s --gid %d%s%s"
            .formatted(
                open.volume(),
                open.gid(),
                open.partition().map(" --partition %s"::formatted).orElse(""),
                isImage ? "" : " /" + open.path());
    LOG.info("{} at {}: {}", user, from, command);
    Instant began = env.now();
    int exit = ErrorCode.OTHER.exitCode();
    try {
      Optional<String> problem =
          isImage
              ? sendImage(downloadSession, open)
              : runOnOwnThread(() -> copy(downloadSession, open));
      exit = problem.isEmpty() ? 0 : ErrorCode.PARTIAL_FAILURE.exitCode();
    } catch (BackstayException e) {
      exit = e.error().code().exitCode();
      throw e;
    } finally {
      audit(new AuditEntry(began, user, from, command, exit));
    }
  }

  private void audit(AuditEntry download) {
    try {
      host.log().add(download);
    } catch (IOException e) {
      LOG.warn("could not record {}: {}", download, e.getMessage());
    }
  }

  private Optional<String> copy(DownloadSession downloadSession, Message.OpenFiles open)
      throws BackstayException, IOException, InterruptedException {
    try (PointMountCache.SharedMount point = points.acquire(open.volume(), open.gid())) {
      downloadSession.onStall(point::discard);
      FileSystemProvider.LookupResult lookupResult = find(downloadSession, point.disk(), open, 1);
      return downloadSession.finish(
          point
              .disk()
              .copyFileTree(lookupResult.partition(), lookupResult.path(), downloadSession));
    }
  }

  private Optional<String> sendImage(DownloadSession downloadSession, Message.OpenFiles open)
      throws BackstayException, IOException, InterruptedException {
    String holder = HOLDER + Long.toHexString(env.random().nextLong());
    acquireSlot(imageSlots, "downloads of whole points", IMAGES_MAX);
    try (Closeable _ = imageSlots::release;
        Closeable _ = () -> holds.releaseHold(open.volume(), holder)) {
      holds.hold(open.volume(), open.gid(), holder);
      try (PointImage image = images.open(open.volume(), open.gid());
          RangePrefetcher ranges = new RangePrefetcher(env, buffers, image, 0)) {
        downloadSession.sendImage(image.sizeBytes(), ranges);
      }
    } catch (DamagedDataException e) {
      throw ErrorCode.CORRUPT
          .exception("the image of gid %d is damaged".formatted(open.gid()))
          .found(e.getMessage())
          .next(
              "choose another point or archive; to repair this one: backstay doctor "
                  + open.volume());
    }
    return downloadSession.finish(Optional.empty());
  }

  private PointMountCache.MountedPoint mount(String volume, long gid)
      throws BackstayException, IOException, InterruptedException {
    ExportInfo export = exports.openTemporary(volume, gid);
    try {
      return new ExportMount(
          exports, export, host.fileSystems().openGuestDisk(export.nbdUri().orElseThrow()));
    } catch (BackstayException | IOException | InterruptedException | RuntimeException e) {
      exports.close(new Command.CloseExport(volume, export.name()));
      throw e;
    }
  }

  private static final class ExportMount implements PointMountCache.MountedPoint {
    private final PointExportRegistry exports;
    private final ExportInfo export;
    private final FileSystemProvider.GuestDisk disk;

    ExportMount(PointExportRegistry exports, ExportInfo export, FileSystemProvider.GuestDisk disk) {
      this.exports = exports;
      this.export = export;
      this.disk = disk;
    }

    @Override
    public FileSystemProvider.GuestDisk disk() {
      return disk;
    }

    @Override
    public boolean isExportOpen() {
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
      } catch (BackstayException e) {
        throw new IOException("close the export " + export.name(), e);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
