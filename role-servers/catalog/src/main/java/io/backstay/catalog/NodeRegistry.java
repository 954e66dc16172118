package io.backstay.catalog;

import io.backstay.model.ActiveTemporalHost;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.Role;
import io.backstay.model.SignedContent;
import io.backstay.wire.Cbor;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The catalog's nodes and the active host. Both are empty in a group that has never had a second
 * node.
 *
 * @param signed {@code list}, as the operator signed it
 */
record NodeRegistry(
    Optional<SignedContent> signed,
    Optional<CatalogNodeList> list,
    Optional<ActiveTemporalHost> active) {

  static final NodeRegistry EMPTY =
      new NodeRegistry(Optional.empty(), Optional.empty(), Optional.empty());

  static NodeRegistry of(Optional<SignedContent> signed, Optional<ActiveTemporalHost> active)
      throws MalformedFrameException {
    return new NodeRegistry(
        signed,
        signed.isPresent() ? Optional.of(Cbor.decodeNodeList(signed.get())) : Optional.empty(),
        active);
  }

  NodeRegistry apply(CatalogChange change) throws MalformedFrameException {
    return switch (change) {
      case CatalogChange.NodesChanged(SignedContent nodes) -> of(Optional.of(nodes), active);
      case CatalogChange.HostActivated(ActiveTemporalHost host) ->
          new NodeRegistry(signed, list, Optional.of(host));
      default -> this;
    };
  }

  /** Whether the operator has listed this server as a node. */
  boolean isListed(String server) {
    return list.flatMap(all -> all.node(server)).isPresent();
  }

  /** If the active host loses its node, the first host takes over in the same change. */
  static CatalogCommandEvaluator.Decision changeNodes(
      CatalogState state, SignedContent signed, RecordSigner signer) {
    CatalogNodeList next;
    try {
      next = signer.verifyNodeListSignature(signed);
    } catch (BackstayException e) {
      return CatalogCommandEvaluator.refused(state, e.error());
    }
    NodeRegistry now = state.nodes();
    if (now.list.equals(Optional.of(next)))
      return CatalogCommandEvaluator.unchanged(state, new Reply.Done());
    long version = now.list.map(CatalogNodeList::version).orElse(0L);
    if (next.version() != version + 1)
      return CatalogCommandEvaluator.versionConflict(
          state, "the list of nodes", version, next.version() - 1);
    for (String name : next.names())
      if (state
          .membership()
          .findServer(name)
          .filter(server -> server.role() == Role.CATALOG)
          .isEmpty())
        return CatalogCommandEvaluator.badInput(
            state, "a node must be a catalog server of the group", "change the nodes", name);
    List<CatalogChange> changes = new ArrayList<>(List.of(new CatalogChange.NodesChanged(signed)));
    now.active
        .filter(host -> next.node(host.node()).isEmpty())
        .ifPresent(
            host -> changes.add(new CatalogChange.HostActivated(host.movedTo(next.authority()))));
    return CatalogCommandEvaluator.changed(state, changes, new Reply.Done());
  }

  static CatalogCommandEvaluator.Decision activateHost(
      CatalogState state, ActiveTemporalHost next) {
    Optional<ActiveTemporalHost> now = state.nodes().active;
    if (now.equals(Optional.of(next)))
      return CatalogCommandEvaluator.unchanged(state, new Reply.Done());
    long generation = state.membership().activeHostGeneration();
    boolean isNext = next.generation() == generation + 1 || now.isEmpty() && next.generation() == 0;
    if (!isNext)
      return CatalogCommandEvaluator.versionConflict(
          state, "the active host", generation, next.generation() - 1);
    if (state.membership().catalogNodes().stream()
        .noneMatch(node -> node.name().equals(next.node())))
      return CatalogCommandEvaluator.badInput(
          state, "the active host must have a node", "change the active host", next.node());
    return CatalogCommandEvaluator.changed(
        state, List.of(new CatalogChange.HostActivated(next)), new Reply.Done());
  }
}
