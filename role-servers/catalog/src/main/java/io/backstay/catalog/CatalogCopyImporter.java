package io.backstay.catalog;

import io.backstay.model.ActiveTemporalHost;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.GroupHistory;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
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
 * Uses another server's copy to start a catalog that has lost its files. {@code backstay up
 * --replace} places the copy in the directory. The group gets a new history, because the original
 * catalog may still be running somewhere, for example during a rehearsal.
 */
final class CatalogCopyImporter {
  /** The file next to the copy that holds the new history's list of nodes, if it needs one. */
  static final String NODES = "nodes";

  private static final Logger LOG = LoggerFactory.getLogger(CatalogCopyImporter.class);

  private CatalogCopyImporter() {}

  /** The first state of the new catalog. Empty if there is no copy. Changes nothing. */
  static Optional<CatalogState> initialState(Directory directory, RecordSigner signer, Env env)
      throws IOException {
    Optional<CatalogCopy> copy = CatalogCopy.load(directory);
    if (copy.isEmpty()) return Optional.empty();
    Reply.CatalogRecords records = copy.get().records();
    NodeRegistry nodes;
    try {
      signer.verifyCatalog(records);
      nodes = nodes(directory, records, signer);
    } catch (BackstayException e) {
      throw new IOException(
          "cannot start the catalog from the copy in %s: %s"
              .formatted(directory.description(), e.getMessage()),
          e);
    }
    GroupHistory history =
        records.version().history().fork(records.version().revision(), env.random());
    List<CatalogState.ServerEntry> servers =
        records.servers().stream()
            .map(server ->
                new CatalogState.ServerEntry(
                    server, records.serverVersions().getOrDefault(server.name(), 1L)))
            .toList();
    List<SignedContent> protections = new ArrayList<>();
    for (SignedContent signed : records.volumeRecords()) {
      VolumeRecord record = Cbor.decodeVolumeRecord(signed);
      VolumeRecord next = record.withVersion(record.version() + GroupHistory.ABOVE_PARENT);
      protections.add(signer.sign(Cbor.write(next.withGroupHistory(history))));
    }
    long above = records.version().revision() + GroupHistory.ABOVE_PARENT;
    LOG.warn(
        "the catalog has lost its files. Starting history {} from a copy dated {} ({}), which"
            + " contains {} volumes. Later changes are missing",
        history.id(),
        copy.get().confirmed(),
        records.version(),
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
                Optional.of(new CatalogState.LostChanges(above, env.now())),
                records.schedules(),
                records.revocations().map(revoked -> new TokenRegistry(List.of(), revoked)),
                nodes.signed(),
                nodes.active(),
                Optional.empty()),
            above));
  }

  /** The new history has one node. Its generation fences every worker of the lost history. */
  private static NodeRegistry nodes(
      Directory directory, Reply.CatalogRecords records, RecordSigner signer)
      throws IOException, BackstayException {
    Optional<SignedContent> signed = Optional.empty();
    if (records.nodes().isPresent())
      signed = Optional.of(Cbor.read(directory.read(NODES), SignedContent.class));
    Optional<CatalogNodeList> list =
        signed.isPresent()
            ? Optional.of(signer.verifyNodeListSignature(signed.get()))
            : Optional.empty();
    Optional<ActiveTemporalHost> active =
        records
            .active()
            .map(former ->
                new ActiveTemporalHost(
                    list.map(CatalogNodeList::authority).orElse(former.node()),
                    former.generation() + GroupHistory.ABOVE_PARENT,
                    former.external()));
    return new NodeRegistry(signed, list, active);
  }
}
