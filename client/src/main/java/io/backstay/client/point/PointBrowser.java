package io.backstay.client.point;

import io.backstay.client.connection.BucketRpcClient;
import io.backstay.model.BackstayException;
import io.backstay.model.Names;
import io.backstay.model.Point;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.ArchiveSelector;
import io.backstay.policy.BucketArchiveSelector;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.PointFinder;
import io.backstay.policy.RestoreArchiveChoice;
import io.backstay.wire.BucketCommand;
import io.backstay.wire.Command.ListPoints;
import io.backstay.wire.Command.ListVolumes;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.workflow.core.PointSelector;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Asks an archive for the restorable points of a volume, oldest first. */
public final class PointBrowser {
  private static final Logger LOG = LoggerFactory.getLogger(PointBrowser.class);

  private final ServerRpc servers;
  private final String archive;
  private final String volume;
  private final Optional<String> bucket;

  public PointBrowser(ServerRpc servers, String archive, String volume) {
    this(servers, archive, volume, Optional.empty());
  }

  private PointBrowser(ServerRpc servers, String archive, String volume, Optional<String> bucket) {
    this.bucket = bucket;
    this.servers = servers;
    this.archive = archive;
    this.volume = volume;
  }

  /**
   * @param named server name; null for the volume's primary archive
   */
  public static PointBrowser forVolume(ServerRpc servers, VolumeRecord record, String named)
      throws BackstayException, IOException, InterruptedException {
    String archive =
        ArchiveSelector.select(servers.fetchCatalog(), record, Optional.ofNullable(named)).name();
    return new PointBrowser(servers, archive, record.volume());
  }

  /** Like {@link #forVolume}, but also accepts a bucket, whose points an archive then lists. */
  static PointBrowser ofArchiveOrBucket(ServerRpc servers, VolumeRecord record, String named)
      throws BackstayException, IOException, InterruptedException {
    if (!BucketArchiveSelector.mayBeBucket(servers.fetchCatalog(), named))
      return forVolume(servers, record, named);
    String archive =
        new BucketRpcClient(servers)
            .queryBuckets(new ListVolumes(record.volume()))
            .archiveForListing(named, record);
    return new PointBrowser(servers, archive, record.volume(), Optional.of(named));
  }

  /**
   * Chooses the archive as a restore does: the primary, unless it is unreachable or another archive
   * has a newer point.
   *
   * @param named server name; null to choose automatically
   */
  static RestoreArchiveChoice chooseArchive(
      ServerRpc servers, VolumeRecord record, String named, PointSelector which)
      throws BackstayException, IOException, InterruptedException {
    String first = forVolume(servers, record, named).archive();
    Map<String, List<Point>> newest = new TreeMap<>();
    if (record.allArchives().size() > 1)
      for (String archive : record.allArchives())
        try {
          newest.put(
              archive,
              new PointBrowser(servers, archive, record.volume()).newestWithCount(1).points());
        } catch (IOException | BackstayException e) {
          LOG.debug("{} did not list its points: {}", archive, e.toString());
        }
    return which.isNewest() || !newest.containsKey(first)
        ? RestoreArchiveChoice.newest(first, named != null, newest)
        : new RestoreArchiveChoice(first, Optional.empty(), Optional.empty());
  }

  public String archive() {
    return archive;
  }

  /**
   * @throws BackstayException {@code point-not-found}
   */
  public ChosenPoint resolvePoint(PointFinder.Query query)
      throws BackstayException, IOException, InterruptedException {
    try {
      return PointFinder.resolve(volume, query, which -> page(which).points());
    } catch (BackstayException e) {
      throw bucket
          .map(name -> BucketArchiveSelector.toBucketPointNotFound(e, volume, name))
          .orElse(e);
    }
  }

  /** Passes all matching points to the visitor, page by page. Only the first page may be empty. */
  public void forEachPage(ListPoints.PointKindFilter which, Consumer<List<Point>> visitor)
      throws BackstayException, IOException, InterruptedException {
    for (var command = Optional.of(new ListPoints(volume).withFilter(which));
        command.isPresent(); ) {
      Reply.Points page = page(command.get());
      if (command.get().fromGid() == 0 || !page.points().isEmpty()) visitor.accept(page.points());
      command = command.get().nextPageRequest(page);
    }
  }

  /** Returns up to {@code limit} of the newest matching points. */
  public List<Point> listNewest(int limit, ListPoints.PointKindFilter which)
      throws BackstayException, IOException, InterruptedException {
    List<Point> newestFirst = new ArrayList<>();
    for (long upTo = Long.MAX_VALUE; newestFirst.size() < limit; ) {
      int wanted = Math.min(limit - newestFirst.size(), ListPoints.POINTS_MAX);
      Reply.Points page = page(new ListPoints(volume, 0, wanted).upToGid(upTo).withFilter(which));
      newestFirst.addAll(page.points().reversed());
      if (!page.more()) break;
      upTo = page.points().getFirst().gid() - 1;
    }
    return newestFirst.reversed();
  }

  /** The points just before a gid; at most {@link ListPoints#POINTS_MAX}. */
  public List<Point> listBefore(long gid, int limit)
      throws BackstayException, IOException, InterruptedException {
    return gid <= 0 ? List.of() : page(new ListPoints(volume, 0, limit).upToGid(gid - 1)).points();
  }

  /** The points just after a gid; at most {@link ListPoints#POINTS_MAX}. */
  public List<Point> listAfter(long gid, int limit)
      throws BackstayException, IOException, InterruptedException {
    if (gid > Long.MAX_VALUE - limit) return List.of();
    ListPoints later = new ListPoints(volume, Math.max(0, gid + 1), 0);
    // Gids are usually consecutive, in which case a whole page is not needed.
    List<Point> near = page(later.upToGid(later.fromGid() + limit - 1)).points();
    return near.size() == limit ? near : page(later).points().stream().limit(limit).toList();
  }

  /**
   * @param count total number of points
   */
  public record NewestPoints(List<Point> points, Optional<Integer> count) {}

  /** Fetches the newest points and the total count in one request. */
  public NewestPoints newestWithCount(int limit)
      throws BackstayException, IOException, InterruptedException {
    Reply.Points page = page(new ListPoints(volume, 0L, limit));
    return new NewestPoints(page.points(), page.count());
  }

  /** Whether the archive has no point of the volume, or does not know the volume at all. */
  public boolean isEmpty() throws BackstayException, IOException, InterruptedException {
    return servers
        .query(archive, new ListVolumes(volume), Reply.Volumes.class)
        .find(volume)
        .filter(Reply.VolumeInfo::hasHistory)
        .isEmpty();
  }

  /** Names of the copies of this volume that the archive has quarantined. */
  public List<String> quarantinedCopyNames()
      throws BackstayException, IOException, InterruptedException {
    if (bucket.isPresent()) return List.of();
    return servers.query(archive, new ListVolumes(), Reply.Volumes.class).volumes().stream()
        .filter(info -> info.newestPoint().isPresent())
        .map(Reply.VolumeInfo::volume)
        .filter(
            name -> Names.isQuarantined(name) && Names.nameBeforeQuarantine(name).equals(volume))
        .toList();
  }

  private Reply.Points page(ListPoints which)
      throws BackstayException, IOException, InterruptedException {
    if (bucket.isEmpty()) return servers.query(archive, which, Reply.Points.class);
    return new BucketRpcClient(servers)
        .call(archive, new BucketCommand.ListBucketPoints(bucket.get(), which), Reply.Points.class);
  }
}
