package io.backstay.client.status;

import io.backstay.diagnosis.CopyCondition;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.RemedyHostInfo;
import io.backstay.diagnosis.UncataloguedVolume;
import io.backstay.diagnosis.VolumeDiagnoser;
import io.backstay.diagnosis.VolumeEvidence;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Derives the group's problems from the responses to a {@link StatusCollector}. All commands and
 * notifications use this class.
 */
final class GroupStatusDiagnoser {
  private final InspectedHosts hosts;
  private final StatusReport servers;
  private final VolumeInfoByServer replies;
  private final VolumeEvidence.StorageCaller storageCaller;
  private final ParallelCaller parallelCaller;

  /**
   * @param servers the status report; only its servers are used
   * @param storageCaller asks a storage for details
   */
  GroupStatusDiagnoser(
      InspectedHosts hosts,
      StatusReport servers,
      VolumeInfoByServer replies,
      VolumeEvidence.StorageCaller storageCaller,
      ParallelCaller parallelCaller) {
    this.hosts = hosts;
    this.servers = servers;
    this.replies = replies;
    this.storageCaller = storageCaller;
    this.parallelCaller = parallelCaller;
  }

  /** Makes calls in parallel, and waits at most a few seconds. */
  interface ParallelCaller {
    void callAll(List<Runnable> queries) throws InterruptedException;
  }

  /**
   * @param serverProblems server problems, in repair order
   * @param volumeProblems problems by volume name, including unreachable servers
   */
  record Result(List<Problem> serverProblems, Map<String, List<Problem>> volumeProblems) {}

  Result diagnose(List<VolumeRecord> records) throws InterruptedException {

    String catalog = host().catalog().name();
    HostInspection first = hosts.infoOf(catalog);
    ServerDiagnoser byServer = new ServerDiagnoser(servers, hosts);
    RemedyHostInfo hostInfo =
        new RemedyHostInfo(first.restores(), byServer::startSteps, first.buckets());
    CopyCondition recordCondition =
        first.missing().containsKey(catalog) && !servers.isCatalogReplicated()
            ? CopyCondition.LOST
            : servers.isCatalogUnreachable(catalog)
                ? CopyCondition.UNREACHABLE
                : CopyCondition.HEALTHY;
    List<VolumeEvidence> evidence =
        records.stream()
            .map(record ->
                new VolumeEvidence(
                    catalog,
                    recordCondition,
                    record,
                    replies.volumes(),
                    replies.lastSeen(),
                    replies.now()))
            .toList();
    PathQueryBatch paths = new PathQueryBatch();
    parallelCaller.callAll(paths.queries(evidence, storageCaller));
    List<VolumeDiagnoser> volumes =
        evidence.stream()
            .map(volumeEvidence ->
                new VolumeDiagnoser(volumeEvidence.withFetchedDeviceInfo(paths), hostInfo))
            .toList();
    Map<String, List<Problem>> problems = new TreeMap<>();
    for (VolumeDiagnoser volume : volumes)
      problems.put(
          volume.volumeRecord().volume(),
          volume.problems(replies.overdueChecker(), replies.placement()));
    List<Problem> ofServers = new ArrayList<>(byServer.diagnose(volumes));
    // Skip unknown volumes if the catalog is stale; the replacement catalog will list them.
    if (recordCondition == CopyCondition.HEALTHY && !byServer.isCatalogOutdated())
      unknownVolumes(problems.keySet()).forEach(volume -> ofServers.add(volume.toProblem()));
    // Without the first host, the commands are for any host that has an operator's key.
    boolean isFirstUnreachable =
        servers.isCatalogReplicated() && byServer.unreachableServers().contains(catalog);
    return host().isFirst() || isFirstUnreachable
        ? new Result(ofServers, problems)
        : new Result(adaptToHost(ofServers), adaptToHost(problems));
  }

  private Map<String, List<Problem>> adaptToHost(Map<String, List<Problem>> problems) {
    Map<String, List<Problem>> all = new TreeMap<>();
    problems.forEach((volume, value) -> all.put(volume, adaptToHost(value)));
    return all;
  }

  private List<Problem> adaptToHost(List<Problem> problems) {
    return problems.stream()
        .map(problem -> problem.asShownOnOtherHosts(host().catalog().addressHost()))
        .toList();
  }

  private List<UncataloguedVolume> unknownVolumes(Set<String> known) {
    List<UncataloguedVolume> unknown = UncataloguedVolume.findAll(known, replies.volumes());
    if (unknown.isEmpty()) return unknown;
    // The volume may have been added after the catalog was read.
    Set<String> now = new TreeSet<>(known);
    Optional<Reply.CatalogRecords> records =
        storageCaller.call(
            ServerRpc.CATALOG, new Command.ReadCatalog(), Reply.CatalogRecords.class);
    if (records.isEmpty()) return List.of();
    for (SignedContent signed : records.get().volumeRecords()) now.add(volume(signed));
    return UncataloguedVolume.findAll(now, replies.volumes());
  }

  private static String volume(SignedContent signed) {
    try {
      return Cbor.decodeVolumeRecord(signed).volume();
    } catch (MalformedFrameException e) {
      throw new IllegalStateException("the catalog returned a record that cannot be read", e);
    }
  }

  private HostProfile host() {
    return hosts.local().host();
  }
}
