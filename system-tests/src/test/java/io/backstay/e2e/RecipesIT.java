package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.Prerequisites;
import io.backstay.host.group.ProcessLauncher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the README's transcript and the manual's sh blocks in a shell with its own /srv and /mnt.
 */
@Tag("system")
class RecipesIT {
  private static final Pattern BLOCK =
      Pattern.compile("^( *)```sh\\n(.*?)^ *```$", Pattern.MULTILINE | Pattern.DOTALL);

  private static final String BEFORE =
      """
      set -e
      mount --make-rprivate /
      mkdir -p srv/images mnt
      mount --bind srv /srv
      mount --bind mnt /mnt
      truncate -s 64M /srv/images/db.img
      mkfs.ext4 -q /srv/images/db.img >&2
      trap 'for volume in vol1 db data; do backstay volume detach $volume --force || true; done >&2' EXIT
      sleep() { command sleep $((4 * $1)); } # on a busy host, a point can be seconds late
      backstay up --while $PPID >&2
      set -x
      """;

  @TempDir private Path directory;

  private static String page(String name) throws IOException {
    return Files.readString(Path.of(System.getProperty("backstay.root", "..")).resolve(name));
  }

  private static List<String> blocks() throws IOException {
    String pages =
        page("docs/backing-up.md") + page("docs/attaching.md") + page("docs/installation.md");
    return BLOCK.matcher(pages).results().map(block -> block.group(2)).toList();
  }

  @Test
  void theReadmeTranscriptMatchesARealRun() throws Exception {
    Prerequisites.requirePrograms("7zz", "nbdkit", "nbdfuse");
    List<String> transcript =
        page("README.md").split("```console\n")[1].split("```")[0].lines().toList();
    String script =
        transcript.stream()
            .filter(line -> line.startsWith("$ "))
            .map(line -> line.substring(2))
            .collect(Collectors.joining("\n"));

    assertThat(run(script).replace(directory.resolve("group").toString(), "/srv/backstay").lines())
        .map(RecipesIT::withoutMeasurements)
        .containsExactlyElementsOf(
            transcript.stream()
                .filter(line -> !line.startsWith("$ "))
                .map(RecipesIT::withoutMeasurements)
                .toList());
  }

  /** Numbers differ between runs, and so does the distance from the point to the requested time. */
  private static String withoutMeasurements(String line) {
    if (!line.contains("vol1") && !line.contains("gid")) return line;
    return line.replaceAll(", [^,]* before [^,)]*(, with no writes in between)?", "")
        .replaceAll("[-+]?\\d[\\d.]*( [KMG]?i?B)?", "N");
  }

  @Test
  void everyRecipeRunsAsWritten() throws Exception {
    List<String> blocks = blocks();
    assertThat(blocks).hasSizeGreaterThan(5);
    run(String.join("", blocks));
  }

  /** Runs the script against a new group and returns its standard output. */
  private String run(String script) throws Exception {
    Prerequisites.requireTemporal();
    Prerequisites.requirePrograms("qemu-storage-daemon", "unshare", "losetup");
    Prerequisites.requireRoot();
    Path programs = Files.createDirectory(directory.resolve("bin"));
    Path backstay = programs.resolve("backstay");
    Files.writeString(
        backstay,
        "#!/bin/sh\nexec %s \"$@\"\n"
            .formatted(
                ProcessLauncher.fromCurrentProcess().baseCommand().stream()
                    .map(word -> "'" + word + "'")
                    .collect(Collectors.joining(" "))));
    Files.setPosixFilePermissions(backstay, PosixFilePermissions.fromString("rwxr-xr-x"));

    Path out = directory.resolve("out");
    Path err = directory.resolve("err");
    ProcessBuilder shell =
        new ProcessBuilder("unshare", "--mount", "bash", "-c", BEFORE + script)
            .directory(directory.toFile())
            .redirectError(err.toFile())
            .redirectOutput(out.toFile());
    shell.environment().put("BACKSTAY_DIR", directory.resolve("group").toString());
    shell.environment().merge("PATH", programs + ":", (path, first) -> first + path);
    int exit = shell.start().waitFor();
    assertThat(exit).as(Files.readString(err)).isZero();
    return Files.readString(out);
  }
}
