package io.backstay.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClass;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Rule U5. A path that another user can modify must be used through {@code PathHandle}, and a
 * program must never guess the format of its input. Every other use of a path, and every start of a
 * program, is listed in path-users.txt, with the reason why it is safe.
 */
class PathSafetyIT {
  /** Methods that open, create, change or delete what a path leads to, or that start a program. */
  private static final Pattern UNSAFE =
      Pattern.compile(
          """
          java.nio.file.Files.(read(All.*|String)|lines|(write|new|create|delete|set|walk).*|move|copy|list|find)
          |java.nio.channels.(Asynchronous)?FileChannel.open
          |java.io.(RandomAccessFile|File(InputStream|OutputStream|Reader|Writer)).<init>
          |java.io.File.(delete|renameTo|createNewFile|mkdirs?|list(Files)?)
          |io.backstay.device.LinuxFile.open.*
          |java.lang.(ProcessBuilder.<init>|Runtime.exec)
          """,
          Pattern.COMMENTS);

  private static final Set<String> REASONS =
      Set.of("own", "kernel", "chosen", "checked", "exclusive", "handle", "program");

  /** A call of qemu-img, up to the end of its statement. */
  private static final Pattern QEMU_IMG = Pattern.compile("\"qemu-img\",[^;]*");

  @Test
  void everyDirectUseOfAPathOrProgramIsListedWithItsReason() {
    Set<String> users = new TreeSet<>();
    for (JavaClass type : Codebase.classes())
      if (Stream.concat(
              type.getCodeUnitCallsFromSelf().stream(),
              type.getCodeUnitReferencesFromSelf().stream())
          .anyMatch(use ->
              UNSAFE.matcher(use.getTargetOwner().getName() + "." + use.getName()).matches()))
        users.add(Codebase.fileOf(type).substring("io.backstay.".length()));
    Map<String, String> listed = Codebase.exceptions("path-users.txt");

    assertThat(users).containsExactlyInAnyOrderElementsOf(listed.keySet());
    assertThat(listed.values())
        .allMatch(reasons -> REASONS.containsAll(List.of(reasons.split(", ", -1))));
  }

  @Test
  void qemuImgIsAlwaysToldTheFormat() {
    List<String> calls =
        Codebase.sources("main").values().stream()
            .flatMap(source -> QEMU_IMG.matcher(source).results().map(MatchResult::group))
            .filter(call -> !call.contains("\"qemu-nbd\""))
            .toList();

    assertThat(calls)
        .isNotEmpty()
        .allMatch(call -> call.contains("\"-f\"") || call.contains("image.qemuFilename()"));
  }
}
