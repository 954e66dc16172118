package io.backstay.workflow.placement;

import io.backstay.model.Names;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.policy.DurationText;
import io.backstay.policy.Placement;
import io.backstay.wire.CatalogView;
import io.backstay.wire.DiskFacts;
import io.backstay.wire.NewCopyFacts.Reason;
import io.backstay.wire.Reply;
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
 * Decides which volumes get a new copy because an archive is unreachable, and where (rule Q12).
 *
 * <p>The unreachable archive stays in the volume's record, so it catches up if it returns. The new
 * copy is recorded as a substitute before any data is sent. Everything else follows from what the
 * servers have, so an interrupted copy is resumed, and a finished one is not made again.
 */
public final class NewCopyChoice {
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
  public record Facts(
      CatalogView view,
      Set<String> up,
      Map<String, Map<String, Reply.VolumeFacts>> copies,
      Map<String, DiskFacts> disks,
      Map<String, Long> versionsAtStorage) {}

  /** The decision for one volume that has a copy on an unreachable archive. */
  public sealed interface Need {
    String volume();
  }

  /**
   * @param continuous whether the new copy also receives the log
   * @param bytes how much remains to be sent
   */
  public record Copy(String volume, String from, String to, boolean continuous, long bytes)
      implements Need {}

  /** The volume lacks a copy, but does not get one now. */
  public record Wait(String volume, Reason reason, String why) implements Need {}

  /** Substitutes make up for all unreachable copies. */
  public record Done(String volume) implements Need {}

  /** Whether a volume that lacks a copy may get one now. */
  public interface Permission {
    /** An operator has asked. */
    Permission GIVEN = (_, _, _) -> Optional.empty();

    /**
     * @param lost the volume's unreachable archives
     * @param replaced how many of them already have a substitute
     */
    Optional<Wait> withheld(String volume, List<String> lost, int replaced);

    default Permission and(Permission other) {
      return (volume, lost, replaced) ->
          withheld(volume, lost, replaced).or(() -> other.withheld(volume, lost, replaced));
    }
  }

  private final Facts facts;
  private final Permission permission;
  private final Placement placement;
  private final Map<String, Integer> plannedCopies = new HashMap<>();
  private final Map<String, Long> plannedBytes = new HashMap<>();

  private NewCopyChoice(Facts facts, Permission permission) {
    this.facts = facts;
    this.permission = permission;
    this.placement = Placement.of(facts.view());
  }

  /** The decisions for the selected volumes, those with the fewest reachable copies first. */
  public static List<Need> of(Facts facts, Predicate<String> selected, Permission permission) {
    NewCopyChoice choice = new NewCopyChoice(facts, permission);
    List<ProtectionRecord> records =
        facts.view().volumes().values().stream()
            .filter(record -> selected.test(record.volume()) && !choice.lost(record).isEmpty())
            .sorted(
                Comparator.comparing((ProtectionRecord one) -> choice.sources(one).size())
                    .thenComparing(ProtectionRecord::volume))
            .toList();
    List<Need> needs = new ArrayList<>();
    for (ProtectionRecord record : records) needs.add(choice.need(record, _ -> true));
    return needs;
  }

  /** Checks whether a planned copy is still needed and possible. */
  public static Need recheck(
      Facts facts, ProtectionRecord record, String from, String to, Permission permission) {
    return new NewCopyChoice(facts, permission).need(record, List.of(from, to)::contains);
  }

  /** If most archives seem to be down, the worker itself may be the one that is cut off. */
  public static Permission unlessMostAreAway(Facts facts) {
    int all = facts.view().servers(Role.ARCHIVE).size();
    int away = all - facts.copies().size();
    if (away * 2 <= all) return Permission.GIVEN;
    String why =
        "%d of %d archives do not answer, so the network may be at fault; if they are really lost, run 'backstay repair start'"
            .formatted(away, all);
    return (volume, _, _) -> Optional.of(new Wait(volume, Reason.MAJORITY_UNREACHABLE, why));
  }

  /**
   * Permits a copy once the archive has been down for the shortest delay among the volume's
   * policies. Paused policies do not count.
   *
   * @param silent how long each unreachable server has not answered
   */
  public static Permission byPolicy(List<ScheduleRecord> schedules, Map<String, Duration> silent) {
    List<ScheduleRecord> asking =
        schedules.stream().filter(one -> !one.paused() && one.repairAfter().isPresent()).toList();
    Function<String, Duration> silence = archive -> silent.getOrDefault(archive, Duration.ZERO);
    return (volume, lost, replaced) -> {
      Optional<Duration> delay =
          asking.stream()
              .filter(one -> Names.matching(one.volumes()).matcher(volume).matches())
              .flatMap(one -> one.repairAfter().stream())
              .min(Comparator.naturalOrder());
      if (delay.isEmpty())
        return Optional.of(
            new Wait(
                volume,
                Reason.NO_POLICY,
                "no active policy has --repair; to make new copies now, run 'backstay repair start'"));
      // The substitutes stand for the archives that have been down the longest.
      String archive =
          lost.stream().sorted(Comparator.comparing(silence).reversed()).toList().get(replaced);
      Duration left =
          Collections.max(List.of(delay.get(), DOWN_AFTER)).minus(silence.apply(archive));
      if (!left.isPositive()) return Optional.empty();
      return Optional.of(
          new Wait(
              volume,
              Reason.DELAY,
              "copying starts in %s unless %s returns; to start now, run 'backstay repair start'"
                  .formatted(DurationText.text(left), archive)));
    };
  }

