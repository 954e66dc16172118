package io.backstay.archive.images;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Hold;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Session;
import io.backstay.model.Signed;
import io.backstay.model.VolumeKind;
import io.backstay.volume.Deletion;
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
import java.util.stream.Stream;

/**
 * The metadata of one volume at an archive. Each update replaces all of it, so one write creates or
 * deletes a point.
 *
 * @param images the points, oldest first, gids ascending
 * @param partial an image whose transfer is not complete; the next run resumes it (rule K3)
 * @param holds markers that protect points from deletion (rule X10)
 * @param nextGid greater than every gid that was ever issued, even after points are deleted (rule
 *     L10)
 * @param nextSerial serial number for the next image's files; never reused
 * @param sessions the sessions of a logged volume's log (rule M2)
 * @param retention policy for the removal of points; empty if all points are kept (rule T1)
 * @param policies the replaced and shared policies, and the time the policy was last set
 * @param checks known damage, and the last comparison with the source
 * @param deletion present if the volume was cleared; takes effect only once the volume has been
 *     renamed, see {@link #isDeleted}
 * @param deletedPoints points that an operator deleted, by gid. They are hidden, and {@link
 *     io.backstay.archive.retention.RetainWork} removes their data later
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
  /** No volume will reach either limit in its lifetime (see {@link #mayReach}). */
  private static final int SESSIONS_AHEAD_MAX = 100_000;

  private static final long GIDS_AHEAD_MAX = 1L << 48;

  /** Steady states, with the names that walb uses. */
  public enum State {
    CLEAR,
    SYNC_READY,
    ARCHIVED
  }

  /** How long a hold lasts after its operation is parked (rule X10). */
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
              new StateTable.Row<>(State.SYNC_READY, OperationKind.BUCKET, State.SYNC_READY),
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
              new StateTable.Row<>(State.ARCHIVED, OperationKind.BUCKET, State.ARCHIVED),
              new StateTable.Row<>(State.ARCHIVED, OperationKind.CLEAR_VOLUME, State.CLEAR)));

  public ArchiveVolume {
    deletedPoints = deletedPoints == null ? Map.of() : Map.copyOf(deletedPoints);
    images = List.copyOf(images);
    holds = List.copyOf(holds);
    Objects.requireNonNull(sessions, "sessions");
    Objects.requireNonNull(ledger, "ledger");
    Objects.requireNonNull(policies, "policies");
    Objects.requireNonNull(checks, "checks");
    if ((state == State.CLEAR) != record.isEmpty()
        || (state == State.ARCHIVED) == images.isEmpty()) {
      throw new IllegalArgumentException(
          "volume %s is in state %s with record %s and %d images"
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
   * Whether this metadata has never recorded any data. If so, any files in the directory belong to
   * a volume that lost its metadata, and must not be deleted (invariant 10).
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
    return change(fields -> fields.ledger = newLedger);
  }

  @Override
  public ArchiveVolume ended(LedgerEntry entry, Instant now) {
    return VolumeMetadata.super
        .ended(entry, now)
        .change(fields -> fields.checks = checks.after(entry));
  }

  /** Drops reports of damage that no longer exists. */
  public ArchiveVolume withoutDoubts(Predicate<LedgerEntry> over) {
    List<LedgerEntry> left = checks.doubts().stream().filter(over.negate()).toList();
    return change(fields -> fields.checks = new CheckResults(left, checks.proven()));
  }

  /** Running operations are not carried over to the renamed volume. */
  @Override
  public Optional<ArchiveVolume> named(String newName) {
    if (newName.equals(volume)) return Optional.of(this);
    return Optional.of(
        change(fields -> {
          fields.volume = newName;
          fields.ledger = ledger.ended();
        }));
  }

  public ArchiveVolume ready(Signed newSigned, ProtectionRecord newRecord) {
    return change(fields -> {
      fields.state = State.SYNC_READY;
      fields.signed = Optional.of(newSigned);
      fields.record = Optional.of(newRecord);
    });
  }

  /**
   * Adopts this record if it is newer than the current one (rule M3). If the size has changed,
   * images up to the new size are accepted. Existing points keep their size (rule L9).
   */
  public ArchiveVolume under(Signed newSigned, ProtectionRecord newRecord) {
    if (record.isEmpty() || record.get().version() >= newRecord.version()) return this;
    return change(fields -> {
      fields.signed = Optional.of(newSigned);
      fields.record = Optional.of(newRecord);
    });
  }

  /**
   * Whether this size is valid for the volume now. A volume only grows, and its archives learn the
   * new size before its storage server does (rule L9).
   */
  public boolean mayBe(long sizeBytes) {
    return sizeBytes >= newestBytes()
        && sizeBytes <= record.map(ProtectionRecord::sizeBytes).orElse(0L);
  }

  /** Size of the newest point; 0 if there is none. */
  public long newestBytes() {
    return newest().map(image -> image.point().sizeBytes()).orElse(0L);
  }

  /** Deletes all points. Gids and serial numbers are not reused if the volume is added again. */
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

  /** A copy of this metadata, marked as cleared in preparation for the rename. */
  public ArchiveVolume deletedBy(Deletion cleared) {
    return change(fields -> fields.deletion = Optional.of(cleared));
  }

  public ArchiveVolume withDeletedPoints(Map<Long, Deletion> deleted) {
    return change(fields -> fields.deletedPoints = deleted);
  }

  /** Whether the volume was cleared and can be undeleted. */
  public boolean isDeleted() {
    return deletion.isPresent() && Names.isSetAside(volume) && state != State.CLEAR;
  }

  /** Replaces the partial image with a new one, or with a new pass over the same image. */
  public ArchiveVolume begin(PartialImage next) {
    return change(fields -> {
      fields.partial = Optional.of(next);
      fields.nextSerial = Math.max(nextSerial, next.serial() + 1);
    });
  }

  public ArchiveVolume progress(String operation, long durable, long storedBytes) {
    PartialImage next = partial.orElseThrow().at(operation, durable, storedBytes);
    return change(fields -> fields.partial = Optional.of(next));
  }

  /**
   * Turns the partial image into a point, or into the base of later points. From now on, the
   * image's session is the current one.
   */
  public ArchiveVolume commit(Image image) {
    return change(fields -> {
      fields.state = State.ARCHIVED;
      fields.images = new ArrayList<>(images);
      fields.images.add(image);
      fields.partial = Optional.empty();
      fields.nextGid = Math.max(nextGid, image.point().gid() + 1);
      if (isLogged()) fields.sessions = sessions.following(image.base().session());
    });
  }

  /** Turns the partial image into a point that is older than the newest. Sessions do not change. */
  public ArchiveVolume insert(Image image) {
    return with(Stream.concat(images.stream(), Stream.of(image)).toList())
        .change(fields -> fields.partial = Optional.empty());
  }

  /** Makes sure that no later point gets a gid below this one. */
  public ArchiveVolume issuingFrom(long gid) {
    return change(fields -> fields.nextGid = Math.max(nextGid, gid));
  }

  /** Whether an image of this session is being received. */
  public boolean isComing(Session session) {
    return partial
        .flatMap(PartialImage::origin)
        .filter(origin -> origin.session().uuid().equals(session.uuid()))
        .isPresent();
  }

  /** Starts accepting this session's diffs (rule M2). Plain volumes always accept diffs. */
  public ArchiveVolume expecting(Session session) {
    long gid = session.firstGid().orElse(-1L) + 1;
    return change(fields -> {
      if (isLogged()) fields.sessions = sessions.expecting(session);
      fields.nextGid = Math.max(nextGid, gid);
    });
  }

  /**
   * Whether a group member may use this session number and gid. Neither ever decreases, so a huge
   * value would exhaust the number range and block all later sessions (rule U9).
   */
  public boolean mayReach(int session, long gid) {
    return session - (long) sessions.nextNumber() <= SESSIONS_AHEAD_MAX
        && gid - nextGid <= GIDS_AHEAD_MAX;
  }

  public boolean isLogged() {
    return record.filter(one -> one.kind() == VolumeKind.LOGGED).isPresent();
  }

  /**
   * The gid for the next point of a plain volume (rule H6). With several archives, the gid is at
   * least the backup's epoch, so that no two archives issue the same gid.
   *
   * @param behindDiffs a gid greater than all gids of stored diffs
   */
  public long plainGid(long epoch, long behindDiffs) {
    long next = Math.max(nextGid, behindDiffs);
    return record.orElseThrow().copies().size() == 1 ? next : Math.max(next, epoch);
  }

  /** Sets the volume's own retention policy. */
  public ArchiveVolume keeping(Optional<RetentionPolicy> policy, Instant now) {
    return change(fields -> {
      fields.retention = policy;
      fields.policies = policies.set(retention, policy, now);
    });
  }

  public Reply.RetentionFacts retentionFacts(Instant now) {
    return policies.facts(retention, now);
  }

  /** Records that a run uses this shared policy, unless the volume has a policy of its own. */
  public ArchiveVolume sharing(RetentionPolicy policy, Instant now) {
    if (retention.isPresent()) return this;
    return change(fields -> fields.policies = policies.sharing(policy, now));
  }

  /** A copy of this metadata with different images, sorted by gid. */
  public ArchiveVolume with(List<Image> newImages) {
    List<Image> next =
        newImages.stream().sorted(Comparator.comparingLong(image -> image.point().gid())).toList();
    return change(fields -> fields.images = next);
  }

  /** Adds a hold. If the operation already has a hold, the one that lasts longer is kept. */
  public ArchiveVolume hold(Hold hold) {
    List<Hold> next = new ArrayList<>(holds);
    Predicate<Hold> same =
        h -> h.operation().equals(hold.operation()) && h.isLock() == hold.isLock();
    boolean longer = next.stream().anyMatch(same.and(h -> !h.expiry().isBefore(hold.expiry())));
    if (longer) return this;
    next.removeIf(same);
    next.add(hold);
    return change(fields -> fields.holds = next);
  }

  public boolean isHeldBy(String operation) {
    return holds.stream().anyMatch(hold -> hold.operation().equals(operation));
  }

  /** Releases the operation's hold. Locks are never released this way (rule T1). */
  public ArchiveVolume release(String operation) {
    List<Hold> next =
        holds.stream()
            .filter(hold -> hold.isLock() || !hold.operation().equals(operation))
            .toList();
    return change(fields -> fields.holds = next);
  }

  public ArchiveVolume withoutHolds(Predicate<Hold> over) {
    List<Hold> next = holds.stream().filter(over.negate()).toList();
    return next.equals(holds) ? this : change(fields -> fields.holds = next);
  }

  private ArchiveVolume change(Consumer<Fields> change) {
    Fields fields = new Fields(this);
    change.accept(fields);
    return fields.made();
  }

  /** A mutable copy of the fields, for building a new version. */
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
