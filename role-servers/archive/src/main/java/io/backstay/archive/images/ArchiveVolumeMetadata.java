package io.backstay.archive.images;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Hold;
import io.backstay.model.LogSession;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.LedgerEntry;
import io.backstay.operation.OperationLedger;
import io.backstay.operation.SoftDeleteMarker;
import io.backstay.operation.StateTransitionTable;
import io.backstay.operation.VolumeMetadata;
import io.backstay.wire.Message;
import io.backstay.wire.PlainVolumeCutFactory;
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
 * @param images sorted by gid, whatever their order of arrival
 * @param partial an image whose transfer is not complete; the next run resumes it
 * @param holds markers that protect points from deletion
 * @param nextGid greater than every gid that was ever issued, even after points are deleted
 * @param nextSerial serial number for the next image's files; never reused
 * @param sessions the sessions of a logged volume's log
 * @param retention policy for the removal of points; empty if all points are kept
 * @param policies the replaced and shared policies, and the time the policy was last set
 * @param checks known damage, and the last comparison with the source
 * @param deletion present if the volume was deleted; takes effect only once the volume has been
 *     renamed, see {@link #isDeleted}
 * @param deletedPoints points that an operator deleted, by gid. They are hidden, and {@link
 *     io.backstay.archive.retention.RetainTask} removes their data later
 */
public record ArchiveVolumeMetadata(
    String volume,
    State state,
    Optional<SignedContent> signed,
    Optional<VolumeRecord> record,
    List<ImageRecord> images,
    Optional<PartialImage> partial,
    List<Hold> holds,
    long nextGid,
    long nextSerial,
    AcceptedSessions sessions,
    OperationLedger ledger,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<RetentionPolicy> retention,
    RetentionPolicyHistory policies,
    VerificationResults checks,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<SoftDeleteMarker> deletion,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<Long, SoftDeleteMarker> deletedPoints)
    implements VolumeMetadata<ArchiveVolumeMetadata> {
  /** No volume will reach either limit in its lifetime (see {@link #isPlausibleSessionAndGid}). */
  private static final int SESSIONS_AHEAD_MAX = 100_000;

  private static final long GIDS_AHEAD_MAX = 1L << 53;

  /** Steady states, with the names that walb uses. */
  public enum State {
    CLEAR,
    SYNC_READY,
    ARCHIVED
  }

  /** How long a hold lasts after its operation is parked. */
  public static final Duration HOLD_AFTER_PARKING = Duration.ofHours(24);

  public static final StateTransitionTable<State> TABLE =
      new StateTransitionTable<>(
          "archive",
          List.of(
              new StateTransitionTable.Transition<>(
                  State.CLEAR, OperationKind.ADD_VOLUME, State.SYNC_READY),
              new StateTransitionTable.Transition<>(
                  State.SYNC_READY, OperationKind.FULL_BACKUP, State.ARCHIVED),
              new StateTransitionTable.Transition<>(
                  State.SYNC_READY, OperationKind.RESIZE, State.SYNC_READY),
              new StateTransitionTable.Transition<>(
                  State.SYNC_READY, OperationKind.SET_VOLUME, State.SYNC_READY),
              new StateTransitionTable.Transition<>(
                  State.SYNC_READY, OperationKind.SET_RETENTION, State.SYNC_READY),
              new StateTransitionTable.Transition<>(
                  State.SYNC_READY, OperationKind.BUCKET, State.SYNC_READY),
              new StateTransitionTable.Transition<>(
                  State.SYNC_READY, OperationKind.DELETE_VOLUME, State.CLEAR),
              new StateTransitionTable.Transition<>(
                  State.ARCHIVED, OperationKind.FULL_BACKUP, State.ARCHIVED),
              new StateTransitionTable.Transition<>(
                  State.ARCHIVED, OperationKind.HASH_BACKUP, State.ARCHIVED),
              new StateTransitionTable.Transition<>(
                  State.ARCHIVED, OperationKind.REPLICATE, State.ARCHIVED),
              new StateTransitionTable.Transition<>(
                  State.ARCHIVED, OperationKind.RESTORE, State.ARCHIVED),
              new StateTransitionTable.Transition<>(
                  State.ARCHIVED, OperationKind.VERIFY, State.ARCHIVED),
              new StateTransitionTable.Transition<>(
                  State.ARCHIVED, OperationKind.HEAL, State.ARCHIVED),
              new StateTransitionTable.Transition<>(
                  State.ARCHIVED, OperationKind.DELETE_POINT, State.ARCHIVED),
              new StateTransitionTable.Transition<>(
                  State.ARCHIVED, OperationKind.RETAIN, State.ARCHIVED),
              new StateTransitionTable.Transition<>(
                  State.ARCHIVED, OperationKind.APPLY, State.ARCHIVED),
              new StateTransitionTable.Transition<>(
                  State.ARCHIVED, OperationKind.MERGE, State.ARCHIVED),
              new StateTransitionTable.Transition<>(
                  State.ARCHIVED, OperationKind.RESIZE, State.ARCHIVED),
              new StateTransitionTable.Transition<>(
                  State.ARCHIVED, OperationKind.SET_VOLUME, State.ARCHIVED),
              new StateTransitionTable.Transition<>(
                  State.ARCHIVED, OperationKind.SET_RETENTION, State.ARCHIVED),
              new StateTransitionTable.Transition<>(
                  State.ARCHIVED, OperationKind.BUCKET, State.ARCHIVED),
              new StateTransitionTable.Transition<>(
                  State.ARCHIVED, OperationKind.DELETE_VOLUME, State.CLEAR)));

  public ArchiveVolumeMetadata {
    deletedPoints = deletedPoints == null ? Map.of() : Map.copyOf(deletedPoints);
    // A replication can commit an old image after a full backup has committed a newer one.
    images =
        images.stream().sorted(Comparator.comparingLong(image -> image.point().gid())).toList();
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

  public static ArchiveVolumeMetadata empty(String volume) {
    return new ArchiveVolumeMetadata(
        volume,
        State.CLEAR,
        Optional.empty(),
        Optional.empty(),
        List.of(),
        Optional.empty(),
        List.of(),
        0,
        0,
        AcceptedSessions.NONE,
        OperationLedger.EMPTY,
        Optional.empty(),
        RetentionPolicyHistory.NONE,
        VerificationResults.NONE,
        Optional.empty(),
        Map.of());
  }

  /**
   * Whether this metadata has never recorded any data. If so, any files in the directory belong to
   * a volume that lost its metadata, and must not be deleted (invariant 10).
   */
  public boolean hasNeverStoredData() {
    return nextSerial == 0 && nextGid == 0 && images.isEmpty();
  }

  public Optional<ImageRecord> findImageByGid(long gid) {
    return images.stream().filter(image -> image.point().gid() == gid).findFirst();
  }

  Optional<ImageRecord> newest() {
    return images.isEmpty() ? Optional.empty() : Optional.of(images.getLast());
  }

  /** The image that this operation sent. */
  public Optional<ImageRecord> findImageByOperation(String operation) {
    return images.stream().filter(image -> image.operation().equals(operation)).findFirst();
  }

  @Override
  public ArchiveVolumeMetadata withLedger(OperationLedger newLedger) {
    return change(builder -> builder.ledger = newLedger);
  }

  @Override
  public ArchiveVolumeMetadata withFinishedOperation(LedgerEntry entry, Instant now) {
    return VolumeMetadata.super
        .withFinishedOperation(entry, now)
        .change(builder -> builder.checks = checks.withResult(entry));
  }

  /** Drops reports of damage that no longer exists. */
  public ArchiveVolumeMetadata withoutDamageReports(Predicate<LedgerEntry> over) {
    List<LedgerEntry> left = checks.foundDamage().stream().filter(over.negate()).toList();
    return change(builder -> builder.checks = new VerificationResults(left, checks.proven()));
  }

  /** Running operations are not carried over to the renamed volume. */
  @Override
  public Optional<ArchiveVolumeMetadata> withQuarantineName(String newName) {
    if (newName.equals(volume)) return Optional.of(this);
    return Optional.of(
        change(builder -> {
          builder.volume = newName;
          builder.ledger = ledger.withoutUnfinished();
        }));
  }

  public ArchiveVolumeMetadata asSyncReady(SignedContent newSigned, VolumeRecord newRecord) {
    return change(builder -> {
      builder.state = State.SYNC_READY;
      builder.signed = Optional.of(newSigned);
      builder.record = Optional.of(newRecord);
    });
  }

  /**
   * Adopts this record if it is newer than the current one. If the size has changed, images up to
   * the new size are accepted. Existing points keep their size.
   */
  public ArchiveVolumeMetadata withNewerRecord(SignedContent newSigned, VolumeRecord newRecord) {
    if (record.isEmpty() || record.get().version() >= newRecord.version()) return this;
    return change(builder -> {
      builder.signed = Optional.of(newSigned);
      builder.record = Optional.of(newRecord);
    });
  }

  /**
   * Whether this size is valid for the volume now. A volume only grows, and its archives learn the
   * new size before its storage server does.
   */
  public boolean isWithinResizeRange(long sizeBytes) {
    return sizeBytes >= newestPointSizeBytes()
        && sizeBytes <= record.map(VolumeRecord::sizeBytes).orElse(0L);
  }

  /** Size of the newest point; 0 if there is none. */
  public long newestPointSizeBytes() {
    return newest().map(image -> image.point().sizeBytes()).orElse(0L);
  }

  /** Deletes all points. Gids and serial numbers are not reused if the volume is added again. */
  public ArchiveVolumeMetadata withoutPoints() {
    return new ArchiveVolumeMetadata(
        volume,
        State.CLEAR,
        Optional.empty(),
        Optional.empty(),
        List.of(),
        Optional.empty(),
        List.of(),
        nextGid,
        nextSerial,
        AcceptedSessions.NONE,
        ledger,
        Optional.empty(),
        RetentionPolicyHistory.NONE,
        VerificationResults.NONE,
        Optional.empty(),
        Map.of());
  }

  /** A copy of this metadata, marked as deleted in preparation for the rename. */
  public ArchiveVolumeMetadata withDeletionMarker(SoftDeleteMarker deleted) {
    return change(builder -> builder.deletion = Optional.of(deleted));
  }

  public ArchiveVolumeMetadata withDeletedPoints(Map<Long, SoftDeleteMarker> deleted) {
    return change(builder -> builder.deletedPoints = deleted);
  }

  /** Whether the volume was deleted and can be undeleted. */
  public boolean isDeleted() {
    return deletion.isPresent() && Names.isQuarantined(volume) && state != State.CLEAR;
  }

  /** Replaces the partial image with a new one, or with a new pass over the same image. */
  public ArchiveVolumeMetadata withPartialImage(PartialImage next) {
    return change(builder -> {
      builder.partial = Optional.of(next);
      builder.nextSerial = Math.max(nextSerial, next.serial() + 1);
    });
  }

  public ArchiveVolumeMetadata withPartialImageProgress(
      String operation, long durable, long storedBytes) {
    PartialImage next = partial.orElseThrow().withProgress(operation, durable, storedBytes);
    return change(builder -> builder.partial = Optional.of(next));
  }

  /**
   * Turns the partial image into a point, or into the base of later points. From now on, the
   * image's session is the current one.
   */
  public ArchiveVolumeMetadata withCommittedImage(ImageRecord image) {
    return change(builder -> {
      commit(builder, image);
      builder.state = State.ARCHIVED;
      builder.nextGid = Math.max(nextGid, image.point().gid() + 1);
      if (isLogged()) builder.sessions = sessions.withCurrent(image.base().session());
    });
  }

  /** Turns the partial image into a point that is older than the newest. Sessions do not change. */
  public ArchiveVolumeMetadata withCommittedOlderImage(ImageRecord image) {
    return change(builder -> commit(builder, image));
  }

  private void commit(Builder builder, ImageRecord image) {
    builder.images = Stream.concat(images.stream(), Stream.of(image)).toList();
    builder.partial = Optional.empty();
  }

  /** Makes sure that no later point gets a gid below this one. */
  public ArchiveVolumeMetadata withMinNextGid(long gid) {
    return change(builder -> builder.nextGid = Math.max(nextGid, gid));
  }

  /** Whether an image of this session is being received. */
  public boolean isReceivingSessionImage(LogSession session) {
    return partial
        .flatMap(PartialImage::origin)
        .filter(origin -> origin.session().uuid().equals(session.uuid()))
        .isPresent();
  }

  /** Starts accepting this session's diffs. Plain volumes always accept diffs. */
  public ArchiveVolumeMetadata withPendingSession(LogSession session) {
    long gid = session.firstGid().orElse(-1L) + 1;
    return change(builder -> {
      if (isLogged()) builder.sessions = sessions.withPending(session);
      builder.nextGid = Math.max(nextGid, gid);
    });
  }

  /**
   * Whether a group member may use this session number and gid. Neither ever decreases, so a huge
   * value would exhaust the number range and block all later sessions.
   */
  public boolean isPlausibleSessionAndGid(int session, long gid) {
    return session - (long) sessions.nextNumber() <= SESSIONS_AHEAD_MAX
        && gid - nextGid <= GIDS_AHEAD_MAX;
  }

  public boolean allowsSharing() {
    return record.filter(VolumeRecord::allowsSharing).isPresent();
  }

  /** Whether the volume is also assigned to another archive. */
  public boolean hasOtherCopies() {
    return record.filter(record -> record.allArchives().size() > 1).isPresent();
  }

  public boolean isLogged() {
    return record.filter(record -> record.kind() == VolumeKind.LOGGED).isPresent();
  }

  /**
   * The gid for the next point of a plain volume. With several archives, the gid is at least the
   * backup's epoch, so that no two archives issue the same gid.
   *
   * @param behindDiffs a gid greater than all gids of stored diffs
   */
  public long nextGidForPlainVolume(long epoch, long behindDiffs) {
    // After a crash, only a hash backup's diff may have its gid, and an apply deletes that diff.
    long behindImages = newest().map(image -> image.point().gid() + 1).orElse(0L);
    long next = Math.max(nextGid, Math.max(behindImages, behindDiffs));
    return record.orElseThrow().allArchives().size() == 1 ? next : Math.max(next, epoch);
  }

  /**
   * The gid for a backup of a plain volume. A backup that reserves gids gets the range that belongs
   * to its epoch, so it cannot collide with continuous points that only another archive has
   * received.
   */
  public long gidForBackup(Message.OpenImage open, long behindDiffs) {
    long next = nextGidForPlainVolume(open.epoch(), behindDiffs);
    long range = PlainVolumeCutFactory.GIDS_PER_BACKUP;
    return open.reservesGids()
        ? Math.multiplyExact(Math.max(Math.ceilDiv(next, range), open.epoch()), range)
        : next;
  }

  /** Acknowledges only the rewrites that the earlier metadata did. */
  public ArchiveVolumeMetadata withAcknowledgementOf(ArchiveVolumeMetadata earlier) {
    return change(builder ->
        builder.policies = policies.withLastSet(earlier.policies.lastSet().orElse(Instant.EPOCH)));
  }

  /** Sets the volume's own retention policy. */
  public ArchiveVolumeMetadata withOwnRetentionPolicy(
      Optional<RetentionPolicy> policy, Instant now) {
    return change(builder -> {
      builder.retention = policy;
      builder.policies = policies.withOwnPolicy(retention, policy, now);
    });
  }

  public Reply.RetentionInfo retentionInfo(Instant now) {
    return policies.retentionInfo(retention, now);
  }

  /** Records that a run uses this shared policy, unless the volume has a policy of its own. */
  public ArchiveVolumeMetadata withFallbackRetention(RetentionPolicy policy, Instant now) {
    if (retention.isPresent()) return this;
    return change(builder -> builder.policies = policies.withSharedPolicy(policy, now));
  }

  public ArchiveVolumeMetadata withImages(List<ImageRecord> newImages) {
    return change(builder -> builder.images = newImages);
  }

  /** Adds a hold. If the operation already has a hold, the one that lasts longer is kept. */
  public ArchiveVolumeMetadata withHold(Hold hold) {
    List<Hold> next = new ArrayList<>(holds);
    Predicate<Hold> same =
        h ->
            h.operation().equals(hold.operation()) && h.isRetentionLock() == hold.isRetentionLock();
    boolean longer = next.stream().anyMatch(same.and(h -> !h.expiry().isBefore(hold.expiry())));
    if (longer) return this;
    next.removeIf(same);
    next.add(hold);
    return change(builder -> builder.holds = next);
  }

  public boolean isHeldBy(String operation) {
    return holds.stream().anyMatch(hold -> hold.operation().equals(operation));
  }

  /** Releases the operation's hold. Locks are never released this way. */
  public ArchiveVolumeMetadata withoutHold(String operation) {
    List<Hold> next =
        holds.stream()
            .filter(hold -> hold.isRetentionLock() || !hold.operation().equals(operation))
            .toList();
    return change(builder -> builder.holds = next);
  }

  public ArchiveVolumeMetadata withoutHoldsMatching(Predicate<Hold> over) {
    List<Hold> next = holds.stream().filter(over.negate()).toList();
    return next.equals(holds) ? this : change(builder -> builder.holds = next);
  }

  private ArchiveVolumeMetadata change(Consumer<Builder> change) {
    Builder builder = new Builder(this);
    change.accept(builder);
    return builder.build();
  }

  /** A mutable copy of the fields, for building a new version. */
  private static final class Builder {
    private String volume;
    private State state;
    private Optional<SignedContent> signed;
    private Optional<VolumeRecord> record;
    private List<ImageRecord> images;
    private Optional<PartialImage> partial;
    private List<Hold> holds;
    private long nextGid;
    private long nextSerial;
    private AcceptedSessions sessions;
    private OperationLedger ledger;
    private Optional<RetentionPolicy> retention;
    private RetentionPolicyHistory policies;
    private VerificationResults checks;
    private Optional<SoftDeleteMarker> deletion;
    private Map<Long, SoftDeleteMarker> deletedPoints;

    private Builder(ArchiveVolumeMetadata from) {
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

    private ArchiveVolumeMetadata build() {
      return new ArchiveVolumeMetadata(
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
