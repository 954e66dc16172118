package io.backstay.hook;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.device.ProgramRunner;
import io.backstay.hook.HookRegistry.Hook;
import io.backstay.platform.CannotFreezeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Rule V7. */
class HookRegistryIT {
  @TempDir private Path directory;

  private HookRegistry hooks() {
    return HookRegistry.of(new ProgramRunner(System.getenv("PATH")), directory);
  }

  private String note(String word) {
    return "echo %s $BACKSTAY_VOLUME >>%s/noted".formatted(word, directory);
  }

  private List<String> noted() throws IOException {
    return Files.readAllLines(directory.resolve("noted"));
  }

  @Test
  void hooksRunBeforeAndAfterTheMoment() throws Exception {
    hooks().set(new Hook("db", "/dev/db", note("lock"), note("unlock")));
    hooks().set(new Hook("other", "/dev/other", note("other"), null));
    try (var _ = hooks().runBeforeCutHooks(hook -> hook.volume().equals("db"))) {
      assertThat(noted()).containsExactly("lock db");
    }
    assertThat(noted()).containsExactly("lock db", "unlock db");
  }

  /** Anything that the first command locked before it failed is unlocked. */
  @Test
  void theSecondCommandRunsEvenIfTheFirstFails() throws Exception {
    hooks()
        .set(
            new Hook(
                "db", "/dev/db", note("lock") + "; echo no such table; exit 3", note("unlock")));
    assertThatThrownBy(() -> hooks().runBeforeCutHooks(_ -> true))
        .isInstanceOf(CannotFreezeException.class)
        .hasMessageContainingAll("exit code 3", "no such table");
    assertThat(noted()).containsExactly("lock db", "unlock db");
  }

  @Test
  void nothingRunsWithoutCommands() throws Exception {
    hooks().set(new Hook("db", "/dev/db", note("lock"), null));
    hooks().set(new Hook("db", "/dev/db", null, null));
    hooks().runBeforeCutHooks(_ -> true).close();
    assertThat(directory.resolve("noted")).doesNotExist();
  }
}
