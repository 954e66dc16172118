package io.backstay.storage;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Cut;
import io.backstay.model.OperationKind;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.OperationLedger;
import io.backstay.operation.StateTransitionTable;
import io.backstay.operation.VolumeMetadata;
import io.backstay.platform.ChangeStamp;
import io.backstay.platform.SourceIdentity;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * The metadata of one volume on a storage server.
 *
 * @param signed the newest record seen, signed by the catalog; present unless the state is CLEAR
 * @param record the content of {@code signed}
 * @param backup the newest backup of a plain volume
 * @param restoring present only in the state RESTORING
 */
public record StorageVolumeMetadata(
    String volume,
    State state,
    Optional<SignedContent> signed,
    Optional<VolumeRecord> record,
    OperationLedger ledger,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<LastBackup> backup,
    Optional<InPlaceRestoreState> restoring)
    implements VolumeMetadata<StorageVolumeMetadata> {
  /**
   * @param stamp the source's change stamp at the time of the backup; while the stamp is unchanged,
   *     the source matches the point
   * @param time time of the point
   */
  record LastBackup(
      long gid,
      ChangeStamp stamp,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Instant> time) {
    /**
     * Whether this backup created the point. Gids alone are not unique across archives or copies.
     */
    boolean matches(Cut point) {
      return gid == point.gid() && time.equals(Optional.of(point.time()));
    }
  }

  /** Steady states. */
  public enum State {
    CLEAR,
    /** A plain volume can be read. */
    READY,
    /** A logged volume is served, but no archive receives its log. */
    SYNC_READY,
    /** A logged volume is served, and an archive has its image and receives its log. */
    TARGET,
    /** As SYNC_READY, but the volume is not served until it is started. */
    STOPPED,
    /** As TARGET, but the volume is not served until it is started. */
    TARGET_STOPPED,
    /**
     * An in-place restore is running, or was interrupted and is still incomplete. The volume is not
     * served, and no backup reads it.
     */
    RESTORING;

    boolean isServed() {
      return this == SYNC_READY || this == TARGET;
    }
  }

  /**
   * The progress of an in-place restore.
   *
   * @param before the state to which the volume returns if nothing was destroyed
   * @param isBegun whether the restore has destroyed the volume's previous data
   * @param former gid of the point with the previous data; empty if there is none
   * @param copy path of a file with the previous data; empty if there is none
   * @param gid the point being written; empty before the first write
   * @param device identity of the file or device being written, as in {@link
   *     io.backstay.platform.DeviceInfo}
   * @param whole the device's identity, set once the device has the complete point; the volume is
   *     served as soon as its record contains this identity
   */
  public record InPlaceRestoreState(
      State before,
      boolean isBegun,
      Optional<Long> former,
      Optional<String> copy,
      Optional<Long> gid,
      String device,
      Optional<SourceIdentity> whole) {
    static InPlaceRestoreState from(State before) {
      return new InPlaceRestoreState(
          before,
          false,
          Optional.empty(),
          Optional.empty(),
          Optional.empty(),
          "",
          Optional.empty());
    }

    InPlaceRestoreState withCopy(String path) {
      return new InPlaceRestoreState(
          before, isBegun, former, Optional.of(path), gid, device, Optional.empty());
    }

    InPlaceRestoreState asBegun() {
      return new InPlaceRestoreState(before, true, former, copy, gid, device, Optional.empty());
    }

    InPlaceRestoreState withFormerPoint(long point) {
      return new InPlaceRestoreState(
          before, isBegun, Optional.of(point), copy, gid, device, Optional.empty());
    }

    InPlaceRestoreState withTarget(long point, String identity) {
      return new InPlaceRestoreState(
          before, true, former, copy, Optional.of(point), identity, Optional.empty());
    }

    InPlaceRestoreState asComplete(SourceIdentity source) {
      return new InPlaceRestoreState(
          before, isBegun, former, copy, gid, device, Optional.of(source));
    }
  }

  public static final StateTransitionTable<State> PLAIN =
      new StateTransitionTable<>(
          "storage, plain volume",
          List.of(
              new StateTransitionTable.Transition<>(
                  State.CLEAR, OperationKind.ADD_VOLUME, State.READY),
              new StateTransitionTable.Transition<>(
                  State.READY, OperationKind.FULL_BACKUP, State.READY),
              new StateTransitionTable.Transition<>(
                  State.READY, OperationKind.HASH_BACKUP, State.READY),
              new StateTransitionTable.Transition<>(State.READY, OperationKind.RESIZE, State.READY),
              new StateTransitionTable.Transition<>(
                  State.READY, OperationKind.SET_VOLUME, State.READY),
              new StateTransitionTable.Transition<>(
                  State.CLEAR, OperationKind.RESTORE_SOURCE, State.READY),
              new StateTransitionTable.Transition<>(
                  State.READY, OperationKind.RESTORE_SOURCE, State.READY),
              new StateTransitionTable.Transition<>(
                  State.READY, OperationKind.DELETE_VOLUME, State.CLEAR),
              new StateTransitionTable.Transition<>(
                  State.RESTORING, OperationKind.RESTORE_SOURCE, State.READY),
              new StateTransitionTable.Transition<>(
                  State.RESTORING, OperationKind.SET_VOLUME, State.RESTORING),
              new StateTransitionTable.Transition<>(
                  State.RESTORING, OperationKind.DELETE_VOLUME, State.CLEAR)));

  public static final StateTransitionTable<State> LOGGED =
      new StateTransitionTable<>(
          "storage, logged volume",
          List.of(
              new StateTransitionTable.Transition<>(
                  State.CLEAR, OperationKind.ADD_VOLUME, State.SYNC_READY),
              new StateTransitionTable.Transition<>(
                  State.SYNC_READY, OperationKind.FULL_BACKUP, State.TARGET),
              new StateTransitionTable.Transition<>(
                  State.SYNC_READY, OperationKind.HASH_BACKUP, State.TARGET),
              new StateTransitionTable.Transition<>(
                  State.SYNC_READY, OperationKind.RESIZE, State.SYNC_READY),
              new StateTransitionTable.Transition<>(
                  State.SYNC_READY, OperationKind.SET_VOLUME, State.SYNC_READY),
              new StateTransitionTable.Transition<>(
                  State.SYNC_READY, OperationKind.STOP_VOLUME, State.STOPPED),
              new StateTransitionTable.Transition<>(
                  State.SYNC_READY, OperationKind.RESET_VOLUME, State.SYNC_READY),
              new StateTransitionTable.Transition<>(
                  State.SYNC_READY, OperationKind.ACCEPT_LOSS, State.SYNC_READY),
              new StateTransitionTable.Transition<>(
                  State.SYNC_READY, OperationKind.SNAPSHOT, State.SYNC_READY),
              new StateTransitionTable.Transition<>(
                  State.SYNC_READY, OperationKind.DELETE_VOLUME, State.CLEAR),
              new StateTransitionTable.Transition<>(
                  State.TARGET, OperationKind.FULL_BACKUP, State.TARGET),
              new StateTransitionTable.Transition<>(
                  State.TARGET, OperationKind.HASH_BACKUP, State.TARGET),
              new StateTransitionTable.Transition<>(
                  State.TARGET, OperationKind.SNAPSHOT, State.TARGET),
              new StateTransitionTable.Transition<>(
                  State.TARGET, OperationKind.RESIZE, State.TARGET),
              new StateTransitionTable.Transition<>(
                  State.TARGET, OperationKind.SET_VOLUME, State.TARGET),
              new StateTransitionTable.Transition<>(
                  State.TARGET, OperationKind.STOP_VOLUME, State.TARGET_STOPPED),
              new StateTransitionTable.Transition<>(
                  State.TARGET, OperationKind.START_VOLUME, State.TARGET),
              new StateTransitionTable.Transition<>(
                  State.TARGET, OperationKind.RESET_VOLUME, State.SYNC_READY),
              new StateTransitionTable.Transition<>(
                  State.TARGET, OperationKind.ACCEPT_LOSS, State.TARGET),
              new StateTransitionTable.Transition<>(
                  State.TARGET, OperationKind.DELETE_VOLUME, State.CLEAR),
              new StateTransitionTable.Transition<>(
                  State.TARGET_STOPPED, OperationKind.STOP_VOLUME, State.TARGET_STOPPED),
              new StateTransitionTable.Transition<>(
                  State.TARGET_STOPPED, OperationKind.SET_VOLUME, State.TARGET_STOPPED),
              new StateTransitionTable.Transition<>(
                  State.TARGET_STOPPED, OperationKind.START_VOLUME, State.TARGET),
              new StateTransitionTable.Transition<>(
                  State.TARGET_STOPPED, OperationKind.DELETE_VOLUME, State.CLEAR),
              new StateTransitionTable.Transition<>(
                  State.STOPPED, OperationKind.STOP_VOLUME, State.STOPPED),
              new StateTransitionTable.Transition<>(
                  State.STOPPED, OperationKind.SET_VOLUME, State.STOPPED),
              new StateTransitionTable.Transition<>(
                  State.STOPPED, OperationKind.START_VOLUME, State.SYNC_READY),
              new StateTransitionTable.Transition<>(
                  State.SYNC_READY, OperationKind.START_VOLUME, State.SYNC_READY),
              new StateTransitionTable.Transition<>(
                  State.STOPPED, OperationKind.DELETE_VOLUME, State.CLEAR),
              new StateTransitionTable.Transition<>(
                  State.CLEAR, OperationKind.RESTORE_SOURCE, State.SYNC_READY),
              new StateTransitionTable.Transition<>(
                  State.SYNC_READY, OperationKind.RESTORE_SOURCE, State.SYNC_READY),
              new StateTransitionTable.Transition<>(
                  State.TARGET, OperationKind.RESTORE_SOURCE, State.SYNC_READY),
              new StateTransitionTable.Transition<>(
                  State.STOPPED, OperationKind.RESTORE_SOURCE, State.SYNC_READY),
              new StateTransitionTable.Transition<>(
                  State.TARGET_STOPPED, OperationKind.RESTORE_SOURCE, State.SYNC_READY),
              new StateTransitionTable.Transition<>(
                  State.RESTORING, OperationKind.RESTORE_SOURCE, State.SYNC_READY),
              new StateTransitionTable.Transition<>(
                  State.RESTORING, OperationKind.SET_VOLUME, State.RESTORING),
              new StateTransitionTable.Transition<>(
                  State.RESTORING, OperationKind.DELETE_VOLUME, State.CLEAR)));

  static StateTransitionTable<State> stateTable(VolumeKind kind) {
    return switch (kind) {
      case PLAIN -> PLAIN;
      case LOGGED -> LOGGED;
    };
  }

  public StorageVolumeMetadata {
    Objects.requireNonNull(state, "state");
    Objects.requireNonNull(ledger, "ledger");
    if ((state == State.RESTORING) != restoring.isPresent())
      throw new IllegalArgumentException("volume %s is %s, %s".formatted(volume, state, restoring));
    if ((state == State.CLEAR) != record.isEmpty() || record.isPresent() != signed.isPresent()) {
      throw new IllegalArgumentException(
          "volume %s is in state %s with record %s".formatted(volume, state, record));
    }
  }

  static StorageVolumeMetadata empty(String volume) {
    return new StorageVolumeMetadata(
        volume,
        State.CLEAR,
        Optional.empty(),
        Optional.empty(),
        OperationLedger.EMPTY,
        Optional.empty(),
        Optional.empty());
  }

  @Override
  public StorageVolumeMetadata withLedger(OperationLedger newLedger) {
    return new StorageVolumeMetadata(volume, state, signed, record, newLedger, backup, restoring);
  }

  StorageVolumeMetadata asReady(SignedContent newSigned, VolumeRecord newRecord) {
    State added = newRecord.kind() == VolumeKind.LOGGED ? State.SYNC_READY : State.READY;
    return new StorageVolumeMetadata(
        volume,
        added,
        Optional.of(newSigned),
        Optional.of(newRecord),
        ledger,
        Optional.empty(),
        Optional.empty());
  }

  /**
   * Adopts the record if it is newer than the current one. If the record makes this server a
   * standby, the server stops sending its log to the archives.
   */
  StorageVolumeMetadata withRecordIfNewer(
      SignedContent newSigned, VolumeRecord newRecord, String self) {
    if (record.isEmpty() || record.get().version() >= newRecord.version()) return this;
    State next = newRecord.isLogSentBy(self) ? state : stateWithoutShipping();
    StorageVolumeMetadata after =
        new StorageVolumeMetadata(
            volume,
            next,
            Optional.of(newSigned),
            Optional.of(newRecord),
            ledger,
            backup,
            restoring);
    boolean isWhole =
        restoring
            .flatMap(InPlaceRestoreState::whole)
            .filter(newRecord.source()::equals)
            .isPresent();
    return isWhole ? after.asRestored() : after;
  }

  private State stateWithoutShipping() {
    return switch (state) {
      case TARGET -> State.SYNC_READY;
      case TARGET_STOPPED -> State.STOPPED;
      case CLEAR, READY, SYNC_READY, STOPPED, RESTORING -> state;
    };
  }

  boolean isLogged() {
    return record.filter(volumeRecord -> volumeRecord.kind() == VolumeKind.LOGGED).isPresent();
  }

  boolean hasStandbys() {
    return record.filter(volumeRecord -> !volumeRecord.standbys().isEmpty()).isPresent();
  }

  /** Called when an archive has the volume's image and receives its log. Ignored on a standby. */
  StorageVolumeMetadata asShipping(String self) {
    return record.filter(volumeRecord -> volumeRecord.isLogSentBy(self)).isPresent()
        ? withState(State.TARGET)
        : this;
  }

  /** Records a backup of a plain volume whose change stamp did not change during the backup. */
  StorageVolumeMetadata withBackup(long gid, ChangeStamp stamp, Instant time) {
    LastBackup newest = new LastBackup(gid, stamp, Optional.of(time));
    return new StorageVolumeMetadata(
        volume, state, signed, record, ledger, Optional.of(newest), restoring);
  }

  StorageVolumeMetadata withState(State newState) {
    return new StorageVolumeMetadata(
        volume, newState, signed, record, ledger, backup, Optional.empty());
  }

  StorageVolumeMetadata asStopped() {
    return switch (state) {
      case SYNC_READY -> withState(State.STOPPED);
      case TARGET -> withState(State.TARGET_STOPPED);
      case CLEAR, READY, STOPPED, TARGET_STOPPED, RESTORING -> this;
    };
  }

  // ---- in-place restore

  /** Takes the volume offline: it is no longer served or read. */
  StorageVolumeMetadata asOffline() {
    return state == State.RESTORING ? this : withRestoreState(InPlaceRestoreState.from(state));
  }

  /**
   * Used when the server has lost its metadata. The volume's data is lost too, so the volume is not
   * served until the restore completes.
   */
  StorageVolumeMetadata withAdoptedRecord(SignedContent newSigned, VolumeRecord newRecord) {
    StorageVolumeMetadata known = asReady(newSigned, newRecord);
    return known.withRestoreState(InPlaceRestoreState.from(known.state()).asBegun());
  }

  StorageVolumeMetadata withRestoreState(InPlaceRestoreState now) {
    return new StorageVolumeMetadata(
        volume, State.RESTORING, signed, record, ledger, backup, Optional.of(now));
  }

  /**
   * Called when the device has all of the point's data.
   *
   * @param other the device's identity, if it differs from the one in the record
   */
  StorageVolumeMetadata asRestored(Optional<SourceIdentity> other) {
    return other.isEmpty()
        ? asRestored()
        : withRestoreState(restoring.orElseThrow().asComplete(other.get()));
  }

  StorageVolumeMetadata asRestored() {
    return withState(
        record.orElseThrow().kind() == VolumeKind.LOGGED ? State.SYNC_READY : State.READY);
  }

  /** After a cancelled restore, returns to the previous state unless data was destroyed. */
  StorageVolumeMetadata withRestoreCancelled() {
    return restoring.isEmpty() || restoring.get().isBegun()
        ? this
        : withState(restoring.get().before());
  }

  StorageVolumeMetadata clear() {
    return new StorageVolumeMetadata(
        volume,
        State.CLEAR,
        Optional.empty(),
        Optional.empty(),
        ledger,
        Optional.empty(),
        Optional.empty());
  }
}
