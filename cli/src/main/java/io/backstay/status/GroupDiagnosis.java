package io.backstay.status;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Site;
import io.backstay.diagnosis.UnknownVolume;
import io.backstay.diagnosis.VolumeDiagnosis;
import io.backstay.group.GroupFile;
import io.backstay.group.Layout;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Signed;
import io.backstay.recovery.Condition;
import io.backstay.recovery.Evidence;
import io.backstay.supervisor.ProcessTable;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Finds the problems of the group in the answers that a {@link Survey} received. All commands and
 * notifications use this (rule P8).
 */
final class GroupDiagnosis {
  private final Layout layout;
  private final GroupFile group;
  private final StatusReport servers;
  private final VolumeAnswers heard;
  private final Evidence.Question question;
  private final Together together;

  /** Makes calls at the same time, and waits a few seconds at most. */
  interface Together {
    void ask(List<Runnable> questions) throws InterruptedException;
  }

  /**
   * @param servers state of the servers; its volumes are ignored
   * @param question asks a storage for details
   */
  GroupDiagnosis(
      Layout layout,
      GroupFile group,
      StatusReport servers,
      VolumeAnswers heard,
      Evidence.Question question,
      Together together) {
    this.together = together;
    this.layout = layout;
    this.group = group;
    this.servers = servers;
    this.heard = heard;
    this.question = question;
  }

  /**
   * @param ofServers in the order in which to solve them
   * @param ofVolumes by name, including servers that do not answer
   */
  record Result(List<Problem> ofServers, Map<String, List<Problem>> ofVolumes) {}

  Result of(List<ProtectionRecord> records) throws IOException, InterruptedException {
    LostServers lost = LostServers.find(layout, group);
    ServerProblems byServer =
        new ServerProblems(servers, layout, group, ProcessTable.ofThisMachine(), lost);
    Site site = new Site(layout.restores().toString(), byServer::starting);
    String catalog = group.catalog().name();
    Condition itsRecord =
        lost.isCatalog(catalog)
            ? Condition.LOST
            : byServer.silent().contains(catalog) ? Condition.AWAY : Condition.FINE;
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
    // An old catalog is replaced by a copy that knows them.
    if (itsRecord == Condition.FINE && !byServer.isCatalogOld())
      unknown(problems.keySet()).forEach(one -> ofServers.add(one.problem()));
    return group.isOfFirstHost()
        ? new Result(ofServers, problems)
        : new Result(typed(ofServers), typed(problems));
  }

  private Map<String, List<Problem>> typed(Map<String, List<Problem>> problems) {
    Map<String, List<Problem>> all = new TreeMap<>();
    problems.forEach((volume, its) -> all.put(volume, typed(its)));
    return all;
  }

  /** With commands as they are typed on this host. */
  private List<Problem> typed(List<Problem> problems) {
    return problems.stream().map(one -> one.givenAt(group.catalog().host())).toList();
  }

  /** Volumes that servers have and the catalog does not. */
  private List<UnknownVolume> unknown(Set<String> known) {
    List<UnknownVolume> unknown = UnknownVolume.of(known, heard.volumes());
    if (unknown.isEmpty()) return unknown;
    // The volume may have been added after the catalog was read.
    Set<String> now = new TreeSet<>(known);
    Optional<Reply.CatalogRecords> records =
        question.ask(group.catalog().name(), new Command.ReadCatalog(), Reply.CatalogRecords.class);
    if (records.isEmpty()) return List.of();
    for (Signed signed : records.get().protections()) now.add(volume(signed));
    return UnknownVolume.of(now, heard.volumes());
  }

  private static String volume(Signed signed) {
    try {
      return Cbor.volume(signed).volume();
    } catch (MalformedFrameException e) {
      throw new IllegalStateException("the catalog gave a record that cannot be read", e);
    }
  }
}
