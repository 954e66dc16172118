package io.backstay.client.point;

import io.backstay.client.connection.BucketCalls;
import io.backstay.model.Names;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.policy.ArchiveChoice;
import io.backstay.policy.BucketChoice;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.PointChoice;
import io.backstay.policy.PointSource;
import io.backstay.wire.BucketCommand;
import io.backstay.wire.Command.ListPoints;
import io.backstay.wire.Command.ListVolumes;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.workflow.core.WhichPoint;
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
public final class ArchivePoints {
  private static final Logger LOG = LoggerFactory.getLogger(ArchivePoints.class);

  private final Servers servers;
  private final String archive;
  private final String volume;
  private final Optional<String> bucket;

  public ArchivePoints(Servers servers, String archive, String volume) {
    this(servers, archive, volume, Optional.empty());
  }

  private ArchivePoints(Servers servers, String archive, String volume, Optional<String> bucket) {
    this.bucket = bucket;
    this.servers = servers;
    this.archive = archive;
    this.volume = volume;
  }

  /**
   * @param named server name; null for the volume's primary archive
   */
  public static ArchivePoints of(Servers servers, ProtectionRecord record, String named)
      throws RefusedException, IOException, InterruptedException {
    String archive = ArchiveChoice.of(servers.catalog(), record, Optional.ofNullable(named)).name();
    return new ArchivePoints(servers, archive, record.volume());
  }

  /** Like {@link #of}, but also accepts a bucket, whose points an archive then lists. */
  static ArchivePoints ofCopy(Servers servers, ProtectionRecord record, String named)
      throws RefusedException, IOException, InterruptedException {
    if (!BucketChoice.mayBeBucket(servers.catalog(), named)) return of(servers, record, named);
    String archive =
        new BucketCalls(servers).choice(new ListVolumes(record.volume())).forListing(named, record);
    return new ArchivePoints(servers, archive, record.volume(), Optional.of(named));
  }

  /**
   * Chooses the archive as a restore does: the primary, unless it is unreachable or another archive
   * has a newer point.
   *
   * @param named server name; null to choose automatically
   */
  static PointSource source(
      Servers servers, ProtectionRecord record, String named, WhichPoint which)
      throws RefusedException, IOException, InterruptedException {
    String first = of(servers, record, named).archive();
    Map<String, List<Point>> newest = new TreeMap<>();
    if (record.copies().size() > 1)
      for (String archive : record.copies())
        try {
          newest.put(
              archive, new ArchivePoints(servers, archive, record.volume()).glance(1).points());
        } catch (IOException | RefusedException e) {
          LOG.debug("{} did not list its points: {}", archive, e.toString());
        }
    return which.isNewest() || !newest.containsKey(first)
        ? PointSource.newest(first, named != null, newest)
        : new PointSource(first, Optional.empty(), Optional.empty());
  }

  public String archive() {
    return archive;
  }

  /**
   * @throws RefusedException {@code point-not-found}
   */
  public ChosenPoint choose(PointChoice.Wanted wanted)
      throws RefusedException, IOException, InterruptedException {
    try {
      return PointChoice.find(volume, wanted, which -> page(which).points());
    } catch (RefusedException e) {
      throw bucket.map(name -> BucketChoice.explained(e, volume, name)).orElse(e);
    }
  }

  /** Passes all matching points to the visitor, page by page. Only the first page may be empty. */
  public void forEachPage(ListPoints.Only which, Consumer<List<Point>> visitor)
      throws RefusedException, IOException, InterruptedException {
    for (var ask = Optional.of(new ListPoints(volume).only(which)); ask.isPresent(); ) {
      Reply.Points page = page(ask.get());
      if (ask.get().fromGid() == 0 || !page.points().isEmpty()) visitor.accept(page.points());
      ask = ask.get().next(page);
    }
  }

  /** Returns up to {@code most} of the newest matching points. */
  public List<Point> newest(int most, ListPoints.Only which)
      throws RefusedException, IOException, InterruptedException {
    List<Point> newestFirst = new ArrayList<>();
    for (long upTo = Long.MAX_VALUE; newestFirst.size() < most; ) {
      int wanted = Math.min(most - newestFirst.size(), ListPoints.POINTS_MAX);
      Reply.Points page = page(new ListPoints(volume, 0, wanted).upTo(upTo).only(which));
      newestFirst.addAll(page.points().reversed());
      if (!page.more()) break;
      upTo = page.points().getFirst().gid() - 1;
    }
    return newestFirst.reversed();
  }

  /** The points just before a gid; at most {@link ListPoints#POINTS_MAX}. */
  public List<Point> before(long gid, int most)
      throws RefusedException, IOException, InterruptedException {
    return gid <= 0 ? List.of() : page(new ListPoints(volume, 0, most).upTo(gid - 1)).points();
  }

  /** The points just after a gid; at most {@link ListPoints#POINTS_MAX}. */
  public List<Point> after(long gid, int most)
      throws RefusedException, IOException, InterruptedException {
    if (gid > Long.MAX_VALUE - most) return List.of();
    ListPoints later = new ListPoints(volume, Math.max(0, gid + 1), 0);
    // Gids are usually consecutive, in which case a whole page is not needed.
    List<Point> near = page(later.upTo(later.fromGid() + most - 1)).points();
    return near.size() == most ? near : page(later).points().stream().limit(most).toList();
  }

  /**
   * @param count total number of points
   */
  public record Newest(List<Point> points, Optional<Integer> count) {}

  /** Fetches the newest points and the total count in one request. */
  public Newest glance(int most) throws RefusedException, IOException, InterruptedException {
    Reply.Points page = page(new ListPoints(volume, 0L, most));
    return new Newest(page.points(), page.count());
  }

  /** Whether the archive has no point of the volume, or does not know the volume at all. */
  public boolean isEmpty() throws RefusedException, IOException, InterruptedException {
    return servers
        .ask(archive, new ListVolumes(volume), Reply.Volumes.class)
        .find(volume)
        .flatMap(Reply.VolumeFacts::newest)
        .isEmpty();
  }

  /** Names of the copies of this volume that the archive has quarantined (rule J4). */
  public List<String> setAsideNames() throws RefusedException, IOException, InterruptedException {
    if (bucket.isPresent()) return List.of();
    return servers.ask(archive, new ListVolumes(), Reply.Volumes.class).volumes().stream()
        .filter(facts -> facts.newest().isPresent())
        .map(Reply.VolumeFacts::volume)
        .filter(name -> Names.isSetAside(name) && Names.volumeOf(name).equals(volume))
        .toList();
  }

  private Reply.Points page(ListPoints which)
      throws RefusedException, IOException, InterruptedException {
    if (bucket.isEmpty()) return servers.ask(archive, which, Reply.Points.class);
    return new BucketCalls(servers)
        .ask(archive, new BucketCommand.ListBucketPoints(bucket.get(), which), Reply.Points.class);
  }
}
