package io.backstay.host.join;

import com.fasterxml.jackson.annotation.JsonIgnore;
import io.backstay.authority.Authority;
import io.backstay.catalog.RaftFiles;
import io.backstay.client.GroupClient;
import io.backstay.device.FileDirectory;
import io.backstay.diagnosis.Problem;
import io.backstay.host.LocalGroup;
import io.backstay.host.group.CatalogCopies;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupOptions;
import io.backstay.host.group.Layout;
import io.backstay.host.supervisor.LostCatalog;
import io.backstay.model.CatalogMark;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Time;
import io.backstay.server.CatalogCopy;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Membership;
import io.backstay.wire.NodeFacts;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Begins a new history with one node, on the first host, after the majority of the catalog's nodes
 * was lost (rule C15). Needs no Temporal. If it is interrupted, repeat it: the files that it
 * replaces are kept, and the state that it chose becomes the operator's copy first.
 */
public record CatalogRecovery(LocalGroup local, Time time, Consumer<String> say) {

  /**
   * @param lost hosts that do not answer and will not return with their nodes
   * @param without hosts that are not trusted, even if they answer or lead (rule C17)
   * @param export a file from 'catalog export'
   */
  public record Request(Set<String> lost, Set<String> without, Optional<Path> export) {}

  /**
   * What a recovery would do.
   *
   * @param source where the state comes from; empty if there is no copy at all
   * @param mark that state
   * @param mayBeMissing which changes the new history may lack
   * @param retired the hosts that lose their node
   */
  public record Plan(
      Optional<String> source,
      Optional<CatalogMark> mark,
      String mayBeMissing,
      List<String> retired,
      @JsonIgnore Optional<CatalogCopy> copy,
      @JsonIgnore List<String> distrusted) {}

  /**
   * Chooses the newest state. Changes nothing.
   *
   * @throws RefusedException {@code wrong-state} while a leader answers, or if a silent node was
   *     not named as lost
   */
  public Plan plan(Request request) throws RefusedException, IOException, InterruptedException {
    GroupFile group = requireFirstHost();
    Servers servers = local.connection().servers(group);
    Optional<CatalogView> view = view(servers);
    Membership known = view.map(CatalogView::membership).orElse(Membership.UNKNOWN);
    List<ServerRecord> others =
        known.nodes().stream().filter(node -> !group.has(node.name())).toList();
    requireHosts(request, known, group);
    Map<String, NodeFacts> nodes = new TreeMap<>(local.client(group).catalog().describe(known));
    if (request.without().isEmpty()) requireNoLeader(nodes.values());
    requireNamed(request, others, nodes);

    List<ServerRecord> trusted =
        known.servers().stream()
            .filter(
                server -> !group.has(server.name()) && !request.without().contains(server.node()))
            .toList();
    Map<String, CatalogCopy> copies =
        new TreeMap<>(new CopiesElsewhere(time).ask(servers, trusted));
    keepNewestNode(group, copies, others, nodes);
    new CatalogCopies(local.layout(), group.group())
        .newestProven()
        .ifPresent(found -> copies.put(found.file().toString(), found.copy()));
    if (request.export().isPresent())
      copies.put(request.export().get().toString(), read(request.export().get(), group));
    List<CatalogCopy> proven = CatalogCopies.proven(copies.values(), authority(group));
    // A rehearsal has higher revisions than the group itself (rule J5).
    Optional<Map.Entry<String, CatalogCopy>> newest =
        copies.entrySet().stream()
            .filter(one -> proven.contains(one.getValue()))
            .filter(one ->
                view.isEmpty()
                    || mark(one).history().id().equals(view.get().mark().history().id())
                    || group.has(one.getKey()) && mark(one).continues(view.get().mark()))
            .max(
                Comparator.comparingLong(
                        (Map.Entry<String, CatalogCopy> one) -> mark(one).revision())
                    .thenComparing(one -> one.getValue().confirmed()));
    return new Plan(
        newest.map(Map.Entry::getKey),
        newest.map(CatalogRecovery::mark),
        mayBeMissing(
            newest.map(Map.Entry::getValue),
            view,
            others.stream()
                .filter(node ->
                    !nodes.containsKey(node.name()) || request.without().contains(node.node()))
                .map(ServerRecord::node)
                .toList()),
        others.stream().map(ServerRecord::node).toList(),
        newest.map(Map.Entry::getValue),
        known.servers().stream()
            .filter(server ->
                server.role() == Role.CATALOG && request.without().contains(server.node()))
            .map(ServerRecord::name)
            .toList());
  }

