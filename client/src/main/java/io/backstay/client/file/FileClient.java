package io.backstay.client.file;

import io.backstay.client.connection.ClientConnection;
import io.backstay.client.point.LocatedPoint;
import io.backstay.client.point.PointBrowser;
import io.backstay.files.DirectoryListing;
import io.backstay.files.FileEntry;
import io.backstay.files.GuestPaths;
import io.backstay.files.Partition;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Point;
import io.backstay.model.SignedContent;
import io.backstay.policy.PointFinder;
import io.backstay.wire.Message;
import io.backstay.wire.Message.OpenFiles.Mode;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.LongConsumer;

/**
 * The content of restore points. The archive reads the file systems, so this works on any host.
 * Paths are in the guest's notation; see {@link GuestPaths#normalize}. If no partition is given,
 * all are searched.
 */
public final class FileClient {
  /** The maximum number of points that {@link #listVersions} opens. */
  public static final int VERSIONS_MAX = 6;

  /** Points can be seconds apart, so the nearest ones alone would rarely show a difference. */
  private static final List<Duration> VERSION_AGES =
      List.of(Duration.ofHours(1), Duration.ofDays(1), Duration.ofDays(7), Duration.ofDays(30));

  private final ServerRpc servers;
  private final Optional<SignedContent> token;

  public FileClient(ClientConnection connection) {
    this(connection.serverRpc(), Optional.empty());
  }

  private FileClient(ServerRpc servers, Optional<SignedContent> token) {
    this.servers = servers;
    this.token = token;
  }

  /** Acts for the holder of a token, as a gateway must. */
  public FileClient withToken(SignedContent signed) {
    return new FileClient(servers, Optional.of(signed));
  }

  /**
   * @param partition the one that contains the path; empty if the caller must first choose one
   * @param entry what is at the path
   * @param entries the directory's entries, or the file itself
   * @param more whether entries were left out
   */
  public record Listing(
      List<Partition> partitions,
      Optional<String> partition,
      FileEntry entry,
      List<FileEntry> entries,
      boolean more) {}

  /** Lists the first {@code most} entries of a directory: directories first, then by name. */
  public Listing list(LocatedPoint point, Optional<String> partition, String path, int most)
      throws BackstayException, IOException, InterruptedException {
    return list(point, point.gid(), partition, path, most);
  }

  private Listing list(
      LocatedPoint point, long gid, Optional<String> partition, String path, int most)
      throws BackstayException, IOException, InterruptedException {
    var request =
        new Message.OpenFiles(
            point.volume(), gid, token, Mode.LIST, partition, GuestPaths.normalize(path), most);
    try (FileStreamReader streamReader = FileStreamReader.open(servers, point.archive(), request)) {
      Message.FilesFound found = streamReader.header();
      DirectoryListing entries = new DirectoryListing(Math.max(1, most));
      boolean more = streamReader.readListing(entries, most);
      return new Listing(
          found.partitions(), found.partition(), found.entry(), entries.entries(), more);
    }
  }

  /**
   * @param entry empty if the point does not have the path, or cannot be read
   * @param problem why the point cannot be read
   */
  public record FileVersion(
      long gid, Instant time, Optional<FileEntry> entry, Optional<String> problem) {}

  /** What is at the path in a few earlier points, newest first. */
  public List<FileVersion> listVersions(LocatedPoint point, Optional<String> partition, String path)
      throws BackstayException, IOException, InterruptedException {
    List<FileVersion> versions = new ArrayList<>();
    for (Point earlier : earlierPoints(point)) {
      Optional<FileEntry> entry = Optional.empty();
      Optional<String> problem = Optional.empty();
      try {
        entry = Optional.of(list(point, earlier.gid(), partition, path, 0).entry());
      } catch (BackstayException e) {
        if (e.error().code() == ErrorCode.NOT_AUTHORISED) throw e;
        if (e.error().code() != ErrorCode.NOT_FOUND) problem = Optional.of(e.error().message());
      }
      versions.add(new FileVersion(earlier.gid(), earlier.time(), entry, problem));
    }
    return versions;
  }

  private Collection<Point> earlierPoints(LocatedPoint point)
      throws BackstayException, IOException, InterruptedException {
    if (point.gid() == 0) return List.of();
    NavigableMap<Long, Point> chosen = new TreeMap<>();
    PointBrowser points = new PointBrowser(servers, point.archive(), point.volume());
    for (Duration age : VERSION_AGES) {
      try {
        Instant then = point.chosen().point().time().minus(age);
        Point found =
            points
                .resolvePoint(new PointFinder.Query.ByTime(then, Duration.ofDays(36_500)))
                .point();
        if (found.gid() < point.gid()) chosen.put(found.gid(), found);
      } catch (BackstayException e) {
        // The volume has no point for that time.
      }
    }
    for (Point near : points.listBefore(point.gid(), VERSIONS_MAX).reversed())
      if (chosen.size() < VERSIONS_MAX) chosen.put(near.gid(), near);
    return chosen.descendingMap().values();
  }

