package io.backstay.catalog;

import io.backstay.model.ActiveHost;
import io.backstay.model.History;
import io.backstay.model.NodeList;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.seam.Directory;
import io.backstay.seam.Time;
import io.backstay.server.CatalogCopy;
import io.backstay.wire.Cbor;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Uses another server's copy to start a catalog that has lost its files (rule P9). {@code backstay
 * up --replace} places the copy in the directory. The group gets a new history (rule J1), because
 * the original catalog may still be running somewhere, for example during a rehearsal.
 */
final class FormerCatalog {
  /** The file next to the copy that holds the new history's list of nodes, if it needs one. */
  static final String NODES = "nodes";

  private static final Logger LOG = LoggerFactory.getLogger(FormerCatalog.class);

  private FormerCatalog() {}

  /** The first state of the new catalog. Empty if there is no copy. Changes nothing. */
  static Optional<CatalogState> find(Directory directory, RecordSigner signer, Time time)
      throws IOException {
    Optional<CatalogCopy> copy = CatalogCopy.load(directory);
    if (copy.isEmpty()) return Optional.empty();
    Reply.CatalogRecords records = copy.get().records();
    NodeRegister nodes;
    try {
      signer.verifyCatalog(records);
      nodes = nodes(directory, records, signer);
    } catch (RefusedException e) {
      throw new IOException(
          "cannot start the catalog from the copy in %s: %s"
              .formatted(directory.description(), e.getMessage()),
          e);
    }
    History history = records.mark().history().fork(records.mark().revision(), time.random());
    List<CatalogState.Server> servers =
        records.servers().stream()
            .map(server ->
                new CatalogState.Server(
                    server, records.serverVersions().getOrDefault(server.name(), 1L)))
            .toList();
    List<Signed> protections = new ArrayList<>();
    for (Signed signed : records.protections()) {
      ProtectionRecord record = Cbor.volume(signed);
      ProtectionRecord next = record.withVersion(record.version() + History.ABOVE_PARENT);
      protections.add(signer.sign(Cbor.write(next.in(history))));
    }
    long above = records.mark().revision() + History.ABOVE_PARENT;
    LOG.warn(
        "the catalog has lost its files. Starting history {} from a copy dated {} ({}), which"
            + " contains {} volumes. Later changes are missing",
        history.id(),
        copy.get().confirmed(),
        records.mark(),
        protections.size());
    return Optional.of(
        CatalogState.of(
            new CatalogState.Snapshot(
                history,
                records.group(),
                servers,
                protections,
                records.reservations(),
                Map.of(),
                Map.of(),
                records.paths(),
                List.of(),
                Optional.of(new CatalogState.Loss(above, time.now())),
                records.schedules(),
                records.revocations().map(revoked -> new PassRegister(List.of(), revoked)),
                nodes.signed(),
                nodes.active(),
                Optional.empty()),
            above));
  }

  /** The new history has one node. Its generation fences every worker of the lost history. */
  private static NodeRegister nodes(
      Directory directory, Reply.CatalogRecords records, RecordSigner signer)
      throws IOException, RefusedException {
    Optional<Signed> signed = Optional.empty();
    if (records.nodes().isPresent())
      signed = Optional.of(Cbor.read(directory.read(NODES), Signed.class));
    Optional<NodeList> list =
        signed.isPresent() ? Optional.of(signer.verifyNodes(signed.get())) : Optional.empty();
    Optional<ActiveHost> active =
        records
            .active()
            .map(former ->
                new ActiveHost(
                    list.map(NodeList::authority).orElse(former.node()),
                    former.generation() + History.ABOVE_PARENT,
                    former.external()));
    return new NodeRegister(signed, list, active);
  }
}
