package io.backstay.archive.guestfs;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.device.ProgramRunner;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MissingProgramsIT {
  @Test
  void theProgramsForSingleFilesAreNamedUntilTheyAreInstalled(@TempDir Path bin)
      throws IOException {
    ProgramRunner programRunner = new ProgramRunner(bin.toString());
    assertThat(GuestFileSystemProvider.unavailableReason(programRunner).orElseThrow())
        .contains("without nbdfuse", "apt install nbdfuse nbdkit fuse3");

    for (String name : List.of("nbdfuse", "nbdkit", "fusermount3", "setpriv"))
      Files.createSymbolicLink(bin.resolve(name), Path.of("/bin/sh"));
    assertThat(GuestFileSystemProvider.unavailableReason(programRunner)).isEmpty();
  }
}
