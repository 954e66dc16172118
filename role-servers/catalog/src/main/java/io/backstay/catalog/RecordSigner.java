package io.backstay.catalog;

import io.backstay.model.CatalogMark;
import io.backstay.model.NodeList;
import io.backstay.model.Pass;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.wire.CatalogProof;
import io.backstay.wire.Cbor;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.Reply;

/** Signs with the catalog's own key (rule M3). */
@FunctionalInterface
public interface RecordSigner {
  Signed sign(byte[] content);

  /** Whether this catalog, or an earlier one of the group, signed exactly this content. */
  default boolean hasSigned(byte[] content, Signed claimed) {
    return claimed.equals(sign(content));
  }

  /** Whether the catalog has handed out a state with this mark (rule U9). */
  default boolean hasIssued(CatalogMark mark, Signed proof) {
    try {
      byte[] content = proof.content().toArray();
      return hasSigned(content, proof)
          && mark.equals(Cbor.read(content, CatalogProof.class).mark());
    } catch (MalformedFrameException e) {
      return false;
    }
  }

  /**
   * Checks that a node of the group has signed exactly these records (rule C4).
   *
   * @throws RefusedException {@code not-authorised}
   */
  default void verifyCatalog(Reply.CatalogRecords records) throws RefusedException {
    if (records
        .proof()
        .filter(proof -> hasSigned(Cbor.write(CatalogProof.of(records)), proof))
        .isEmpty())
      throw new RefusedException(
          RefusalCode.NOT_AUTHORISED, "the copy of the catalog does not match its signature");
  }

  /**
   * Checks that an operator signed the list.
   *
   * @throws RefusedException {@code not-authorised}
   */
  default NodeList verifyNodes(Signed signed) throws RefusedException {
    throw new RefusedException(RefusalCode.NOT_AUTHORISED, "this catalog has only one node");
  }

  /**
   * Checks that an operator signed the pass.
   *
   * @throws RefusedException {@code not-authorised}
   */
  default Pass verifyPass(Signed signed) throws RefusedException {
    throw new RefusedException(RefusalCode.NOT_AUTHORISED, "this catalog does not accept passes");
  }
}
