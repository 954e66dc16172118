package io.backstay.gateway.api;

import io.backstay.client.file.FileClient;
import io.backstay.client.point.LocatedPoint;
import io.backstay.files.FileEntry;
import io.backstay.files.GuestPaths;
import io.backstay.gateway.http.ApiCall;
import io.backstay.gateway.http.Route;
import io.backstay.gateway.http.Route.RequiredAccess;
import io.backstay.model.BackstayException;
import io.backstay.workflow.core.PointSelector;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** The content of points. The archive reads it and checks the token; a gateway only forwards. */
final class PointFileRoutes {
  /** A page cannot usefully show more. */
  private static final int ENTRIES_MAX = 2000;

  static final List<Route> ALL =
      List.of(
          pointRoute(
                  Route.httpGet(
                      "/volumes/{volume}/files",
                      RequiredAccess.FILES,
                      "The entries of a directory in a point",
                      "api-files",
                      PointFileRoutes::list))
              .withOptionalParameter("path", "a directory or file; default: the root directory"),
          pointRoute(
                  Route.httpGet(
                      "/volumes/{volume}/versions",
                      RequiredAccess.FILES,
                      "A file in a few earlier points, newest first",
                      "api-versions",
                      PointFileRoutes::versions))
              .withRequiredParameter("path", "a file or directory"),
          pointRoute(
                  Route.of(
                      "POST",
                      "/volumes/{volume}/download",
                      RequiredAccess.FILES,
                      "A file, a directory as a ZIP file, or the whole point as a raw image",
                      Route.DOWNLOAD,
                      PointFileRoutes::download))
              .withOptionalParameter("path", "a file or directory; default: the whole point"));

  private PointFileRoutes() {}

  private static Route pointRoute(Route route) {
    return route
        .withOptionalParameter("gid", "the point; default: the newest")
        .withOptionalParameter("archive", "default: the archive that a restore would use")
        .withOptionalParameter(
            "partition",
            "a name from the list of partitions; default: the one that contains the path");
  }

  /**
   * A directory in a point, or a single file.
   *
   * @param partition the partition that contains the path; null if one must be chosen first
   * @param entries directories first, then by name
   * @param more whether the directory has more entries than these
   */
  record Listing(
      long gid,
      String archive,
      Instant time,
      List<PartitionRow> partitions,
      Optional<String> partition,
      String path,
      List<Entry> entries,
      boolean more) {}

  /**
   * A partition, a logical volume or a Btrfs subvolume.
   *
   * @param name such as 2, vg/root or 2:@home; 0 if the disk has no partitions
   * @param type such as ext4 or ntfs
   */
  record PartitionRow(String name, long sizeBytes, Optional<String> type, Optional<String> label) {}

  /**
   * A file, directory or symbolic link.
   *
   * @param name a byte that is not UTF-8 appears as U+EF00 plus its value
   * @param target the target of a symbolic link
   */
  record Entry(
      String name,
      FileEntry.Kind kind,
      long sizeBytes,
      Optional<Instant> modified,
      Optional<String> target) {
    static Entry of(FileEntry entry) {
      return new Entry(
          entry.name(), entry.kind(), entry.sizeBytes(), entry.modified(), entry.link());
    }
  }

  /**
   * A path in an earlier point.
   *
   * @param entry null if the point does not have the path, or cannot be read
   * @param problem why the point cannot be read
   */
  record FileVersion(long gid, Instant time, Optional<Entry> entry, Optional<String> problem) {}

  private static void list(ApiCall call)
      throws BackstayException, IOException, InterruptedException {
    String path = "/" + GuestPaths.normalize(call.textParameter("path").orElse("/"));
    LocatedPoint point = point(call);
    FileClient.Listing found = files(call).list(point, partition(call), path, ENTRIES_MAX);
    call.sendJson(
        new Listing(
            point.gid(),
            point.archive(),
            point.chosen().point().time(),
            found.partitions().stream()
                .map(partition ->
                    new PartitionRow(
                        partition.name(),
                        partition.sizeBytes(),
                        partition.type(),
                        partition.label()))
                .toList(),
            found.partition(),
            path,
            found.entries().stream().map(Entry::of).toList(),
            found.more()));
  }

  private static void versions(ApiCall call)
      throws BackstayException, IOException, InterruptedException {
    call.sendJson(
        files(call)
            .listVersions(point(call), partition(call), call.textParameter("path").orElseThrow())
            .stream()
            .map(version ->
                new FileVersion(
                    version.gid(),
                    version.time(),
                    version.entry().map(Entry::of),
                    version.problem()))
            .toList());
  }

  private static void download(ApiCall call)
      throws BackstayException, IOException, InterruptedException {
    Optional<String> path = call.textParameter("path").filter(text -> !text.isEmpty());
    if (path.isPresent())
      files(call).download(point(call), partition(call), path.get(), call::openDownload);
    else files(call).download(point(call), call::openDownload);
  }

  private static FileClient files(ApiCall call) {
    return call.groupClient().files().withToken(call.verifiedToken().signed());
  }

  private static LocatedPoint point(ApiCall call)
      throws BackstayException, IOException, InterruptedException {
    PointSelector selector =
        new PointSelector(call.longParameter("gid").orElse(null), null, null, null);
    return call.groupClient()
        .points()
        .resolve(call.volume(), selector, call.textParameter("archive").orElse(null));
  }

  private static Optional<String> partition(ApiCall call) {
    return call.textParameter("partition").filter(name -> !name.isEmpty());
  }
}
