package io.backstay.authority;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Certificates and private keys as text (RFC 7468). Only one object is read from each text. */
public final class Pem {
  private static final String CERTIFICATE = "CERTIFICATE";
  private static final String PRIVATE_KEY = "PRIVATE KEY";
  private static final Base64.Encoder LINES = Base64.getMimeEncoder(64, new byte[] {'\n'});

  private Pem() {}

  public static byte[] encode(X509Certificate certificate) {
    return text(CERTIFICATE, Der.encode(certificate));
  }

  /** PKCS#8. */
  public static byte[] encode(PrivateKey key) {
    return text(PRIVATE_KEY, key.getEncoded());
  }

  private static byte[] text(String label, byte[] der) {
    return "-----BEGIN %s-----\n%s\n-----END %s-----\n"
        .formatted(label, LINES.encodeToString(der), label)
        .getBytes(StandardCharsets.US_ASCII);
  }

  /**
   * @param origin path of the file, for error messages
   * @throws IOException if there is no certificate in the text, or it cannot be read
   */
  public static X509Certificate parseCertificate(byte[] pem, String origin) throws IOException {
    try {
      return Der.parseCertificate(body(CERTIFICATE, pem, origin));
    } catch (CertificateException e) {
      throw new IOException(origin + " contains an unreadable certificate: " + e, e);
    }
  }

  /**
   * Reads an EC or Ed25519 key in PKCS#8.
   *
   * @param origin path of the file, for error messages
   * @throws IOException if there is no such key in the text
   */
  public static PrivateKey parsePrivateKey(byte[] pem, String origin) throws IOException {
    PKCS8EncodedKeySpec spec = new PKCS8EncodedKeySpec(body(PRIVATE_KEY, pem, origin));
    for (String algorithm : new String[] {"EC", "Ed25519"}) {
      try {
        return KeyFactory.getInstance(algorithm).generatePrivate(spec);
      } catch (GeneralSecurityException notOfThisKind) {
        // Try the next type of key.
      }
    }
    throw new IOException(
        origin + " contains a private key that is not a PKCS#8 EC or Ed25519 key");
  }

  private static byte[] body(String label, byte[] pem, String origin) throws IOException {
    Matcher object =
        Pattern.compile("-----BEGIN " + label + "-----([^-]*)-----END " + label + "-----")
            .matcher(new String(pem, StandardCharsets.US_ASCII));
    if (!object.find()) throw new IOException(origin + " contains no PEM object '" + label + "'");
    try {
      return Base64.getMimeDecoder().decode(object.group(1));
    } catch (IllegalArgumentException e) {
      throw new IOException(origin + " holds a '" + label + "' that is not valid base64", e);
    }
  }

  static final class Der {
    private Der() {}

    static byte[] encode(X509Certificate certificate) {
      try {
        return certificate.getEncoded();
      } catch (CertificateException e) {
        throw new IllegalArgumentException("cannot encode a certificate", e);
      }
    }

    static X509Certificate parseCertificate(byte[] der) throws CertificateException {
      return (X509Certificate)
          CertificateFactory.getInstance("X.509")
              .generateCertificate(new ByteArrayInputStream(der));
    }
  }
}
