package io.backstay.status;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.backstay.diagnosis.Problem;
import io.backstay.failure.SimulatedFailure;
import io.backstay.group.Member;
import io.backstay.model.Role;
import io.backstay.model.VolumeKind;
import io.backstay.wire.CatalogFacts;
import io.backstay.wire.Crashes;
import io.backstay.wire.Recoverable;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The state of the group on this machine (docs/schemas/status.json). It contains only facts that a
 * server has just confirmed. Everything else is unknown since a certain time.
 *
 * @param catalogConfirmed when the catalog last confirmed the list of volumes; empty if there is
 *     not even an old copy of the catalog
 * @param operations that run or wait now
 * @param protocol the version that the group uses (rule N12)
 * @param simulated the simulated failures
 * @param deleted volumes and points that can be brought back, newest first
 * @param serverProblems problems of servers, in the order in which to solve them
 */
public record StatusReport(
    String group,
    String directory,
    Instant time,
    Process supervisor,
    List<Server> servers,
    Temporal temporal,
    Optional<Instant> catalogConfirmed,
    List<Volume> volumes,
    List<CurrentOperation> operations,
    @JsonIgnore int protocol,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<SimulatedFailure> simulated,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<Recoverable> deleted,
    @JsonIgnore List<Problem> serverProblems) {
  /** Certificates are renewed half a year before they end. With less than this, that has failed. */
  static final int CERTIFICATE_DAYS_MIN = 90;

  /** All problems of the group, without duplicates, in the order in which to solve them. */
  public List<Problem> problems() {
    Map<String, Problem> all = new LinkedHashMap<>();
    Stream.concat(
            serverProblems.stream(),
            volumes.stream()
                .flatMap(volume -> volume.problems().stream())
                .filter(problem -> !problem.isOfServer()))
        .forEach(problem -> all.putIfAbsent(problem.id(), problem));
    return List.copyOf(all.values());
  }

  StatusReport with(List<Volume> its, List<Problem> problems) {
    return new StatusReport(
        group,
        directory,
        time,
        supervisor,
        servers,
        temporal,
        catalogConfirmed,
        its,
        operations,
        protocol,
        simulated,
        deleted,
        problems);
  }

  /** Servers, and Temporal, that did not answer just now, with the reason as far as it is known. */
  public Map<String, String> notUp() {
    Map<String, String> reasons = new LinkedHashMap<>();
    for (Server server : servers)
      if (server.state() != State.UP) reasons.put(server.name(), server.trouble().orElse("down"));
    if (temporal.state() != State.UP)
      reasons.put(Member.TEMPORAL, temporal.trouble().orElse("down"));
    return reasons;
  }

  /** Like {@link #notUp}, without Temporal. */
  public Map<String, String> serversNotUp() {
    Map<String, String> reasons = notUp();
    reasons.remove(Member.TEMPORAL);
    return reasons;
  }

  /** The state of a process. */
  public enum State {
    /** It has just answered and proved its identity. */
    UP,
    /** Its process is not running on this machine. */
    DOWN,
    /** It did not answer. */
    UNKNOWN
  }

  /** A process that cannot be asked over a connection. */
  public record Process(Optional<Long> pid, State state) {}

  /**
   * @param since present with UNKNOWN: when it was last UP, if ever
   * @param certificateDaysLeft days until the certificate expires that it uses now
   * @param trouble the reason why it is not UP
   * @param disk with its data
   * @param labels from the catalog, which say where it is
   * @param otherCatalog present if its history differs from that of the catalog, so that it does
   *     not follow the catalog
   * @param copies older copies of other servers, which it has stopped
   * @param crashes present if it has crashed within the last day
   */
  public record Server(
      String name,
      Role role,
      String node,
      Optional<Long> pid,
      String address,
      State state,
      Optional<Instant> since,
      Optional<Instant> started,
      Optional<String> software,
      Optional<Long> certificateDaysLeft,
      Optional<String> trouble,
      Optional<ServerDisk> disk,
      Map<String, String> labels,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<CatalogFacts> otherCatalog,
      @JsonIgnore List<Reply.OlderCopy> copies,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Crashes> crashes) {}

  /**
   * The log of a volume.
   *
   * @param capacityBytes maximum of {@code usedBytes}
   * @param bytesPerSecond average growth
   * @param notDurableBytes newest part, which a loss of power would destroy
   * @param notWrittenBytes newest part, which may not be on the data device yet
   * @param secondsToFull time until it is full at this rate, if no log is released
   * @param protectedNow whether the log is kept for an archive
   * @param givenUp when its oldest part was discarded because it was full
   */
  public record Log(
      long usedBytes,
      long capacityBytes,
      long bytesPerSecond,
      long notDurableBytes,
      long notWrittenBytes,
      Optional<Long> secondsToFull,
      int session,
      boolean protectedNow,
      Optional<Instant> givenUp,
      int cuts,
      Optional<Newest> newestCut) {
    static Log of(Reply.LogFacts facts) {
      return new Log(
          facts.usedBytes(),
          facts.capacityBytes(),
          facts.bytesPerSecond(),
          facts.notDurableBytes(),
          facts.notWrittenBytes(),
          facts.secondsToFull(),
          facts.session(),
          facts.protectedNow(),
          facts.givenUp(),
          facts.cuts(),
          facts.newestCut().map(cut -> new Newest(cut.gid(), cut.time())));
    }
  }

  /** The Temporal server that runs the workflows. */
  public record Temporal(
      String address,
      String uiUrl,
      Optional<Long> pid,
      boolean embedded,
      String namespace,
      State state,
      Optional<Instant> since,
      Optional<String> trouble) {}

  /**
   * @param state from the storage's state table; UNKNOWN if the storage did not answer
   * @param nbdUri present for a logged volume while it is served
   * @param log present in the same cases
   * @param newestRestorable newest point at the primary archive; empty if there is none, or if the
   *     archive did not answer, which {@code trouble} reports
   * @param upToDateAt time of the newest state that the primary archive can restore. It advances
   *     even if nobody writes to a logged volume
   * @param ageSeconds age of that state
   * @param unknownSince last answer of the primary archive; empty if it has just answered, or never
   *     did
   * @param proven time of the newest point of the primary archive that was compared with the source
   * @param proxies for its log, in order of preference
   * @param standbys other storages to which its clients write the same data
   * @param problems of the volume, including its servers that do not answer
   */
  public record Volume(
      String name,
      VolumeKind kind,
      long sizeBytes,
      String state,
      Optional<String> nbdUri,
      Optional<Log> log,
      Optional<Newest> newestRestorable,
      Optional<Instant> upToDateAt,
      Optional<Long> ageSeconds,
      Optional<Instant> unknownSince,
      Optional<Instant> proven,
      String device,
      String storage,
      List<String> archives,
      String primary,
      List<String> proxies,
      List<Standby> standbys,
      Hops hops,
      @JsonIgnore List<Problem> problems) {
    /** One line for each problem. */
    @JsonProperty
    public List<String> trouble() {
      return problems.stream().map(Problem::line).toList();
    }

    /** Computed from the other fields. */
    @JsonProperty
    public Protection protection() {
      Hops.AtArchive archive = hops.archive(primary);
      if (archive.state() != State.UP) return Protection.UNKNOWN;
      if (newestRestorable.isEmpty()) return Protection.NONE;
      if (kind == VolumeKind.PLAIN) return Protection.FULL_BACKUPS;
      if (state.equals(State.UNKNOWN.name())) return Protection.UNKNOWN;
      boolean followed = state.startsWith(FOLLOWED) && log.map(Log::protectedNow).orElse(true);
      return followed && !proxies.isEmpty() && !archive.isStuck()
          ? Protection.CONTINUOUS
          : Protection.INTERRUPTED;
    }
  }

  /**
   * A second storage of a logged volume (rule R8).
   *
   * @param state from the storage's state table; UNKNOWN if the storage did not answer
   * @param nbdUri present while the volume is served there
   * @param successor whether it is about to become the target
   */
  public record Standby(
      String storage, String state, Optional<String> nbdUri, String device, boolean successor) {
    /** For people. */
    public String words() {
      return "%s, %s%s"
          .formatted(
              storage,
              nbdUri.map(uri -> "served at " + uri).orElseGet(() -> stateWords(state, false)),
              successor ? ", about to become the target" : "");
    }
  }

  /**
   * The text for a state of the storage's state table. It does not say how the volume is protected.
   *
   * @param served whether clients can connect. In some states they should, but cannot because of a
   *     problem
   */
  public static String stateWords(String state, boolean served) {
    return switch (state) {
      case "CLEAR" -> "not known to its storage";
      case "SYNC_READY", "TARGET" -> served ? "served" : "not served";
      case "TARGET_STOPPED" -> "stopped";
      case "RESTORING" -> "being restored";
      case "UNKNOWN" -> "state unknown";
      default -> state.toLowerCase(Locale.ROOT).replace('_', ' ');
    };
  }

  /** Beginning of the names of all states in which a storage keeps the log for an archive. */
  private static final String FOLLOWED = "TARGET";

  /** The states of a volume that its primary archive can restore. */
  public enum Protection {
    /** Any moment, until a few seconds ago. */
    CONTINUOUS,
    /** The moments of the backups. Writes since the last backup are not included. */
    FULL_BACKUPS,
    /** Only older moments, because the log of this logged volume does not reach the archive now. */
    INTERRUPTED,
    /** Nothing. */
    NONE,
    /** A server that is needed for the answer did not answer. */
    UNKNOWN;

    /** Whether the log should bring each write to the archive within seconds. */
    boolean isOfLog() {
      return this == CONTINUOUS || this == INTERRUPTED;
    }

    /** "full backups". */
    public String words() {
      return name().toLowerCase(Locale.ROOT).replace('_', ' ');
    }
  }

  /** The newest point of a volume, or the newest cut of its log. */
  public record Newest(long gid, Instant time) {}
}
