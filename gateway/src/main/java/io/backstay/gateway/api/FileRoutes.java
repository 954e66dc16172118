package io.backstay.gateway.api;

import io.backstay.client.file.FileClient;
import io.backstay.client.point.FoundPoint;
import io.backstay.files.FileEntry;
import io.backstay.files.GuestPaths;
import io.backstay.gateway.http.Call;
import io.backstay.gateway.http.Route;
import io.backstay.gateway.http.Route.Access;
import io.backstay.model.RefusedException;
import io.backstay.workflow.core.WhichPoint;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The content of points. The archive reads it and checks the pass; a gateway only forwards (rules
 * W12, W13).
 */
final class FileRoutes {
  /** A page cannot usefully show more. */
  private static final int ENTRIES_MAX = 2000;

  static final List<Route> ALL =
      List.of(
          inPoint(
                  Route.get(
                      "/volumes/{volume}/files",
                      Access.FILES,
                      "The entries of a directory in a point",
                      "api-files",
                      FileRoutes::list))
              .optional("path", "a directory or file; default: the root directory"),
          inPoint(
                  Route.get(
                      "/volumes/{volume}/versions",
                      Access.FILES,
                      "A file in a few earlier points, newest first",
                      "api-versions",
                      FileRoutes::versions))
              .required("path", "a file or directory"),
          inPoint(
                  Route.of(
                      "POST",
                      "/volumes/{volume}/download",
                      Access.FILES,
                      "A file, a directory as a ZIP file, or the whole point as a raw image",
                      Route.DOWNLOAD,
                      FileRoutes::download))
              .optional("path", "a file or directory; default: the whole point"));

  private FileRoutes() {}

  private static Route inPoint(Route route) {
    return route
        .optional("gid", "the point; default: the newest")
        .optional("archive", "default: the archive that a restore would use")
        .optional(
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
  record Listed(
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
  record Earlier(long gid, Instant time, Optional<Entry> entry, Optional<String> problem) {}

  private static void list(Call call) throws RefusedException, IOException, InterruptedException {
    String path = "/" + GuestPaths.normal(call.text("path").orElse("/"));
    FoundPoint point = point(call);
    FileClient.Listing found = files(call).list(point, partition(call), path, ENTRIES_MAX);
    call.json(
        new Listed(
            point.gid(),
            point.archive(),
            point.chosen().point().time(),
            found.partitions().stream()
                .map(one -> new PartitionRow(one.name(), one.sizeBytes(), one.type(), one.label()))
                .toList(),
            found.partition(),
            path,
            found.entries().stream().map(Entry::of).toList(),
            found.more()));
  }

  private static void versions(Call call)
      throws RefusedException, IOException, InterruptedException {
    call.json(
        files(call).versions(point(call), partition(call), call.text("path").orElseThrow()).stream()
            .map(one ->
                new Earlier(one.gid(), one.time(), one.entry().map(Entry::of), one.problem()))
            .toList());
  }

  private static void download(Call call)
      throws RefusedException, IOException, InterruptedException {
    Optional<String> path = call.text("path").filter(text -> !text.isEmpty());
    if (path.isPresent())
      files(call).download(point(call), partition(call), path.get(), call::download);
    else files(call).download(point(call), call::download);
  }

  private static FileClient files(Call call) {
    return call.client().files().with(call.holder().signed());
  }

  private static FoundPoint point(Call call)
      throws RefusedException, IOException, InterruptedException {
    WhichPoint which = new WhichPoint(call.number("gid").orElse(null), null, null, null);
    return call.client().points().find(call.volume(), which, call.text("archive").orElse(null));
  }

  private static Optional<String> partition(Call call) {
    return call.text("partition").filter(name -> !name.isEmpty());
  }
}
