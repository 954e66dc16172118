package io.backstay.workflow.volume;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.VolumeResizeCheck;
import io.backstay.model.WriteLogConfig;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.SourceIdentity;
import io.backstay.policy.PlacementPolicy;
import io.backstay.policy.Plan;
import io.backstay.policy.ServerResolver;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The record of a new volume, and the servers to which it must be added.
 *
 * @param record version 1, or the record that an interrupted run has written
 * @param servers servers that do not have the volume yet: the storage server, then archives
 * @param begun whether an interrupted run already wrote the record. If so, this run completes the
 *     work, but does not roll back the earlier run's changes on failure
 */
public record AddVolumePlan(Head head, VolumeRecord record, List<String> servers, boolean begun)
    implements Plan {
  public AddVolumePlan {
    servers = List.copyOf(servers);
  }

  /**
   * The requested locations of a volume's data and its copies.
   *
   * @param host host of the device; empty for the storage server's host
   * @param device path; empty for a file of {@code sizeBytes} that the server creates
   * @param log settings of the log; present for a logged volume
   * @param archives server names, primary first; empty to choose automatically
   * @param copies number of archives; if fewer are named, the rest are chosen automatically
   * @param spread a label whose value must differ for each archive; see {@link PlacementPolicy}
   */
  public record Request(
      String volume,
      VolumeKind kind,
      Optional<String> host,
      Optional<String> device,
      Optional<Long> sizeBytes,
      Optional<WriteLogSpec> log,
      Optional<String> storage,
      List<String> archives,
      Optional<Integer> copies,
      Optional<String> spread) {}

  /**
   * @param path empty for a log file that the storage server creates
   * @param shipping an empty proxy list means all proxies of the group
   */
  public record WriteLogSpec(
      Optional<String> path,
      Optional<Long> sizeBytes,
      Optional<Long> tailBytes,
      Optional<LogFullPolicy> onFull,
      Optional<Integer> cutSeconds,
      ShippingSettings shipping) {}

  /** What the storage server reported about the paths. */
  public record InspectedPaths(DeviceInfo device, SourceIdentity source, Optional<DeviceInfo> log) {
    public static InspectedPaths of(Reply.DeviceFound device, Optional<DeviceInfo> log) {
      return new InspectedPaths(device.info(), device.source(), log);
    }
  }

  /**
   * The servers of a new volume.
   *
   * @param archives the first is the primary
   * @param proxies in order of preference; empty for a plain volume
   */
  public record ServerAssignment(
      ServerRecord storage, List<ServerRecord> archives, List<ServerRecord> proxies) {
    public ServerAssignment {
      archives = List.copyOf(archives);
      proxies = List.copyOf(proxies);
    }

    /** The servers that get the volume now. Proxies receive the record later, with the log. */
    public List<String> initialServers() {
      return Stream.concat(Stream.of(storage), archives.stream()).map(ServerRecord::name).toList();
    }
  }

  /**
   * @param unreachable currently unreachable archives
   * @throws BackstayException {@code bad-input}, {@code unknown-server} or {@code too-few-archives}
   */
  public static ServerAssignment assignServers(
      CatalogView view, Request request, Set<String> unreachable) throws BackstayException {
    ServerResolver servers = new ServerResolver(view);
    if (request.host().isPresent()) servers.resolveHost(request.host());
    ServerRecord storage =
        servers.select(
            request.storage(),
            Role.STORAGE,
            server -> request.host().isEmpty() || server.host().equals(request.host().get()),
            request.host().map(host -> " on host " + host).orElse(""));
    if (request.host().isPresent() && !storage.host().equals(request.host().get())) {
      throw ErrorCode.BAD_INPUT
          .exception(
              "storage server %s is not on %s, the host that has the device"
                  .formatted(storage.name(), request.host().get()))
          .found("%s is on %s".formatted(storage.name(), storage.host()));
    }
    return new ServerAssignment(
        storage,
        archives(view, request, storage, unreachable),
        request.log().isEmpty() ? List.of() : proxies(servers, request.log().get().shipping()));
  }

  /**
   * Refuses if an archive is unreachable, because a new volume must be added to all its archives
   * immediately.
   *
   * @param reachable the reachable archives
   */
  public static void requireArchivesReachable(ServerAssignment assignment, Set<String> reachable)
      throws BackstayException {
    List<String> unreachable =
        assignment.archives().stream()
            .map(ServerRecord::name)
            .filter(archive -> !reachable.contains(archive))
            .toList();
    if (unreachable.isEmpty()) return;
    throw ErrorCode.WRONG_STATE
        .exception("%s does not answer".formatted(String.join(", ", unreachable)))
        .attempted("add a volume on " + String.join(", ", assignment.initialServers()))
        .next(
            "start the server ('backstay doctor' shows how), or choose other archives"
                + " with --archive and add this copy later with 'backstay replicate'");
  }

  /** Whether archives must be chosen automatically, so that their reachability matters. */
  public static boolean needsAutomaticPlacement(CatalogView view, Request request) {
    return request.copies().isPresent()
        || request.archives().isEmpty() && view.servers(Role.ARCHIVE).size() > 1;
  }

  /** The number of copies that an interrupted run chose; 1 for a new volume. */
  private static int copiesNow(CatalogView view, Request request) {
    VolumeRecord existing = view.volumes().get(request.volume());
    return existing == null ? 1 : existing.allArchives().size();
  }

  private static List<ServerRecord> archives(
      CatalogView view, Request request, ServerRecord storage, Set<String> unreachable)
      throws BackstayException {
    ServerResolver servers = new ServerResolver(view);
    List<ServerRecord> named = servers.byNames(request.archives(), Role.ARCHIVE);
    if (!needsAutomaticPlacement(view, request) && named.isEmpty())
      return List.of(servers.select(Optional.empty(), Role.ARCHIVE, _ -> true, ""));
    int copies = request.copies().orElse(named.isEmpty() ? copiesNow(view, request) : named.size());
    return PlacementPolicy.of(view)
        .withUnreachable(unreachable)
        .chooseArchives(request.volume(), storage, named, copies, request.spread());
  }

  private static List<ServerRecord> proxies(ServerResolver servers, ShippingSettings shipping)
      throws BackstayException {
    return shipping.proxies().isEmpty()
        ? servers.allWithRole(Role.PROXY)
        : servers.byNames(shipping.proxies(), Role.PROXY);
  }

  /**
   * @param inspectedPaths what the storage server reported about the paths
   * @param serversWithVolume names of the servers that already know the volume from another run
   * @throws BackstayException {@code not-found}, {@code bad-input} or {@code already-exists}
   */
  public static AddVolumePlan choose(
      Head head,
      Request request,
      ServerAssignment assignment,
      InspectedPaths inspectedPaths,
      Optional<VolumeRecord> existing,
      Set<String> serversWithVolume)
      throws BackstayException {
    if (existing.isPresent()) existing.get().requireNotRetired();
    VolumeRecord record = record(request, assignment, inspectedPaths);
    if (existing.isPresent() && !matchesRequest(request, record, existing.get())) {
      throw alreadyExists(existing.get());
    }
    List<String> missing =
        assignment.initialServers().stream()
            .filter(server -> existing.isEmpty() || !serversWithVolume.contains(server))
            .toList();
    if (missing.isEmpty()) throw alreadyExists(existing.orElseThrow());
    return new AddVolumePlan(head, existing.orElse(record), missing, existing.isPresent());
  }

  private static long size(Request request, ServerAssignment assignment, DeviceInfo info)
      throws BackstayException {
    String where = assignment.storage().host() + ":" + info.path();
    if (request.device().isEmpty()) return request.sizeBytes().orElseThrow();
    if (info.kind() == DeviceInfo.Kind.ABSENT) {
      throw ErrorCode.NOT_FOUND
          .exception("nothing exists at " + where)
          .attempted("protect %s as %s".formatted(where, request.volume()))
          .next("specify the path of a file or block device on the storage server's host");
    }
    if (info.sizeBytes() <= 0 || info.sizeBytes() % VolumeResizeCheck.SECTOR_BYTES != 0) {
      throw ErrorCode.BAD_INPUT
          .exception("the size of a volume must be a multiple of 512 bytes")
          .attempted("protect %s as %s".formatted(where, request.volume()))
          .found("%d bytes".formatted(info.sizeBytes()))
          .next(
              info.sizeBytes() <= 0
                  ? "specify a file or block device that is not empty"
                  : "pad the file with zeroes: truncate -s %512 " + info.path());
    }
    return info.sizeBytes();
  }

  private static VolumeRecord record(
      Request request, ServerAssignment assignment, InspectedPaths inspectedPaths)
      throws BackstayException {
    long sizeBytes = size(request, assignment, inspectedPaths.device());
    Optional<WriteLogConfig> log =
        request.log().isEmpty()
            ? Optional.empty()
            : Optional.of(
                WriteLogSizer.plan(
                    request.log().get(), inspectedPaths.log().orElseThrow(), sizeBytes));
    List<String> copies = assignment.archives().stream().map(ServerRecord::name).toList();
    // Each backup of a plain volume goes to the primary archive, and is replicated from there to
    // the others.
    int archives = log.isPresent() ? copies.size() : 1;
    return new VolumeRecord(
        1,
        request.volume(),
        request.kind(),
        sizeBytes,
        inspectedPaths.device().path(),
        assignment.storage().name(),
        copies.subList(0, archives),
        copies.getFirst(),
        log,
        request.log().map(value -> shipping(value.shipping(), assignment)),
        inspectedPaths.source(),
        copies.subList(archives, copies.size()),
        List.of(),
        Optional.empty(),
        Optional.empty(),
        List.of(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty());
  }

  private static ShippingSettings shipping(ShippingSettings wanted, ServerAssignment assignment) {
    return new ShippingSettings(
        assignment.proxies().stream().map(ServerRecord::name).toList(),
        wanted.releaseOn(),
        wanted.compression(),
        wanted.bytesPerSecondMax(),
        wanted.diffBytesPerSecondMax());
  }

  /**
   * Whether an interrupted run had the same input, so that this run can complete its work. Proxies
   * are ignored unless the user named them, because the group's proxies may have changed since.
   */
  private static boolean matchesRequest(
      Request request, VolumeRecord record, VolumeRecord existing) {
    boolean proxiesNamed =
        request.log().stream().anyMatch(log -> !log.shipping().proxies().isEmpty());
    return existing.kind() == record.kind()
        && (!proxiesNamed || proxies(existing).equals(proxies(record)))
        && existing.device().equals(record.device())
        && existing.storage().equals(record.storage())
        && existing.allArchives().equals(record.allArchives())
        && existing.log().map(WriteLogConfig::path).equals(record.log().map(WriteLogConfig::path));
  }

  private static List<String> proxies(VolumeRecord record) {
    return record.shipping().map(ShippingSettings::proxies).orElse(List.of());
  }

  private static BackstayException alreadyExists(VolumeRecord existing) {
    return ErrorCode.ALREADY_EXISTS
        .exception("a volume '%s' already exists".formatted(existing.volume()))
        .found(
            "%s, %s on %s, archives %s"
                .formatted(
                    existing.kind().externalName(),
                    existing.device(),
                    existing.storage(),
                    String.join(", ", existing.allArchives())))
        .next(
            "choose another name; backstay volume show %s shows the existing volume"
                .formatted(existing.volume()));
  }

  @Override
  public String volume() {
    return record.volume();
  }

  @Override
  public String server() {
    return record.storage();
  }

  @Override
  public String description() {
    List<String> proxies = proxies(record);
    return "protect %s of %s (%s) on %s%s"
        .formatted(
            Plan.formatBytes(record.sizeBytes()),
            record.device(),
            record.kind().externalName(),
            String.join(", ", servers),
            proxies.isEmpty() ? "" : ", sending its log through " + String.join(", ", proxies));
  }
}
