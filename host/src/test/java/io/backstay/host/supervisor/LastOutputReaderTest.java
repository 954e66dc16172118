package io.backstay.host.supervisor;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.host.group.GroupLayout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LastOutputReaderTest {
  private static final Instant NOW = Instant.parse("2026-11-21T08:00:00Z");
  private static final String ERROR =
      """
      something earlier
      backstay: it failed [failed, exit 1]
        attempted: backstay server run --config /g/configs/a0.json
        found:     cannot read metadata in /g/v
        next:      put back a copy
      """;

  @TempDir Path directory;

  private void write(Path file, String text, Instant at) throws IOException {
    Files.createDirectories(file.getParent());
    Files.writeString(file, text);
    Files.setLastModifiedTime(file, FileTime.from(at));
  }

  @Test
  void anErrorIsSummarisedAsWhatWasFoundAndWhatToDo() {
    assertThat(LastOutputReader.extractReason(ERROR))
        .contains("cannot read metadata in /g/v; put back a copy");
  }

  @Test
  void otherOutputIsSummarisedByItsLastLine() {
    assertThat(
            LastOutputReader.extractReason(
                "x\nTerminating due to java.lang.OutOfMemoryError: heap\n\n"))
        .contains("Terminating due to java.lang.OutOfMemoryError: heap");
    assertThat(LastOutputReader.extractReason("\n")).isEmpty();
  }

  @Test
  void outputIsIgnoredIfTheProcessLoggedSomethingLater() throws IOException {
    GroupLayout layout = new GroupLayout(directory);
    assertThat(new LastOutputReader(layout).read("a0")).isEmpty();
    write(layout.processOutputFile("a0"), ERROR, NOW);
    assertThat(new LastOutputReader(layout).read("a0")).isPresent();
    write(layout.logFile("a0"), "it stops", NOW);
    assertThat(new LastOutputReader(layout).read("a0")).isPresent();
    write(layout.logFile("a0"), "it serves", NOW.plusSeconds(5));
    assertThat(new LastOutputReader(layout).read("a0")).isEmpty();
  }
}
