package io.backstay.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.Bytes;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.server.GrantCheck;
import io.backstay.wire.DqliteCommand;
import io.backstay.wire.DqliteExchange;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Only an operator can swap the directory of a dqlite node (rules K5, P22). */
class DqliteNodesTest {
  private static final Signed GRANT =
      new Signed(Bytes.of(new byte[1]), Bytes.of(new byte[1]), Bytes.of(new byte[1]));

  @TempDir Path directory;

  /** The path that an operator has approved. */
  private Path approved;

  @BeforeEach
  void approve() {
    approved = directory;
  }

  private DqliteCommand aside(String server, Optional<Signed> grant) {
    var node = new DqliteExchange.Node(server, directory.toString(), "10.0.0.1:8443", "state");
    return new DqliteCommand.PutAsideDqlite(
        new DqliteExchange("lxd", "run1", 1, 1, List.of(node)), 0, "hash", grant);
  }

  private void assertRefused(DqliteCommand command, RefusalCode code) {
    GrantCheck grants =
        (_, _, _, _, _) -> {
          throw new RefusedException(Refusal.of(RefusalCode.NOT_AUTHORISED, "another exchange"));
        };
    assertThatThrownBy(() ->
            new DqliteNodes("s0", grants, fits -> fits.test(approved.toString())).answer(command))
        .satisfies(e -> assertThat(((RefusedException) e).refusal().code()).isEqualTo(code));
    assertThat(Files.isDirectory(directory)).isTrue();
  }

  @Test
  void nothingIsRenamedWithoutAnExactApproval() {
    assertRefused(aside("s0", Optional.empty()), RefusalCode.GRANT_REQUIRED);
    assertRefused(aside("s0", Optional.of(GRANT)), RefusalCode.NOT_AUTHORISED);
    assertRefused(aside("s1", Optional.of(GRANT)), RefusalCode.BAD_INPUT);
  }

  /**
   * The approval expires when the run ends, and the answer to its last step may be lost (rule U2).
   */
  @Test
  void onlyCompletedStepsCanBeRepeatedWithoutAnApproval() throws Exception {
    approved = Path.of("/elsewhere");
    var install = new DqliteCommand.InstallDqlite(directory.toString(), "run1");
    new DqliteNodes("s0", (_, _, _, _, _) -> null, _ -> false).answer(install);
    Files.createDirectory(Path.of(directory + ".recovered-run1"));
    assertRefused(install, RefusalCode.PATH_NOT_APPROVED);
  }

  /** Rule U2: the files of a node may contain secrets. */
  @Test
  void nothingIsReadOrWrittenElsewhere() throws Exception {
    Files.createFile(directory.resolve("metadata1"));
    Path link = directory.resolveSibling(directory.getFileName() + "-link");
    approved = Files.createSymbolicLink(link, directory);
    String path = directory.toString();
    new DqliteNodes("s0", (_, _, _, _, _) -> null, fits -> fits.test(approved.toString()))
        .answer(new DqliteCommand.ReadDqlite(path, "metadata1", 0));
    Files.delete(link);
    approved = Path.of("/elsewhere");
    assertRefused(new DqliteCommand.FindDqlite(path), RefusalCode.PATH_NOT_APPROVED);
    assertRefused(
        new DqliteCommand.ReadDqlite(path, "metadata1", 0), RefusalCode.PATH_NOT_APPROVED);
    assertRefused(
        new DqliteCommand.WriteDqlite(path, "run1", "metadata1", 0, Bytes.of(new byte[1])),
        RefusalCode.PATH_NOT_APPROVED);
  }
}
