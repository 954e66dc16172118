package io.backstay.client.console;

import io.backstay.model.Bytes;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A signed pass in text form: a prefix, followed by parts in unpadded base64url, all separated by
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
public final class PassText {
  private static final String LINK = "bkl1";
  private static final String TOKEN = "bkt1";
  private static final int CHARACTERS_MAX = 4096;

  private PassText() {}

  /** A pass without its signer's certificate, which would not fit into a QR code. */
  public record Link(Bytes content, Bytes signature) {
    public String text() {
      return join(LINK, List.of(content, signature));
    }

    /**
     * @throws RefusedException {@code not-authorised}
     */
    public static Link parse(String text) throws RefusedException {
      List<Bytes> parts = split(LINK, text);
      if (parts.size() != 2) throw malformed();
      return new Link(parts.get(0), parts.get(1));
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
  public record Receipt(Bytes key, Bytes signature) {}

  /** The credential that accompanies each request. */
  public record Token(Signed pass, Optional<Receipt> receipt) {
    public String text() {
      List<Bytes> parts =
          new ArrayList<>(List.of(pass.content(), pass.signature(), pass.certificate()));
      receipt.ifPresent(one -> parts.addAll(List.of(one.key(), one.signature())));
      return join(TOKEN, parts);
    }

    /**
     * @throws RefusedException {@code not-authorised}
     */
    public static Token parse(String text) throws RefusedException {
      List<Bytes> parts = split(TOKEN, text);
      if (parts.size() != 3 && parts.size() != 5) throw malformed();
      return new Token(
          new Signed(parts.get(0), parts.get(1), parts.get(2)),
          parts.size() == 3
              ? Optional.empty()
              : Optional.of(new Receipt(parts.get(3), parts.get(4))));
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

  private static List<Bytes> split(String prefix, String text) throws RefusedException {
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

  private static RefusedException malformed() {
    return new RefusedException(
        Refusal.of(RefusalCode.NOT_AUTHORISED, "the link or token is malformed or incomplete")
            .next("copy it again, or get a new one: backstay console"));
  }
}
