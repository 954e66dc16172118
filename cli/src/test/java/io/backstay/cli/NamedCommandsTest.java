package io.backstay.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.backstay.cli.command.Shell;
import io.backstay.diagnosis.Choice;
import io.backstay.diagnosis.Condition;
import io.backstay.diagnosis.Copy;
import io.backstay.diagnosis.Evidence;
import io.backstay.diagnosis.Site;
import io.backstay.diagnosis.Step;
import io.backstay.diagnosis.VolumeDiagnosis;
import io.backstay.diagnosis.Way;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Shipping;
import io.backstay.model.VolumeKind;
import io.backstay.seam.Time;
import io.backstay.twin.Brief;
import io.backstay.wire.Reply;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.time.Instant;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/** Every command that {@code doctor} suggests exists (rule P8). */
class NamedCommandsTest {
  private static final List<String> ARCHIVES = List.of("a0", "a1");

  private static ProtectionRecord record(VolumeKind kind) {
    boolean isLogged = kind == VolumeKind.LOGGED;
    return ProtectionRecord.builder()
        .version(1)
        .volume("vol0")
        .kind(kind)
        .sizeBytes(4096)
        .device("/dev/x")
        .storage("s0")
        .archives(ARCHIVES)
        .primary("a0")
        .log(isLogged ? Optional.of(Brief.logPlan("/dev/l", 1 << 30, 1 << 26)) : Optional.empty())
        .shipping(isLogged ? Optional.of(Shipping.by(List.of("p0"))) : Optional.empty())
        .build();
  }

  /** Covers every remedy for every copy, with the server reachable and unreachable. */
  private static Set<String> commands() {
    Set<String> commands = new TreeSet<>();
    for (VolumeKind kind : VolumeKind.values())
      for (boolean answers : new boolean[] {false, true})
        for (Way way : EnumSet.complementOf(EnumSet.of(Way.REPLACE, Way.REBUILD, Way.MANUAL)))
          for (Copy.Kind copy : Copy.Kind.values())
            for (String server : ARCHIVES)
              commands.addAll(commands(record(kind), answers, way, new Copy(copy, server)));
    return commands;
  }

  private static List<String> commands(
      ProtectionRecord record, boolean answers, Way way, Copy finding) {
    Reply.Volumes nothing = new Reply.Volumes(List.of());
    Evidence evidence =
        new Evidence(
            "c0",
            Condition.FINE,
            record,
            answers ? Map.of("a0", nothing, "a1", nothing, "s0", nothing) : Map.of(),
            Map.of(),
            Instant.EPOCH);
    Choice choice = new Choice(way, new Copy(Copy.Kind.ARCHIVE, "a1"), List.of());
    return new VolumeDiagnosis(evidence, Site.UNKNOWN)
        .remedy(finding, choice).steps().stream().map(Step::command).toList();
  }

  @Test
  void eachCommandCanBeTypedAsWritten() {
    PrintStream nowhere = new PrintStream(OutputStream.nullOutputStream());
    Shell shell =
        new Shell(InputStream.nullInputStream(), nowhere, nowhere, Map.of(), Time.system());
    Set<String> commands = commands();
    commands.remove("");
    assertThat(commands).hasSizeGreaterThan(10);
    for (String command : commands) {
      String[] words = command.replaceFirst("^backstay ", "").split(" ");
      assertThatCode(() ->
              Backstay.commands(shell, words)
                  .setCaseInsensitiveEnumValuesAllowed(true)
                  .parseArgs(words))
          .as(command)
          .doesNotThrowAnyException();
    }
  }
}
