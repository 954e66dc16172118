package io.backstay.host.group;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorInfo;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** An empty directory at the old path is not an archive without volumes (rule P1). */
class LostDirectoryCheckTest {
  @TempDir private Path directory;
  private GroupLayout layout;

  @BeforeEach
  void make() throws Exception {
    layout = new GroupLayout(directory);
    layout.createDirectories();
  }

  private LostDirectoryCheck of(String server) {
    return new LostDirectoryCheck(layout, server);
  }

  private Path at(String server, String file) {
    return layout.serverDirectory(server).resolve(file);
  }

  @Test
  void aNewServerStartsAndRestarts() throws Exception {
    of("a0").verifyOrAssignIdentity();
    of("a0").verifyOrAssignIdentity();
  }

  @Test
  void aServerWithMissingFilesDoesNotStartUntilTheLossIsAccepted() throws Exception {
    of("a0").verifyOrAssignIdentity();
    assertThatThrownBy(() -> of("a0").replaceLostWithEmpty()).isInstanceOf(BackstayException.class);
    Files.delete(at("a0", "identity"));
    assertThat(of("a0").findStartupError().map(ErrorInfo::next))
        .contains("if the server's files are lost: backstay up --replace a0");
    Files.delete(layout.serverDirectory("a0"));
    assertThatThrownBy(() -> of("a0").verifyOrAssignIdentity())
        .isInstanceOf(BackstayException.class);
    assertThat(layout.serverDirectory("a0")).doesNotExist();
    of("a0").replaceLostWithEmpty();
    of("a0").verifyOrAssignIdentity();
  }

  @Test
  void anotherServersDiskIsDetected() throws Exception {
    of("a0").verifyOrAssignIdentity();
    of("a1").verifyOrAssignIdentity();
    Files.copy(at("a1", "identity"), at("a0", "identity"), StandardCopyOption.REPLACE_EXISTING);
    assertThat(of("a0").findStartupError().orElseThrow().found()).startsWith("a1 with uuid");
  }

  /** For example, somebody copied the directory of the surviving archive. */
  @Test
  void theFilesOfAnotherServerAreKeptWhenALostOneIsReplaced() throws Exception {
    of("a0").verifyOrAssignIdentity();
    of("a1").verifyOrAssignIdentity();
    Files.writeString(at("a1", "precious"), "data");
    Files.delete(at("a0", "identity"));
    Files.delete(layout.serverDirectory("a0"));
    Files.move(layout.serverDirectory("a1"), layout.serverDirectory("a0"));
    Path quarantined = of("a0").replaceLostWithEmpty().orElseThrow();
    assertThat(quarantined.resolve("precious")).hasContent("data");
    of("a0").verifyOrAssignIdentity();
    assertThat(at("a0", "precious")).doesNotExist();
  }

  /** Otherwise, the points on the recovered disk would be lost a second time. */
  @ParameterizedTest
  @CsvSource({"archive, true", "storage, false"})
  void anArchiveResumesWithARecoveredDiskButAStorageDoesNot(String role, boolean continues)
      throws Exception {
    of("a0").verifyOrAssignIdentity();
    Files.createDirectories(at("a0", role + "/volumes/vol0"));
    Path former = layout.serverDirectory("a0").resolveSibling("former");
    Path later = layout.serverDirectory("a0").resolveSibling("later");
    Files.move(layout.serverDirectory("a0"), former);
    of("a0").replaceLostWithEmpty();
    of("a0").verifyOrAssignIdentity();
    Files.createDirectories(at("a0", role));
    Files.move(layout.serverDirectory("a0"), later);
    Files.move(former, layout.serverDirectory("a0"));
    assertThat(of("a0").findStartupError().isEmpty()).isEqualTo(continues);
    if (!continues) return;
    of("a0").verifyOrAssignIdentity();
    Files.move(layout.serverDirectory("a0"), former);
    Files.move(later, layout.serverDirectory("a0"));
    assertThat(of("a0").findStartupError()).as("the later one, too").isEmpty();
  }

  /** After a crash, a file may be empty or contain garbage. */
  @ParameterizedTest
  @ValueSource(strings = {"", "\0\0\0\0", "{\"name\":\"a0\"", "null", "{}"})
  void aDamagedIdentityIsRewrittenFromTheOtherCopy(String damaged) throws Exception {
    of("a0").verifyOrAssignIdentity();
    Files.createDirectories(at("a0", "archive"));
    String identity = Files.readString(at("a0", "identity"));
    Path outside = layout.serverConfigFile("a0").resolveSibling("a0.identity");
    for (Path file : List.of(at("a0", "identity"), outside)) {
      Files.writeString(file, damaged);
      of("a0").verifyOrAssignIdentity();
      assertThat(file).hasContent(identity);
    }
  }

  @Test
  void filesCreatedAtEachStartDoNotProveThatTheDiskIsPresent() throws Exception {
    of("a0").verifyOrAssignIdentity();
    Files.delete(at("a0", "identity"));
    for (String name : List.of("process.lock", "catalog-copy", "reserved-space", "recovery.kit"))
      Files.writeString(at("a0", name), "x");
    Files.createDirectories(at("a0", "archive/volumes"));
    assertThat(of("a0").findStartupError()).isPresent();
    Files.createDirectories(at("a0", "archive/volumes/vol0"));
    assertThat(of("a0").findStartupError()).isEmpty();
  }
}
