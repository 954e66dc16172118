package io.backstay.pki;

import io.backstay.authority.Pem;
import io.backstay.authority.SignatureVerifier;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.PublicKey;
import java.util.function.Supplier;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;
import org.bouncycastle.operator.jcajce.JcaContentVerifierProviderBuilder;
import org.bouncycastle.pkcs.PKCSException;
import org.bouncycastle.pkcs.jcajce.JcaPKCS10CertificationRequest;
import org.bouncycastle.pkcs.jcajce.JcaPKCS10CertificationRequestBuilder;

/**
 * A certificate signing request (PKCS#10) from a server on another host. The server creates its own
 * key, which never leaves that host.
 */
public final class CertificateRequest {
  private CertificateRequest() {}

  /**
   * Returns the server's request. The key and the request are created only once, as {@code
   * NAME.key} and {@code NAME.csr} in the directory.
   */
  public static byte[] create(String server, Path directory) throws IOException {
    return create(server, directory, CertificateAuthority::generateEcKey);
  }

  /** Like {@link #create(String, Path)}, for the signing key of a catalog node. */
  public static byte[] createForSigningKey(String server, Path directory) throws IOException {
    return create(
        server + CertificateAuthority.SIGNING_SUFFIX,
        directory,
        CertificateAuthority::generateSigningKey);
  }

  private static byte[] create(String server, Path directory, Supplier<KeyPair> keys)
      throws IOException {
    Path request = directory.resolve(server + ".csr");
    Path key = CertificateFiles.of(server, directory).key();
    if (isOwnedByUser(request) && Files.exists(key)) return Files.readAllBytes(request);
    KeyPair pair = keys.get();
    byte[] made;
    try {
      made =
          new JcaPKCS10CertificationRequestBuilder(
                  CertificateTemplate.commonName(server), pair.getPublic())
              .build(
                  new JcaContentSignerBuilder(
                          SignatureVerifier.signatureAlgorithm(pair.getPublic()))
                      .build(pair.getPrivate()))
              .getEncoded();
    } catch (OperatorCreationException | GeneralSecurityException e) {
      throw new IOException("could not create a certificate request: " + e, e);
    }
    Files.deleteIfExists(request); // the old request's key may have been lost
    CertificateFiles.writeAtomically(key, Pem.encode(pair.getPrivate()));
    CertificateFiles.writeAtomically(request, made);
    return made;
  }

  /**
   * Whether this process's user owns the request. The servers' account can create files in the same
   * directory, so an attacker with that account could plant a known key.
   */
  private static boolean isOwnedByUser(Path request) throws IOException {
    return Files.isRegularFile(request, LinkOption.NOFOLLOW_LINKS)
        && Files.getOwner(request, LinkOption.NOFOLLOW_LINKS)
            .equals(Files.getOwner(Path.of("/proc/self")));
  }

  /**
   * Returns the key to be certified. The request's signature proves that the sender has the private
   * key.
   *
   * @throws IOException if this is not a request, or if it was not signed with the key that it
   *     contains
   */
  public static PublicKey verifiedPublicKey(byte[] request) throws IOException {
    try {
      JcaPKCS10CertificationRequest read = new JcaPKCS10CertificationRequest(request);
      PublicKey key = read.getPublicKey();
      if (read.isSignatureValid(new JcaContentVerifierProviderBuilder().build(key))) return key;
      throw new IOException("the certificate request is not signed with its own key");
    } catch (GeneralSecurityException | OperatorCreationException | PKCSException e) {
      throw new IOException("the certificate request cannot be read: " + e, e);
    }
  }
}
