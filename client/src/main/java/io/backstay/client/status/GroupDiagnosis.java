package io.backstay.client.status;

import io.backstay.diagnosis.Condition;
import io.backstay.diagnosis.Evidence;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Site;
import io.backstay.diagnosis.UnknownVolume;
import io.backstay.diagnosis.VolumeDiagnosis;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Signed;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Derives the group's problems from the responses to a {@link Survey}. All commands and
 * notifications use this class (rule P8).
 *
 * @param servers the status report; only its servers are used
 * @param question asks a storage for details
 */
record GroupDiagnosis(
    KnownHosts hosts,
    StatusReport servers,
    VolumeAnswers heard,
    Evidence.Question question,
    Together together) {

  /** Makes calls in parallel, and waits at most a few seconds. */
  interface Together {
    void ask(List<Runnable> questions) throws InterruptedException;
  }

  /**
   * @param ofServers server problems, in repair order
   * @param ofVolumes problems by volume name, including unreachable servers
   */
  record Result(List<Problem> ofServers, Map<String, List<Problem>> ofVolumes) {}

  Result of(List<ProtectionRecord> records) throws InterruptedException {

    String catalog = host().catalog().name();
    HostFacts first = hosts.factsOf(catalog);
    ServerProblems byServer = new ServerProblems(servers, hosts);
    Site site = new Site(first.restores(), byServer::starting, first.buckets());
    Condition itsRecord =
        first.missing().containsKey(catalog) && !servers.isReplicated()
            ? Condition.LOST
            : servers.isCatalogAway(catalog) ? Condition.AWAY : Condition.FINE;
    List<Evidence> evidence =
        records.stream()
            .map(record ->
                new Evidence(
                    catalog, itsRecord, record, heard.volumes(), heard.last(), heard.now()))
            .toList();
    PathAnswers paths = new PathAnswers();
    together.ask(paths.questions(evidence, question));
    List<VolumeDiagnosis> volumes =
        evidence.stream().map(one -> new VolumeDiagnosis(one.complete(paths), site)).toList();
    Map<String, List<Problem>> problems = new TreeMap<>();
    for (VolumeDiagnosis volume : volumes)
      problems.put(volume.record().volume(), volume.problems(heard.lateness(), heard.placement()));
    List<Problem> ofServers = new ArrayList<>(byServer.all(volumes));
    // Skip unknown volumes if the catalog is stale; the replacement catalog will list them.
    if (itsRecord == Condition.FINE && !byServer.isCatalogOld())
      unknown(problems.keySet()).forEach(one -> ofServers.add(one.problem()));
    // Without the first host, the commands are for any machine that has an operator's key.
    boolean isFirstAway = servers.isReplicated() && byServer.silent().contains(catalog);
    return host().isFirst() || isFirstAway
        ? new Result(ofServers, problems)
        : new Result(typed(ofServers), typed(problems));
  }

  private Map<String, List<Problem>> typed(Map<String, List<Problem>> problems) {
    Map<String, List<Problem>> all = new TreeMap<>();
    problems.forEach((volume, value) -> all.put(volume, typed(value)));
    return all;
  }

  private List<Problem> typed(List<Problem> problems) {
    return problems.stream().map(one -> one.givenAt(host().catalog().host())).toList();
  }

  private List<UnknownVolume> unknown(Set<String> known) {
    List<UnknownVolume> unknown = UnknownVolume.of(known, heard.volumes());
    if (unknown.isEmpty()) return unknown;
    // The volume may have been added after the catalog was read.
    Set<String> now = new TreeSet<>(known);
    Optional<Reply.CatalogRecords> records =
        question.ask(Servers.CATALOG, new Command.ReadCatalog(), Reply.CatalogRecords.class);
    if (records.isEmpty()) return List.of();
    for (Signed signed : records.get().protections()) now.add(volume(signed));
    return UnknownVolume.of(now, heard.volumes());
  }

  private static String volume(Signed signed) {
    try {
      return Cbor.volume(signed).volume();
    } catch (MalformedFrameException e) {
      throw new IllegalStateException("the catalog returned a record that cannot be read", e);
    }
  }

  private Host host() {
    return hosts.local().host();
  }
}
