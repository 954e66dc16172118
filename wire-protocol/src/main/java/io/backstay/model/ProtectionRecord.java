package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.seam.SourceIdentity;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The settings of one volume (rule M3). The catalog signs them, and each server keeps the newest
 * version that it has seen.
 *
 * @param version increases by one with each change. It never decreases for a name, even if the
 *     volume is cleared and added again. A new volume is sent to the catalog with version 1, and
 *     the catalog assigns the real version
 * @param sizeBytes a multiple of 512
 * @param device absolute path of the source on the storage's node; for a logged volume, of its data
 *     device
 * @param storage server name of the target storage
 * @param archives server names, in order; they get the volume's log
 * @param primary one of {@code archives}; it assigns the gids of a plain volume (rule L10)
 * @param log present for a logged volume
 * @param shipping settings for sending the log; present for a logged volume
 * @param source identity of {@code device}, to detect another disk at the same path
 * @param replicas other archives, which get their points from an archive (rule R1)
 * @param standbys other storages, to which clients write the same data (rule R8)
 * @param born version of the volume's first record. If a volume is cleared and another one gets its
 *     name, it differs (rule R0). Empty until the catalog has signed it
 * @param history id of the group's history in which the catalog signed it (rule J2). It tells a
 *     server what its data belong to, even if the server has lost its copy of the catalog
 */
