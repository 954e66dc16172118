package io.backstay.catalog;

import io.backstay.model.Signed;

/** Signs with the catalog's own key (rule M3). */
@FunctionalInterface
public interface RecordSigner {
  Signed sign(byte[] content);

  /** Whether this catalog, or an earlier one of the group, signed exactly this content. */
  default boolean hasSigned(byte[] content, Signed claimed) {
    return claimed.equals(sign(content));
  }
}
