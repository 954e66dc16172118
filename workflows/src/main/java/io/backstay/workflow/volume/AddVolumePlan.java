package io.backstay.workflow.volume;

import io.backstay.model.LogPlan;
import io.backstay.model.OnLogFull;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.Shipping;
import io.backstay.model.SizeChange;
import io.backstay.model.VolumeKind;
import io.backstay.policy.GroupServers;
import io.backstay.policy.Placement;
import io.backstay.policy.Plan;
import io.backstay.seam.DeviceFacts;
import io.backstay.seam.SourceIdentity;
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
public record AddVolumePlan(Head head, ProtectionRecord record, List<String> servers, boolean begun)
    implements Plan {
  public AddVolumePlan {
    servers = List.copyOf(servers);
  }

  /**
   * The requested locations of a volume's data and its copies.
   *
   * @param node host of the device; empty for the storage server's host
   * @param device path; empty for a file of {@code sizeBytes} that the server creates
   * @param log settings of the log; present for a logged volume
   * @param archives server names, primary first; empty to choose automatically
   * @param copies number of archives; if fewer are named, the rest are chosen automatically
   * @param spread a label whose value must differ for each archive; see {@link Placement}
   */
  public record Wanted(
      String volume,
      VolumeKind kind,
      Optional<String> node,
      Optional<String> device,
      Optional<Long> sizeBytes,
      Optional<WantedLog> log,
      Optional<String> storage,
      List<String> archives,
      Optional<Integer> copies,
      Optional<String> spread) {}

  /**
   * @param path empty for a log file that the storage server creates
   * @param shipping an empty proxy list means all proxies of the group
   */
  public record WantedLog(
      Optional<String> path,
      Optional<Long> sizeBytes,
      Optional<Long> tailBytes,
      Optional<OnLogFull> onFull,
      Optional<Integer> cutSeconds,
      Shipping shipping) {}

  /** What the storage server reported about the paths. */
  public record Found(DeviceFacts device, SourceIdentity source, Optional<DeviceFacts> log) {
    public static Found of(Reply.DeviceFound device, Optional<DeviceFacts> log) {
      return new Found(device.facts(), device.source(), log);
    }
  }

  /**
   * The servers of a new volume.
   *
   * @param archives the first is the primary
   * @param proxies in order of preference; empty for a plain volume
   */
  public record Parties(
      ServerRecord storage, List<ServerRecord> archives, List<ServerRecord> proxies) {
    public Parties {
      archives = List.copyOf(archives);
      proxies = List.copyOf(proxies);
    }

    /** The servers that get the volume now. Proxies receive the record later, with the log. */
    public List<String> taking() {
      return Stream.concat(Stream.of(storage), archives.stream()).map(ServerRecord::name).toList();
    }
  }

  /**
   * @param unreachable currently unreachable archives
   * @throws RefusedException {@code bad-input}, {@code unknown-server} or {@code too-few-archives}
   */
  public static Parties servers(CatalogView view, Wanted wanted, Set<String> unreachable)
      throws RefusedException {
    GroupServers servers = new GroupServers(view);
    if (wanted.node().isPresent()) servers.node(wanted.node());
    ServerRecord storage =
        servers.chosen(
            wanted.storage(),
            Role.STORAGE,
            server -> wanted.node().isEmpty() || server.node().equals(wanted.node().get()),
            wanted.node().map(node -> " on node " + node).orElse(""));
    if (wanted.node().isPresent() && !storage.node().equals(wanted.node().get())) {
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.BAD_INPUT,
                  "storage server %s is not on %s, the host that has the device"
                      .formatted(storage.name(), wanted.node().get()))
              .found("%s is on %s".formatted(storage.name(), storage.node())));
    }
    return new Parties(
        storage,
        archives(view, wanted, storage, unreachable),
        wanted.log().isEmpty() ? List.of() : proxies(servers, wanted.log().get().shipping()));
  }

  /**
   * Refuses if an archive is unreachable, because a new volume must be added to all its archives
   * immediately.
   *
   * @param answering the reachable archives
   */
  public static void requireThere(Parties parties, Set<String> answering) throws RefusedException {
    List<String> unreachable =
        parties.archives().stream()
            .map(ServerRecord::name)
            .filter(archive -> !answering.contains(archive))
            .toList();
    if (unreachable.isEmpty()) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.WRONG_STATE,
                "%s does not answer".formatted(String.join(", ", unreachable)))
            .attempted("add a volume on " + String.join(", ", parties.taking()))
            .next(
                "start the server ('backstay doctor' shows how), or choose other archives"
                    + " with --archive and add this copy later with 'backstay replicate'"));
  }

  /** Whether archives must be chosen automatically, so that their reachability matters. */
  public static boolean choosesArchives(CatalogView view, Wanted wanted) {
    return wanted.copies().isPresent()
        || wanted.archives().isEmpty() && view.servers(Role.ARCHIVE).size() > 1;
  }

  /** The number of copies that an interrupted run chose; 1 for a new volume. */
  private static int copiesNow(CatalogView view, Wanted wanted) {
    ProtectionRecord existing = view.volumes().get(wanted.volume());
    return existing == null ? 1 : existing.copies().size();
  }

  private static List<ServerRecord> archives(
      CatalogView view, Wanted wanted, ServerRecord storage, Set<String> unreachable)
      throws RefusedException {
    GroupServers servers = new GroupServers(view);
    List<ServerRecord> named = servers.allNamed(wanted.archives(), Role.ARCHIVE);
    if (!choosesArchives(view, wanted) && named.isEmpty())
      return List.of(servers.chosen(Optional.empty(), Role.ARCHIVE, _ -> true, ""));
    int copies = wanted.copies().orElse(named.isEmpty() ? copiesNow(view, wanted) : named.size());
    return Placement.of(view)
        .without(unreachable)
        .choose(wanted.volume(), storage, named, copies, wanted.spread());
  }

  private static List<ServerRecord> proxies(GroupServers servers, Shipping shipping)
      throws RefusedException {
    return shipping.proxies().isEmpty()
        ? servers.all(Role.PROXY)
        : servers.allNamed(shipping.proxies(), Role.PROXY);
  }

  /**
   * @param found what the storage server reported about the paths
   * @param knowing names of the servers that already know the volume from another run
   * @throws RefusedException {@code not-found}, {@code bad-input} or {@code already-exists}
   */
  public static AddVolumePlan choose(
      Head head,
      Wanted wanted,
      Parties parties,
      Found found,
      Optional<ProtectionRecord> existing,
      Set<String> knowing)
      throws RefusedException {
    if (existing.isPresent()) existing.get().requireActive();
    ProtectionRecord record = record(wanted, parties, found);
    if (existing.isPresent() && !isAskedFor(wanted, record, existing.get())) {
      throw alreadyExists(existing.get());
    }
    List<String> missing =
        parties.taking().stream()
            .filter(server -> existing.isEmpty() || !knowing.contains(server))
            .toList();
    if (missing.isEmpty()) throw alreadyExists(existing.orElseThrow());
    return new AddVolumePlan(head, existing.orElse(record), missing, existing.isPresent());
  }

  private static long size(Wanted wanted, Parties parties, DeviceFacts facts)
      throws RefusedException {
    String where = parties.storage().node() + ":" + facts.path();
    if (wanted.device().isEmpty()) return wanted.sizeBytes().orElseThrow();
    if (facts.kind() == DeviceFacts.Kind.ABSENT) {
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_FOUND, "nothing exists at " + where)
              .attempted("protect %s as %s".formatted(where, wanted.volume()))
              .next("specify the path of a file or block device on the storage server's host"));
    }
    if (facts.sizeBytes() <= 0 || facts.sizeBytes() % SizeChange.SECTOR_BYTES != 0) {
      throw new RefusedException(
          Refusal.of(RefusalCode.BAD_INPUT, "the size of a volume must be a multiple of 512 bytes")
              .attempted("protect %s as %s".formatted(where, wanted.volume()))
              .found("%d bytes".formatted(facts.sizeBytes()))
              .next(
                  facts.sizeBytes() <= 0
                      ? "specify a file or block device that is not empty"
                      : "pad the file with zeroes: truncate -s %512 " + facts.path()));
    }
    return facts.sizeBytes();
  }

  private static ProtectionRecord record(Wanted wanted, Parties parties, Found found)
      throws RefusedException {
    long sizeBytes = size(wanted, parties, found.device());
    Optional<LogPlan> log =
        wanted.log().isEmpty()
            ? Optional.empty()
            : Optional.of(LogSizes.plan(wanted.log().get(), found.log().orElseThrow(), sizeBytes));
    List<String> copies = parties.archives().stream().map(ServerRecord::name).toList();
    // Each backup of a plain volume goes to the primary archive, and is replicated from there to
    // the others.
    int archives = log.isPresent() ? copies.size() : 1;
    return new ProtectionRecord(
        1,
        wanted.volume(),
        wanted.kind(),
        sizeBytes,
        found.device().path(),
        parties.storage().name(),
        copies.subList(0, archives),
        copies.getFirst(),
        log,
        wanted.log().map(value -> shipping(value.shipping(), parties)),
        found.source(),
        copies.subList(archives, copies.size()),
        List.of(),
        Optional.empty(),
        Optional.empty(),
        List.of(),
        Optional.empty(),
        Optional.empty());
  }

  private static Shipping shipping(Shipping wanted, Parties parties) {
    return new Shipping(
        parties.proxies().stream().map(ServerRecord::name).toList(),
        wanted.releaseOn(),
        wanted.compression(),
        wanted.bytesPerSecondMax(),
        wanted.diffBytesPerSecondMax());
  }

  /**
   * Whether an interrupted run had the same input, so that this run can complete its work. Proxies
   * are ignored unless the user named them, because the group's proxies may have changed since.
   */
  private static boolean isAskedFor(
      Wanted wanted, ProtectionRecord record, ProtectionRecord existing) {
    boolean proxiesNamed =
        wanted.log().stream().anyMatch(log -> !log.shipping().proxies().isEmpty());
    return existing.kind() == record.kind()
        && (!proxiesNamed || proxies(existing).equals(proxies(record)))
        && existing.device().equals(record.device())
        && existing.storage().equals(record.storage())
        && existing.copies().equals(record.copies())
        && existing.log().map(LogPlan::path).equals(record.log().map(LogPlan::path));
  }

  private static List<String> proxies(ProtectionRecord record) {
    return record.shipping().map(Shipping::proxies).orElse(List.of());
  }

  private static RefusedException alreadyExists(ProtectionRecord existing) {
    return new RefusedException(
        Refusal.of(
                RefusalCode.ALREADY_EXISTS,
                "a volume '%s' already exists".formatted(existing.volume()))
            .found(
                "%s, %s on %s, archives %s"
                    .formatted(
                        existing.kind().word(),
                        existing.device(),
                        existing.storage(),
                        String.join(", ", existing.copies())))
            .next(
                "choose another name; backstay volume show %s shows the existing volume"
                    .formatted(existing.volume())));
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
  public String words() {
    List<String> proxies = proxies(record);
    return "protect %s of %s (%s) on %s%s"
        .formatted(
            Plan.bytes(record.sizeBytes()),
            record.device(),
            record.kind().word(),
            String.join(", ", servers),
            proxies.isEmpty() ? "" : ", sending its log through " + String.join(", ", proxies));
  }
}