public record ProtectionRecord(
    long version,
    String volume,
    VolumeKind kind,
    long sizeBytes,
    String device,
    String storage,
    List<String> archives,
    String primary,
    Optional<LogPlan> log,
    Optional<Shipping> shipping,
    SourceIdentity source,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> replicas,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<Standby> standbys,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Long> born,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> history) {
  /** Without replicas and standbys. */
  public ProtectionRecord(
      long version,
      String volume,
      VolumeKind kind,
      long sizeBytes,
      String device,
      String storage,
      List<String> archives,
      String primary,
      Optional<LogPlan> log,
      Optional<Shipping> shipping,
      SourceIdentity source) {
    this(
        version,
        volume,
        kind,
        sizeBytes,
        device,
        storage,
        archives,
        primary,
        log,
        shipping,
        source,
        List.of(),
        List.of(),
        Optional.empty(),
        Optional.empty());
  }

  /** For a source that was not examined yet. */
  public ProtectionRecord(
      long version,
      String volume,
      VolumeKind kind,
      long sizeBytes,
      String device,
      String storage,
      List<String> archives,
      String primary,
      Optional<LogPlan> log,
      Optional<Shipping> shipping) {
    this(version, volume, kind, sizeBytes, device, storage, archives, primary, log, shipping, null);
  }

  /** For a volume whose log is not sent. */
  public ProtectionRecord(
      long version,
      String volume,
      VolumeKind kind,
      long sizeBytes,
      String device,
      String storage,
      List<String> archives,
      String primary,
      Optional<LogPlan> log) {
    this(
        version,
        volume,
        kind,
        sizeBytes,
        device,
        storage,
        archives,
        primary,
        log,
        Optional.empty());
  }

  /** For a volume without a log. */
  public ProtectionRecord(
      long version,
      String volume,
      VolumeKind kind,
      long sizeBytes,
      String device,
      String storage,
      List<String> archives,
      String primary) {
    this(version, volume, kind, sizeBytes, device, storage, archives, primary, Optional.empty());
  }

  public ProtectionRecord {
    source = Objects.requireNonNullElse(source, SourceIdentity.UNKNOWN);
    if (log.isPresent() && shipping.isEmpty()) shipping = Optional.of(Shipping.NONE);
    Names.require("volume", volume);
    Objects.requireNonNull(kind, "kind");
    Objects.requireNonNull(device, "device");
    Names.require("server", storage);
    archives = List.copyOf(archives);
    replicas = replicas == null ? List.of() : List.copyOf(replicas);
    standbys = standbys == null ? List.of() : List.copyOf(standbys);
    if (version < 1)
      throw new IllegalArgumentException(
          "version of the record of " + volume + " is below 1: " + version);
    if (sizeBytes <= 0 || sizeBytes % 512 != 0) {
      throw new IllegalArgumentException(
          "size of " + volume + " is not a positive multiple of 512: " + sizeBytes);
    }
    if ((kind == VolumeKind.LOGGED) != log.isPresent()) {
      throw new IllegalArgumentException(
          "volume %s is %s with log %s".formatted(volume, kind.word(), log));
    }
    if (shipping.isPresent() && log.isEmpty())
      throw new IllegalArgumentException(
          "volume %s has settings for sending its log, but no log".formatted(volume));
    if (replicas.stream().anyMatch(archives::contains))
      throw new IllegalArgumentException(
          "%s gets the log of %s and is a replica".formatted(replicas, volume));
    if (!archives.contains(primary)) {
      throw new IllegalArgumentException(
          "primary " + primary + " of " + volume + " is not among its archives " + archives);
    }
  }

  /** The same record with another version. */
  public ProtectionRecord withVersion(long newVersion) {
    return of(newVersion, sizeBytes, log, shipping);
  }

  /** The first record of a volume, with this version (rule R0). */
  public ProtectionRecord bornAs(long first) {
    return withVersion(first).withBirth(Optional.of(first));
  }

  /** The same record, for a volume whose first record had that version. */
  public ProtectionRecord withBirth(Optional<Long> first) {
    return new ProtectionRecord(
        version, volume, kind, sizeBytes, device, storage, archives, primary, log, shipping, source,
        replicas, standbys, first, history);
  }

  /** The same record, in the history in which the catalog signs it (rule J2). */
  public ProtectionRecord in(History group) {
    return withHistory(Optional.of(group.id()));
  }

  /** The same record, for a copy that an archive has put aside under that name. */
  public ProtectionRecord named(String name) {
    return new ProtectionRecord(
        version, name, kind, sizeBytes, device, storage, archives, primary, log, shipping, source,
        replicas, standbys, born, history);
  }

  private ProtectionRecord withHistory(Optional<String> history) {
    return new ProtectionRecord(
        version, volume, kind, sizeBytes, device, storage, archives, primary, log, shipping, source,
        replicas, standbys, born, history);
  }

  /**
   * Whether the other record belongs to a later volume, which got the same name after this one was
   * cleared.
   */
  public boolean isSucceededBy(ProtectionRecord other) {
    return !other.born.equals(born) && other.version > version;
  }

  /** The next version of this record, with another size. */
  public ProtectionRecord withSize(long newSizeBytes) {
    return of(version + 1, newSizeBytes, log, shipping);
  }

  /** The next version of this record, with another source. */
  public ProtectionRecord withSource(String device, SourceIdentity source) {
    long next = version + 1;
    return new ProtectionRecord(
        next, volume, kind, sizeBytes, device, storage, archives, primary, log, shipping, source,
        replicas, standbys, born, history);
  }

  /** The same record of a plain volume, whose source another storage reads. */
  public ProtectionRecord readBy(String server) {
    return new ProtectionRecord(
        version, volume, kind, sizeBytes, device, server, archives, primary, log, shipping, source,
        replicas, standbys, born, history);
  }

  /** The next version of this record, with that archive as a replica. */
  public ProtectionRecord withReplica(String archive) {
    return withCopies(version + 1, without(archives, archive), with(replicas, archive), primary);
  }

  /** The next version of this record, in which that archive also gets the log. */
  public ProtectionRecord withArchive(String archive) {
    return withCopies(version + 1, with(archives, archive), without(replicas, archive), primary);
  }

  /**
   * The next version of this record, with another primary archive. For a logged volume, the same
   * archives get the log as before. For a plain volume, all other archives become replicas.
   */
  public ProtectionRecord withPrimary(String archive) {
    List<String> first = with(List.of(archive), log.isPresent() ? archives : List.of());
    return withCopies(
        version + 1,
        first,
        copies().stream().filter(copy -> !first.contains(copy)).toList(),
        archive);
  }

  private static List<String> with(List<String> archives, String one) {
    return with(archives, List.of(one));
  }

  private static List<String> with(List<String> archives, List<String> more) {
    return Stream.concat(archives.stream(), more.stream()).distinct().toList();
  }

  private static List<String> without(List<String> archives, String one) {
    return archives.stream().filter(archive -> !archive.equals(one)).toList();
  }

  private ProtectionRecord withCopies(
      long version, List<String> archives, List<String> replicas, String primary) {
    return new ProtectionRecord(
        version, volume, kind, sizeBytes, device, storage, archives, primary, log, shipping, source,
        replicas, standbys, born, history);
  }

  // ---- several storages (rule R8)

  /** All storages that serve the volume: the target first. */
  public List<String> storages() {
    return Stream.concat(Stream.of(storage), standbys.stream().map(Standby::storage)).toList();
  }

  /** Whether the log of that storage is sent to the archives. */
  public boolean sendsLog(String server) {
    return storage.equals(server) || standby(server).filter(Standby::successor).isPresent();
  }

  public Optional<Standby> standby(String server) {
    return standbys.stream().filter(one -> one.storage().equals(server)).findFirst();
  }

  /** This record, with the device and the log of the volume at that storage. */
  public ProtectionRecord at(String server) {
    return standby(server).map(its -> withPlace(version, storage, its, standbys)).orElse(this);
  }

  /** The next version of this record, with these standbys. */
  public ProtectionRecord withStandbys(List<Standby> newStandbys) {
    return withPlace(version + 1, storage, place(), newStandbys);
  }

  /** The next version of this record, in which a standby and the target exchange their roles. */
  public ProtectionRecord withTarget(String server) {
    Stream<Standby> others = standbys.stream().filter(one -> !one.storage().equals(server));
    return withPlace(
        version + 1,
        server,
        standby(server).orElseThrow(),
        Stream.concat(Stream.of(place()), others).toList());
  }

  private Standby place() {
    return new Standby(storage, device, log.orElseThrow(), source, false);
  }

  private ProtectionRecord withPlace(
      long newVersion, String newStorage, Standby place, List<Standby> newStandbys) {
    LogPlan plan = log.orElseThrow();
    return new ProtectionRecord(
        newVersion,
        volume,
        kind,
        sizeBytes,
        place.device(),
        newStorage,
        archives,
        primary,
        Optional.of(place.log().with(plan.onFull(), plan.cutSeconds())),
        shipping,
        place.source(),
        replicas,
        newStandbys,
        born,
        history);
  }

  /**
   * Whether the volume needs that server: as storage or archive, or because a proxy still has diffs
   * of it.
   */
  public boolean dependsOn(String server) {
    return storages().contains(server) || copies().contains(server) || senders().contains(server);
  }

  /**
   * The servers that may have data that an archive lacks: the storage, then all proxies that got
   * its log.
   */
  public List<String> senders() {
    return with(List.of(storage), shipping.map(Shipping::allProxies).orElse(List.of()));
  }

  /**
   * The next version of this record, without that archive or proxy. The primary archive cannot go.
   */
  public ProtectionRecord withoutServer(String server) {
    return of(version + 1, sizeBytes, log, shipping.map(its -> its.without(server)))
        .withCopies(version + 1, without(archives, server), without(replicas, server), primary);
  }

  /**
   * All archives that have data of the volume, or will get them. Those that get the log come first.
   */
  public List<String> copies() {
    return Stream.concat(archives.stream(), replicas.stream()).toList();
  }

  /** The archive for the input of a run; null for the primary one, which is the default. */
  public String unlessPrimary(String archive) {
    return archive.equals(primary) ? null : archive;
  }

  /** {@link #copies} without that archive. */
  public List<String> copiesBut(String archive) {
    return without(copies(), archive);
  }

  /** The next version of this record, with other settings for sending the log. */
  public ProtectionRecord withSettings(LogPlan newLog, Shipping newShipping) {
    return of(version + 1, sizeBytes, Optional.of(newLog), Optional.of(newShipping));
  }

  /**
   * Whether the other record is this one, or a later one of the same volume. It must have the same
   * log device, unless other storages serve the volume. A plain volume may move to another storage.
   */
  public boolean mayBecome(ProtectionRecord later) {
    if (later.version <= version) return later.equals(this);
    if (later.log.isPresent() != log.isPresent()) return false;
    boolean sameStorages = later.storage.equals(storage) && later.standbys.equals(standbys);
    if (log.isPresent() && !sameStorages) return later.volume.equals(volume);
    Optional<LogPlan> sameLog =
        later.log.map(its -> log.orElseThrow().with(its.onFull(), its.cutSeconds()));
    ProtectionRecord expected = of(later.version - 1, later.sizeBytes, sameLog, later.shipping);
    return later.equals(
        expected
            .withSource(later.device, later.source)
            .readBy(later.storage)
            .withCopies(later.version, later.archives, later.replicas, later.primary)
            .withHistory(later.history));
  }

  /**
   * @throws RefusedException version-conflict unless this record {@link #mayBecome} the other one
   */
  public void requireNext(ProtectionRecord next) throws RefusedException {
    if (mayBecome(next)) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.VERSION_CONFLICT, "the record is not this volume's next one")
            .attempted("use version %d of the record of %s".formatted(next.version, volume))
            .found("this server has version %d, which it does not continue".formatted(version))
            .next("backstay doctor " + volume));
  }

  private ProtectionRecord of(
      long version, long sizeBytes, Optional<LogPlan> log, Optional<Shipping> shipping) {
    return new ProtectionRecord(
        version, volume, kind, sizeBytes, device, storage, archives, primary, log, shipping, source,
        replicas, standbys, born, history);
  }
}