  private Need need(ProtectionRecord record, Predicate<String> usable) {
    String volume = record.volume();
    List<String> lost = lost(record);
    List<String> sources = sources(record);
    List<String> unfinished =
        record.substitutes().stream()
            .filter(one -> !lost.contains(one) && !isFinished(record, one, sources))
            .toList();
    int replaced = record.substitutes().size() - unfinished.size();
    if (lost.size() <= replaced) return new Done(volume);

    Optional<Wait> withheld = permission.withheld(volume, lost, replaced);
    if (withheld.isPresent()) return withheld.get();

    Optional<String> from =
        sources.stream().filter(one -> usable.test(one) && !unfinished.contains(one)).findFirst();
    if (from.isEmpty())
      return new Wait(
          volume,
          Reason.NO_SOURCE,
          "no reachable archive has a point to copy; start %1$s, or if it is permanently lost, run 'backstay server drain %1$s --accept-gap'"
              .formatted(lost.getFirst()));

    List<String> others =
        unfinished.isEmpty()
            ? facts.copies().keySet().stream()
                .filter(one -> !record.copies().contains(one))
                .sorted()
                .toList()
            : unfinished;
    List<String> fitting =
        others.stream()
            .filter(one -> usable.test(one) && hasRoom(one, bytesLeft(record, from.get(), one)))
            .toList();
    Optional<String> to = placement.another(record, sources, fitting, plannedCopies);
    if (to.isEmpty())
      return new Wait(
          volume,
          Reason.NO_TARGET,
          others.stream().noneMatch(usable)
              ? "no other archive is reachable; add one with 'backstay up --archives N' or 'backstay host invite'"
              : "there is not enough space on %s, where a tenth of the disk must stay free; free some space, or add an archive"
                  .formatted(Names.some(others)));

    long bytes = bytesLeft(record, from.get(), to.get());
    plannedCopies.merge(to.get(), 1, Integer::sum);
    plannedBytes.merge(to.get(), bytes, Long::sum);
    return new Copy(volume, from.get(), to.get(), canFollowLog(record, from.get()), bytes);
  }

  private List<String> lost(ProtectionRecord record) {
    return record.copies().stream().filter(one -> !facts.copies().containsKey(one)).toList();
  }

  /** The reachable copies that have a point, best first. */
  private List<String> sources(ProtectionRecord record) {
    return record.copies().stream()
        .filter(one -> newest(record, one) >= 0)
        .sorted(
            Comparator.comparing((String one) ->
                    archiveFacts(record, one).flatMap(Reply.ArchiveFacts::damage).isPresent())
                .thenComparing(one -> !one.equals(record.primary()))
                .thenComparing(one -> !record.archives().contains(one))
                .thenComparing(one -> -newest(record, one)))
        .toList();
  }

  private boolean isFinished(ProtectionRecord record, String substitute, List<String> sources) {
    if (!sources.contains(substitute)) return false;
    String best = sources.getFirst();
    if (record.archives().contains(substitute))
      return best.equals(substitute) || followsLog(record, substitute, best);
    if (canFollowLog(record, best)) return false;
    // Every backup is replicated from the primary archive (rule H7), so a lag behind it is
    // temporary.
    return best.equals(record.primary()) || newest(record, substitute) >= newest(record, best);
  }

  /**
   * The record names a substitute as a receiver of the log before the storage server is told, and
   * before the last replication. A run may have ended in between.
   */
  private boolean followsLog(ProtectionRecord record, String substitute, String best) {
    if (facts.versionsAtStorage().getOrDefault(record.volume(), record.version())
        < record.version()) return false;
    if (newest(record, substitute) >= newest(record, best)) return true;
    boolean hasGap =
        archiveFacts(record, substitute)
            .flatMap(Reply.ArchiveFacts::chain)
            .flatMap(Reply.ChainFacts::missing)
            .isPresent();
    Point lacking = archiveFacts(record, best).flatMap(Reply.ArchiveFacts::newest).orElseThrow();
    return !hasGap && lacking.time().plus(LAG_MAX).isAfter(facts.view().confirmed());
  }

  /** Whether a copy from this archive can be continued with the volume's log (rule R5). */
  private boolean canFollowLog(ProtectionRecord record, String from) {
    return record.streamsTo(from)
        && facts.up().contains(record.storage())
        && record.shipping().stream()
            .flatMap(one -> one.proxies().stream())
            .anyMatch(facts.up()::contains);
  }

  private boolean hasRoom(String archive, long bytes) {
    DiskFacts disk = facts.disks().get(archive);
    return disk != null
        && disk.freeBytes() - plannedBytes.getOrDefault(archive, 0L) - bytes
            >= disk.totalBytes() / FREE_PART_MIN
        && disk.inodes().filter(one -> one.free() < one.total() / FREE_PART_MIN).isEmpty();
  }

  private long bytesLeft(ProtectionRecord record, String from, String to) {
    long all =
        archiveFacts(record, from)
            .flatMap(Reply.ArchiveFacts::storedBytes)
            .orElse(record.sizeBytes());
    // Data on an archive that has left the volume may be outdated, so it does not count.
    long there =
        archiveFacts(record, to)
            .filter(_ -> record.copies().contains(to))
            .flatMap(Reply.ArchiveFacts::storedBytes)
            .orElse(0L);
    return Math.max(0, all - there);
  }

  private long newest(ProtectionRecord record, String archive) {
    return archiveFacts(record, archive)
        .flatMap(Reply.ArchiveFacts::newest)
        .map(Point::gid)
        .orElse(-1L);
  }

  private Optional<Reply.ArchiveFacts> archiveFacts(ProtectionRecord record, String archive) {
    return Optional.ofNullable(facts.copies().getOrDefault(archive, Map.of()).get(record.volume()))
        .flatMap(Reply.VolumeFacts::archive);
  }
}