  private static CatalogMark mark(Map.Entry<String, CatalogCopy> one) {
    return one.getValue().records().mark();
  }

  private static Optional<CatalogView> view(Servers servers)
      throws IOException, InterruptedException {
    try {
      return Optional.of(servers.catalog());
    } catch (UnreachableException e) {
      return Optional.empty();
    }
  }

  private Authority authority(GroupFile group) throws IOException {
    return Authority.load(group.group(), local.layout().authority().resolve("ca.crt"));
  }

  private CatalogCopy read(Path file, GroupFile group) throws IOException, RefusedException {
    byte[] content = Files.readAllBytes(file);
    CatalogCopy.requireSupportedFormat(content, file.toString());
    List<CatalogCopy> copy =
        CatalogCopies.proven(
            CatalogCopy.read(content, file.toString()).stream().toList(), authority(group));
    if (!copy.isEmpty()) return copy.getFirst();
    throw new RefusedException(
        Refusal.of(
                RefusalCode.CORRUPT,
                "%s is damaged, or is not an export of this group's catalog".formatted(file))
            .attempted("recover the catalog")
            .next("specify another file from 'backstay catalog export', or omit --from"));
  }

  /**
   * Adds this host's node, and keeps only the node with the highest term and index. Another node
   * may have a higher revision from an entry that was never committed.
   */
  private void keepNewestNode(
      GroupFile group,
      Map<String, CatalogCopy> copies,
      List<ServerRecord> others,
      Map<String, NodeFacts> nodes)
      throws IOException {
    record Log(String node, long term, long index) {}
    List<Log> logs = new ArrayList<>();
    String own = group.catalog().name();
    try {
      Optional<CatalogCopy> copy = new LostCatalog(local.layout(), group).ownCopy(time.now());
      if (copy.isPresent()) {
        RaftFiles.Inspection files =
            RaftFiles.inspect(FileDirectory.at(local.layout().catalog(own)));
        copies.put(own, copy.get());
        logs.add(new Log(own, files.lastTerm(), files.lastIndex()));
      }
    } catch (IOException e) {
      say.accept("the files of %s cannot be used: %s".formatted(own, e.getMessage()));
    }
    for (ServerRecord node : others) {
      NodeFacts facts = nodes.get(node.name());
      if (facts != null && copies.containsKey(node.name()))
        logs.add(
            new Log(
                node.name(),
                facts.details().map(NodeFacts.Details::lastTerm).orElse(0L),
                facts.lastIndex()));
    }
    logs.stream()
        .sorted(Comparator.comparingLong(Log::term).thenComparingLong(Log::index).reversed())
        .skip(1)
        .forEach(older -> copies.remove(older.node()));
  }

  private static String mayBeMissing(
      Optional<CatalogCopy> copy, Optional<CatalogView> view, List<String> unheard) {
    if (copy.isEmpty())
      return "everything except the volumes that this host's servers know: schedules, policies, and the other hosts";
    Instant until =
        view.map(CatalogView::confirmed)
            .orElse(copy.get().confirmed())
            .truncatedTo(ChronoUnit.SECONDS);
    return "open runs and their approvals; and changes after %s%s, such as new volumes, settings and schedules. No restore point is lost"
        .formatted(
            until, unheard.isEmpty() ? "" : " that reached only " + String.join(" and ", unheard));
  }

