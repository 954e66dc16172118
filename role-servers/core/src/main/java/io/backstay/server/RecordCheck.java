package io.backstay.server;

import io.backstay.model.NodeList;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.wire.CatalogProof;
import io.backstay.wire.Reply;
import java.util.Optional;
import java.util.function.Supplier;

/** Checks that the catalog of this group has signed a protection record (rule M3). */
public interface RecordCheck {
  /**
   * @throws RefusedException {@code not-authorised} or {@code wrong-group}, describing the mismatch
   */
  ProtectionRecord check(Signed signed) throws RefusedException;

  /** See {@link io.backstay.authority.Authority#verifyCatalog}. By default, nothing is checked. */
  default void checkCatalog(
      Reply.CatalogRecords records, Supplier<CatalogProof> expected, Optional<NodeList> known)
      throws RefusedException {}
}
