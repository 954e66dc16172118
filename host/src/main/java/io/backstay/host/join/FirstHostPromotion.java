package io.backstay.host.join;

import io.backstay.host.connection.GroupConnection;
import io.backstay.host.group.CatalogCopyFinder;
import io.backstay.host.group.CatalogNodeListEditor;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.host.supervisor.GroupController;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.ErrorCode;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import io.backstay.server.CatalogCopy;
import io.backstay.wire.Cbor;
import io.backstay.wire.Membership;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * Makes a host that has a catalog node the first host, after the previous one was lost. Only the
 * keys move: the catalog keeps its history, and no server of the lost host starts here. If the move
 * is interrupted, repeat it.
 */
public final class FirstHostPromotion {
  private final GroupLayout layout;
  private final GroupController processes;
  private final RecoveryKit kit;
  private final Env env;

  public FirstHostPromotion(
      GroupLayout layout, GroupController processes, RecoveryKit kit, Env env) {
    this.layout = layout;
    this.processes = processes;
    this.kit = kit;
    this.env = env;
  }

  /** Whether this host has a node, and is not the first host. */
  public static boolean isPossible(GroupLayout layout) throws IOException {
    return FirstHostTakeover.isPossible(layout)
        && GroupConfigFile.read(layout).localCatalogNode().isPresent();
  }

  /**
   * @param files number of files that came from the kit
   * @param hasLeader false if the catalog still has to be recovered
   */
  public record Result(int files, boolean hasLeader) {}

  /**
   * @throws BackstayException {@code wrong-state} while the first host is running
   */
  public Result run(KitKey key, Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    GroupConfigFile joined = GroupConfigFile.read(layout);
    Optional<CatalogCopyFinder.StoredCopy> copy =
        new CatalogCopyFinder(layout, joined.group()).findNewestVerified();
    Membership known =
        copy.isPresent() ? copy.get().copy().records().membership() : Membership.UNKNOWN;
    Optional<ServerRecord> other =
        known
            .catalogNodeOnFirstHost()
            .or(() -> Optional.of(joined.firstHostCatalogNode()))
            .filter(node -> !joined.hasLocalServer(node.name()));
    if (other.isPresent())
      FirstHostTakeover.requireFirstHostLost(joined.withFirstHostNode(other.get()));

    List<String> names =
        kit.files().keySet().stream()
            .filter(name ->
                name.startsWith("ca/")
                    || name.startsWith("operator/") && !name.endsWith(CatalogCopy.FILE))
            .toList();
    int files =
        kit.restore(layout.directory(), names).size()
            + kit.restore(layout.directory(), kit.findLostArchiveKeys(layout.directory())).size();
    key.write(layout.directory());
    boolean hasLeader = claim(joined, known.list().map(CatalogNodeList::authority));

    GroupConfigFile former =
        Cbor.jsonMapper().readValue(kit.files().get("group.json"), GroupConfigFile.class);
    processes.prepareJoin(
        joined.asSuccessorOf(
            former, known.servers().stream().map(ServerRecord::name).collect(Collectors.toSet())),
        onProgress);
    try (GroupConnection connection = new GroupConnection(layout, env)) {
      processes.up(GroupStartOptions.DEFAULT, connection, onProgress);
    }
    return new Result(files, hasLeader);
  }

  /**
   * Names this host in the catalog. Of two hosts that try at the same time, one is refused.
   *
   * @param lost the node that this host believes to be the first host's
   * @return false if no leader answers
   */
  private boolean claim(GroupConfigFile group, Optional<String> lost)
      throws IOException, InterruptedException, BackstayException {
    String own = group.localCatalogNode().orElseThrow().name();
    try (GroupConnection connection = new GroupConnection(layout, env)) {
      ServerRpc servers = connection.serverRpc(group);
      servers.fetchCatalog();
      new CatalogNodeListEditor(layout, group)
          .update(
              servers,
              list ->
                  lost.equals(Optional.of(list.authority())) && list.node(own).isPresent()
                      ? list.nextVersionWithNodes(list.voters(), own, list.nodes())
                      : list);
      ServerRecord first =
          CatalogNodeListEditor.readMembership(servers).catalogNodeOnFirstHost().orElseThrow();
      if (first.name().equals(own)) return true;
      throw ErrorCode.WRONG_STATE
          .exception("%s is the first host now".formatted(first.host()))
          .attempted("make %s the first host".formatted(group.host()))
          .next("continue there: ssh %s backstay doctor".formatted(first.addressHost()));
    } catch (UnreachableException e) {
      return false;
    }
  }
}
