package io.backstay.host.join;

import com.fasterxml.jackson.annotation.JsonIgnore;
import io.backstay.authority.SignatureVerifier;
import io.backstay.catalog.RaftFiles;
import io.backstay.client.GroupClient;
import io.backstay.device.FileDirectory;
import io.backstay.diagnosis.Problem;
import io.backstay.host.LocalGroup;
import io.backstay.host.group.CatalogCopyFinder;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.host.supervisor.CatalogLossHandler;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import io.backstay.server.CatalogCopy;
import io.backstay.wire.CatalogNodeInfo;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Membership;
import io.backstay.wire.ServerRpc;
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
 * was lost. Needs no Temporal. If it is interrupted, repeat it: the files that it replaces are
 * kept, and the state that it chose becomes the operator's copy first.
 */
public final class CatalogRecovery {
  private final LocalGroup local;
  private final Env env;
  private final Consumer<String> onProgress;

  public CatalogRecovery(LocalGroup local, Env env, Consumer<String> onProgress) {
    this.local = local;
    this.env = env;
    this.onProgress = onProgress;
  }

  /**
   * @param lost hosts that do not answer and will not return with their nodes
   * @param without hosts that are not trusted, even if they answer or lead
   * @param export a file from 'catalog export'
   */
  public record Options(Set<String> lost, Set<String> without, Optional<Path> export) {}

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
      Optional<CatalogVersion> mark,
      String mayBeMissing,
      List<String> retired,
      @JsonIgnore Optional<CatalogCopy> copy,
      @JsonIgnore List<String> distrusted) {}

  /**
   * Chooses the newest state. Changes nothing.
   *
   * @throws BackstayException {@code wrong-state} while a leader answers, or if a silent node was
   *     not named as lost
   */
  public Plan plan(Options options) throws BackstayException, IOException, InterruptedException {
    GroupConfigFile group = requireFirstHost();
    ServerRpc servers = local.connection().serverRpc(group);
    Optional<CatalogView> view = view(servers);
    Membership known = view.map(CatalogView::membership).orElse(Membership.UNKNOWN);
    List<ServerRecord> others =
        known.catalogNodes().stream().filter(node -> !group.hasLocalServer(node.name())).toList();
    requireHosts(options, known, group);
    Map<String, CatalogNodeInfo> nodes =
        new TreeMap<>(local.client(group).catalog().describeNodes(known));
    if (options.without().isEmpty()) requireNoLeader(nodes.values());
    requireNamed(options, others, nodes);

    List<ServerRecord> trusted =
        known.servers().stream()
            .filter(server ->
                !group.hasLocalServer(server.name()) && !options.without().contains(server.host()))
            .toList();
    Map<String, CatalogCopy> copies =
        new TreeMap<>(new CatalogCopyFetcher(env).queryCopies(servers, trusted));
    keepNewestNode(group, copies, others, nodes);
    new CatalogCopyFinder(local.layout(), group.group())
        .findNewestVerified()
        .ifPresent(storedCopy -> copies.put(storedCopy.file().toString(), storedCopy.copy()));
    if (options.export().isPresent())
      copies.put(options.export().get().toString(), read(options.export().get(), group));
    List<CatalogCopy> proven = CatalogCopyFinder.filterVerified(copies.values(), authority(group));
    // A rehearsal has higher revisions than the group itself.
    Optional<Map.Entry<String, CatalogCopy>> newest =
        copies.entrySet().stream()
            .filter(entry -> proven.contains(entry.getValue()))
            .filter(entry ->
                view.isEmpty()
                    || mark(entry).history().id().equals(view.get().version().history().id())
                    || group.hasLocalServer(entry.getKey())
                        && mark(entry).includes(view.get().version()))
            .max(
                Comparator.comparingLong(
                        (Map.Entry<String, CatalogCopy> entry) -> mark(entry).revision())
                    .thenComparing(entry -> entry.getValue().confirmed()));
    return new Plan(
        newest.map(Map.Entry::getKey),
        newest.map(CatalogRecovery::mark),
        describePossibleLoss(
            newest.map(Map.Entry::getValue),
            view,
            others.stream()
                .filter(node ->
                    !nodes.containsKey(node.name()) || options.without().contains(node.host()))
                .map(ServerRecord::host)
                .toList()),
        others.stream().map(ServerRecord::host).toList(),
        newest.map(Map.Entry::getValue),
        known.servers().stream()
            .filter(server ->
                server.role() == Role.CATALOG && options.without().contains(server.host()))
            .map(ServerRecord::name)
            .toList());
  }

  private static CatalogVersion mark(Map.Entry<String, CatalogCopy> entry) {
    return entry.getValue().records().version();
  }

  private static Optional<CatalogView> view(ServerRpc servers)
      throws IOException, InterruptedException {
    try {
      return Optional.of(servers.fetchCatalog());
    } catch (UnreachableException e) {
      return Optional.empty();
    }
  }

  private SignatureVerifier authority(GroupConfigFile group) throws IOException {
    return SignatureVerifier.load(group.group(), local.layout().caDirectory().resolve("ca.crt"));
  }

  private CatalogCopy read(Path file, GroupConfigFile group) throws IOException, BackstayException {
    byte[] content = Files.readAllBytes(file);
    CatalogCopy.requireSupportedFormat(content, file.toString());
    List<CatalogCopy> copy =
        CatalogCopyFinder.filterVerified(
            CatalogCopy.decodeIfValid(content, file.toString()).stream().toList(),
            authority(group));
    if (!copy.isEmpty()) return copy.getFirst();
    throw ErrorCode.CORRUPT
        .exception("%s is damaged, or is not an export of this group's catalog".formatted(file))
        .attempted("recover the catalog")
        .next("specify another file from 'backstay catalog export', or omit --from");
  }

  /**
   * Adds this host's node, and keeps only the node with the highest term and index. Another node
   * may have a higher revision from an entry that was never committed.
   */
  private void keepNewestNode(
      GroupConfigFile group,
      Map<String, CatalogCopy> copies,
      List<ServerRecord> others,
      Map<String, CatalogNodeInfo> nodes)
      throws IOException {
    record Log(String node, long term, long index) {}
    List<Log> logs = new ArrayList<>();
    String own = group.firstHostCatalogNode().name();
    try {
      Optional<CatalogCopy> copy =
          new CatalogLossHandler(local.layout(), group).exportLocalState(env.now());
      if (copy.isPresent()) {
        RaftFiles.Inspection files =
            RaftFiles.inspect(FileDirectory.openOrCreate(local.layout().catalogDirectory(own)));
        copies.put(own, copy.get());
        logs.add(new Log(own, files.lastTerm(), files.lastIndex()));
      }
    } catch (IOException e) {
      onProgress.accept("the files of %s cannot be used: %s".formatted(own, e.getMessage()));
    }
    for (ServerRecord node : others) {
      CatalogNodeInfo info = nodes.get(node.name());
      if (info != null && copies.containsKey(node.name()))
        logs.add(
            new Log(
                node.name(),
                info.details().map(CatalogNodeInfo.Details::lastTerm).orElse(0L),
                info.lastIndex()));
    }
    logs.stream()
        .sorted(Comparator.comparingLong(Log::term).thenComparingLong(Log::index).reversed())
        .skip(1)
        .forEach(older -> copies.remove(older.node()));
  }

  private static String describePossibleLoss(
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

  private GroupConfigFile requireFirstHost() throws BackstayException, IOException {
    GroupConfigFile group = local.readGroupFile();
    if (group.isFirstHost()) return group;
    throw ErrorCode.WRONG_STATE
        .exception("a recovery needs the group's keys, which only the first host has")
        .attempted("recover the catalog")
        .next(
            "run the command on %s. If that host is lost, first run this on a surviving host, preferably one with a node: backstay kit restore"
                .formatted(group.firstHostCatalogNode().addressHost()));
  }

  private static void requireHosts(Options options, Membership known, GroupConfigFile group)
      throws BackstayException {
    for (String host : Stream.concat(options.lost().stream(), options.without().stream()).toList())
      if (host.equals(group.host())
          || !known.servers().isEmpty()
              && known.servers().stream().noneMatch(server -> server.host().equals(host)))
        throw ErrorCode.UNKNOWN_SERVER
            .exception("'%s' is not one of the other hosts".formatted(host))
            .attempted("recover the catalog")
            .next("backstay catalog status");
  }

  /** A leader that refuses all changes, because a server knows a later state, does not count. */
  private static void requireNoLeader(Collection<CatalogNodeInfo> nodes) throws BackstayException {
    for (CatalogNodeInfo node : nodes)
      if (node.state() == CatalogNodeInfo.State.LEADER
          && node.details().filter(CatalogNodeInfo.Details::isOld).isEmpty())
        throw ErrorCode.WRONG_STATE
            .exception("the catalog works, so there is nothing to recover")
            .attempted("recover the catalog")
            .found(node.name() + " is the leader")
            .next(
                "to replace a lost node: backstay catalog add HOST, then backstay catalog remove HOST");
  }

  /** Two silent nodes may be a working majority on the other side of a network failure. */
  private static void requireNamed(
      Options options, List<ServerRecord> others, Map<String, CatalogNodeInfo> nodes)
      throws BackstayException {
    List<String> unreachable =
        others.stream()
            .filter(node -> !nodes.containsKey(node.name()))
            .map(ServerRecord::host)
            .filter(host -> !options.without().contains(host))
            .toList();
    if (options.lost().containsAll(unreachable)) return;
    throw ErrorCode.WRONG_STATE
        .exception("some nodes do not answer, and may still be running")
        .attempted("recover the catalog")
        .found("no answer from the nodes on " + String.join(", ", unreachable))
        .next(
            "start those hosts if you can. If they are lost, make sure that they stay off, and run: backstay catalog recover --lost "
                + String.join(",", unreachable));
  }

  /**
   * Carries out a plan, and returns when the catalog and Temporal serve again.
   *
   * @return the volumes that were adopted from the servers, because there was no copy
   */
  public List<String> run(Plan plan) throws BackstayException, IOException, InterruptedException {
    GroupLayout layout = local.layout();
    GroupConfigFile group = local.readGroupFile();
    if (plan.copy().isPresent())
      plan.copy().get().store(FileDirectory.openShared(layout.operatorDirectory()));
    else
      for (Path unusable : new CatalogCopyFinder(layout, group.group()).files())
        Files.move(
            unusable,
            unusable.resolveSibling(CatalogCopy.FILE + ".damaged"),
            StandardCopyOption.REPLACE_EXISTING);
    local.controller().beginCatalogHistory(plan.copy(), onProgress);
    local.close();
    local.controller().up(GroupStartOptions.DEFAULT, local.connection(), onProgress);
    // The records of lost nodes stay, so that those can connect and learn that they were replaced.
    for (String node : plan.distrusted())
      local
          .connection()
          .serverRpc(group)
          .callExpectingSuccess(ServerRpc.CATALOG, new Command.RemoveServer(node));
    if (plan.copy().isPresent()) return List.of();
    GroupClient client = local.client(group);
    List<String> adopted = new ArrayList<>();
    for (Problem problem : client.status().report().problems())
      if (problem.kind() == Problem.Kind.VOLUME_UNKNOWN) {
        client.volumes().adoptIntoCatalog(problem.subjectName());
        adopted.add(problem.subjectName());
      }
    return adopted;
  }
}
