package io.backstay.host.supervisor;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.authority.PeerUri;
import io.backstay.authority.SignatureVerifier;
import io.backstay.authority.Signer;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupSetup;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.host.group.OperatorCredentials;
import io.backstay.host.group.OperatorStore;
import io.backstay.model.CatalogVersion;
import io.backstay.model.GroupHistory;
import io.backstay.model.PathPermission;
import io.backstay.model.RevocationList;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.CertificateFiles;
import io.backstay.platform.Env;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Rules N8, U2: 'up' signs paths without confirmation, so it cannot rely on the catalog alone. */
class TakeoverPathApproverTest {
  @TempDir private Path directory;
  private GroupLayout layout;
  private GroupConfigFile group;

  @BeforeEach
  void make() throws Exception {
    layout = new GroupLayout(directory);
    try (GroupSetup setup = new GroupSetup(layout, Env.system())) {
      group = setup.createOrUpdateFiles(GroupStartOptions.DEFAULT);
    }
  }

  /** The catalog says that s0 was on h2, where an operator has approved a disk. */
  private List<Command> signed() throws Exception {
    return signed(OperatorCredentials.ofFirstHostOperator(layout).signing().load());
  }

  private List<Command> signed(Signer operator) throws Exception {
    SignedContent there =
        operator.sign(new PathPermission(group.group(), "vol0", List.of("h2:/dev/sda")));
    return TakeoverPathApprover.signPermissions(
        layout,
        group,
        new Reply.CatalogRecords(
            new CatalogVersion(new GroupHistory("0000000a", List.of()), 1),
            group.group(),
            List.of(new ServerRecord("s0", Role.STORAGE, "h2", "h2:1", "")),
            Map.of(),
            List.of(),
            List.of(),
            List.of(),
            List.of(there),
            RevocationList.NONE));
  }

  @Test
  void aLyingCatalogGetsNoPathsOnThisHost() throws Exception {
    assertThat(signed()).isEmpty();
    Files.writeString(layout.formerHostNameFile(), "h1");
    assertThat(signed()).isEmpty();
  }

  @Test
  void theLostHostsPathsAreSignedForThisHost() throws Exception {
    Files.writeString(layout.formerHostNameFile(), "h2");
    Command.PermitPaths permit = (Command.PermitPaths) signed().getFirst();
    assertThat(SignatureVerifier.decodePathsUnverified(permit.permission()).paths())
        .containsExactly(group.host() + ":/dev/sda");
  }

  @Test
  void aRemovedOperatorsPathsAreNotSigned(@TempDir Path hers) throws Exception {
    Files.writeString(layout.formerHostNameFile(), "h2");
    CertificateFiles files =
        CertificateAuthority.open(layout.caDirectory(), group.group(), Env.system())
            .issueSigningKeyAndCert("alice", Role.OPERATOR, hers);
    Signer alice = Signer.load(files.key(), files.certificate());
    OperatorStore operators = new OperatorStore(layout);
    List<String> keys = List.of(PeerUri.keyHash(alice.certificate()));
    operators.signAndWrite(
        operators.list(group.group()).withOperator("alice", keys).withoutOperator("alice"));
    assertThat(signed(alice)).isEmpty();
  }
}
