package io.backstay.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.model.SignedContent;
import io.backstay.server.GrantVerifier;
import io.backstay.wire.DqliteDirectorySwap;
import io.backstay.wire.DqliteRecoveryCommand;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Only an operator can swap the directory of a dqlite node (rules K5, P22). */
class DqliteRecoveryServiceTest {
  private static final SignedContent GRANT =
      new SignedContent(Bytes.of(new byte[1]), Bytes.of(new byte[1]), Bytes.of(new byte[1]));

  @TempDir Path directory;

  /** The path that an operator has approved. */
  private Path approved;

  @BeforeEach
  void approve() {
    approved = directory;
  }

  private DqliteRecoveryCommand quarantineCommand(String server, Optional<SignedContent> grant) {
    var node = new DqliteDirectorySwap.Node(server, directory.toString(), "10.0.0.1:8443", "state");
    return new DqliteRecoveryCommand.QuarantineOldDirectory(
        new DqliteDirectorySwap("lxd", "run1", 1, 1, List.of(node)), 0, "hash", grant);
  }

  private void assertRefused(DqliteRecoveryCommand command, ErrorCode code) {
    GrantVerifier grants =
        (_, _, _, _, _) -> {
          throw ErrorCode.NOT_AUTHORISED.exception("another exchange");
        };
    assertThatThrownBy(() ->
            new DqliteRecoveryService("s0", grants, fits -> fits.test(approved.toString()))
                .handle(command))
        .satisfies(e -> assertThat(((BackstayException) e).error().code()).isEqualTo(code));
    assertThat(Files.isDirectory(directory)).isTrue();
  }

  @Test
  void nothingIsRenamedWithoutAnExactApproval() {
    assertRefused(quarantineCommand("s0", Optional.empty()), ErrorCode.GRANT_REQUIRED);
    assertRefused(quarantineCommand("s0", Optional.of(GRANT)), ErrorCode.NOT_AUTHORISED);
    assertRefused(quarantineCommand("s1", Optional.of(GRANT)), ErrorCode.BAD_INPUT);
  }

  /**
   * The approval expires when the run ends, and the answer to its last step may be lost (rule U2).
   */
  @Test
  void onlyCompletedStepsCanBeRepeatedWithoutAnApproval() throws Exception {
    approved = Path.of("/elsewhere");
    var install = new DqliteRecoveryCommand.InstallRecoveredDirectory(directory.toString(), "run1");
    new DqliteRecoveryService("s0", (_, _, _, _, _) -> null, _ -> false).handle(install);
    Files.createDirectory(Path.of(directory + ".recovered-run1"));
    assertRefused(install, ErrorCode.PATH_NOT_APPROVED);
  }

  /** Rule U2: the files of a node may contain secrets. */
  @Test
  void nothingIsReadOrWrittenElsewhere() throws Exception {
    Files.createFile(directory.resolve("metadata1"));
    Path link = directory.resolveSibling(directory.getFileName() + "-link");
    approved = Files.createSymbolicLink(link, directory);
    String path = directory.toString();
    new DqliteRecoveryService("s0", (_, _, _, _, _) -> null, fits -> fits.test(approved.toString()))
        .handle(new DqliteRecoveryCommand.ReadNodeFile(path, "metadata1", 0));
    Files.delete(link);
    approved = Path.of("/elsewhere");
    assertRefused(
        new DqliteRecoveryCommand.ExamineNodeDirectory(path), ErrorCode.PATH_NOT_APPROVED);
    assertRefused(
        new DqliteRecoveryCommand.ReadNodeFile(path, "metadata1", 0), ErrorCode.PATH_NOT_APPROVED);
    assertRefused(
        new DqliteRecoveryCommand.WriteRecoveredFile(
            path, "run1", "metadata1", 0, Bytes.of(new byte[1])),
        ErrorCode.PATH_NOT_APPROVED);
  }
}
