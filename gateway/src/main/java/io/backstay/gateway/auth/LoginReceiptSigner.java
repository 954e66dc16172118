package io.backstay.gateway.auth;

import io.backstay.authority.PeerUri;
import io.backstay.authority.SignatureVerifier;
import io.backstay.client.console.TokenCodec.LinkExchangeReceipt;
import io.backstay.model.Bytes;
import io.backstay.model.Role;
import io.backstay.model.SignedContent;
import io.backstay.wire.CatalogView;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.PublicKey;
import java.security.Signature;
import java.security.spec.X509EncodedKeySpec;
import java.util.Optional;

/**
 * Signs and verifies the receipts that turn a link into a token. Someone who finds a used link, for
 * example in a browser's history, cannot create its receipt. Every gateway can verify a receipt
 * without a shared secret, because the catalog lists the keys of all gateways.
 */
final class LoginReceiptSigner {
  /** Separates these signatures from those that TLS makes with the same key. */
  private static final String PURPOSE = "backstay console receipt 1\n";

  private final KeyPair keyPair;

  LoginReceiptSigner(KeyPair keyPair) {
    this.keyPair = keyPair;
  }

  LinkExchangeReceipt sign(SignedContent token) {
    try {
      Signature signature =
          Signature.getInstance(SignatureVerifier.signatureAlgorithm(keyPair.getPublic()));
      signature.initSign(keyPair.getPrivate());
      update(signature, token);
      return new LinkExchangeReceipt(
          Bytes.of(keyPair.getPublic().getEncoded()), Bytes.of(signature.sign()));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("cannot sign with the gateway's key", e);
    }
  }

  /** Whether a current gateway of the group signed this receipt for this token. */
  boolean isValid(LinkExchangeReceipt receipt, SignedContent token, CatalogView catalog) {
    try {
      PublicKey key =
          KeyFactory.getInstance(keyPair.getPublic().getAlgorithm())
              .generatePublic(new X509EncodedKeySpec(receipt.key().toArray()));
      Optional<String> hash = Optional.of(PeerUri.keyHash(key));
      if (catalog.servers(Role.GATEWAY).stream().noneMatch(gateway -> gateway.key().equals(hash)))
        return false;
      Signature signature = Signature.getInstance(SignatureVerifier.signatureAlgorithm(key));
      signature.initVerify(key);
      update(signature, token);
      return signature.verify(receipt.signature().toArray());
    } catch (GeneralSecurityException e) {
      return false;
    }
  }

  private static void update(Signature signature, SignedContent token)
      throws GeneralSecurityException {
    signature.update(PURPOSE.getBytes(StandardCharsets.US_ASCII));
    signature.update(token.content().view());
  }
}
