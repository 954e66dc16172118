package io.backstay.catalog;

import io.backstay.model.AccessToken;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ErrorCode;
import io.backstay.model.SignedContent;
import io.backstay.wire.CatalogDigest;
import io.backstay.wire.Cbor;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.Reply;

/** Signs with the catalog's own key. */
@FunctionalInterface
public interface RecordSigner {
  SignedContent sign(byte[] content);

  /** Whether this catalog, or an earlier one of the group, signed exactly this content. */
  default boolean hasSigned(byte[] content, SignedContent claimed) {
    return claimed.equals(sign(content));
  }

  /** Whether the catalog has handed out a state with this mark. */
  default boolean hasIssuedCatalogVersion(CatalogVersion mark, SignedContent proof) {
    try {
      byte[] content = proof.content().toArray();
      return hasSigned(content, proof)
          && mark.equals(Cbor.read(content, CatalogDigest.class).version());
    } catch (MalformedFrameException e) {
      return false;
    }
  }

  /**
   * Checks that a node of the group has signed exactly these records.
   *
   * @throws BackstayException {@code not-authorised}
   */
  default void verifyCatalog(Reply.CatalogRecords records) throws BackstayException {
    if (records
        .proof()
        .filter(proof -> hasSigned(Cbor.write(CatalogDigest.of(records)), proof))
        .isEmpty())
      throw ErrorCode.NOT_AUTHORISED.exception(
          "the copy of the catalog does not match its signature");
  }

  /**
   * Checks that an operator signed the list.
   *
   * @throws BackstayException {@code not-authorised}
   */
  default CatalogNodeList verifyNodeListSignature(SignedContent signed) throws BackstayException {
    throw ErrorCode.NOT_AUTHORISED.exception("this catalog has only one node");
  }

  /**
   * Checks that an operator signed the token.
   *
   * @throws BackstayException {@code not-authorised}
   */
  default AccessToken verifyToken(SignedContent signed) throws BackstayException {
    throw ErrorCode.NOT_AUTHORISED.exception("this catalog does not accept tokens");
  }
}
