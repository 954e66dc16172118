package io.backstay.client.file;

import io.backstay.client.connection.Connection;
import io.backstay.client.point.ArchivePoints;
import io.backstay.client.point.FoundPoint;
import io.backstay.files.DirectoryListing;
import io.backstay.files.FileEntry;
import io.backstay.files.GuestPaths;
import io.backstay.files.Partition;
import io.backstay.model.Point;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.policy.PointChoice;
import io.backstay.wire.Message;
import io.backstay.wire.Message.OpenFiles.Wanted;
import io.backstay.wire.Servers;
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
 * The content of restore points. The archive reads the file systems, so this works on any host
 * (rule W12). Paths are in the guest's notation; see {@link GuestPaths#normal}. If no partition is
 * given, all are searched.
 */
public final class FileClient {
  /** The maximum number of points that {@link #versions} opens. */
  public static final int VERSIONS_MAX = 6;

  /** Points can be seconds apart, so the nearest ones alone would rarely show a difference. */
  private static final List<Duration> VERSION_AGES =
      List.of(Duration.ofHours(1), Duration.ofDays(1), Duration.ofDays(7), Duration.ofDays(30));

  private final Servers servers;
  private final Optional<Signed> pass;

  public FileClient(Connection connection) {
    this(connection.servers(), Optional.empty());
  }

  private FileClient(Servers servers, Optional<Signed> pass) {
    this.servers = servers;
    this.pass = pass;
  }

