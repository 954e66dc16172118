package io.backstay.workflow.placement;

import io.backstay.model.Names;
import io.backstay.model.Point;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.DurationFormatter;
import io.backstay.policy.PlacementPolicy;
import io.backstay.wire.CatalogView;
import io.backstay.wire.DiskSpaceInfo;
import io.backstay.wire.ReplicaReplacementInfo.DelayReason;
import io.backstay.wire.Reply;
import io.backstay.wire.VolumeSpaceUsage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * Decides which volumes get a new copy because an archive is unreachable, and where.
 *
 * <p>The unreachable archive stays in the volume's record, so it catches up if it returns. The new
 * copy is recorded as a substitute before any data is sent. Everything else follows from what the
 * servers have, so an interrupted copy is resumed, and a finished one is not made again.
 */
public final class NewCopyPolicy {
  /** A server is down after this long without an answer. */
  public static final Duration DOWN_AFTER = Duration.ofSeconds(30);

  /** A new copy leaves a tenth of the disk free; with less, {@code status} warns. */
  private static final int FREE_PART_MIN = 10;

  /** A point normally reaches all archives that receive the log within this time. */
  private static final Duration LAG_MAX = Duration.ofMinutes(1);

  /**
   * @param up the storage servers, proxies and archives that answer
   * @param copies what each reachable archive has, by archive and volume
   * @param disks the disks of the archives that can store new data
   * @param versionsAtStorage by volume, the version of the record that its storage server uses, if
   *     that is known
   */
  public record GroupState(
      CatalogView view,
      Set<String> up,
      Map<String, Map<String, Reply.VolumeInfo>> copies,
      Map<String, DiskSpaceInfo> disks,
      Map<String, Long> versionsAtStorage) {}

  /** The decision for one volume that has a copy on an unreachable archive. */
  public sealed interface Decision {
    String volume();
  }

  /**
   * @param continuous whether the new copy also receives the log
   * @param bytes how much remains to be sent
   */
  public record MakeCopy(String volume, String from, String to, boolean continuous, long bytes)
      implements Decision {}

  /** The volume lacks a copy, but does not get one now. */
  public record Deferred(String volume, DelayReason reason, String message) implements Decision {}

  /** Substitutes make up for all unreachable copies. */
  public record Satisfied(String volume) implements Decision {}

  /** Whether a volume that lacks a copy may get one now. */
  public interface EligibilityCheck {
    /** An operator has asked. */
    EligibilityCheck ALWAYS = (_, _, _) -> Optional.empty();

    /**
     * @param lost the volume's unreachable archives
     * @param replaced how many of them already have a substitute
     */
    Optional<Deferred> findDeferral(String volume, List<String> lost, int replaced);

    default EligibilityCheck and(EligibilityCheck other) {
      return (volume, lost, replaced) ->
          findDeferral(volume, lost, replaced).or(() -> other.findDeferral(volume, lost, replaced));
    }
  }

  private final GroupState groupState;
  private final EligibilityCheck eligibilityCheck;
  private final PlacementPolicy placement;
  private final Map<String, Integer> plannedCopies = new HashMap<>();
  private final Map<String, Long> plannedBytes = new HashMap<>();

  private NewCopyPolicy(GroupState groupState, EligibilityCheck eligibilityCheck) {
    this.groupState = groupState;
    this.eligibilityCheck = eligibilityCheck;
    this.placement = PlacementPolicy.of(groupState.view());
  }

  /** The decisions for the selected volumes, those with the fewest reachable copies first. */
  public static List<Decision> decideAll(
      GroupState groupState, Predicate<String> selected, EligibilityCheck eligibilityCheck) {
    NewCopyPolicy choice = new NewCopyPolicy(groupState, eligibilityCheck);
    List<VolumeRecord> records =
        groupState.view().volumes().values().stream()
            .filter(
                record -> selected.test(record.volume()) && !choice.lostArchives(record).isEmpty())
            .sorted(
                Comparator.comparing((VolumeRecord record) -> choice.sources(record).size())
                    .thenComparing(VolumeRecord::volume))
            .toList();
    List<Decision> needs = new ArrayList<>();
    for (VolumeRecord record : records) needs.add(choice.decide(record, _ -> true));
    return needs;
  }

  /** Checks whether a planned copy is still needed and possible. */
  public static Decision recheckPlannedCopy(
      GroupState groupState,
      VolumeRecord record,
      String from,
      String to,
      EligibilityCheck eligibilityCheck) {
    return new NewCopyPolicy(groupState, eligibilityCheck)
        .decide(record, List.of(from, to)::contains);
  }

