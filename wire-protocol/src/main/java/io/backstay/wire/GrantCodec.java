package io.backstay.wire;

import com.fasterxml.jackson.core.JacksonException;
import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.model.SignedContent;
import java.io.IOException;
import java.util.Base64;
import java.util.Optional;

/** The input field {@code grant}: base64 of the JSON of a {@link SignedContent} grant. */
public final class GrantCodec {
  private static final int CHARACTERS_MAX = 64 * 1024;

  private GrantCodec() {}

  /** Encodes a signed grant for the input. */
  public static String encode(SignedContent grant) {
    try {
      return Base64.getEncoder().encodeToString(Cbor.jsonMapper().writeValueAsBytes(grant));
    } catch (JacksonException e) {
      throw new IllegalArgumentException("cannot encode a signed grant as JSON", e);
    }
  }

  /**
   * Decodes the grant; empty for null. The signature is not checked here: the server that destroys
   * data does that.
   *
   * @throws IllegalArgumentException if the text is not such a grant
   */
  public static Optional<SignedContent> decode(String text) {
    if (text == null) return Optional.empty();
    if (text.length() > CHARACTERS_MAX) {
      throw new IllegalArgumentException("the grant is longer than 65,536 characters");
    }
    try {
      JsonNode json = Cbor.jsonMapper().readTree(Base64.getDecoder().decode(text));
      return Optional.of(Cbor.jsonMapper().treeToValue(json, SignedContent.class));
    } catch (IOException | RuntimeException e) {
      throw new IllegalArgumentException(
          "this is not a valid grant: only the CLI can sign grants, so use the backstay"
              + " command instead",
          e);
    }
  }
}