  /** Acts for the holder of a pass, as a gateway must. */
  public FileClient with(Signed signed) {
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
  public Listing list(FoundPoint point, Optional<String> partition, String path, int most)
      throws RefusedException, IOException, InterruptedException {
    return list(point, point.gid(), partition, path, most);
  }

  private Listing list(
      FoundPoint point, long gid, Optional<String> partition, String path, int most)
      throws RefusedException, IOException, InterruptedException {
    var request =
        new Message.OpenFiles(
            point.volume(), gid, pass, Wanted.LIST, partition, GuestPaths.normal(path), most);
    try (Incoming incoming = Incoming.open(servers, point.archive(), request)) {
      Message.FilesFound found = incoming.found();
      DirectoryListing entries = new DirectoryListing(Math.max(1, most));
      boolean more = incoming.list(entries, most);
      return new Listing(
          found.partitions(), found.partition(), found.entry(), entries.entries(), more);
    }
  }

  /**
   * @param entry empty if the point does not have the path, or cannot be read
   * @param problem why the point cannot be read
   */
  public record Version(
      long gid, Instant time, Optional<FileEntry> entry, Optional<String> problem) {}

  /** What is at the path in a few earlier points, newest first. */
  public List<Version> versions(FoundPoint point, Optional<String> partition, String path)
      throws RefusedException, IOException, InterruptedException {
    List<Version> versions = new ArrayList<>();
    for (Point earlier : earlier(point)) {
      Optional<FileEntry> entry = Optional.empty();
      Optional<String> problem = Optional.empty();
      try {
        entry = Optional.of(list(point, earlier.gid(), partition, path, 0).entry());
      } catch (RefusedException e) {
        if (e.refusal().code() == RefusalCode.NOT_AUTHORISED) throw e;
        if (e.refusal().code() != RefusalCode.NOT_FOUND)
          problem = Optional.of(e.refusal().message());
      }
      versions.add(new Version(earlier.gid(), earlier.time(), entry, problem));
    }
    return versions;
  }

  private Collection<Point> earlier(FoundPoint point)
      throws RefusedException, IOException, InterruptedException {
    if (point.gid() == 0) return List.of();
    NavigableMap<Long, Point> chosen = new TreeMap<>();
    ArchivePoints points = new ArchivePoints(servers, point.archive(), point.volume());
    for (Duration age : VERSION_AGES) {
      try {
        Instant then = point.chosen().point().time().minus(age);
        Point found =
            points.choose(new PointChoice.Wanted.At(then, Duration.ofDays(36_500))).point();
        if (found.gid() < point.gid()) chosen.put(found.gid(), found);
      } catch (RefusedException e) {
        // The volume has no point for that time.
      }
    }
    for (Point near : points.before(point.gid(), VERSIONS_MAX).reversed())
      if (chosen.size() < VERSIONS_MAX) chosen.put(near.gid(), near);
    return chosen.descendingMap().values();
  }

  /**
   * @param repaired whether the file system could only be read after a repair
   */
  public record Got(String partition, boolean repaired, Extraction.Copied copied) {}

  /** Copies a file or directory into a directory of this host. Nothing is overwritten. */
  public Got get(FoundPoint point, Optional<String> partition, String path, Path directory)
      throws RefusedException, IOException, InterruptedException {
    try (Incoming incoming = open(point, Wanted.COPY, partition, path, 0)) {
      Message.FilesFound found = incoming.found();
      try (Extraction extraction = Extraction.to(directory, name(point, path))) {
        return new Got(
            found.partition().orElse(Partition.WHOLE_DISK),
            found.repaired(),
            extraction.finish(incoming.copy(extraction)));
      }
    }
  }

  /** Streams a file, or a directory as a ZIP file. Fails if anything cannot be read. */
  public void download(FoundPoint point, Optional<String> partition, String path, Download to)
      throws RefusedException, IOException, InterruptedException {
    try (Incoming incoming = open(point, Wanted.COPY, partition, path, 0)) {
      Message.FilesFound found = incoming.found();
      // A repair drops files and replaces lost blocks with zeroes, and a download cannot warn.
      if (found.repaired())
        throw new RefusedException(
            Refusal.of(
                    RefusalCode.CORRUPT,
                    "the file system is damaged; 'backstay file get' copies what is left")
                .found(
                    "it could only be read after a repair, which may have dropped or changed files")
                .next("choose another point, or use: backstay file get"));
      FileEntry entry = found.entry();
      switch (entry.kind()) {
        case FILE -> stream(incoming, new SingleFile(to, name(point, path)));
        case DIRECTORY -> {
          try (PackedFolder folder = new PackedFolder(to, name(point, path))) {
            stream(incoming, folder);
          }
        }
        case LINK ->
            throw new RefusedException(
                Refusal.of(RefusalCode.BAD_INPUT, "a symbolic link cannot be downloaded")
                    .found("it points to " + entry.link().orElse("an unknown path"))
                    .next("download its target"));
      }
    }
  }

  /** Streams the whole point as a raw image. */
  public void download(FoundPoint point, Download to)
      throws RefusedException, IOException, InterruptedException {
    try (Incoming incoming = open(point, Wanted.IMAGE, Optional.empty(), "", 0)) {
      stream(incoming, new SingleFile(to, "%s-%d.img".formatted(point.volume(), point.gid())));
    }
  }

  /**
   * Writes the whole point to a file of this host.
   *
   * @param bytesPerSecondMax 0 for no limit
   * @param progress receives the position that has been reached
   * @return the number of bytes received, which excludes ranges of zeroes
   */
  public long restore(FoundPoint point, ImageFile to, long bytesPerSecondMax, LongConsumer progress)
      throws RefusedException, IOException, InterruptedException {
    try (Incoming incoming = open(point, Wanted.IMAGE, Optional.empty(), "", bytesPerSecondMax)) {
      return to.receive(incoming, point.chosen().point().sizeBytes(), progress);
    }
  }

  private static void stream(Incoming incoming, StreamSink sink)
      throws RefusedException, IOException, InterruptedException {
    Optional<String> problem = incoming.copy(sink);
    if (problem.isPresent()) throw StreamSink.incomplete(problem.get());
    sink.finish();
  }

  private Incoming open(
      FoundPoint point, Wanted wanted, Optional<String> partition, String path, long limit)
      throws RefusedException, IOException, InterruptedException {
    return Incoming.open(
        servers,
        point.archive(),
        new Message.OpenFiles(
            point.volume(), point.gid(), pass, wanted, partition, GuestPaths.normal(path), limit));
  }

  /** Taken from the request, so that an archive cannot choose the name. */
  private static String name(FoundPoint point, String path) {
    String normal = GuestPaths.normal(path);
    return normal.isEmpty() ? point.volume() : normal.substring(normal.lastIndexOf('/') + 1);
  }
}
