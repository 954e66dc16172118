package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.platform.SourceIdentity;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The settings of one volume. The catalog signs the record, and each server keeps the newest
 * version that it has seen.
 *
 * @param version increases by one with each change. For a given volume name it never decreases,
 *     even if the volume is deleted and added again. A new volume is sent to the catalog with
 *     version 1, and the catalog assigns the real version
 * @param sizeBytes a multiple of 512
 * @param device absolute path of the source (for a logged volume, the data device) on the storage
 *     host
 * @param storage name of the target storage server
 * @param archives the archives that receive the volume's log, by name, in order
 * @param primary one of {@code archives}; it assigns the gids of a plain volume
 * @param log present for a logged volume
 * @param shipping settings for sending the log; present for a logged volume
 * @param source identity of {@code device}, to detect a different disk at the same path
 * @param replicas additional archives that receive their points from another archive
 * @param standbys other storage servers, to which clients write the same data
 * @param createdVersion version of the volume's first record. It distinguishes a deleted volume
 *     from a later one with the same name. Empty until the catalog has signed the record
 * @param history id of the group's history in which the catalog signed the record. It tells a
 *     server which history its data belongs to, even if the server has lost its copy of the catalog
 * @param substitutes the copies that were added in place of unreachable archives. They do not raise
 *     the number of copies that the volume should have
 * @param retired when the storage server released the source for good. The archives keep the points
 *     of a retired volume, but it gets no new ones
 * @param preferredPrimary the archive that was the primary until it went down, and becomes the
 *     primary again once it has caught up
 * @param share whether archives may store its images together with similar ones; empty for yes
 * @param captureSeconds for the definition of a VM, the time between the VM's continuous points. 0
 *     if continuous backup was switched off, and empty if it was never on
 */
