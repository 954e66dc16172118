package io.backstay.client.console;

import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.model.SignedContent;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A signed token in text form: a prefix, followed by parts in unpadded base64url, all separated by
 * dots.
 *
 * <pre>
 *   link    bkl1.CONTENT.SIGNATURE
 *   token   bkt1.CONTENT.SIGNATURE.CERTIFICATE               for a script
 *           bkt1.CONTENT.SIGNATURE.CERTIFICATE.KEY.RECEIPT   for a link that was exchanged
 * </pre>
 *
 * Parsing verifies nothing. Error messages never quote the text, because it is a secret.
 */
public final class TokenCodec {
  private static final String LINK = "bkl1";
  private static final String TOKEN = "bkt1";
  private static final int CHARACTERS_MAX = 4096;

  private TokenCodec() {}

  /** A token without its signer's certificate, which would not fit into a QR code. */
  public record LinkToken(Bytes content, Bytes signature) {
    public String encode() {
      return join(LINK, List.of(content, signature));
    }

    /**
     * @throws BackstayException {@code not-authorised}
     */
    public static LinkToken parse(String text) throws BackstayException {
      List<Bytes> parts = split(LINK, text);
      if (parts.size() != 2) throw malformed();
      return new LinkToken(parts.get(0), parts.get(1));
    }

    @Override
    public String toString() {
      return "Link[secret]";
    }
  }

  /**
   * A gateway's confirmation that a link was exchanged in time.
   *
   * @param key the gateway's public key, in DER
   */
  public record LinkExchangeReceipt(Bytes key, Bytes signature) {}

  /** The credential that accompanies each request. */
  public record BearerToken(SignedContent signedToken, Optional<LinkExchangeReceipt> receipt) {
    public String encode() {
      List<Bytes> parts =
          new ArrayList<>(
              List.of(signedToken.content(), signedToken.signature(), signedToken.certificate()));
      receipt.ifPresent(receipt -> parts.addAll(List.of(receipt.key(), receipt.signature())));
      return join(TOKEN, parts);
    }

    /**
     * @throws BackstayException {@code not-authorised}
     */
    public static BearerToken parse(String text) throws BackstayException {
      List<Bytes> parts = split(TOKEN, text);
      if (parts.size() != 3 && parts.size() != 5) throw malformed();
      return new BearerToken(
          new SignedContent(parts.get(0), parts.get(1), parts.get(2)),
          parts.size() == 3
              ? Optional.empty()
              : Optional.of(new LinkExchangeReceipt(parts.get(3), parts.get(4))));
    }

    @Override
    public String toString() {
      return "Token[secret]";
    }
  }

  private static String join(String prefix, List<Bytes> parts) {
    Base64.Encoder encoder = Base64.getUrlEncoder().withoutPadding();
    return parts.stream()
        .map(part -> encoder.encodeToString(part.toArray()))
        .collect(Collectors.joining(".", prefix + ".", ""));
  }

  private static List<Bytes> split(String prefix, String text) throws BackstayException {
    if (text == null || text.length() > CHARACTERS_MAX || !text.startsWith(prefix + "."))
      throw malformed();
    try {
      return Stream.of(text.split("\\.", -1))
          .skip(1)
          .map(part -> Bytes.of(Base64.getUrlDecoder().decode(part)))
          .toList();
    } catch (IllegalArgumentException e) {
      throw malformed();
    }
  }

  private static BackstayException malformed() {
    return ErrorCode.NOT_AUTHORISED
        .exception("the link or token is malformed or incomplete")
        .next("copy it again, or get a new one: backstay console");
  }
}
