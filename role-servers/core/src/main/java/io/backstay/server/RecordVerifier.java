package io.backstay.server;

import io.backstay.model.BackstayException;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.CatalogDigest;
import io.backstay.wire.Reply;
import java.util.Optional;
import java.util.function.Supplier;

/** Checks that the catalog of this group has signed a protection record. */
public interface RecordVerifier {
  /**
   * @throws BackstayException {@code not-authorised} or {@code wrong-group}, describing the
   *     mismatch
   */
  VolumeRecord verify(SignedContent signed) throws BackstayException;

  /**
   * See {@link io.backstay.authority.SignatureVerifier#verifyCatalog}. By default, nothing is
   * checked.
   */
  default void verifyCatalog(
      Reply.CatalogRecords records,
      Supplier<CatalogDigest> expected,
      Optional<CatalogNodeList> known)
      throws BackstayException {}
}
