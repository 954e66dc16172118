package io.backstay.host.supervisor;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.authority.Authority;
import io.backstay.authority.PeerUri;
import io.backstay.authority.Signer;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupOptions;
import io.backstay.host.group.Layout;
import io.backstay.host.group.OperatorFiles;
import io.backstay.host.group.Operators;
import io.backstay.host.group.Setup;
import io.backstay.model.CatalogMark;
import io.backstay.model.History;
import io.backstay.model.PathPermission;
import io.backstay.model.Revocations;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.Signed;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.CertificateFiles;
import io.backstay.seam.Time;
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
class MovedPathsTest {
  @TempDir private Path directory;
  private Layout layout;
  private GroupFile group;

  @BeforeEach
  void make() throws Exception {
    layout = new Layout(directory);
    try (Setup setup = new Setup(layout, Time.system())) {
      group = setup.make(GroupOptions.DEFAULT);
    }
  }

  /** The catalog says that s0 was on h2, where an operator has approved a disk. */
  private List<Command> signed() throws Exception {
    return signed(OperatorFiles.of(layout).signing().load());
  }

  private List<Command> signed(Signer operator) throws Exception {
    Signed there = operator.sign(new PathPermission(group.group(), "vol0", List.of("h2:/dev/sda")));
    return MovedPaths.permissions(
        layout,
        group,
        new Reply.CatalogRecords(
            new CatalogMark(new History("0000000a", List.of()), 1),
            group.group(),
            List.of(new ServerRecord("s0", Role.STORAGE, "h2", "h2:1", "")),
            Map.of(),
            List.of(),
            List.of(),
            List.of(),
            List.of(there),
            Revocations.NONE));
  }

  @Test
  void aLyingCatalogGetsNoPathsOnThisHost() throws Exception {
    assertThat(signed()).isEmpty();
    Files.writeString(layout.formerHost(), "h1");
    assertThat(signed()).isEmpty();
  }

  @Test
  void theLostHostsPathsAreSignedForThisHost() throws Exception {
    Files.writeString(layout.formerHost(), "h2");
    Command.PermitPaths permit = (Command.PermitPaths) signed().getFirst();
    assertThat(Authority.unverifiedPaths(permit.permission()).paths())
        .containsExactly(group.node() + ":/dev/sda");
  }

  @Test
  void aRemovedOperatorsPathsAreNotSigned(@TempDir Path hers) throws Exception {
    Files.writeString(layout.formerHost(), "h2");
    CertificateFiles files =
        CertificateAuthority.open(layout.authority(), group.group(), Time.system())
            .issueSigning("alice", Role.OPERATOR, hers);
    Signer alice = Signer.load(files.key(), files.certificate());
    Operators operators = new Operators(layout);
    List<String> keys = List.of(PeerUri.key(alice.certificate()));
    operators.write(operators.list(group.group()).with("alice", keys).without("alice"));
    assertThat(signed(alice)).isEmpty();
  }
}
