package io.backstay.workflow.standby;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationKind;
import io.backstay.model.Role;
import io.backstay.model.StandbyServer;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.ArchiveSelector;
import io.backstay.policy.Plan;
import io.backstay.policy.ServerResolver;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import java.util.List;
import java.util.Map;

/**
 * One step in promoting a volume's standby to target.
 *
 * @param record the record for this step; the catalog's current record if the step is already done
 * @param target the target before this step
 * @param compares whether both storage servers must contain identical data
 * @param backup the backup from the standby; a full backup if the archive has no point to compare
 *     with
 */
public record SwitchTargetPlan(
    Head head,
    VolumeRecord record,
    String to,
    String target,
    boolean compares,
    OperationKind backup)
    implements Plan {
  /** The steps that change the record. */
  public enum Step {
    /** The standby starts sending its log as well. */
    MARK_SUCCESSOR,
    /** The standby becomes the target, and the previous target becomes a standby. */
    TAKE_OVER,
    /** Roll back to the state before the run. */
    ABORT
  }

  /**
   * Performs the checks that do not require contacting a server.
   *
   * @throws BackstayException {@code needs-log}, {@code unknown-server} or {@code wrong-state}
   */
  public static void requireStandby(CatalogView view, VolumeRecord record, String to)
      throws BackstayException {
    ArchiveSelector.requireLoggedVolume(record, "change the target of");
    new ServerResolver(view).byName(to, Role.STORAGE);
    if (record.storages().contains(to)) return;
    throw error(
        record,
        to,
        "that server is not a standby for the volume",
        "backstay volume standby add %s --server %s".formatted(record.volume(), to));
  }

  /**
   * @param info the volume's facts by server; unreachable servers are omitted
   * @param accept whether the user accepts that the data may differ from the old target's
   * @throws BackstayException {@code wrong-state} or {@code unreachable}
   */
  public static SwitchTargetPlan choose(
      Head head,
      VolumeRecord record,
      String to,
      Step step,
      Map<String, Reply.VolumeInfo> info,
      boolean accept)
      throws BackstayException {
    boolean isTarget = to.equals(record.storage());
    if (step == Step.MARK_SUCCESSOR && !isTarget) requireReady(record, to, info, accept);
    Reply.VolumeInfo archive = info.get(record.primary());
    return new SwitchTargetPlan(
        head,
        next(record, to, step),
        to,
        record.storage(),
        !isTarget && !accept,
        archive != null && !archive.hasHistory()
            ? OperationKind.FULL_BACKUP
            : OperationKind.HASH_BACKUP);
  }

  private static VolumeRecord next(VolumeRecord record, String to, Step step) {
    if (step == Step.TAKE_OVER && !to.equals(record.storage())) return record.withTargetStorage(to);
    List<StandbyServer> standbys =
        record.standbys().stream()
            .map(standby ->
                standby.withSuccessorFlag(
                    step == Step.MARK_SUCCESSOR && standby.storage().equals(to)))
            .toList();
    return standbys.equals(record.standbys()) ? record : record.withStandbys(standbys);
  }

  private static void requireReady(
      VolumeRecord record, String to, Map<String, Reply.VolumeInfo> info, boolean accept)
      throws BackstayException {
    String volume = record.volume();
    Reply.VolumeInfo standby = info.get(to);
    if (standby == null || standby.state().endsWith("STOPPED"))
      throw error(
          record,
          to,
          standby == null ? to + " has no such volume" : "that server is not serving the volume",
          standby == null
              ? "backstay volume standby add %s --server %s".formatted(volume, to)
              : "backstay volume start %s --server %s".formatted(volume, to));
    if (accept || info.containsKey(record.storage())) return;
    throw error(
        record,
        to,
        "%s does not answer, so Backstay cannot check that both storage servers have the same data"
            .formatted(record.storage()),
        "wait until %s responds; if it is permanently down and %s has the correct data, run: backstay volume standby promote %s %s --yes"
            .formatted(record.storage(), to, volume, to));
  }

  /** The refusal used when both storage servers responded but their data differs. */
  public static ErrorInfo dataMismatchError(SwitchTargetPlan plan, int ranges, long firstOffset) {
    return ErrorInfo.of(
            ErrorCode.WRONG_STATE, "%s and %s have different data".formatted(plan.target, plan.to))
        .attempted("make %s the target of %s".formatted(plan.to, plan.volume()))
        .found("%d ranges of 1 MiB differ, the first at byte %d".formatted(ranges, firstOffset))
        .next(
            "let your software RAID resynchronise the two copies; or, if %s has the correct data, run: backstay volume standby promote %s %s --yes"
                .formatted(plan.to, plan.volume(), plan.to));
  }

  private static BackstayException error(
      VolumeRecord record, String to, String found, String next) {
    return ErrorCode.WRONG_STATE
        .exception("%s cannot become the target of %s right now".formatted(to, record.volume()))
        .attempted("make %s the target of %s".formatted(to, record.volume()))
        .found(found)
        .next(next);
  }

  /** The servers to notify: the future target, and the archive that it sends to. */
  public List<String> serversNeedingRecord() {
    return List.of(record.primary(), to);
  }

  /**
   * The other archives. They need a replication run, because they lack the point where the new
   * target's log starts.
   */
  public List<String> archivesToReplicateTo() {
    return record.allArchivesExcept(record.primary());
  }

  /** Whether the server is already the target, so that nothing has to change. */
  public boolean isAlreadyTarget() {
    return to.equals(target);
  }

  @Override
  public String volume() {
    return record.volume();
  }

  @Override
  public String server() {
    return to;
  }

  @Override
  public String description() {
    return isAlreadyTarget()
        ? "%s is the target of %s".formatted(to, volume())
        : "make %s the target of %s instead of %s".formatted(to, volume(), target);
  }
}
