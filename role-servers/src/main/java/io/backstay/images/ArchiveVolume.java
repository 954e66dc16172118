package io.backstay.images;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Hold;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Session;
import io.backstay.model.Signed;
import io.backstay.model.VolumeKind;
import io.backstay.volume.Ledger;
import io.backstay.volume.LedgerEntry;
import io.backstay.volume.StateTable;
import io.backstay.volume.VolumeMetadata;
import io.backstay.wire.Reply;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * The metadata of one volume at an archive. They are replaced as a whole, so one write creates or
 * deletes a point.
 *
 * @param images the points, oldest first, gids ascending
 * @param partial an image whose transfer is not complete; the next run continues it (rule K3)
 * @param holds prevent the deletion of points (rule X10)
 * @param nextGid greater than every gid that was ever issued, also after points were deleted (rule
 *     L10)
 * @param nextSerial number of the next image's files; never used twice
 * @param sessions of a logged volume's log (rule M2)
 * @param retention policy for the removal of points; empty if all points stay (rule T1)
 * @param policies replaced and shared policies, and when the policy was last set
 * @param checks known damage, and the last comparison with the source
 * @param deletion present in a volume that was cleared; it counts only after the volume was put
 *     aside, see {@link #isDeleted}
 * @param deletedPoints points that an operator deleted, by gid. Nobody sees them any more, and
 *     {@link io.backstay.retention.RetainWork} removes their data later
 */
public record ArchiveVolume(
    String volume,
    State state,
    Optional<Signed> signed,
    Optional<ProtectionRecord> record,
    List<Image> images,
    Optional<PartialImage> partial,
    List<Hold> holds,
    long nextGid,
    long nextSerial,
    FollowedSessions sessions,
    Ledger ledger,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<RetentionPolicy> retention,
    PolicyHistory policies,
    CheckResults checks,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Deletion> deletion,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<Long, Deletion> deletedPoints)
    implements VolumeMetadata<ArchiveVolume> {
  /** More than all sessions and skipped gids of a volume in its whole life. */
  private static final int SESSIONS_AHEAD_MAX = 100_000;

  private static final long GIDS_AHEAD_MAX = 1L << 48;

  /** Steady states, with the names that walb uses. */
  public enum State {
    CLEAR,
    SYNC_READY,
    ARCHIVED
  }

  /** The time for which a hold stays after an operation was parked (rule X10). */
  public static final Duration HELD_AFTER_PARKING = Duration.ofHours(24);

  public static final StateTable<State> TABLE =
      new StateTable<>(
          "archive",
          List.of(
              new StateTable.Row<>(State.CLEAR, OperationKind.ADD_VOLUME, State.SYNC_READY),
              new StateTable.Row<>(State.SYNC_READY, OperationKind.FULL_BACKUP, State.ARCHIVED),
              new StateTable.Row<>(State.SYNC_READY, OperationKind.RESIZE, State.SYNC_READY),
              new StateTable.Row<>(State.SYNC_READY, OperationKind.SET_VOLUME, State.SYNC_READY),
              new StateTable.Row<>(State.SYNC_READY, OperationKind.SET_RETENTION, State.SYNC_READY),
              new StateTable.Row<>(State.SYNC_READY, OperationKind.CLEAR_VOLUME, State.CLEAR),
              new StateTable.Row<>(State.ARCHIVED, OperationKind.FULL_BACKUP, State.ARCHIVED),
              new StateTable.Row<>(State.ARCHIVED, OperationKind.HASH_BACKUP, State.ARCHIVED),
              new StateTable.Row<>(State.ARCHIVED, OperationKind.REPLICATE, State.ARCHIVED),
              new StateTable.Row<>(State.ARCHIVED, OperationKind.RESTORE, State.ARCHIVED),
              new StateTable.Row<>(State.ARCHIVED, OperationKind.VERIFY, State.ARCHIVED),
              new StateTable.Row<>(State.ARCHIVED, OperationKind.HEAL, State.ARCHIVED),
              new StateTable.Row<>(State.ARCHIVED, OperationKind.DELETE_POINT, State.ARCHIVED),
              new StateTable.Row<>(State.ARCHIVED, OperationKind.RETAIN, State.ARCHIVED),
              new StateTable.Row<>(State.ARCHIVED, OperationKind.APPLY, State.ARCHIVED),
              new StateTable.Row<>(State.ARCHIVED, OperationKind.MERGE, State.ARCHIVED),
              new StateTable.Row<>(State.ARCHIVED, OperationKind.RESIZE, State.ARCHIVED),
              new StateTable.Row<>(State.ARCHIVED, OperationKind.SET_VOLUME, State.ARCHIVED),
              new StateTable.Row<>(State.ARCHIVED, OperationKind.SET_RETENTION, State.ARCHIVED),
              new StateTable.Row<>(State.ARCHIVED, OperationKind.CLEAR_VOLUME, State.CLEAR)));

  public ArchiveVolume {
    deletedPoints = deletedPoints == null ? Map.of() : Map.copyOf(deletedPoints);
    images = List.copyOf(images);
    holds = List.copyOf(holds);
    sessions = sessions == null ? FollowedSessions.NONE : sessions;
    Objects.requireNonNull(ledger, "ledger");
    policies = policies == null ? PolicyHistory.in(ledger, retention) : policies;
    checks = checks == null ? CheckResults.in(ledger) : checks;
    if ((state == State.CLEAR) != record.isEmpty()
        || (state == State.ARCHIVED) == images.isEmpty()) {
      throw new IllegalArgumentException(
          "volume %s is %s with record %s and %d images"
              .formatted(volume, state, record, images.size()));
    }
  }

  public static ArchiveVolume unknown(String volume) {
    return new ArchiveVolume(
        volume,
        State.CLEAR,
        Optional.empty(),
        Optional.empty(),
        List.of(),
        Optional.empty(),
        List.of(),
        0,
        0,
        FollowedSessions.NONE,
        Ledger.EMPTY,
        Optional.empty(),
        PolicyHistory.NONE,
        CheckResults.NONE,
        Optional.empty(),
        Map.of());
  }

  /**
   * Whether nothing was ever stored under this metadata. Files in the directory then belong to a
   * volume whose metadata was lost, and must not be deleted (invariant 10).
   */
  public boolean isNew() {
    return nextSerial == 0 && nextGid == 0 && images.isEmpty();
  }

  public Optional<Image> image(long gid) {
    return images.stream().filter(image -> image.point().gid() == gid).findFirst();
  }

  Optional<Image> newest() {
    return images.isEmpty() ? Optional.empty() : Optional.of(images.getLast());
  }

  /** The image that this operation sent. */
  public Optional<Image> sentBy(String operation) {
    return images.stream().filter(image -> image.operation().equals(operation)).findFirst();
  }

  @Override
  public ArchiveVolume with(Ledger newLedger) {
    return change(its -> its.ledger = newLedger);
  }

  @Override
  public ArchiveVolume ended(LedgerEntry entry, Instant now) {
    return VolumeMetadata.super.ended(entry, now).change(its -> its.checks = checks.after(entry));
  }

  /** Operations that still run continue under the former name. */
  @Override
  public Optional<ArchiveVolume> named(String newName) {
    if (newName.equals(volume)) return Optional.of(this);
    return Optional.of(
        change(its -> {
          its.volume = newName;
          its.ledger = ledger.ended();
        }));
  }

  public ArchiveVolume ready(Signed newSigned, ProtectionRecord newRecord) {
    return change(its -> {
      its.state = State.SYNC_READY;
      its.signed = Optional.of(newSigned);
      its.record = Optional.of(newRecord);
    });
  }

  /**
   * Uses this record from now on, unless it is not newer than the current one (rule M3). If it has
   * another size, images up to that size are accepted. Existing points keep their size (rule L9).
   */
  public ArchiveVolume under(Signed newSigned, ProtectionRecord newRecord) {
    if (record.isEmpty() || record.get().version() >= newRecord.version()) return this;
    return change(its -> {
      its.signed = Optional.of(newSigned);
      its.record = Optional.of(newRecord);
    });
  }

  /**
   * Whether the volume may have this size now. A volume only grows, and its archives get the new
   * size before its storage does (rule L9).
   */
  public boolean mayBe(long sizeBytes) {
    return sizeBytes >= newestBytes()
        && sizeBytes <= record.map(ProtectionRecord::sizeBytes).orElse(0L);
  }

  /** Size of the newest point; 0 if there is none. */
  public long newestBytes() {
    return newest().map(image -> image.point().sizeBytes()).orElse(0L);
  }

  /** Deletes all points. If the volume is added again, its gids and serial numbers continue. */
  public ArchiveVolume clear() {
    return new ArchiveVolume(
        volume,
        State.CLEAR,
        Optional.empty(),
        Optional.empty(),
        List.of(),
        Optional.empty(),
        List.of(),
        nextGid,
        nextSerial,
        FollowedSessions.NONE,
        ledger,
        Optional.empty(),
        PolicyHistory.NONE,
        CheckResults.NONE,
        Optional.empty(),
        Map.of());
  }

  /** The same volume, which is about to be put aside because it was cleared. */
  public ArchiveVolume deletedBy(Deletion cleared) {
    return change(its -> its.deletion = Optional.of(cleared));
  }

  public ArchiveVolume withDeletedPoints(Map<Long, Deletion> deleted) {
    return change(its -> its.deletedPoints = deleted);
  }

  /** Whether it was cleared and can be brought back. */
  public boolean isDeleted() {
    return deletion.isPresent() && Names.isPutAside(volume) && state != State.CLEAR;
  }

  /** Replaces the former partial image, if any, by a new one or by a new pass of the same one. */
  public ArchiveVolume begin(PartialImage next) {
    return change(its -> {
      its.partial = Optional.of(next);
      its.nextSerial = Math.max(nextSerial, next.serial() + 1);
    });
  }

  public ArchiveVolume progress(String operation, long durable, long storedBytes) {
    PartialImage next = partial.orElseThrow().at(operation, durable, storedBytes);
    return change(its -> its.partial = Optional.of(next));
  }

  /**
   * Makes the partial image a point, or the base of later points. From now on, the archive follows
   * its session.
   */
  public ArchiveVolume commit(Image image) {
    return change(its -> {
      its.state = State.ARCHIVED;
      its.images = new ArrayList<>(images);
      its.images.add(image);
      its.partial = Optional.empty();
      its.nextGid = Math.max(nextGid, image.point().gid() + 1);
      if (isLogged()) its.sessions = sessions.following(image.base().session());
    });
  }

  /** Whether an image of this session is being received. */
  public boolean isComing(Session session) {
    return partial
        .flatMap(PartialImage::origin)
        .filter(origin -> origin.session().uuid().equals(session.uuid()))
        .isPresent();
  }

  /**
   * Accepts diffs of this session from now on (rule M2). Diffs of a plain volume are always
   * accepted.
   */
  public ArchiveVolume expecting(Session session) {
    long gid = session.firstGid().orElse(-1L) + 1;
    return change(its -> {
      if (isLogged()) its.sessions = sessions.expecting(session);
      its.nextGid = Math.max(nextGid, gid);
    });
  }

  /**
   * Whether a member may name a session with this number, or a gid. Both only grow, so one that is
   * far ahead would use them up, and no later session could ever begin (rule U9).
   */
  public boolean mayReach(int session, long gid) {
    return session - (long) sessions.nextNumber() <= SESSIONS_AHEAD_MAX
        && gid - nextGid <= GIDS_AHEAD_MAX;
  }

  public boolean isLogged() {
    return record.filter(one -> one.kind() == VolumeKind.LOGGED).isPresent();
  }

  /**
   * Gid of the next point of a plain volume (rule H6). With several archives, it is at least the
   * epoch of the backup, so no two archives issue the same gid.
   *
   * @param behindDiffs greater than all gids of stored diffs
   */
  public long plainGid(long epoch, long behindDiffs) {
    long next = Math.max(nextGid, behindDiffs);
    return record.orElseThrow().copies().size() == 1 ? next : Math.max(next, epoch);
  }

  /** Uses this policy of its own from now on. */
  public ArchiveVolume keeping(Optional<RetentionPolicy> policy, Instant now) {
    return change(its -> {
      its.retention = policy;
      its.policies = policies.set(retention, policy, now);
    });
  }

  public Reply.RetentionFacts retentionFacts(Instant now) {
    return new Reply.RetentionFacts(
        retention,
        policies.automaticFrom(),
        policies.waiting(now).stream().map(PolicyHistory.Replaced::until).max(Instant::compareTo));
  }

  /** Records that a run uses this shared policy. No change if the volume has its own. */
  public ArchiveVolume sharing(RetentionPolicy policy, Instant now) {
    if (retention.isPresent()) return this;
    return change(its -> its.policies = policies.sharing(policy, now));
  }

  /** The same metadata with other images, in the order of their gids. */
  public ArchiveVolume with(List<Image> newImages) {
    List<Image> next =
        newImages.stream().sorted(Comparator.comparingLong(image -> image.point().gid())).toList();
    return change(its -> its.images = next);
  }

  /** Replaces a hold of the same operation, unless that one lasts longer. */
  public ArchiveVolume hold(Hold hold) {
    List<Hold> next = new ArrayList<>(holds);
    Predicate<Hold> same =
        h -> h.operation().equals(hold.operation()) && h.isLock() == hold.isLock();
    boolean longer = next.stream().anyMatch(same.and(h -> !h.expiry().isBefore(hold.expiry())));
    if (longer) return this;
    next.removeIf(same);
    next.add(hold);
    return change(its -> its.holds = next);
  }

  public boolean isHeldBy(String operation) {
    return holds.stream().anyMatch(hold -> hold.operation().equals(operation));
  }

  /** Releases the hold of the operation. A lock stays in any case (rule T1). */
  public ArchiveVolume release(String operation) {
    List<Hold> next =
        holds.stream()
            .filter(hold -> hold.isLock() || !hold.operation().equals(operation))
            .toList();
    return change(its -> its.holds = next);
  }

  public ArchiveVolume withoutHolds(Predicate<Hold> over) {
    List<Hold> next = holds.stream().filter(over.negate()).toList();
    return next.equals(holds) ? this : change(its -> its.holds = next);
  }

  private ArchiveVolume change(Consumer<Fields> change) {
    Fields its = new Fields(this);
    change.accept(its);
    return its.made();
  }

  /** The fields of a new version, in which some are changed. */
  private static final class Fields {
    private String volume;
    private State state;
    private Optional<Signed> signed;
    private Optional<ProtectionRecord> record;
    private List<Image> images;
    private Optional<PartialImage> partial;
    private List<Hold> holds;
    private long nextGid;
    private long nextSerial;
    private FollowedSessions sessions;
    private Ledger ledger;
    private Optional<RetentionPolicy> retention;
    private PolicyHistory policies;
    private CheckResults checks;
    private Optional<Deletion> deletion;
    private Map<Long, Deletion> deletedPoints;

    private Fields(ArchiveVolume from) {
      volume = from.volume;
      state = from.state;
      signed = from.signed;
      record = from.record;
      images = from.images;
      partial = from.partial;
      holds = from.holds;
      nextGid = from.nextGid;
      nextSerial = from.nextSerial;
      sessions = from.sessions;
      ledger = from.ledger;
      retention = from.retention;
      policies = from.policies;
      checks = from.checks;
      deletion = from.deletion;
      deletedPoints = from.deletedPoints;
    }

    private ArchiveVolume made() {
      return new ArchiveVolume(
          volume,
          state,
          signed,
          record,
          images,
          partial,
          holds,
          nextGid,
          nextSerial,
          sessions,
          ledger,
          retention,
          policies,
          checks,
          deletion,
          deletedPoints);
    }
  }
}
