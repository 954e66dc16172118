package io.backstay.operation;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.model.ConcurrencyRules;
import io.backstay.model.OperationKind;
import io.backstay.proxy.ProxyVolumeMetadata;
import io.backstay.storage.StorageVolumeMetadata;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/**
 * {@code docs/contributing/state-machines.md} is generated from the tables in the code. To update
 * it, run this test with {@code -Dbackstay.write=true}.
 */
class StateMachinesDocumentTest {
  private static final Path DOCUMENT =
      Path.of(System.getProperty("backstay.root", "../.."))
          .resolve("docs/contributing/state-machines.md");

  @Test
  void theDocumentMatchesTheTables() throws IOException {
    String made = document();
    if (Boolean.getBoolean("backstay.write")) Files.writeString(DOCUMENT, made);
    assertThat(Files.readString(DOCUMENT)).isEqualTo(made);
  }

  private static String document() {
    StringBuilder out =
        new StringBuilder(
            """
            # State machines

            `StateMachinesDocumentTest` generates this page from the code (`StateTransitionTable`, `ConcurrencyRules`). Do not edit it by hand.

            Each server keeps a state for each volume. An operation is allowed only in the states listed here;
            otherwise it is refused, and the error names the state. The state changes when the operation succeeds. If it
            is refused, cancelled or interrupted, the state is unchanged.

            | state | meaning |
            |---|---|
            | CLEAR | the server does not have the volume |
            | READY | storage: the plain volume can be backed up |
            | SYNC_READY | storage: the logged volume is served, but its log is not sent to an archive. Archive: there is no backup yet |
            | TARGET | storage: the logged volume is served, and its log is sent to an archive |
            | STOPPED, TARGET_STOPPED | storage: like SYNC_READY and TARGET, but the volume is not served until it is started |
            | STARTED | proxy: it forwards the volume's data |
            | ARCHIVED | archive: a backup is complete |
            """);
    for (StateTransitionTable<?> table :
        List.of(
            StorageVolumeMetadata.PLAIN,
            StorageVolumeMetadata.LOGGED,
            ProxyVolumeMetadata.TABLE,
            ArchiveVolumeMetadata.TABLE)) append(out, table);
    appendExclusion(out);
    return out.toString();
  }

  /** One row for all operations that lead from one state to another. */
  private static void append(StringBuilder out, StateTransitionTable<?> table) {
    out.append("\n## ")
        .append(table.role())
        .append("\n\n| state | possible operations | state afterwards |\n|---|---|---|\n");
    Map<String, List<String>> operations = new LinkedHashMap<>();
    for (StateTransitionTable.Transition<?> transition : table.transitions())
      operations
          .computeIfAbsent(
              "| %s | %%s | %s |\n".formatted(transition.from(), transition.to()),
              _ -> new ArrayList<>())
          .add(transition.operation().externalName());
    operations.forEach((row, words) -> out.append(row.formatted(String.join(", ", words))));
  }

  private static void appendExclusion(StringBuilder out) {
    out.append("\n## Which operations can run at the same time on one volume (rule K2)\n\n| |");
    OperationKind[] kinds = OperationKind.values();
    Arrays.stream(kinds).forEach(kind -> out.append(" %s |".formatted(kind.externalName())));
    out.append("\n|---|").append("---|".repeat(kinds.length)).append('\n');
    for (OperationKind kind : kinds) {
      String row =
          Arrays.stream(kinds)
              .map(other -> ConcurrencyRules.canRunConcurrently(kind, other) ? " yes |" : " |")
              .collect(Collectors.joining());
      out.append("| %s |%s\n".formatted(kind.externalName(), row));
    }
  }
}
