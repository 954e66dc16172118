package io.backstay.catalog;

import io.backstay.model.Pass;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;

/** Signs with the catalog's own key (rule M3). */
@FunctionalInterface
public interface RecordSigner {
  Signed sign(byte[] content);

  /** Whether this catalog, or an earlier one of the group, signed exactly this content. */
  default boolean hasSigned(byte[] content, Signed claimed) {
    return claimed.equals(sign(content));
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
