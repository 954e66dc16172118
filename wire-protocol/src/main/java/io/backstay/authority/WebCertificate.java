package io.backstay.authority;

import io.backstay.model.ConsoleEndpoint;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The certificate that a gateway shows to browsers. It comes from an outside authority, so all
 * usual key formats are accepted: RSA or EC, as PKCS#8 or in OpenSSL's traditional format.
 *
 * @param chain the server's own certificate comes first
 */
public record WebCertificate(List<X509Certificate> chain, PrivateKey key) {
  private static final Pattern KEY =
      Pattern.compile("-----BEGIN (RSA |EC )?PRIVATE KEY-----([A-Za-z0-9+/=\\s]*)-----END");
  private static final Pattern CERTIFICATE =
      Pattern.compile("-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----");

  // DER tags.
  private static final int INTEGER = 0x02;
  private static final int OCTET_STRING = 0x04;
  private static final int SEQUENCE = 0x30;

  /**
   * @throws IOException if a file cannot be read, or if the key does not match the certificate
   */
  public static WebCertificate read(ConsoleEndpoint.Tls files) throws IOException {
    List<X509Certificate> chain = chain(files.certificateFile());
    PublicKey certified = chain.getFirst().getPublicKey();
    Matcher pem = KEY.matcher(text(files.keyFile()));
    if (!pem.find())
      throw new IOException(files.keyFile() + " contains no unencrypted private key in PEM format");
    String mismatch =
        "%s is not the key of the first certificate in %s"
            .formatted(files.keyFile(), files.certificateFile());
    try {
      byte[] der = Base64.getMimeDecoder().decode(pem.group(2));
      PrivateKey key =
          KeyFactory.getInstance(certified.getAlgorithm())
              .generatePrivate(
                  new PKCS8EncodedKeySpec(pem.group(1) == null ? der : pkcs8(der, certified)));
      if (!matches(key, certified)) throw new IOException(mismatch);
      return new WebCertificate(chain, key);
    } catch (GeneralSecurityException | IllegalArgumentException e) {
      throw new IOException(mismatch, e);
    }
  }

  private static List<X509Certificate> chain(String file) throws IOException {
    List<X509Certificate> chain = new ArrayList<>();
    for (Matcher pem = CERTIFICATE.matcher(text(file)); pem.find(); )
      chain.add(Pem.parseCertificate(pem.group().getBytes(StandardCharsets.US_ASCII), file));
    if (chain.isEmpty()) throw new IOException(file + " contains no certificate in PEM format");
    if (!List.of("RSA", "EC").contains(chain.getFirst().getPublicKey().getAlgorithm()))
      throw new IOException(file + " certifies neither an RSA nor an EC key, as browsers require");
    return List.copyOf(chain);
  }

  private static String text(String file) throws IOException {
    try {
      return Files.readString(Path.of(file), StandardCharsets.ISO_8859_1);
    } catch (NoSuchFileException e) {
      throw new IOException(file + " does not exist", e);
    } catch (AccessDeniedException e) {
      throw new IOException(
          "user %s may not read %s".formatted(System.getProperty("user.name"), file), e);
    }
  }

  private static boolean matches(PrivateKey key, PublicKey certified)
      throws GeneralSecurityException {
    Signature signature =
        Signature.getInstance(
            key.getAlgorithm().equals("RSA") ? "SHA256withRSA" : "SHA256withECDSA");
    signature.initSign(key);
    byte[] signed = signature.sign();
    signature.initVerify(certified);
    return signature.verify(signed);
  }

  /** Wraps a traditional key. The algorithm identifier is the first field of the public key. */
  private static byte[] pkcs8(byte[] traditional, PublicKey certified) {
    byte[] info = certified.getEncoded();
    int start = info[1] < 0 ? 2 + (info[1] & 0x7f) : 2;
    ByteArrayOutputStream fields = new ByteArrayOutputStream();
    fields.writeBytes(new byte[] {INTEGER, 1, 0});
    fields.write(info, start, 2 + info[start + 1]);
    fields.writeBytes(der(OCTET_STRING, traditional));
    return der(SEQUENCE, fields.toByteArray());
  }

  private static byte[] der(int tag, byte[] content) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.write(tag);
    if (content.length > 0xff)
      out.writeBytes(new byte[] {(byte) 0x82, (byte) (content.length >> 8)});
    else if (content.length > 0x7f) out.write(0x81);
    out.write(content.length);
    out.writeBytes(content);
    return out.toByteArray();
  }

  public Instant expiry() {
    return chain.getFirst().getNotAfter().toInstant();
  }

  /** Omits the key. */
  @Override
  public String toString() {
    return "%s, valid until %s".formatted(chain.getFirst().getSubjectX500Principal(), expiry());
  }
}
