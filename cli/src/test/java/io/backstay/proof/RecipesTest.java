package io.backstay.proof;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.cli.LiveGroup;
import io.backstay.group.Launch;
import io.backstay.twin.Extra;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the commands of docs/recipes.md in a shell with its own /srv and /mnt. Copies of files
 * replace LVM.
 */
@Extra
class RecipesTest {
  private static final Pattern BLOCK =
      Pattern.compile("^( *)```sh\\n(.*?)^ *```$", Pattern.MULTILINE | Pattern.DOTALL);

  private static final String BEFORE =
      """
      set -ex
      mount --make-rprivate /
      mkdir -p srv/images srv/vg0 mnt
      mount --bind srv /srv
      mount --bind mnt /mnt
      lvcreate() { cp /srv/vg0/data /srv/vg0/data-backup; }
      lvremove() { rm /srv/vg0/data-backup; }
      for file in /srv/images/db.img /srv/vg0/data; do
        truncate -s 64M $file
        mkfs.ext4 -q $file
      done
      backstay up --while $PPID
      """;

  @TempDir private Path directory;

  private static List<String> blocks() throws IOException {
    Path root = Path.of(System.getProperty("backstay.root", ".."));
    Matcher blocks = BLOCK.matcher(Files.readString(root.resolve("docs/recipes.md")));
    return blocks.results().map(block -> block.group(2)).toList();
  }

  /** The first backup of a volume is a full one. */
  private static String withFirstBackup(String block) {
    return block.contains("backup hash")
        ? block.replace("backup hash", "backup full") + block
        : block;
  }

  @Test
  void eachCanBeTypedAsItStandsThere() throws Exception {
    LiveGroup.requireTemporal();
    for (String tool : List.of("nbdfuse", "jq", "unshare", "losetup"))
      Assumptions.assumeTrue(
          new ProcessBuilder("sh", "-c", "command -v " + tool).start().waitFor() == 0, tool);
    Assumptions.assumeTrue(System.getProperty("user.name").equals("root"), "mounting needs root");
    Path programs = Files.createDirectory(directory.resolve("bin"));
    Path backstay = programs.resolve("backstay");
    Files.writeString(
        backstay,
        "#!/bin/sh\nexec %s \"$@\"\n"
            .formatted(
                Launch.asThisProcess().backstay().stream()
                    .map(word -> "'" + word + "'")
                    .collect(Collectors.joining(" "))));
    Files.setPosixFilePermissions(backstay, PosixFilePermissions.fromString("rwxr-xr-x"));
    List<String> blocks = blocks();
    assertThat(blocks).hasSizeGreaterThan(5);
    String script =
        blocks.stream()
            .map(RecipesTest::withFirstBackup)
            .collect(Collectors.joining())
            .replace("/dev/vg0/", "/srv/vg0/");

    Path said = directory.resolve("said");
    ProcessBuilder shell =
        new ProcessBuilder("unshare", "--mount", "bash", "-c", BEFORE + script)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(said.toFile());
    shell.environment().put("BACKSTAY_DIR", directory.resolve("group").toString());
    shell.environment().merge("PATH", programs + ":", (path, first) -> first + path);
    int exit = shell.start().waitFor();
    assertThat(exit).as(Files.readString(said)).isZero();
  }
}