  /**
   * @param repaired whether the file system could only be read after a repair
   */
  public record ExtractResult(
      String partition, boolean repaired, FileExtractor.CopyResult copied) {}

  /** Copies a file or directory into a directory of this host. Nothing is overwritten. */
  public ExtractResult extract(
      LocatedPoint point, Optional<String> partition, String path, Path directory)
      throws BackstayException, IOException, InterruptedException {
    try (FileStreamReader streamReader = open(point, Mode.COPY, partition, path, 0)) {
      Message.FilesFound found = streamReader.header();
      try (FileExtractor extraction = FileExtractor.create(directory, name(point, path))) {
        return new ExtractResult(
            found.partition().orElse(Partition.WHOLE_DISK),
            found.repaired(),
            extraction.finish(streamReader.copyTo(extraction)));
      }
    }
  }

  /** Streams a file, or a directory as a ZIP file. Fails if anything cannot be read. */
  public void download(
      LocatedPoint point, Optional<String> partition, String path, DownloadTarget to)
      throws BackstayException, IOException, InterruptedException {
    try (FileStreamReader streamReader = open(point, Mode.COPY, partition, path, 0)) {
      Message.FilesFound found = streamReader.header();
      // A repair drops files and replaces lost blocks with zeroes, and a download cannot warn.
      if (found.repaired())
        throw ErrorCode.CORRUPT
            .exception("the file system is damaged; 'backstay file get' copies what is left")
            .found("it could only be read after a repair, which may have dropped or changed files")
            .next("choose another point, or use: backstay file get");
      FileEntry entry = found.entry();
      switch (entry.kind()) {
        case FILE -> stream(streamReader, new KnownSizeDownloadSink(to, name(point, path)));
        case DIRECTORY -> {
          try (ZipSink folder = new ZipSink(to, name(point, path))) {
            stream(streamReader, folder);
          }
        }
        case LINK ->
            throw ErrorCode.BAD_INPUT
                .exception("a symbolic link cannot be downloaded")
                .found("it points to " + entry.link().orElse("an unknown path"))
                .next("download its target");
      }
    }
  }

  /** Streams the whole point as a raw image. */
  public void download(LocatedPoint point, DownloadTarget to)
      throws BackstayException, IOException, InterruptedException {
    try (FileStreamReader streamReader = open(point, Mode.IMAGE, Optional.empty(), "", 0)) {
      stream(
          streamReader,
          new KnownSizeDownloadSink(to, "%s-%d.img".formatted(point.volume(), point.gid())));
    }
  }

  /**
   * Writes the whole point to a file of this host.
   *
   * @param bytesPerSecondMax 0 for no limit
   * @param progress receives the position that has been reached
   * @return the number of bytes received, which excludes ranges of zeroes
   */
  public long restoreImage(
      LocatedPoint point, ImageFileWriter to, long bytesPerSecondMax, LongConsumer progress)
      throws BackstayException, IOException, InterruptedException {
    try (FileStreamReader streamReader =
        open(point, Mode.IMAGE, Optional.empty(), "", bytesPerSecondMax)) {
      return to.receive(streamReader, point.chosen().point().sizeBytes(), progress);
    }
  }

  private static void stream(FileStreamReader streamReader, StreamSink sink)
      throws BackstayException, IOException, InterruptedException {
    Optional<String> problem = streamReader.copyTo(sink);
    if (problem.isPresent()) throw StreamSink.incompleteError(problem.get());
    sink.finish();
  }

  private FileStreamReader open(
      LocatedPoint point, Mode mode, Optional<String> partition, String path, long limit)
      throws BackstayException, IOException, InterruptedException {
    return FileStreamReader.open(
        servers,
        point.archive(),
        new Message.OpenFiles(
            point.volume(),
            point.gid(),
            token,
            mode,
            partition,
            GuestPaths.normalize(path),
            limit));
  }

  /** Taken from the request, so that an archive cannot choose the name. */
  private static String name(LocatedPoint point, String path) {
    String normal = GuestPaths.normalize(path);
    return normal.isEmpty() ? point.volume() : normal.substring(normal.lastIndexOf('/') + 1);
  }
}
