package io.backstay.device;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.platform.UnusablePathException;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Rule U5. */
class PathHandleTest {
  @TempDir private Path directory;
  private Path shared;
  private Path secret;

  @BeforeEach
  void createFiles() throws IOException {
    shared = Files.createDirectory(directory.resolve("shared"));
    secret =
        Files.writeString(
            Files.createDirectory(directory.resolve("private")).resolve("key"), "secret");
  }

  @Test
  void noLinkBelowADirectoryIsFollowed() throws IOException {
    Files.createSymbolicLink(shared.resolve("file"), secret);
    Files.createSymbolicLink(shared.resolve("directory"), secret.getParent());

    try (PathHandle handle = PathHandle.openDirectory(shared)) {
      assertThatThrownBy(() -> handle.readSmallFile("file", 100))
          .hasMessageContaining("symbolic link");
      assertThatThrownBy(() -> handle.openSubdirectory("directory"))
          .hasMessageContaining("symbolic link");
      assertThatThrownBy(() -> handle.openOrCreateSubdirectory("directory"))
          .hasMessageContaining("symbolic link");
      assertThatThrownBy(() -> handle.createChildFile("file"))
          .isInstanceOf(FileAlreadyExistsException.class);
      assertThatThrownBy(() -> handle.deleteChild("directory/key"))
          .isInstanceOf(UnusablePathException.class);
      assertThatThrownBy(() -> handle.openSubdirectory(".."))
          .isInstanceOf(UnusablePathException.class);
    }
    try (PathHandle parent = PathHandle.openDirectory(directory)) {
      parent.deleteChildTree("shared");
    }

    assertThat(shared).doesNotExist();
    assertThat(secret).hasContent("secret");
  }

  @Test
  void aHandleKeepsItsDirectoryWhenTheNameIsReplaced() throws IOException {
    try (PathHandle handle = PathHandle.openDirectory(shared)) {
      Files.move(shared, directory.resolve("moved"));
      Files.createSymbolicLink(shared, secret.getParent());

      assertThat(handle.deleteChild("key")).isFalse();
      handle.createChildFile("new").close();
    }

    assertThat(directory.resolve("moved/new")).exists();
    assertThat(secret.getParent().toFile().list()).containsExactly("key");
  }

  @Test
  void onlyRegularFilesWithinTheLimitAreRead() throws IOException {
    assertThat(PathHandle.readSmallFile(secret, 6)).hasSize(6);
    assertThatThrownBy(() -> PathHandle.readSmallFile(secret, 5))
        .hasMessageContaining("larger than 5 bytes");
    assertThatThrownBy(() -> PathHandle.readSmallFile(Path.of("/dev/zero"), 5))
        .hasMessageContaining("not a regular file");
  }
}
