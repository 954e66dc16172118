package io.backstay.catalog;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.authority.Authority;
import io.backstay.model.ActiveHost;
import io.backstay.model.CatalogMark;
import io.backstay.model.Grant;
import io.backstay.model.History;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Reservation;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.model.Signed;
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
 * @param history current history of the group (rule J1)
 * @param protections by volume
 * @param reservations of all volumes, in the order they were issued
 * @param epochs the last issued epoch, by volume; kept when the volume's record is removed, so that
 *     a command from an old reservation never looks current (rule K2)
 * @param loss the lost changes, if the catalog was started from a copy
 * @param ended end times of runs that could destroy data, by original run id (rule K11)
 * @param paths the paths that operators have permitted, by volume (rule U2)
 * @param grants the grants of open runs, by original run id (rule U3)
 * @param schedules by name (rule S1)
 */
record CatalogState(
    long revision,
    History history,
    String group,
    SortedMap<String, Server> servers,
    SortedMap<String, Protection> protections,
    List<Reservation> reservations,
    SortedMap<String, Long> epochs,
    SortedMap<String, Instant> ended,
    SortedMap<String, List<Signed>> paths,
    SortedMap<String, Granted> grants,
    Loss loss,
    SortedMap<String, ScheduleRecord> schedules,
    PassRegister passes,
    NodeRegister nodes,
    RunRegister runs,
    Sizes sizes) {
  /**
   * Describes the changes that were lost because the catalog was started from an older copy.
   *
   * @param epochs number of epochs that are never reissued
   * @param found when the catalog was started; earlier permissions to destroy data are no longer
   *     valid
   */
  record Loss(long epochs, Instant found) {
    static final Loss NONE = new Loss(0, Instant.EPOCH);
  }

  /**
   * How long an ended run is remembered. By then, the run has no valid grant or reservation, so no
   * server accepts its destructive steps. Set to twice the grant lifetime to allow for clock skew.
   */
  static final Duration ENDED_KEPT = Grant.VALID_FOR.multipliedBy(2);

  /** At least this many ended runs are kept regardless of age, in case the clock is ahead. */
  static final int ENDED_KEPT_MIN = 1000;

  /**
   * An upper bound for the size of the catalog in a message. It is updated with each change, so
   * that a full catalog can be detected without being encoded.
   *
   * @param recordBytes size of the server and protection records
   */
  record Sizes(long recordBytes, long reservationBytes) {
    private static final Sizes NONE = new Sizes(0, 0);

    private static final int REPLY_BYTES = 512;

    /** Size of a server's name and version in the map of versions. */
    private static final int VERSION_BYTES = 16;

    long total() {
      return REPLY_BYTES + recordBytes + reservationBytes;
    }

    private Sizes records(long before, long after) {
      return new Sizes(recordBytes - before + after, reservationBytes);
    }

    private Sizes reservations(long before, long after) {
      return new Sizes(recordBytes, reservationBytes - before + after);
    }

    private static long of(Server server) {
      return server == null
          ? 0
          : Cbor.write(server.record()).length + server.record().name().length() + VERSION_BYTES;
    }

    private static long of(Protection protection) {
      return protection == null ? 0 : Cbor.write(protection.signed()).length;
    }

    private static long ofSigned(List<Signed> permissions) {
      return permissions.stream().mapToLong(one -> Cbor.write(one).length).sum();
    }

    private static long of(List<Reservation> reservations) {
      return reservations.stream().mapToLong(held -> Cbor.write(held).length).sum();
    }
  }

  /**
   * @param version starts at 1 and increases by one each time this server's record is written
   */
  record Server(ServerRecord record, long version) {}

  /**
   * @param signed the signed bytes, which are passed to servers unchanged
   */
  record Protection(ProtectionRecord record, Signed signed) {
    static Protection of(Signed signed) throws MalformedFrameException {
      return new Protection(Cbor.volume(signed), signed);
    }
  }

  /**
   * @param signed signed by the operator; the server that uses the grant verifies the signature
   */
  record Granted(Grant grant, Signed signed) {
    static Granted of(Signed signed) throws MalformedFrameException {
      return new Granted(Cbor.read(signed.content().toArray(), Grant.class), signed);
    }
  }

  /** The body of a snapshot's entry: the state in CBOR. The entry's header holds the revision. */
  record Snapshot(
      History history,
      String group,
      List<Server> servers,
      List<Signed> protections,
      List<Reservation> reservations,
      Map<String, Long> epochs,
      Map<String, Instant> ended,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<Signed> paths,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<Signed> grants,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Loss> loss,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<ScheduleRecord> schedules,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<PassRegister> passes,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Signed> nodes,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<ActiveHost> active,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<RunRegister> runs) {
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
    protections = Collections.unmodifiableSortedMap(new TreeMap<>(protections));
    reservations = List.copyOf(reservations);
    epochs = Collections.unmodifiableSortedMap(new TreeMap<>(epochs));
    ended = Collections.unmodifiableSortedMap(new TreeMap<>(ended));
    paths = Collections.unmodifiableSortedMap(new TreeMap<>(paths));
    grants = Collections.unmodifiableSortedMap(new TreeMap<>(grants));
    schedules = Collections.unmodifiableSortedMap(new TreeMap<>(schedules));
  }

  static CatalogState empty(String group, History history) {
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
        Loss.NONE,
        new TreeMap<>(),
        PassRegister.EMPTY,
        NodeRegister.EMPTY,
        RunRegister.EMPTY,
        Sizes.NONE);
  }

  /** The last epoch issued for the volume; 0 if there was none. */
  long lastEpoch(String volume) {
    return Math.max(epochs.getOrDefault(volume, 0L), loss.epochs());
  }

  /** Identifies this state among all others (rule J3). */
  CatalogMark mark() {
    return new CatalogMark(history, revision);
  }

  Membership membership() {
    return new Membership(
        servers.values().stream().map(Server::record).toList(), nodes.list(), nodes.active());
  }

  List<Reservation> holders(String volume) {
    return reservations.stream().filter(held -> held.volume().equals(volume)).toList();
  }

  boolean holds(String volume, long epoch) {
    return holders(volume).stream().anyMatch(held -> held.epoch() == epoch);
  }

  /**
   * @throws MalformedFrameException if the change contains an unreadable record
   */
  CatalogState apply(CatalogChange change) throws MalformedFrameException {
    SortedMap<String, Server> newServers = new TreeMap<>(servers);
    SortedMap<String, Protection> newProtections = new TreeMap<>(protections);
    List<Reservation> newReservations = new ArrayList<>(reservations);
    SortedMap<String, Long> newEpochs = new TreeMap<>(epochs);
    SortedMap<String, Instant> newEnded = new TreeMap<>(ended);
    Sizes newSizes =
        switch (change) {
          case CatalogChange.ServerWritten(ServerRecord server, long version) -> {
            Server after = new Server(server, version);
            Server before = newServers.put(server.name(), after);
            yield sizes.records(Sizes.of(before), Sizes.of(after));
          }
          case CatalogChange.ServerRemoved(String name) ->
              sizes.records(Sizes.of(newServers.remove(name)), 0);
          case CatalogChange.ProtectionWritten(Signed signed) -> {
            Protection after = Protection.of(signed);
            Protection before = newProtections.put(after.record().volume(), after);
            yield sizes.records(Sizes.of(before), Sizes.of(after));
          }
          case CatalogChange.ProtectionRemoved(String volume) ->
              sizes.records(
                  Sizes.of(newProtections.remove(volume))
                      + Sizes.ofSigned(paths.getOrDefault(volume, List.of())),
                  0);
          case CatalogChange.PathsPermitted(Signed permission) ->
              sizes.records(0, Sizes.ofSigned(List.of(permission)));
          case CatalogChange.Reserved(Reservation reservation) -> {
            newReservations.add(reservation);
            newEpochs.put(reservation.volume(), reservation.epoch());
            yield sizes.reservations(0, Sizes.of(List.of(reservation)));
          }
          case CatalogChange.Released(String volume, long epoch) -> {
            List<Reservation> released =
                holders(volume).stream().filter(held -> held.epoch() == epoch).toList();
            newReservations.removeAll(released);
            yield sizes.reservations(Sizes.of(released), 0);
          }
          case CatalogChange.RunEnded(String originalRunId, Instant at) -> {
            newEnded.put(originalRunId, at);
            forgetOld(newEnded, at);
            yield sizes;
          }
          case CatalogChange.GrantDeposited _,
              CatalogChange.ScheduleWritten _,
              CatalogChange.ScheduleRemoved _,
              CatalogChange.NodesChanged _,
              CatalogChange.Activated _,
              CatalogChange.RunRecorded _,
              CatalogChange.RunForgotten _,
              CatalogChange.OfPasses _ ->
              sizes;
        };
    return new CatalogState(
        revision + 1,
        history,
        group,
        newServers,
        newProtections,
        newReservations,
        newEpochs,
        newEnded,
        pathsAfter(change),
        grantsAfter(change),
        loss,
        schedulesAfter(change),
        change instanceof CatalogChange.OfPasses ofPasses ? passes.apply(ofPasses) : passes,
        nodes.apply(change),
        runs.apply(change, schedules.keySet()),
        newSizes);
  }

  private SortedMap<String, List<Signed>> pathsAfter(CatalogChange change)
      throws MalformedFrameException {
    SortedMap<String, List<Signed>> after = new TreeMap<>(paths);
    if (change instanceof CatalogChange.ProtectionRemoved(String volume)) after.remove(volume);
    if (change instanceof CatalogChange.PathsPermitted(Signed permission)) add(after, permission);
    return after;
  }

  private static void add(SortedMap<String, List<Signed>> paths, Signed permission)
      throws MalformedFrameException {
    List<Signed> one = List.of(permission);
    paths.merge(
        Authority.unverifiedPaths(permission).volume(),
        one,
        (before, next) -> Stream.concat(before.stream(), next.stream()).toList());
  }

  private SortedMap<String, Granted> grantsAfter(CatalogChange change)
      throws MalformedFrameException {
    SortedMap<String, Granted> after = new TreeMap<>(grants);
    if (change instanceof CatalogChange.RunEnded(String run, Instant _)) after.remove(run);
    if (change instanceof CatalogChange.GrantDeposited(Signed signed, Instant at)) {
      Granted next = Granted.of(signed);
      after.values().removeIf(one -> one.grant().expiry().isBefore(at));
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

  private static void forgetOld(SortedMap<String, Instant> ended, Instant now) {
    int surplus = ended.size() - ENDED_KEPT_MIN;
    if (surplus <= 0) return;
    ended.entrySet().stream()
        .filter(one -> isForgotten(one.getValue(), now))
        .sorted(Map.Entry.comparingByValue())
        .limit(surplus)
        .map(Map.Entry::getKey)
        .toList()
        .forEach(ended::remove);
  }

  static boolean isForgotten(Instant ended, Instant now) {
    return ended.plus(ENDED_KEPT).isBefore(now);
  }

  CatalogState apply(List<CatalogChange> changes) throws MalformedFrameException {
    CatalogState state = this;
    for (CatalogChange change : changes) state = state.apply(change);
    return state;
  }

  Reply.CatalogRecords records() {
    return new Reply.CatalogRecords(
            mark(),
            group,
            servers.values().stream().map(Server::record).toList(),
            servers.values().stream()
                .collect(Collectors.toMap(server -> server.record().name(), Server::version)),
            protections.values().stream().map(Protection::signed).toList(),
            reservations,
            List.copyOf(schedules.values()),
            allPaths(),
            passes.revocations())
        .withNodes(nodes.signed(), nodes.active());
  }

  private List<Signed> allPaths() {
    return paths.values().stream().flatMap(List::stream).toList();
  }

  Snapshot snapshot() {
    return new Snapshot(
        history,
        group,
        List.copyOf(servers.values()),
        protections.values().stream().map(Protection::signed).toList(),
        reservations,
        epochs,
        ended,
        allPaths(),
        grants.values().stream().map(Granted::signed).toList(),
        Optional.of(loss).filter(some -> !some.equals(Loss.NONE)),
        List.copyOf(schedules.values()),
        Optional.of(passes).filter(some -> !some.equals(PassRegister.EMPTY)),
        nodes.signed(),
        nodes.active(),
        Optional.of(runs).filter(some -> !some.equals(RunRegister.EMPTY)));
  }

  static CatalogState of(Snapshot snapshot, long revision) throws MalformedFrameException {
    SortedMap<String, Server> servers = new TreeMap<>();
    for (Server server : snapshot.servers()) servers.put(server.record().name(), server);
    SortedMap<String, Protection> protections = new TreeMap<>();
    for (Signed signed : snapshot.protections()) {
      Protection protection = Protection.of(signed);
      protections.put(protection.record().volume(), protection);
    }
    SortedMap<String, ScheduleRecord> schedules = new TreeMap<>();
    for (ScheduleRecord one : snapshot.schedules()) schedules.put(one.name(), one);
    SortedMap<String, List<Signed>> paths = new TreeMap<>();
    for (Signed permission : snapshot.paths()) add(paths, permission);
    SortedMap<String, Granted> grants = new TreeMap<>();
    for (Signed signed : snapshot.grants()) {
      Granted granted = Granted.of(signed);
      grants.put(granted.grant().run(), granted);
    }
    long recordBytes =
        servers.values().stream().mapToLong(Sizes::of).sum()
            + protections.values().stream().mapToLong(Sizes::of).sum()
            + Sizes.ofSigned(snapshot.paths());
    return new CatalogState(
        revision,
        snapshot.history(),
        snapshot.group(),
        servers,
        protections,
        snapshot.reservations(),
        new TreeMap<>(snapshot.epochs()),
        new TreeMap<>(snapshot.ended()),
        paths,
        grants,
        snapshot.loss().orElse(Loss.NONE),
        schedules,
        snapshot.passes().orElse(PassRegister.EMPTY),
        NodeRegister.of(snapshot.nodes(), snapshot.active()),
        snapshot.runs().orElse(RunRegister.EMPTY),
        new Sizes(recordBytes, Sizes.of(snapshot.reservations())));
  }
}
