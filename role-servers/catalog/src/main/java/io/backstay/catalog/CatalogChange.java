package io.backstay.catalog;

import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import io.backstay.model.AccessToken;
import io.backstay.model.ActiveTemporalHost;
import io.backstay.model.OpenRun;
import io.backstay.model.Reservation;
import io.backstay.model.RevocationList;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import java.time.Instant;
import java.util.List;

/**
 * One change to the catalog, as stored in the log. Each change increases the revision of the state
 * by one. A new field or case needs a new {@link CatalogLogFormat#FORMAT_VERSION}: an older release
 * must refuse such a log, because its next snapshot would lose the unknown parts. The new version
 * is written only once the group has switched to it; see {@link io.backstay.wire.ProtocolVersion}.
 */
@JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "is")
@JsonSubTypes({
  @JsonSubTypes.Type(value = CatalogChange.ServerWritten.class, name = "server-written"),
  @JsonSubTypes.Type(value = CatalogChange.ServerRemoved.class, name = "server-removed"),
  @JsonSubTypes.Type(value = CatalogChange.VolumeWritten.class, name = "volume-written"),
  @JsonSubTypes.Type(value = CatalogChange.VolumeRemoved.class, name = "volume-removed"),
  @JsonSubTypes.Type(value = CatalogChange.VolumeReserved.class, name = "volume-reserved"),
  @JsonSubTypes.Type(
      value = CatalogChange.ReservationReleased.class,
      name = "reservation-released"),
  @JsonSubTypes.Type(value = CatalogChange.RunEnded.class, name = "run-ended"),
  @JsonSubTypes.Type(value = CatalogChange.GrantDeposited.class, name = "grant-deposited"),
  @JsonSubTypes.Type(value = CatalogChange.PathsPermitted.class, name = "paths-permitted"),
  @JsonSubTypes.Type(value = CatalogChange.ScheduleWritten.class, name = "schedule-written"),
  @JsonSubTypes.Type(value = CatalogChange.ScheduleRemoved.class, name = "schedule-removed"),
  @JsonSubTypes.Type(value = CatalogChange.TokenRecorded.class, name = "token-recorded"),
  @JsonSubTypes.Type(value = CatalogChange.TokenRevoked.class, name = "token-revoked"),
  @JsonSubTypes.Type(value = CatalogChange.AllTokensRevoked.class, name = "all-tokens-revoked"),
  @JsonSubTypes.Type(value = CatalogChange.NodesChanged.class, name = "nodes-changed"),
  @JsonSubTypes.Type(value = CatalogChange.HostActivated.class, name = "host-activated"),
  @JsonSubTypes.Type(value = CatalogChange.RunRecorded.class, name = "run-recorded"),
  @JsonSubTypes.Type(value = CatalogChange.RunRemoved.class, name = "run-removed")
})
sealed interface CatalogChange {

  /** Replaces the server with this name. Labels were added in format version 4. */
  record ServerWritten(ServerRecord server, long version) implements CatalogChange {}

  /** Since format version 4. */
  record ServerRemoved(String name) implements CatalogChange {}

  /** Replaces the protection record of the volume it names. */
  record VolumeWritten(SignedContent record) implements CatalogChange {}

  /** Also removes the permissions that operators have granted for the volume. */
  record VolumeRemoved(String volume) implements CatalogChange {}

  /** Also sets the last epoch of the volume. */
  record VolumeReserved(Reservation reservation) implements CatalogChange {}

  /** The reservation was released, or superseded by another run. */
  record ReservationReleased(String volume, long epoch) implements CatalogChange {}

  /**
   * Permanently ends a run that was allowed to destroy data, and revokes its grant. Since format
   * version 2.
   */
  record RunEnded(String originalRunId, Instant at) implements CatalogChange {}

  /** Replaces the grant of the run it names. Since format version 4. */
  record GrantDeposited(SignedContent grant, Instant at) implements CatalogChange {}

  /** Permits paths for the volume named in the signed content. Since format version 4. */
  record PathsPermitted(SignedContent permission) implements CatalogChange {}

  /** Replaces the schedule with this name. Since format version 3. */
  record ScheduleWritten(ScheduleRecord schedule) implements CatalogChange {}

  /** Since format version 3. */
  record ScheduleRemoved(String name) implements CatalogChange {}

  /** Changes to the tokens of the console. Since format version 4. */
  sealed interface TokenChange extends CatalogChange {}

  record TokenRecorded(AccessToken token, Instant at) implements TokenChange {}

  record TokenRevoked(RevocationList.RevokedToken token, Instant at) implements TokenChange {}

  record AllTokensRevoked(Instant at) implements TokenChange {}

  /** Replaces the operator's list of nodes. Since format version 4. */
  record NodesChanged(SignedContent nodes) implements CatalogChange {}

  /** Names the active host. Since format version 4. */
  record HostActivated(ActiveTemporalHost active) implements CatalogChange {}

  /** Replaces the open run with the same original run id. Since format version 4. */
  record RunRecorded(OpenRun run) implements CatalogChange {}

  /** Since format version 4. */
  record RunRemoved(String originalRunId) implements CatalogChange {}

  /** The body of a log entry: changes that become durable atomically. */
  record Batch(List<CatalogChange> changes) {
    public Batch {
      changes = List.copyOf(changes);
    }
  }
}
