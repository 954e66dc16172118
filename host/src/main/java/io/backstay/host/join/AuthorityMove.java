package io.backstay.host.join;

import io.backstay.host.connection.GroupConnection;
import io.backstay.host.group.CatalogCopies;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupOptions;
import io.backstay.host.group.Layout;
import io.backstay.host.group.NodeLists;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.host.supervisor.Group;
import io.backstay.model.NodeList;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Time;
import io.backstay.server.CatalogCopy;
import io.backstay.wire.Cbor;
import io.backstay.wire.Membership;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * Makes a host that has a catalog node the first host, after the previous one was lost (rule C16).
 * Only the keys move: the catalog keeps its history, and no server of the lost host starts here. If
 * the move is interrupted, repeat it.
 */
public record AuthorityMove(Layout layout, Group processes, RecoveryKit kit, Time time) {

  /** Whether this host has a node, and is not the first host. */
  public static boolean isPossible(Layout layout) throws IOException {
    return TakeOver.isPossible(layout) && GroupFile.read(layout).ownNode().isPresent();
  }

  /**
   * @param files number of files that came from the kit
   * @param hasLeader false if the catalog still has to be recovered
   */
  public record Moved(int files, boolean hasLeader) {}

  /**
   * @throws RefusedException {@code wrong-state} while the first host is running
   */
  public Moved run(KitKey key, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    GroupFile joined = GroupFile.read(layout);
    Optional<CatalogCopies.Found> copy = new CatalogCopies(layout, joined.group()).newestProven();
    Membership known =
        copy.isPresent() ? copy.get().copy().records().membership() : Membership.UNKNOWN;
    Optional<ServerRecord> other =
        known
            .first()
            .or(() -> Optional.of(joined.catalog()))
            .filter(node -> !joined.has(node.name()));
    if (other.isPresent()) TakeOver.requireLost(joined.following(other.get()));

    List<String> names =
        kit.files().keySet().stream()
            .filter(name ->
                name.startsWith("ca/")
                    || name.startsWith("operator/") && !name.endsWith(CatalogCopy.FILE))
            .toList();
    int files = kit.restore(layout.directory(), names).size();
    key.write(layout.directory());
    boolean hasLeader = claim(joined, known.list().map(NodeList::authority));

    GroupFile former = Cbor.json().readValue(kit.files().get("group.json"), GroupFile.class);
    processes.join(
        joined.succeeding(
            former, known.servers().stream().map(ServerRecord::name).collect(Collectors.toSet())),
        say);
    try (GroupConnection connection = new GroupConnection(layout, time)) {
      processes.up(GroupOptions.DEFAULT, connection, say);
    }
    return new Moved(files, hasLeader);
  }

  /**
   * Names this host in the catalog. Of two hosts that try at the same time, one is refused.
   *
   * @param lost the node that this host believes to be the first host's
   * @return false if no leader answers
   */
  private boolean claim(GroupFile group, Optional<String> lost)
      throws IOException, InterruptedException, RefusedException {
    String own = group.ownNode().orElseThrow().name();
    try (GroupConnection connection = new GroupConnection(layout, time)) {
      Servers servers = connection.servers(group);
      servers.catalog();
      new NodeLists(layout, group)
          .change(
              servers,
              list ->
                  lost.equals(Optional.of(list.authority())) && list.node(own).isPresent()
                      ? list.next(list.voters(), own, list.nodes())
                      : list);
      ServerRecord first = NodeLists.current(servers).first().orElseThrow();
      if (first.name().equals(own)) return true;
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_STATE, "%s is the first host now".formatted(first.node()))
              .attempted("make %s the first host".formatted(group.node()))
              .next("continue there: ssh %s backstay doctor".formatted(first.host())));
    } catch (UnreachableException e) {
      return false;
    }
  }
}
