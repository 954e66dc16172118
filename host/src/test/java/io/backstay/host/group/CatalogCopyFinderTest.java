package io.backstay.host.group;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.authority.PeerUri;
import io.backstay.authority.Signer;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.CatalogVersion;
import io.backstay.model.GroupHistory;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.CertificateFiles;
import io.backstay.platform.Env;
import io.backstay.server.CatalogCopy;
import io.backstay.wire.CatalogDigest;
import io.backstay.wire.Cbor;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** No catalog begins with a copy that a node of the group has not signed (rule C4). */
class CatalogCopyFinderTest {
  private static final Reply.CatalogRecords RECORDS =
      RecordFixtures.catalogRecords(
          new CatalogVersion(new GroupHistory("0000000a", List.of()), 7),
          "g",
          List.of(new ServerRecord("c0", Role.CATALOG, "h0", "h0:1", "")),
          List.of(),
          List.of());

  @TempDir private Path directory;
  private CertificateAuthority ca;
  private Signer c0;

  @BeforeEach
  void createKeys() throws IOException {
    ca = CertificateAuthority.create(directory.resolve("ca"), "g", Env.system());
    c0 = signer("c0", Role.CATALOG);
  }

  private Signer signer(String name, Role role) throws IOException {
    CertificateFiles files =
        ca.issueSigningKeyAndCert(name, role, Files.createDirectories(directory.resolve(name)));
    return Signer.load(files.key(), files.certificate());
  }

  private static CatalogCopy signed(Reply.CatalogRecords records, Signer by) {
    return new CatalogCopy(
        Instant.EPOCH, records.withProof(by.sign(Cbor.write(CatalogDigest.of(records)))));
  }

  private static CatalogNodeList.Node node(String name, Signer signer) {
    return new CatalogNodeList.Node(name, false, PeerUri.keyHash(signer.certificate()), "");
  }

  private static Reply.CatalogRecords listing(CatalogNodeList nodes, Signer operator) {
    return RECORDS.withNodes(Optional.of(operator.sign(Cbor.write(nodes))), Optional.empty());
  }

  private List<CatalogCopy> proven(CatalogCopy... copies) {
    return CatalogCopyFinder.filterVerified(List.of(copies), ca.signatureVerifier());
  }

  @Test
  void aCopyWithAlteredRecordsIsRejected() {
    CatalogCopy genuine = signed(RECORDS, c0);
    Reply.CatalogRecords altered =
        RecordFixtures.catalogRecords(
                RECORDS.version(),
                "g",
                List.of(new ServerRecord("c0", Role.CATALOG, "h0", "elsewhere:1", "")),
                List.of(),
                List.of())
            .withProof(genuine.records().proof().orElseThrow());

    assertThat(proven(new CatalogCopy(Instant.EPOCH, altered), genuine)).containsExactly(genuine);
  }

  @Test
  void aCopyThatNoCatalogSignedIsRejected() throws IOException {
    CatalogCopy unsigned = new CatalogCopy(Instant.EPOCH, RECORDS);
    assertThat(proven(unsigned, signed(RECORDS, signer("ann", Role.OPERATOR)))).isEmpty();
  }

  @Test
  void aRetiredNodeCannotVouchForACopyWithAnOlderList() throws IOException {
    Signer operator = signer("ann", Role.OPERATOR);
    Signer c1 = signer("c1", Role.CATALOG);
    CatalogNodeList both = CatalogNodeList.singleNode("g", node("c0", c0)).withNode(node("c1", c1));
    CatalogNodeList afterRemoval = both.nextVersionWithNodes(1, "c0", List.of(node("c0", c0)));
    CatalogCopy old = signed(listing(both, operator), c1);
    CatalogCopy current = signed(listing(afterRemoval, operator), c0);

    assertThat(proven(old)).containsExactly(old);
    assertThat(proven(old, signed(RECORDS, c1), current)).containsExactly(current);
  }
}
