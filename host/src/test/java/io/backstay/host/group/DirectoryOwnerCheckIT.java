package io.backstay.host.group;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.backstay.device.DirectoryOwnerCheck;
import io.backstay.model.BackstayException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The files of a group contain commands that run with our privileges (rule U4). */
class DirectoryOwnerCheckIT {
  private static final int NOBODY = 65534;

  @TempDir private Path parent;

  private Path make(String name, String mode) throws IOException {
    Path made = Files.createDirectories(parent.resolve(name));
    return Files.setPosixFilePermissions(made, PosixFilePermissions.fromString(mode));
  }

  private static void giveUnreachable(Path path) throws IOException {
    assumeTrue(System.getProperty("user.name").equals("root"), "not root");
    Files.setAttribute(path, "unix:uid", NOBODY, LinkOption.NOFOLLOW_LINKS);
  }

  private static void assertRefused(Path directory, String reason) {
    assertThatThrownBy(() -> DirectoryOwnerCheck.requireSecure(directory))
        .isInstanceOfSatisfying(
            BackstayException.class, e -> assertThat(e.error().found()).contains(reason));
  }

  @Test
  void ourOwnDirectoryIsUsedEvenIfOthersCanReadIt() throws IOException {
    Path own = make("own", "rwxr-xr-x");
    assertThatCode(() -> DirectoryOwnerCheck.requireSecure(own)).doesNotThrowAnyException();
    assertThatCode(() -> DirectoryOwnerCheck.requireSecure(own.resolve("not/yet")))
        .doesNotThrowAnyException();
  }

  @Test
  void aWorldWritableDirectoryIsRefused() throws IOException {
    assertRefused(make("open", "rwxrwxrwx"), "every user can write to " + parent.resolve("open"));
    assertRefused(make("open/inner", "rwx------"), "every user can write");
  }

  @Test
  void anotherUsersDirectoryIsRefused() throws IOException {
    Path theirs = make("theirs", "rwxr-xr-x");
    giveUnreachable(theirs);
    assertRefused(theirs, "belongs to nobody");
    assertRefused(make("theirs/ours", "rwx------"), "belongs to nobody");
  }

  @Test
  void onlyOurEntriesAreUsedInASharedStickyDirectory() throws IOException {
    Path shared = make("shared", "rwxrwxrwx");
    Files.setAttribute(shared, "unix:mode", 01777);
    Path ours = make("shared/ours", "rwx------");
    assertThatCode(() -> DirectoryOwnerCheck.requireSecure(ours)).doesNotThrowAnyException();
    assertRefused(shared, "every user can write");

    Path link = Files.createSymbolicLink(shared.resolve("link"), ours);
    assertThatCode(() -> DirectoryOwnerCheck.requireSecure(link)).doesNotThrowAnyException();
    giveUnreachable(link);
    assertRefused(link, "belongs to nobody");
  }

  @Test
  void theTargetOfALinkIsChecked() throws IOException {
    Path link = Files.createSymbolicLink(parent.resolve("link"), make("open", "rwxrwxrwx"));
    assertRefused(link, "every user can write");
  }
}
