package io.backstay.server;

import io.backstay.authority.SignatureVerifier;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.ErrorCode;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.CatalogView;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;

/**
 * Checks records, and keeps a removed catalog node from issuing new ones. What it signed while it
 * was a node stays valid, because the signed copy of the catalog vouches for that.
 */
final class CurrentSignerVerifier implements RecordVerifier {
  private final RecordVerifier signatures;
  private final Supplier<Optional<CatalogView>> known;

  /**
   * @param known supplies the newest copy of the catalog
   */
  CurrentSignerVerifier(RecordVerifier signatures, Supplier<Optional<CatalogView>> known) {
    this.signatures = signatures;
    this.known = known;
  }

  @Override
  public VolumeRecord verify(SignedContent signed) throws BackstayException {
    VolumeRecord record = signatures.verify(signed);
    Optional<CatalogView> view = known.get();
    Set<String> retired =
        view.flatMap(CatalogView::nodes).map(CatalogNodeList::retiredKeys).orElse(Set.of());
    if (retired.isEmpty() || !retired.contains(SignatureVerifier.signerKeyHash(signed)))
      return record;
    VolumeRecord current = view.orElseThrow().volumes().get(record.volume());
    if (current == null || current.version() > record.version() || current.equals(record))
      return record;
    throw ErrorCode.NOT_AUTHORISED
        .exception("the record was signed by a catalog node that has been removed")
        .attempted(
            "accept version %d of the record of %s".formatted(record.version(), record.volume()))
        .found("the catalog has a different record, version %d".formatted(current.version()));
  }
}