  /** If most archives seem to be down, the worker itself may be the one that is cut off. */
  public static EligibilityCheck majorityUpCheck(GroupState groupState) {
    int all = groupState.view().servers(Role.ARCHIVE).size();
    int unreachable = all - groupState.copies().size();
    if (unreachable * 2 <= all) return EligibilityCheck.ALWAYS;
    String reason =
        "%d of %d archives do not answer, so the network may be at fault; if they are really lost, run 'backstay repair start'"
            .formatted(unreachable, all);
    return (volume, _, _) ->
        Optional.of(new Deferred(volume, DelayReason.MAJORITY_UNREACHABLE, reason));
  }

  /**
   * Permits a copy once the archive has been down for the shortest delay among the volume's
   * policies. Paused policies do not count.
   *
   * @param silent how long each unreachable server has not answered
   */
  public static EligibilityCheck downtimeDelayCheck(
      List<ScheduleRecord> schedules, Map<String, Duration> silent) {
    List<ScheduleRecord> asking =
        schedules.stream()
            .filter(schedule -> !schedule.paused() && schedule.repairAfter().isPresent())
            .toList();
    Function<String, Duration> silence = archive -> silent.getOrDefault(archive, Duration.ZERO);
    return (volume, lost, replaced) -> {
      Optional<Duration> delay =
          asking.stream()
              .filter(
                  schedule -> Names.selectorPattern(schedule.volumes()).matcher(volume).matches())
              .flatMap(schedule -> schedule.repairAfter().stream())
              .min(Comparator.naturalOrder());
      if (delay.isEmpty())
        return Optional.of(
            new Deferred(
                volume,
                DelayReason.NO_POLICY,
                "no active policy has --repair; to make new copies now, run 'backstay repair start'"));
      // The substitutes stand for the archives that have been down the longest.
      String archive =
          lost.stream().sorted(Comparator.comparing(silence).reversed()).toList().get(replaced);
      Duration left =
          Collections.max(List.of(delay.get(), DOWN_AFTER)).minus(silence.apply(archive));
      if (!left.isPositive()) return Optional.empty();
      return Optional.of(
          new Deferred(
              volume,
              DelayReason.DELAY,
              "copying starts in %s unless %s returns; to start now, run 'backstay repair start'"
                  .formatted(DurationFormatter.format(left), archive)));
    };
  }

  private Decision decide(VolumeRecord record, Predicate<String> usable) {
    String volume = record.volume();
    List<String> lost = lostArchives(record);
    List<String> sources = sources(record);
    List<String> unfinished =
        record.substitutes().stream()
            .filter(archive -> !lost.contains(archive) && !isFinished(record, archive, sources))
            .toList();
    int replaced = record.substitutes().size() - unfinished.size();
    if (lost.size() <= replaced) return new Satisfied(volume);

    Optional<Deferred> withheld = eligibilityCheck.findDeferral(volume, lost, replaced);
    if (withheld.isPresent()) return withheld.get();

    Optional<String> from =
        sources.stream()
            .filter(archive -> usable.test(archive) && !unfinished.contains(archive))
            .findFirst();
    if (from.isEmpty() && isBeingIndexed(record))
      return new Deferred(
          volume, DelayReason.NO_SOURCE, "an archive is still indexing the restore points to copy");
    if (from.isEmpty())
      return new Deferred(
          volume,
          DelayReason.NO_SOURCE,
          "no reachable archive has a point to copy; start %1$s, or if it is permanently lost, run 'backstay server drain %1$s --accept-gap'"
              .formatted(lost.getFirst()));

    List<String> others =
        unfinished.isEmpty()
            ? groupState.copies().keySet().stream()
                .filter(archive -> !record.allArchives().contains(archive))
                .sorted()
                .toList()
            : unfinished;
    List<String> fitting =
        others.stream()
            .filter(archive ->
                usable.test(archive) && hasSpace(archive, bytesLeft(record, from.get(), archive)))
            .toList();
    Optional<String> to =
        placement.chooseAdditionalArchive(record, sources, fitting, plannedCopies);
    if (to.isEmpty())
      return new Deferred(
          volume,
          DelayReason.NO_TARGET,
          others.stream().noneMatch(usable)
              ? "no other archive is reachable; add one with 'backstay up --archives N' or 'backstay host invite'"
              : "there is not enough space on %s, where a tenth of the disk must stay free; free some space, or add an archive"
                  .formatted(Names.formatFirstFew(others)));

    long bytes = bytesLeft(record, from.get(), to.get());
    plannedCopies.merge(to.get(), 1, Integer::sum);
    plannedBytes.merge(to.get(), bytes, Long::sum);
    return new MakeCopy(volume, from.get(), to.get(), canFollowLog(record, from.get()), bytes);
  }