  private GroupFile requireFirstHost() throws RefusedException, IOException {
    GroupFile group = local.read();
    if (group.isOfFirstHost()) return group;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.WRONG_STATE,
                "a recovery needs the group's keys, which only the first host has")
            .attempted("recover the catalog")
            .next(
                "run the command on %s. If that host is lost, first run this on a surviving host, preferably one with a node: backstay kit restore"
                    .formatted(group.catalog().host())));
  }

  private static void requireHosts(Request request, Membership known, GroupFile group)
      throws RefusedException {
    for (String host : Stream.concat(request.lost().stream(), request.without().stream()).toList())
      if (host.equals(group.node())
          || !known.servers().isEmpty()
              && known.servers().stream().noneMatch(server -> server.node().equals(host)))
        throw new RefusedException(
            Refusal.of(
                    RefusalCode.UNKNOWN_SERVER,
                    "'%s' is not one of the other hosts".formatted(host))
                .attempted("recover the catalog")
                .next("backstay catalog status"));
  }

  /** A leader that refuses all changes, because a server knows a later state, does not count. */
  private static void requireNoLeader(Collection<NodeFacts> nodes) throws RefusedException {
    for (NodeFacts node : nodes)
      if (node.state() == NodeFacts.State.LEADER
          && node.details().filter(NodeFacts.Details::isOld).isEmpty())
        throw new RefusedException(
            Refusal.of(RefusalCode.WRONG_STATE, "the catalog works, so there is nothing to recover")
                .attempted("recover the catalog")
                .found(node.name() + " is the leader")
                .next(
                    "to replace a lost node: backstay catalog add HOST, then backstay catalog remove HOST"));
  }

  /** Two silent nodes may be a working majority on the other side of a network failure. */
  private static void requireNamed(
      Request request, List<ServerRecord> others, Map<String, NodeFacts> nodes)
      throws RefusedException {
    List<String> silent =
        others.stream()
            .filter(node -> !nodes.containsKey(node.name()))
            .map(ServerRecord::node)
            .filter(host -> !request.without().contains(host))
            .toList();
    if (request.lost().containsAll(silent)) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "some nodes do not answer, and may still be running")
            .attempted("recover the catalog")
            .found("no answer from the nodes on " + String.join(", ", silent))
            .next(
                "start those hosts if you can. If they are lost, make sure that they stay off, and run: backstay catalog recover --lost "
                    + String.join(",", silent)));
  }

  /**
   * Carries out a plan, and returns when the catalog and Temporal serve again.
   *
   * @return the volumes that were adopted from the servers, because there was no copy
   */
  public List<String> run(Plan plan) throws RefusedException, IOException, InterruptedException {
    Layout layout = local.layout();
    GroupFile group = local.read();
    if (plan.copy().isPresent()) plan.copy().get().store(FileDirectory.at(layout.operator()));
    else
      for (Path unusable : new CatalogCopies(layout, group.group()).files())
        Files.move(
            unusable,
            unusable.resolveSibling(CatalogCopy.FILE + ".damaged"),
            StandardCopyOption.REPLACE_EXISTING);
    local.processes().beginCatalog(plan.copy(), say);
    local.close();
    local.processes().up(GroupOptions.DEFAULT, local.connection(), say);
    // The records of lost nodes stay, so that those can connect and learn that they were replaced.
    for (String node : plan.distrusted())
      local.connection().servers(group).tell(Servers.CATALOG, new Command.RemoveServer(node));
    if (plan.copy().isPresent()) return List.of();
    GroupClient client = local.client(group);
    List<String> adopted = new ArrayList<>();
    for (Problem problem : client.status().report().problems())
      if (problem.kind() == Problem.Kind.VOLUME_UNKNOWN) {
        client.volumes().adopt(problem.about());
        adopted.add(problem.about());
      }
    return adopted;
  }
}
