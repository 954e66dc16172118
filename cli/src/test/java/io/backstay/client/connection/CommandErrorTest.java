package io.backstay.client.connection;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.cli.terminal.Output;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.platform.NoSpaceException;
import io.backstay.wire.UnreachableException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import org.junit.jupiter.api.Test;

/** Tests how exceptions of commands are reported. */
class CommandErrorTest {
  @Test
  void aFullDiskErrorSaysWhereSpaceIsNeeded() {
    CommandError commandError =
        CommandError.of(
            new NoSpaceException("cannot write 4096 bytes at 0 of /srv/out.wdiff: No space left"),
            "backstay tool merge-wdiff");
    assertThat(commandError.code()).isEqualTo("no-space");
    assertThat(commandError.exit()).isEqualTo(1);
    assertThat(Output.formatFailure(commandError))
        .contains("attempted: backstay tool merge-wdiff")
        .contains("found:     cannot write 4096 bytes at 0 of /srv/out.wdiff")
        .contains("next:      free some space");
  }

  @Test
  void aPermissionErrorNamesThePath() {
    assertThat(
            Output.formatFailure(
                CommandError.of(
                    new AccessDeniedException("/srv/vol0.wlog"), "backstay tool inspect")))
        .contains("found:     cannot access /srv/vol0.wlog")
        .contains("next:      change the file's permissions");
  }

  @Test
  void anyOtherFileSystemExceptionIsNamedByItsClass() {
    assertThat(
            CommandError.of(new FileSystemException("/srv/a", null, "Too many levels"), "").found())
        .isEqualTo("FileSystemException: /srv/a: Too many levels");
  }

  @Test
  void anExpectedErrorKeepsItsCodeItsExitCodeAndItsFourFields() {
    ErrorInfo error =
        ErrorInfo.of(ErrorCode.NOT_EMPTY, "the target is not empty")
            .attempted("restore vol0 to /x")
            .found("a file of 3 bytes")
            .next("give --overwrite");
    CommandError commandError = CommandError.of(new BackstayException(error), "backstay restore");
    assertThat(commandError.exit()).isEqualTo(4);
    assertThat(Output.formatFailure(commandError).lines())
        .containsExactly(
            "backstay: the target is not empty [not-empty, exit 4]",
            "  attempted: restore vol0 to /x",
            "  found:     a file of 3 bytes",
            "  next:      give --overwrite");
  }

  @Test
  void anUnreachableServerExitsWith8() {
    UnreachableException unreachable = new UnreachableException("a0 at 127.0.0.1:1: refused", null);
    CommandError commandError = CommandError.of(unreachable, "backstay point list vol0");
    assertThat(commandError.exit()).isEqualTo(8);
    assertThat(commandError.code()).isEqualTo("unreachable");
    assertThat(commandError.found()).contains("127.0.0.1:1");
  }

  @Test
  void aJsonErrorHasItsFieldsInContractOrder() {
    CommandError commandError = new CommandError("failed", 1, "m", "a", "f", "n");
    assertThat(Output.compactJson(new CommandError.JsonEnvelope(commandError)))
        .isEqualTo(
            "{\"error\":{\"code\":\"failed\",\"exit\":1,\"message\":\"m\","
                + "\"attempted\":\"a\",\"found\":\"f\",\"next\":\"n\"}}");
  }
}