  private List<String> lostArchives(VolumeRecord record) {
    return record.allArchives().stream()
        .filter(archive -> !groupState.copies().containsKey(archive))
        .toList();
  }

  private boolean isBeingIndexed(VolumeRecord record) {
    return record.allArchives().stream()
        .flatMap(archive -> volumeInfo(record, archive).stream())
        .anyMatch(Reply.VolumeInfo::awaitsIndex);
  }

  /** The reachable copies that have a point, best first. */
  private List<String> sources(VolumeRecord record) {
    return record.allArchives().stream()
        .filter(archive -> newest(record, archive) >= 0)
        .sorted(
            Comparator.comparing((String archive) ->
                    archiveInfo(record, archive)
                        .flatMap(Reply.ArchiveVolumeInfo::damage)
                        .isPresent())
                .thenComparing(archive -> !archive.equals(record.primary()))
                .thenComparing(archive -> !record.archives().contains(archive))
                .thenComparing(archive -> -newest(record, archive)))
        .toList();
  }

  private boolean isFinished(VolumeRecord record, String substitute, List<String> sources) {
    if (!sources.contains(substitute)) return false;
    String best = sources.getFirst();
    if (record.archives().contains(substitute))
      return best.equals(substitute) || followsLog(record, substitute, best);
    if (canFollowLog(record, best)) return false;
    // Every backup is replicated from the primary archive, so a lag behind it is
    // temporary.
    return best.equals(record.primary()) || newest(record, substitute) >= newest(record, best);
  }

  /**
   * The record names a substitute as a receiver of the log before the storage server is told, and
   * before the last replication. A run may have ended in between.
   */
  private boolean followsLog(VolumeRecord record, String substitute, String best) {
    if (groupState.versionsAtStorage().getOrDefault(record.volume(), record.version())
        < record.version()) return false;
    if (newest(record, substitute) >= newest(record, best)) return true;
    boolean hasGap =
        archiveInfo(record, substitute)
            .flatMap(Reply.ArchiveVolumeInfo::chain)
            .flatMap(Reply.DiffChainInfo::missing)
            .isPresent();
    Point lacking =
        archiveInfo(record, best).flatMap(Reply.ArchiveVolumeInfo::newest).orElseThrow();
    return !hasGap && lacking.time().plus(LAG_MAX).isAfter(groupState.view().confirmed());
  }

  /** Whether a copy from this archive can be continued with the volume's log. */
  private boolean canFollowLog(VolumeRecord record, String from) {
    return record.streamsLogToArchive(from)
        && groupState.up().contains(record.storage())
        && record.shipping().stream()
            .flatMap(settings -> settings.proxies().stream())
            .anyMatch(groupState.up()::contains);
  }

  private boolean hasSpace(String archive, long bytes) {
    DiskSpaceInfo disk = groupState.disks().get(archive);
    return disk != null
        && disk.freeBytes() - plannedBytes.getOrDefault(archive, 0L) - bytes
            >= disk.totalBytes() / FREE_PART_MIN
        && disk.inodes().filter(counts -> counts.free() < counts.total() / FREE_PART_MIN).isEmpty();
  }

  private long bytesLeft(VolumeRecord record, String from, String to) {
    long all =
        archiveInfo(record, from)
            .flatMap(Reply.ArchiveVolumeInfo::space)
            .map(VolumeSpaceUsage::protectedBytes)
            .orElse(record.sizeBytes());
    // Data on an archive that has left the volume may be outdated, so it does not count.
    long there =
        archiveInfo(record, to)
            .filter(_ -> record.allArchives().contains(to))
            .flatMap(Reply.ArchiveVolumeInfo::space)
            .map(VolumeSpaceUsage::protectedBytes)
            .orElse(0L);
    return Math.max(0, all - there);
  }

  private long newest(VolumeRecord record, String archive) {
    return archiveInfo(record, archive)
        .flatMap(Reply.ArchiveVolumeInfo::newest)
        .map(Point::gid)
        .orElse(-1L);
  }

  private Optional<Reply.ArchiveVolumeInfo> archiveInfo(VolumeRecord record, String archive) {
    return volumeInfo(record, archive).flatMap(Reply.VolumeInfo::archive);
  }

  private Optional<Reply.VolumeInfo> volumeInfo(VolumeRecord record, String archive) {
    return Optional.ofNullable(
        groupState.copies().getOrDefault(archive, Map.of()).get(record.volume()));
  }
}
