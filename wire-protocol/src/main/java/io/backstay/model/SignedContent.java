package io.backstay.model;

import java.util.Objects;

/**
 * Signed bytes with the signer's certificate. {@code io.backstay.authority} verifies the signature.
 *
 * @param content CBOR of a {@link VolumeRecord} (signed by the catalog) or of a {@link Grant}
 *     (signed by an operator)
 * @param certificate X.509, DER
 */
public record SignedContent(Bytes content, Bytes signature, Bytes certificate) {
  public SignedContent {
    Objects.requireNonNull(content, "content");
    Objects.requireNonNull(signature, "signature");
    Objects.requireNonNull(certificate, "certificate");
  }

  /** Abbreviated, because this appears in error messages, where thousands of digits are useless. */
  @Override
  public String toString() {
    return "Signed[%d bytes]".formatted(content.size());
  }
}
