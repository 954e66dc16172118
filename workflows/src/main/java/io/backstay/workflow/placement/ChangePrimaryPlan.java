package io.backstay.workflow.placement;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.VolumeKind;
import io.backstay.policy.GroupServers;
import io.backstay.policy.Lateness;
import io.backstay.policy.Plan;
import io.backstay.policy.PointChoice;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The new primary archive of a volume (rule R6).
 *
 * @param record the record, updated with the new primary archive
 * @param before the previous primary archive
 * @param gapSeconds how far the new primary archive lags behind the other archives
 */
public record ChangePrimaryPlan(
    Head head, ProtectionRecord record, String before, Optional<Long> gapSeconds) implements Plan {
  /**
   * @param facts the volume's facts by server name, from the new primary archive, the storage
   *     server and, for a plain volume, the other reachable archives
   * @param acceptGap whether to proceed if the archive lacks points that another archive has
   * @throws RefusedException {@code wrong-state}
   */
  public static ChangePrimaryPlan choose(
      Head head,
      ProtectionRecord record,
      String to,
      Map<String, Reply.VolumeFacts> facts,
      boolean acceptGap)
      throws RefusedException {
    Optional<Instant> there = Optional.ofNullable(facts.get(to)).flatMap(Lateness::upToDateAt);
    if (there.isEmpty())
      throw refused(record, to, "that archive has no restorable point for the volume")
          .get("backstay replicate %s --to %s".formatted(record.volume(), to));
    Optional<Duration> gap = gap(record, to, there.get(), facts);
    boolean isKnown = record.primary().equals(to) || facts.containsKey(record.primary());
    if (!acceptGap && !isKnown && record.kind() == VolumeKind.PLAIN)
      throw refused(
              record,
              to,
              "%s does not answer and may have newer points".formatted(record.primary()))
          .get("use --accept-gap to change the primary archive anyway; no point is deleted");
    if (!acceptGap && gap.filter(it -> it.compareTo(PointChoice.maxGap(record)) > 0).isPresent())
      throw refused(
              record,
              to,
              "that archive's newest point is %s behind the newest data"
                  .formatted(Plan.span(gap.get())))
          .get(
              "wait, or run 'backstay replicate %s --to %s'; to change the primary archive anyway, add --accept-gap"
                  .formatted(record.volume(), to));
    ProtectionRecord next =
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
  public ChangePrimaryPlan temporary(ProtectionRecord current) {
    String to = record.primary();
    return new ChangePrimaryPlan(
        head, before.equals(to) ? current : current.withTemporaryPrimary(to), before, gapSeconds);
  }

  /**
   * Performs the checks that do not require contacting the archive.
   *
   * @throws RefusedException {@code unknown-server} or {@code wrong-state}
   */
  public static void requireCopy(CatalogView view, ProtectionRecord record, String to)
      throws RefusedException {
    new GroupServers(view).named(to, Role.ARCHIVE);
    if (!record.copies().contains(to))
      throw refused(record, to, "that archive has no copy of the volume")
          .get("backstay replicate %s --to %s".formatted(record.volume(), to));
    // An archive that does not receive the log would never get the diffs that the others have.
    if (record.streamsTo(record.primary()) && !record.streamsTo(to))
      throw refused(record, to, "that archive does not receive the volume's log")
          .get("backstay synchronize %s --archive %s".formatted(record.volume(), to));
  }

  /** How far the archive lags behind the newest cut or another archive's newest point. */
  private static Optional<Duration> gap(
      ProtectionRecord record, String to, Instant there, Map<String, Reply.VolumeFacts> facts) {
    List<Instant> others = new ArrayList<>();
    facts.forEach((server, answer) -> {
      if (server.equals(record.storage()))
        answer.log().flatMap(log -> log.newestCut()).ifPresent(cut -> others.add(cut.time()));
      else if (!server.equals(to)) Lateness.upToDateAt(answer).ifPresent(others::add);
    });
    return others.stream()
        .max(Instant::compareTo)
        .map(newest -> Duration.between(there, newest))
        .map(gap -> gap.isNegative() ? Duration.ZERO : gap);
  }

  private interface Refusing {
    RefusedException get(String next);
  }

  private static Refusing refused(ProtectionRecord record, String to, String why) {
    return next ->
        new RefusedException(
            Refusal.of(
                    RefusalCode.WRONG_STATE,
                    "%s cannot become the primary archive of %s right now"
                        .formatted(to, record.volume()))
                .attempted("make %s the primary archive of %s".formatted(to, record.volume()))
                .found(why)
                .next(next));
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
  public String words() {
    return before.equals(record.primary())
        ? "%s is already the primary archive of %s".formatted(before, volume())
        : "make %s the primary archive of %s instead of %s"
            .formatted(record.primary(), volume(), before);
  }
}
