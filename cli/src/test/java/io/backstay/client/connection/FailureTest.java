package io.backstay.client.connection;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.cli.terminal.Output;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.NoSpaceException;
import io.backstay.wire.UnreachableException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import org.junit.jupiter.api.Test;

/** Tests how exceptions of commands are reported. */
class FailureTest {
  @Test
  void aFullDiskErrorSaysWhereSpaceIsNeeded() {
    Failure failure =
        Failure.of(
            new NoSpaceException("cannot write 4096 bytes at 0 of /srv/out.wdiff: No space left"),
            "backstay tool merge-wdiff");
    assertThat(failure.code()).isEqualTo("no-space");
    assertThat(failure.exit()).isEqualTo(1);
    assertThat(Output.text(failure))
        .contains("attempted: backstay tool merge-wdiff")
        .contains("found:     cannot write 4096 bytes at 0 of /srv/out.wdiff")
        .contains("next:      free some space");
  }

  @Test
  void aPermissionErrorNamesThePath() {
    assertThat(
            Output.text(
                Failure.of(new AccessDeniedException("/srv/vol0.wlog"), "backstay tool inspect")))
        .contains("found:     cannot access /srv/vol0.wlog")
        .contains("next:      change the file's permissions");
  }

  @Test
  void anyOtherFileSystemExceptionIsNamedByItsClass() {
    assertThat(Failure.of(new FileSystemException("/srv/a", null, "Too many levels"), "").found())
        .isEqualTo("FileSystemException: /srv/a: Too many levels");
  }

  @Test
  void aRefusalKeepsItsCodeItsExitCodeAndItsFourParts() {
    Refusal refusal =
        Refusal.of(RefusalCode.NOT_EMPTY, "the target is not empty")
            .attempted("restore vol0 to /x")
            .found("a file of 3 bytes")
            .next("give --overwrite");
    Failure failure = Failure.of(new RefusedException(refusal), "backstay restore");
    assertThat(failure.exit()).isEqualTo(4);
    assertThat(Output.text(failure).lines())
        .containsExactly(
            "backstay: the target is not empty [not-empty, exit 4]",
            "  attempted: restore vol0 to /x",
            "  found:     a file of 3 bytes",
            "  next:      give --overwrite");
  }

  @Test
  void anUnreachableServerExitsWith8() {
    UnreachableException away = new UnreachableException("a0 at 127.0.0.1:1: refused", null);
    Failure failure = Failure.of(away, "backstay point list vol0");
    assertThat(failure.exit()).isEqualTo(8);
    assertThat(failure.code()).isEqualTo("unreachable");
    assertThat(failure.found()).contains("127.0.0.1:1");
  }

  @Test
  void aJsonErrorHasItsFieldsInContractOrder() {
    Failure failure = new Failure("failed", 1, "m", "a", "f", "n");
    assertThat(Output.line(new Failure.Report(failure)))
        .isEqualTo(
            "{\"error\":{\"code\":\"failed\",\"exit\":1,\"message\":\"m\","
                + "\"attempted\":\"a\",\"found\":\"f\",\"next\":\"n\"}}");
  }
}
