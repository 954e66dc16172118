package io.backstay.client.point;

import io.backstay.model.BackstayException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An outline of the restore points of all volumes in the last 48 hours.
 *
 * @param volumes for each volume, one character per half hour: '.' for no point, '|' for single
 *     points, '=' for continuous backup, 'x' for an interruption. A volume is omitted if none of
 *     its archives answered
 */
public record RecentPointCoverage(Instant from, Instant to, Map<String, String> volumes) {
  private static final Logger LOG = LoggerFactory.getLogger(RecentPointCoverage.class);
  private static final Duration SPAN = Duration.ofHours(48);
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  /** Asks all archives at once. For each volume, the primary archive's answer is preferred. */
  static RecentPointCoverage query(ServerRpc servers, Env env)
      throws IOException, InterruptedException {
    CatalogView catalog = servers.fetchCatalog();
    Instant now = env.now();
    var command = new Command.OutlinePointCoverage(now.minus(SPAN), now);
    Map<String, Map<String, String>> replies = new ConcurrentHashMap<>();
    List<Runnable> queries = new ArrayList<>();
    for (ServerRecord archive : catalog.servers(Role.ARCHIVE))
      queries.add(() -> replies.put(archive.name(), outlines(servers, archive.name(), command)));
    env.startVirtualThreads("history", queries).await(TIMEOUT);

    Map<String, String> volumes = new TreeMap<>();
    for (VolumeRecord record : catalog.volumes().values())
      Stream.concat(Stream.of(record.primary()), record.allArchives().stream())
          .map(archive -> replies.getOrDefault(archive, Map.of()).get(record.volume()))
          .filter(Objects::nonNull)
          .findFirst()
          .ifPresent(outline -> volumes.put(record.volume(), outline));
    return new RecentPointCoverage(command.from(), command.to(), volumes);
  }

  private static Map<String, String> outlines(ServerRpc servers, String archive, Command command) {
    try {
      return servers.query(archive, command, Reply.PointCoverageOutlines.class).volumes();
    } catch (IOException | BackstayException e) {
      LOG.debug("{} did not outline its points: {}", archive, e.toString());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return Map.of();
  }

  /** A copy with only the volumes whose names match. */
  public RecentPointCoverage filterVolumes(Predicate<String> names) {
    Map<String, String> matching = new TreeMap<>(volumes);
    matching.keySet().removeIf(names.negate());
    return new RecentPointCoverage(from, to, matching);
  }
}
