package io.backstay.catalog;

import io.backstay.authority.SignatureVerifier;
import io.backstay.authority.Signer;
import io.backstay.model.AccessToken;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.Role;
import io.backstay.model.SignedContent;
import io.backstay.wire.CatalogDigest;
import io.backstay.wire.Reply;
import java.util.Arrays;
import java.util.Optional;

/** The catalog's signing key, and the authority for verifying earlier catalogs' signatures. */
public final class CatalogSigner implements RecordSigner {
  private final Signer signer;
  private final SignatureVerifier signatureVerifier;

  public CatalogSigner(Signer signer, SignatureVerifier signatureVerifier) {
    this.signer = signer;
    this.signatureVerifier = signatureVerifier;
  }

  @Override
  public SignedContent sign(byte[] content) {
    return signer.sign(content);
  }

  @Override
  public boolean hasSigned(byte[] content, SignedContent claimed) {
    try {
      return Arrays.equals(signatureVerifier.verify(claimed, Role.CATALOG), content);
    } catch (BackstayException e) {
      return false;
    }
  }

  @Override
  public AccessToken verifyToken(SignedContent signed) throws BackstayException {
    return signatureVerifier.verifyToken(signed);
  }

  @Override
  public void verifyCatalog(Reply.CatalogRecords records) throws BackstayException {
    signatureVerifier.verifyCatalog(records, CatalogDigest.of(records), Optional.empty());
  }

  @Override
  public CatalogNodeList verifyNodeListSignature(SignedContent signed) throws BackstayException {
    return signatureVerifier.verifyNodeList(signed);
  }
}
