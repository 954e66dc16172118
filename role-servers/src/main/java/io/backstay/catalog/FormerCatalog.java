package io.backstay.catalog;

import io.backstay.model.History;
import io.backstay.model.ProtectionRecord;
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
  /**
   * The gap between a parent history's numbers and those of a new history. Issuing a number takes
   * one catalog change, so the parent cannot have issued this many since the copy was made. Gids
   * and epochs are therefore unique along a line of histories.
   */
  private static final long ABOVE_PARENT = 1L << 32;

  private static final Logger LOG = LoggerFactory.getLogger(FormerCatalog.class);

  private FormerCatalog() {}

  /** The first state of the new catalog. Empty if there is no copy. Changes nothing. */
  static Optional<CatalogState> find(Directory directory, RecordSigner signer, Time time)
      throws IOException {
    Optional<CatalogCopy> copy = CatalogCopy.load(directory);
    if (copy.isEmpty()) return Optional.empty();
    Reply.CatalogRecords records = copy.get().records();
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
      ProtectionRecord next = record.withVersion(record.version() + ABOVE_PARENT);
      protections.add(signer.sign(Cbor.write(next.in(history))));
    }
    long above = records.mark().revision() + ABOVE_PARENT;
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
                records.revocations().map(revoked -> new PassRegister(List.of(), revoked))),
            above));
  }
}
