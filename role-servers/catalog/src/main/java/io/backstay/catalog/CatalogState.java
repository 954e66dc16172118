package io.backstay.catalog;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.authority.SignatureVerifier;
import io.backstay.model.ActiveTemporalHost;
import io.backstay.model.CatalogVersion;
import io.backstay.model.Grant;
import io.backstay.model.GroupHistory;
import io.backstay.model.Reservation;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Cbor;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.Membership;
import io.backstay.wire.Reply;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The whole content of the catalog at one revision. Immutable.
 *
 * @param revision number of changes in this history and its ancestors
 * @param history current history of the group
 * @param volumes by volume
 * @param reservations of all volumes, in the order they were issued
 * @param epochs the last issued epoch, by volume; kept when the volume's record is removed, so that
 *     a command from an old reservation never looks current
 * @param loss the lost changes, if the catalog was started from a copy
 * @param ended end times of runs that could destroy data, by original run id
 * @param paths the paths that operators have permitted, by volume
 * @param grants the grants of open runs, by original run id
 * @param schedules by name
 */
record CatalogState(
    long revision,
    GroupHistory history,
    String group,
    SortedMap<String, ServerEntry> servers,
    SortedMap<String, VolumeEntry> volumes,
    List<Reservation> reservations,
    SortedMap<String, Long> epochs,
    SortedMap<String, Instant> ended,
    SortedMap<String, List<SignedContent>> paths,
    SortedMap<String, GrantEntry> grants,
    LostChanges loss,
    SortedMap<String, ScheduleRecord> schedules,
    TokenRegistry tokens,
    NodeRegistry nodes,
    OpenRunRegistry runs,
    SizeEstimate sizes) {
  /**
   * Describes the changes that were lost because the catalog was started from an older copy.
   *
   * @param epochs number of epochs that are never reissued
   * @param found when the catalog was started; earlier permissions to destroy data are no longer
   *     valid
   */
  record LostChanges(long epochs, Instant found) {
    static final LostChanges NONE = new LostChanges(0, Instant.EPOCH);
  }

  /**
   * How long an ended run is remembered. By then, the run has no valid grant or reservation, so no
   * server accepts its destructive steps. Set to twice the grant lifetime to allow for clock skew.
   */
  static final Duration ENDED_RETENTION = Grant.VALID_FOR.multipliedBy(2);

  /** At least this many ended runs are kept regardless of age, in case the clock is ahead. */
  static final int ENDED_RETAINED_MIN = 1000;

  /**
   * An upper bound for the size of the catalog in a message. It is updated with each change, so
   * that a full catalog can be detected without being encoded.
   *
   * @param recordBytes size of the server and protection records
   */
  record SizeEstimate(long recordBytes, long reservationBytes) {
    private static final SizeEstimate NONE = new SizeEstimate(0, 0);

    private static final int REPLY_BYTES = 512;

    /** Size of a server's name and version in the map of versions. */
    private static final int VERSION_BYTES = 16;

    long total() {
      return REPLY_BYTES + recordBytes + reservationBytes;
    }

    private SizeEstimate adjustRecords(long before, long after) {
      return new SizeEstimate(recordBytes - before + after, reservationBytes);
    }

    private SizeEstimate adjustReservations(long before, long after) {
      return new SizeEstimate(recordBytes, reservationBytes - before + after);
    }

    private static long of(ServerEntry server) {
      return server == null
          ? 0
          : Cbor.write(server.record()).length + server.record().name().length() + VERSION_BYTES;
    }

    private static long of(VolumeEntry volumeEntry) {
      return volumeEntry == null ? 0 : Cbor.write(volumeEntry.signed()).length;
    }

    private static long ofSigned(List<SignedContent> permissions) {
      return permissions.stream().mapToLong(content -> Cbor.write(content).length).sum();
    }

    private static long of(List<Reservation> reservations) {
      return reservations.stream().mapToLong(held -> Cbor.write(held).length).sum();
    }
  }

  /**
   * @param version starts at 1 and increases by one each time this server's record is written
   */
  record ServerEntry(ServerRecord record, long version) {}

  /**
   * @param signed the signed bytes, which are passed to servers unchanged
   */
  record VolumeEntry(VolumeRecord record, SignedContent signed) {
    static VolumeEntry of(SignedContent signed) throws MalformedFrameException {
      return new VolumeEntry(Cbor.decodeVolumeRecord(signed), signed);
    }
  }

  /**
   * @param signed signed by the operator; the server that uses the grant verifies the signature
   */
  record GrantEntry(Grant grant, SignedContent signed) {
    static GrantEntry of(SignedContent signed) throws MalformedFrameException {
      return new GrantEntry(Cbor.read(signed.content().toArray(), Grant.class), signed);
    }
  }

  /** The body of a snapshot's entry: the state in CBOR. The entry's header holds the revision. */
  record Snapshot(
      GroupHistory history,
      String group,
      List<ServerEntry> servers,
      List<SignedContent> volumes,
      List<Reservation> reservations,
      Map<String, Long> epochs,
      Map<String, Instant> ended,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<SignedContent> paths,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<SignedContent> grants,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<LostChanges> loss,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<ScheduleRecord> schedules,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<TokenRegistry> tokens,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<SignedContent> nodes,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<ActiveTemporalHost> active,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<OpenRunRegistry> runs) {
    public Snapshot {
      Objects.requireNonNull(ended, "ended");
      paths = paths == null ? List.of() : paths;
      grants = grants == null ? List.of() : grants;
      schedules = schedules == null ? List.of() : schedules;
    }
  }

  CatalogState {
    Objects.requireNonNull(history, "history");
    servers = Collections.unmodifiableSortedMap(new TreeMap<>(servers));
    volumes = Collections.unmodifiableSortedMap(new TreeMap<>(volumes));
    reservations = List.copyOf(reservations);
    epochs = Collections.unmodifiableSortedMap(new TreeMap<>(epochs));
    ended = Collections.unmodifiableSortedMap(new TreeMap<>(ended));
    paths = Collections.unmodifiableSortedMap(new TreeMap<>(paths));
    grants = Collections.unmodifiableSortedMap(new TreeMap<>(grants));
    schedules = Collections.unmodifiableSortedMap(new TreeMap<>(schedules));
  }

  static CatalogState empty(String group, GroupHistory history) {
    return new CatalogState(
        0,
        history,
        group,
        new TreeMap<>(),
        new TreeMap<>(),
        List.of(),
        new TreeMap<>(),
        new TreeMap<>(),
        new TreeMap<>(),
        new TreeMap<>(),
        LostChanges.NONE,
        new TreeMap<>(),
        TokenRegistry.EMPTY,
        NodeRegistry.EMPTY,
        OpenRunRegistry.EMPTY,
        SizeEstimate.NONE);
  }

  /** The last epoch issued for the volume; 0 if there was none. */
  long lastEpoch(String volume) {
    return Math.max(epochs.getOrDefault(volume, 0L), loss.epochs());
  }

  /** Identifies this state among all others. */
  CatalogVersion catalogVersion() {
    return new CatalogVersion(history, revision);
  }

  Membership membership() {
    return new Membership(
        servers.values().stream().map(ServerEntry::record).toList(), nodes.list(), nodes.active());
  }

  List<Reservation> reservationsOf(String volume) {
    return reservations.stream().filter(held -> held.volume().equals(volume)).toList();
  }

  boolean hasReservation(String volume, long epoch) {
    return reservationsOf(volume).stream().anyMatch(held -> held.epoch() == epoch);
  }

  /**
   * @throws MalformedFrameException if the change contains an unreadable record
   */
  CatalogState apply(CatalogChange change) throws MalformedFrameException {
    SortedMap<String, ServerEntry> newServers = new TreeMap<>(servers);
    SortedMap<String, VolumeEntry> newVolumes = new TreeMap<>(volumes);
    List<Reservation> newReservations = new ArrayList<>(reservations);
    SortedMap<String, Long> newEpochs = new TreeMap<>(epochs);
    SortedMap<String, Instant> newEnded = new TreeMap<>(ended);
    SizeEstimate newSizes =
        switch (change) {
          case CatalogChange.ServerWritten(ServerRecord server, long version) -> {
            ServerEntry after = new ServerEntry(server, version);
            ServerEntry before = newServers.put(server.name(), after);
            yield sizes.adjustRecords(SizeEstimate.of(before), SizeEstimate.of(after));
          }
          case CatalogChange.ServerRemoved(String name) ->
              sizes.adjustRecords(SizeEstimate.of(newServers.remove(name)), 0);
          case CatalogChange.VolumeWritten(SignedContent signed) -> {
            VolumeEntry after = VolumeEntry.of(signed);
            VolumeEntry before = newVolumes.put(after.record().volume(), after);
            yield sizes.adjustRecords(SizeEstimate.of(before), SizeEstimate.of(after));
          }
          case CatalogChange.VolumeRemoved(String volume) ->
              sizes.adjustRecords(
                  SizeEstimate.of(newVolumes.remove(volume))
                      + SizeEstimate.ofSigned(paths.getOrDefault(volume, List.of())),
                  0);
          case CatalogChange.PathsPermitted(SignedContent permission) ->
              sizes.adjustRecords(0, SizeEstimate.ofSigned(List.of(permission)));
          case CatalogChange.VolumeReserved(Reservation reservation) -> {
            newReservations.add(reservation);
            newEpochs.put(reservation.volume(), reservation.epoch());
            yield sizes.adjustReservations(0, SizeEstimate.of(List.of(reservation)));
          }
          case CatalogChange.ReservationReleased(String volume, long epoch) -> {
            List<Reservation> released =
                reservationsOf(volume).stream().filter(held -> held.epoch() == epoch).toList();
            newReservations.removeAll(released);
            yield sizes.adjustReservations(SizeEstimate.of(released), 0);
          }
          case CatalogChange.RunEnded(String originalRunId, Instant at) -> {
            newEnded.put(originalRunId, at);
            pruneEndedRuns(newEnded, at);
            yield sizes;
          }
          case CatalogChange.GrantDeposited _,
              CatalogChange.ScheduleWritten _,
              CatalogChange.ScheduleRemoved _,
              CatalogChange.NodesChanged _,
              CatalogChange.HostActivated _,
              CatalogChange.RunRecorded _,
              CatalogChange.RunRemoved _,
              CatalogChange.TokenChange _ ->
              sizes;
        };
    return new CatalogState(
        revision + 1,
        history,
        group,
        newServers,
        newVolumes,
        newReservations,
        newEpochs,
        newEnded,
        pathsAfter(change),
        grantsAfter(change),
        loss,
        schedulesAfter(change),
        change instanceof CatalogChange.TokenChange tokenChange
            ? tokens.apply(tokenChange)
            : tokens,
        nodes.apply(change),
        runs.apply(change, schedules.keySet()),
        newSizes);
  }

  private SortedMap<String, List<SignedContent>> pathsAfter(CatalogChange change)
      throws MalformedFrameException {
    SortedMap<String, List<SignedContent>> after = new TreeMap<>(paths);
    if (change instanceof CatalogChange.VolumeRemoved(String volume)) after.remove(volume);
    if (change instanceof CatalogChange.PathsPermitted(SignedContent permission))
      add(after, permission);
    return after;
  }

  private static void add(SortedMap<String, List<SignedContent>> paths, SignedContent permission)
      throws MalformedFrameException {
    List<SignedContent> added = List.of(permission);
    paths.merge(
        SignatureVerifier.decodePathsUnverified(permission).volume(),
        added,
        (before, next) -> Stream.concat(before.stream(), next.stream()).toList());
  }

  private SortedMap<String, GrantEntry> grantsAfter(CatalogChange change)
      throws MalformedFrameException {
    SortedMap<String, GrantEntry> after = new TreeMap<>(grants);
    if (change instanceof CatalogChange.RunEnded(String run, Instant _)) after.remove(run);
    if (change instanceof CatalogChange.GrantDeposited(SignedContent signed, Instant at)) {
      GrantEntry next = GrantEntry.of(signed);
      after.values().removeIf(grant -> grant.grant().expiry().isBefore(at));
      after.put(next.grant().run(), next);
    }
    return after;
  }

  private SortedMap<String, ScheduleRecord> schedulesAfter(CatalogChange change) {
    SortedMap<String, ScheduleRecord> after = new TreeMap<>(schedules);
    if (change instanceof CatalogChange.ScheduleWritten(ScheduleRecord schedule))
      after.put(schedule.name(), schedule);
    if (change instanceof CatalogChange.ScheduleRemoved(String name)) after.remove(name);
    return after;
  }

  private static void pruneEndedRuns(SortedMap<String, Instant> ended, Instant now) {
    int surplus = ended.size() - ENDED_RETAINED_MIN;
    if (surplus <= 0) return;
    ended.entrySet().stream()
        .filter(entry -> isPastRetention(entry.getValue(), now))
        .sorted(Map.Entry.comparingByValue())
        .limit(surplus)
        .map(Map.Entry::getKey)
        .toList()
        .forEach(ended::remove);
  }

  static boolean isPastRetention(Instant ended, Instant now) {
    return ended.plus(ENDED_RETENTION).isBefore(now);
  }

  CatalogState apply(List<CatalogChange> changes) throws MalformedFrameException {
    CatalogState state = this;
    for (CatalogChange change : changes) state = state.apply(change);
    return state;
  }

  Reply.CatalogRecords records() {
    return new Reply.CatalogRecords(
            catalogVersion(),
            group,
            servers.values().stream().map(ServerEntry::record).toList(),
            servers.values().stream()
                .collect(Collectors.toMap(server -> server.record().name(), ServerEntry::version)),
            volumes.values().stream().map(VolumeEntry::signed).toList(),
            reservations,
            List.copyOf(schedules.values()),
            allPaths(),
            tokens.revocations())
        .withNodes(nodes.signed(), nodes.active());
  }

  private List<SignedContent> allPaths() {
    return paths.values().stream().flatMap(List::stream).toList();
  }

  Snapshot snapshot() {
    return new Snapshot(
        history,
        group,
        List.copyOf(servers.values()),
        volumes.values().stream().map(VolumeEntry::signed).toList(),
        reservations,
        epochs,
        ended,
        allPaths(),
        grants.values().stream().map(GrantEntry::signed).toList(),
        Optional.of(loss).filter(changes -> !changes.equals(LostChanges.NONE)),
        List.copyOf(schedules.values()),
        Optional.of(tokens).filter(registry -> !registry.equals(TokenRegistry.EMPTY)),
        nodes.signed(),
        nodes.active(),
        Optional.of(runs).filter(registry -> !registry.equals(OpenRunRegistry.EMPTY)));
  }

  static CatalogState of(Snapshot snapshot, long revision) throws MalformedFrameException {
    SortedMap<String, ServerEntry> servers = new TreeMap<>();
    for (ServerEntry server : snapshot.servers()) servers.put(server.record().name(), server);
    SortedMap<String, VolumeEntry> volumes = new TreeMap<>();
    for (SignedContent signed : snapshot.volumes()) {
      VolumeEntry volumeEntry = VolumeEntry.of(signed);
      volumes.put(volumeEntry.record().volume(), volumeEntry);
    }
    SortedMap<String, ScheduleRecord> schedules = new TreeMap<>();
    for (ScheduleRecord schedule : snapshot.schedules()) schedules.put(schedule.name(), schedule);
    SortedMap<String, List<SignedContent>> paths = new TreeMap<>();
    for (SignedContent permission : snapshot.paths()) add(paths, permission);
    SortedMap<String, GrantEntry> grants = new TreeMap<>();
    for (SignedContent signed : snapshot.grants()) {
      GrantEntry granted = GrantEntry.of(signed);
      grants.put(granted.grant().run(), granted);
    }
    long recordBytes =
        servers.values().stream().mapToLong(SizeEstimate::of).sum()
            + volumes.values().stream().mapToLong(SizeEstimate::of).sum()
            + SizeEstimate.ofSigned(snapshot.paths());
    return new CatalogState(
        revision,
        snapshot.history(),
        snapshot.group(),
        servers,
        volumes,
        snapshot.reservations(),
        new TreeMap<>(snapshot.epochs()),
        new TreeMap<>(snapshot.ended()),
        paths,
        grants,
        snapshot.loss().orElse(LostChanges.NONE),
        schedules,
        snapshot.tokens().orElse(TokenRegistry.EMPTY),
        NodeRegistry.of(snapshot.nodes(), snapshot.active()),
        snapshot.runs().orElse(OpenRunRegistry.EMPTY),
        new SizeEstimate(recordBytes, SizeEstimate.of(snapshot.reservations())));
  }
}
