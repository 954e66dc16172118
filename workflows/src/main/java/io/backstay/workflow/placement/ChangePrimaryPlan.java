package io.backstay.workflow.placement;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.OverdueChecker;
import io.backstay.policy.Plan;
import io.backstay.policy.PointFinder;
import io.backstay.policy.ServerResolver;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The new primary archive of a volume.
 *
 * @param record the record, updated with the new primary archive
 * @param before the previous primary archive
 * @param gapSeconds how far the new primary archive lags behind the other archives
 */
public record ChangePrimaryPlan(
    Head head, VolumeRecord record, String before, Optional<Long> gapSeconds) implements Plan {
  /**
   * @param info the volume's facts by server name, from the new primary archive, the storage server
   *     and, for a plain volume, the other reachable archives
   * @param acceptGap whether to proceed if the archive lacks points that another archive has
   * @throws BackstayException {@code wrong-state}, or {@code starting} while an archive is indexing
   */
  public static ChangePrimaryPlan choose(
      Head head,
      VolumeRecord record,
      String to,
      Map<String, Reply.VolumeInfo> info,
      boolean acceptGap)
      throws BackstayException {
    for (Reply.VolumeInfo reply : info.values()) reply.requireIndexed();
    Optional<Instant> there =
        Optional.ofNullable(info.get(to)).flatMap(OverdueChecker::newestRestorableTime);
    if (there.isEmpty())
      throw errorFactory(record, to, "that archive has no restorable point for the volume")
          .create("backstay replicate %s --to %s".formatted(record.volume(), to));
    Optional<Duration> gap = gap(record, to, there.get(), info);
    boolean isKnown =
        record.primary().equals(to)
            || (info.containsKey(record.primary())
                && !info.get(record.primary()).hasUnknownPoints());
    if (!acceptGap && !isKnown && record.kind() == VolumeKind.PLAIN)
      throw errorFactory(
              record,
              to,
              "%s is unreachable or unreadable, and may have newer points"
                  .formatted(record.primary()))
          .create("use --accept-gap to change the primary archive anyway; no point is deleted");
    if (!acceptGap
        && gap.filter(duration -> duration.compareTo(PointFinder.defaultMaxGap(record)) > 0)
            .isPresent())
      throw errorFactory(
              record,
              to,
              "that archive's newest point is %s behind the newest data"
                  .formatted(Plan.formatDuration(gap.get())))
          .create(
              "wait, or run 'backstay replicate %s --to %s'; to change the primary archive anyway, add --accept-gap"
                  .formatted(record.volume(), to));
    VolumeRecord next =
        record.primary().equals(to) && record.preferredPrimary().isEmpty()
            ? record
            : record.withPrimary(to);
    return new ChangePrimaryPlan(head, next, record.primary(), gap.map(Duration::toSeconds));
  }

  /**
   * This plan as a failover, which is undone when the previous primary has caught up.
   *
   * @param current the record that the plan was made from
   */
  public ChangePrimaryPlan asTemporaryFailover(VolumeRecord current) {
    String to = record.primary();
    return new ChangePrimaryPlan(
        head, before.equals(to) ? current : current.withTemporaryPrimary(to), before, gapSeconds);
  }

  /**
   * Performs the checks that do not require contacting the archive.
   *
   * @throws BackstayException {@code unknown-server} or {@code wrong-state}
   */
  public static void requireEligibleArchive(CatalogView view, VolumeRecord record, String to)
      throws BackstayException {
    new ServerResolver(view).byName(to, Role.ARCHIVE);
    if (!record.allArchives().contains(to))
      throw errorFactory(record, to, "that archive has no copy of the volume")
          .create("backstay replicate %s --to %s".formatted(record.volume(), to));
    // An archive that does not receive the log would never get the diffs that the others have.
    if (record.streamsLogToArchive(record.primary()) && !record.streamsLogToArchive(to))
      throw errorFactory(record, to, "that archive does not receive the volume's log")
          .create("backstay synchronize %s --archive %s".formatted(record.volume(), to));
  }

  /** How far the archive lags behind the newest cut or another archive's newest point. */
  private static Optional<Duration> gap(
      VolumeRecord record, String to, Instant there, Map<String, Reply.VolumeInfo> info) {
    List<Instant> others = new ArrayList<>();
    info.forEach((server, reply) -> {
      if (server.equals(record.storage()))
        reply.log().flatMap(log -> log.newestCut()).ifPresent(cut -> others.add(cut.time()));
      else if (!server.equals(to))
        OverdueChecker.newestRestorableTime(reply).ifPresent(others::add);
    });
    return others.stream()
        .max(Instant::compareTo)
        .map(newest -> Duration.between(there, newest))
        .map(gap -> gap.isNegative() ? Duration.ZERO : gap);
  }

  private interface ErrorFactory {
    BackstayException create(String next);
  }

  private static ErrorFactory errorFactory(VolumeRecord record, String to, String reason) {
    return next ->
        ErrorCode.WRONG_STATE
            .exception(
                "%s cannot become the primary archive of %s right now"
                    .formatted(to, record.volume()))
            .attempted("make %s the primary archive of %s".formatted(to, record.volume()))
            .found(reason)
            .next(next);
  }

  @Override
  public String volume() {
    return record.volume();
  }

  @Override
  public String server() {
    return record.primary();
  }

  @Override
  public String description() {
    return before.equals(record.primary())
        ? "%s is already the primary archive of %s".formatted(before, volume())
        : "make %s the primary archive of %s instead of %s"
            .formatted(record.primary(), volume(), before);
  }
}