@RecordBuilder
public record VolumeRecord(
    long version,
    String volume,
    VolumeKind kind,
    long sizeBytes,
    String device,
    String storage,
    List<String> archives,
    String primary,
    Optional<WriteLogConfig> log,
    Optional<ShippingSettings> shipping,
    SourceIdentity source,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> replicas,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<StandbyServer> standbys,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Long> createdVersion,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> history,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> substitutes,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Instant> retired,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> preferredPrimary,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Boolean> share,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Integer> captureSeconds) {
  public VolumeRecord {
    source = Objects.requireNonNullElse(source, SourceIdentity.UNKNOWN);
    if (log.isPresent() && shipping.isEmpty()) shipping = Optional.of(ShippingSettings.NONE);
    Names.requireValid("volume", volume);
    Objects.requireNonNull(kind, "kind");
    Objects.requireNonNull(device, "device");
    Names.requireValid("server", storage);
    archives = List.copyOf(archives);
    replicas = replicas == null ? List.of() : List.copyOf(replicas);
    standbys = standbys == null ? List.of() : List.copyOf(standbys);
    substitutes = substitutes == null ? List.of() : List.copyOf(substitutes);
    if (version < 1)
      throw new IllegalArgumentException(
          "version of the record of " + volume + " is below 1: " + version);
    if (sizeBytes <= 0 || sizeBytes % 512 != 0) {
      throw new IllegalArgumentException(
          "size of " + volume + " is not a positive multiple of 512: " + sizeBytes);
    }
    if ((kind == VolumeKind.LOGGED) != log.isPresent()) {
      throw new IllegalArgumentException(
          "volume %s is %s with log %s".formatted(volume, kind.externalName(), log));
    }
    if (shipping.isPresent() && log.isEmpty())
      throw new IllegalArgumentException(
          "volume %s has log shipping settings but no log".formatted(volume));
    if (replicas.stream().anyMatch(archives::contains))
      throw new IllegalArgumentException(
          "%s cannot both receive the log of %s and be a replica".formatted(replicas, volume));
    if (!archives.contains(primary)) {
      throw new IllegalArgumentException(
          "primary " + primary + " of " + volume + " is not among its archives " + archives);
    }
  }

  /** Returns a builder. The log, the source and the fields after it are optional. */
  public static VolumeRecordBuilder builder() {
    return VolumeRecordBuilder.builder();
  }

  private VolumeRecordBuilder toBuilder() {
    return VolumeRecordBuilder.builder(this);
  }

  private VolumeRecordBuilder nextVersionBuilder() {
    return toBuilder().version(version + 1);
  }

  /** A copy of this record with a different version. */
  public VolumeRecord withVersion(long newVersion) {
    return toBuilder().version(newVersion).build();
  }

  /** A copy of this record that starts a new volume at the given version. */
  public VolumeRecord asNewVolume(long first) {
    return withVersion(first).withCreatedVersion(Optional.of(first));
  }

  /** A copy of this record with a different value of {@code createdVersion}. */
  public VolumeRecord withCreatedVersion(Optional<Long> first) {
    return toBuilder().createdVersion(first).build();
  }

  /** A copy of this record, tagged with the history in which the catalog signs it. */
  public VolumeRecord withGroupHistory(GroupHistory group) {
    return toBuilder().history(Optional.of(group.id())).build();
  }

  /** This record, renamed for a copy of the volume that an archive has quarantined. */
  public VolumeRecord withQuarantineName(String name) {
    return toBuilder().volume(name).build();
  }

  /** Whether the other record belongs to a later volume that reused this deleted volume's name. */
  public boolean isNameReusedBy(VolumeRecord other) {
    return !other.createdVersion.equals(createdVersion) && other.version > version;
  }

  /** The next version of this record, with a different size. */
  public VolumeRecord withSize(long newSizeBytes) {
    return nextVersionBuilder().sizeBytes(newSizeBytes).build();
  }

  /** The next version of this record, with a different source. */
  public VolumeRecord withSource(String device, SourceIdentity source) {
    return nextVersionBuilder().device(device).source(source).build();
  }

  /** Present for the definition of a VM that is backed up continuously. */
  public Optional<Duration> captureInterval() {
    return captureSeconds
        .filter(seconds -> seconds > 0 && retired.isEmpty())
        .map(Duration::ofSeconds);
  }

  /** The next version of this record, with another {@link #captureSeconds}. */
  public VolumeRecord withCaptureSeconds(int seconds) {
    return nextVersionBuilder().captureSeconds(Optional.of(seconds)).build();
  }

  public boolean allowsSharing() {
    return share.orElse(true);
  }

  /** The next version of this record, with sharing turned on or off. */
  public VolumeRecord withSharing(boolean isAllowed) {
    return nextVersionBuilder().share(Optional.of(isAllowed)).build();
  }

  /** The next version of this record, marked as retired at the given time. */
  public VolumeRecord asRetired(Instant time) {
    return nextVersionBuilder().retired(Optional.of(time)).build();
  }

  /**
   * For operations that need the volume's source.
   *
   * @throws BackstayException {@code wrong-state} if the volume is retired
   */
  public void requireNotRetired() throws BackstayException {
    if (retired.isEmpty()) return;
    throw ErrorCode.WRONG_STATE
        .exception(volume + " is retired")
        .found("it still has its restore points, but no source")
        .next(
            "restore a point with 'backstay restore %1$s --to PATH', add the disk under another name, or delete the points with 'backstay volume delete %1$s'"
                .formatted(volume));
  }

  /** False for a retired volume, and for a VM's volume, whose source only a backup can read. */
  public boolean hasDevice() {
    return retired.isEmpty() && VmDisk.parsePseudoPath(device).isEmpty();
  }

  /** Whether new writes reach this archive through the log. */
  public boolean streamsLogToArchive(String archive) {
    return log.isPresent() && retired.isEmpty() && archives.contains(archive);
  }

  /** The given archive, followed by the target storage server unless the volume is retired. */
  public List<String> archiveAndStorage(String archive) {
    return retired.isPresent() ? List.of(archive) : List.of(archive, storage);
  }

  /** A copy of this record in which the given server reads the plain volume's source. */
  public VolumeRecord withStorage(String server) {
    return toBuilder().storage(server).build();
  }

  /** The next version of this record, with the given archive as a replica. */
  public VolumeRecord withReplica(String archive) {
    return nextVersionBuilder()
        .archives(without(archives, archive))
        .replicas(with(replicas, List.of(archive)))
        .build();
  }

  /** The next version of this record, with a replica that substitutes for an unreachable copy. */
  public VolumeRecord withSubstituteReplica(String archive) {
    return withReplica(archive).toBuilder()
        .substitutes(with(substitutes, List.of(archive)))
        .build();
  }

  /** The next version of this record, in which the given archive also receives the log. */
  public VolumeRecord withAddedArchive(String archive) {
    return nextVersionBuilder()
        .archives(with(archives, List.of(archive)))
        .replicas(without(replicas, archive))
        .build();
  }

  /**
   * The next version of this record, with a different primary archive. For a logged volume, the set
   * of archives that receive the log does not change. For a plain volume, all other archives become
   * replicas.
   */
  public VolumeRecord withPrimary(String archive) {
    List<String> first = with(List.of(archive), log.isPresent() ? archives : List.of());
    List<String> others = allArchives().stream().filter(copy -> !first.contains(copy)).toList();
    return nextVersionBuilder()
        .archives(first)
        .replicas(others)
        .primary(archive)
        .preferredPrimary(Optional.empty())
        .build();
  }

  /** Like {@link #withPrimary}, but only until the preferred primary is back. */
  public VolumeRecord withTemporaryPrimary(String archive) {
    Optional<String> preferred =
        preferredPrimary.or(() -> Optional.of(primary)).filter(other -> !other.equals(archive));
    return withPrimary(archive).toBuilder().preferredPrimary(preferred).build();
  }

  private static List<String> with(List<String> archives, List<String> more) {
    return Stream.concat(archives.stream(), more.stream()).distinct().toList();
  }

  private static List<String> without(List<String> archives, String excluded) {
    return archives.stream().filter(archive -> !archive.equals(excluded)).toList();
  }

  // ---- multiple storage servers

  /** All storage servers that serve the volume, with the target first; none if it is retired. */
  public List<String> storages() {
    if (retired.isPresent()) return List.of();
    return Stream.concat(Stream.of(storage), standbys.stream().map(StandbyServer::storage))
        .toList();
  }

  /** Whether the given storage server sends its log to the archives. */
  public boolean isLogSentBy(String server) {
    return storage.equals(server)
        || findStandby(server).filter(StandbyServer::successor).isPresent();
  }

  public Optional<StandbyServer> findStandby(String server) {
    return standbys.stream().filter(standby -> standby.storage().equals(server)).findFirst();
  }

  /** A copy of this record with the device and log used on the given storage server. */
  public VolumeRecord withDevicesOfStorage(String server) {
    return findStandby(server).map(place -> builderFor(place).build()).orElse(this);
  }

  /** The next version of this record, with these standbys. */
  public VolumeRecord withStandbys(List<StandbyServer> newStandbys) {
    return builderFor(targetAsStandby()).version(version + 1).standbys(newStandbys).build();
  }

  /** The next version of this record, in which a standby and the target swap roles. */
  public VolumeRecord withTargetStorage(String server) {
    Stream<StandbyServer> others =
        standbys.stream().filter(standby -> !standby.storage().equals(server));
    return builderFor(findStandby(server).orElseThrow())
        .version(version + 1)
        .storage(server)
        .standbys(Stream.concat(Stream.of(targetAsStandby()), others).toList())
        .build();
  }

  private StandbyServer targetAsStandby() {
    return new StandbyServer(storage, device, log.orElseThrow(), source, false);
  }

  private VolumeRecordBuilder builderFor(StandbyServer place) {
    WriteLogConfig plan = log.orElseThrow();
    return toBuilder()
        .device(place.device())
        .log(Optional.of(place.log().withPolicyAndCutInterval(plan.onFull(), plan.cutSeconds())))
        .source(place.source());
  }

  /** Whether the server is the volume's storage server, its archive, or a proxy with its diffs. */
  public boolean dependsOnServer(String server) {
    if (retired.isPresent()) return allArchives().contains(server);
    return storages().contains(server)
        || allArchives().contains(server)
        || storageAndProxies().contains(server);
  }

  /** Servers that may hold unarchived data: the storage server, followed by its proxies. */
  public List<String> storageAndProxies() {
    return with(List.of(storage), shipping.map(ShippingSettings::allProxies).orElse(List.of()));
  }

  /**
   * The next version, without the given archive or proxy. The primary cannot be removed. If a
   * regular copy leaves, the oldest substitute becomes a regular copy.
   */
  public VolumeRecord withoutServer(String server) {
    boolean isRegularCopy = allArchives().contains(server) && !substitutes.contains(server);
    return nextVersionBuilder()
        .shipping(shipping.map(settings -> settings.withoutProxy(server)))
        .preferredPrimary(preferredPrimary.filter(archive -> !archive.equals(server)))
        .archives(without(archives, server))
        .replicas(without(replicas, server))
        .substitutes(
            isRegularCopy ? substitutes.stream().skip(1).toList() : without(substitutes, server))
        .build();
  }

  /** Archives that hold or will hold the volume's data. Those that receive the log come first. */
  public List<String> allArchives() {
    return Stream.concat(archives.stream(), replicas.stream()).toList();
  }

  /** The archive to name in a run's input; null for the primary, which is the default. */
  public String archiveOrNullIfPrimary(String archive) {
    return archive.equals(primary) ? null : archive;
  }

  /** {@link #allArchives} without the given archive. */
  public List<String> allArchivesExcept(String archive) {
    return without(allArchives(), archive);
  }

  /** The next version of this record, with different log transfer settings. */
  public VolumeRecord withLogSettings(WriteLogConfig newLog, ShippingSettings newShipping) {
    return nextVersionBuilder().log(Optional.of(newLog)).shipping(Optional.of(newShipping)).build();
  }

  /**
   * Whether the other record equals this one or is a valid later version of it. The log device must
   * stay the same, unless the set of storage servers changes. A plain volume may move to another
   * storage server.
   */
  public boolean canUpdateTo(VolumeRecord later) {
    if (later.version <= version) return later.equals(this);
    if (later.log.isPresent() != log.isPresent()) return false;
    boolean sameStorages = later.storage.equals(storage) && later.standbys.equals(standbys);
    if (log.isPresent() && !sameStorages) return later.volume.equals(volume);
    Optional<WriteLogConfig> sameLog =
        later.log.map(
            plan -> log.orElseThrow().withPolicyAndCutInterval(plan.onFull(), plan.cutSeconds()));
    return later.equals(
        toBuilder()
            .version(later.version)
            .sizeBytes(later.sizeBytes)
            .device(later.device)
            .source(later.source)
            .storage(later.storage)
            .archives(later.archives)
            .primary(later.primary)
            .replicas(later.replicas)
            .log(sameLog)
            .shipping(later.shipping)
            .history(later.history)
            .substitutes(later.substitutes)
            .retired(later.retired)
            .preferredPrimary(later.preferredPrimary)
            .share(later.share)
            .captureSeconds(later.captureSeconds)
            .build());
  }

  /**
   * @throws BackstayException version-conflict unless this record {@link #canUpdateTo} the other
   *     one
   */
  public void requireValidUpdate(VolumeRecord next) throws BackstayException {
    if (canUpdateTo(next)) return;
    throw ErrorCode.VERSION_CONFLICT
        .exception("this is not the next version of the volume's record")
        .attempted("use record version %d for %s".formatted(next.version, volume))
        .found(
            "this server has version %d, and the new record is not its successor"
                .formatted(version))
        .next("backstay doctor " + volume);
  }
}
