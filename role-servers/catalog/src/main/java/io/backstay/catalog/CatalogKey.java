package io.backstay.catalog;

import io.backstay.authority.Authority;
import io.backstay.authority.Signer;
import io.backstay.model.NodeList;
import io.backstay.model.Pass;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.Signed;
import io.backstay.wire.CatalogProof;
import io.backstay.wire.Reply;
import java.util.Arrays;
import java.util.Optional;

/** The catalog's signing key, and the authority for verifying earlier catalogs' signatures. */
public record CatalogKey(Signer signer, Authority authority) implements RecordSigner {
  @Override
  public Signed sign(byte[] content) {
    return signer.sign(content);
  }

  @Override
  public boolean hasSigned(byte[] content, Signed claimed) {
    try {
      return Arrays.equals(authority.verify(claimed, Role.CATALOG), content);
    } catch (RefusedException e) {
      return false;
    }
  }

  @Override
  public Pass verifyPass(Signed signed) throws RefusedException {
    return authority.verifyPass(signed);
  }

  @Override
  public void verifyCatalog(Reply.CatalogRecords records) throws RefusedException {
    authority.verifyCatalog(records, CatalogProof.of(records), Optional.empty());
  }

  @Override
  public NodeList verifyNodes(Signed signed) throws RefusedException {
    return authority.verifyNodes(signed);
  }
}
