package io.backstay.gateway.pass;

import io.backstay.authority.Authority;
import io.backstay.authority.PeerUri;
import io.backstay.client.console.PassText.Receipt;
import io.backstay.model.Bytes;
import io.backstay.model.Role;
import io.backstay.model.Signed;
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
record Receipts(KeyPair own) {
  /** Separates these signatures from those that TLS makes with the same key. */
  private static final String PURPOSE = "backstay console receipt 1\n";

  Receipt sign(Signed pass) {
    try {
      Signature signature = Signature.getInstance(Authority.signatureAlgorithm(own.getPublic()));
      signature.initSign(own.getPrivate());
      update(signature, pass);
      return new Receipt(Bytes.of(own.getPublic().getEncoded()), Bytes.of(signature.sign()));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("cannot sign with the gateway's key", e);
    }
  }

  /** Whether a current gateway of the group signed this receipt for this pass. */
  boolean isValid(Receipt receipt, Signed pass, CatalogView catalog) {
    try {
      PublicKey key =
          KeyFactory.getInstance(own.getPublic().getAlgorithm())
              .generatePublic(new X509EncodedKeySpec(receipt.key().toArray()));
      Optional<String> hash = Optional.of(PeerUri.key(key));
      if (catalog.servers(Role.GATEWAY).stream().noneMatch(gateway -> gateway.key().equals(hash)))
        return false;
      Signature signature = Signature.getInstance(Authority.signatureAlgorithm(key));
      signature.initVerify(key);
      update(signature, pass);
      return signature.verify(receipt.signature().toArray());
    } catch (GeneralSecurityException e) {
      return false;
    }
  }

  private static void update(Signature signature, Signed pass) throws GeneralSecurityException {
    signature.update(PURPOSE.getBytes(StandardCharsets.US_ASCII));
    signature.update(pass.content().view());
  }
}
