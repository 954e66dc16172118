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
      assertThatThrownBy(() -> handle.read("file", 100)).hasMessageContaining("symbolic link");
      assertThatThrownBy(() -> handle.openChild("directory")).hasMessageContaining("symbolic link");
      assertThatThrownBy(() -> handle.createChild("directory"))
          .hasMessageContaining("symbolic link");
      assertThatThrownBy(() -> handle.createFile("file"))
          .isInstanceOf(FileAlreadyExistsException.class);
      assertThatThrownBy(() -> handle.delete("directory/key"))
          .isInstanceOf(UnusablePathException.class);
      assertThatThrownBy(() -> handle.openChild("..")).isInstanceOf(UnusablePathException.class);
    }
    try (PathHandle parent = PathHandle.openDirectory(directory)) {
      parent.deleteTree("shared");
    }

    assertThat(shared).doesNotExist();
    assertThat(secret).hasContent("secret");
  }

  @Test
  void aHandleKeepsItsDirectoryWhenTheNameIsReplaced() throws IOException {
    try (PathHandle handle = PathHandle.openDirectory(shared)) {
      Files.move(shared, directory.resolve("moved"));
      Files.createSymbolicLink(shared, secret.getParent());

      assertThat(handle.delete("key")).isFalse();
      handle.createFile("new").close();
    }

    assertThat(directory.resolve("moved/new")).exists();
    assertThat(secret.getParent().toFile().list()).containsExactly("key");
  }

  @Test
  void onlyRegularFilesWithinTheLimitAreRead() throws IOException {
    assertThat(PathHandle.read(secret, 6)).hasSize(6);
    assertThatThrownBy(() -> PathHandle.read(secret, 5))
        .hasMessageContaining("larger than 5 bytes");
    assertThatThrownBy(() -> PathHandle.read(Path.of("/dev/zero"), 5))
        .hasMessageContaining("not a regular file");
  }
}
