package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.SerializationConfig;
import com.fasterxml.jackson.databind.jsontype.NamedType;
import io.backstay.diagnosis.Problem;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Message;
import io.backstay.wire.Reply;
import io.backstay.workflow.RunType;
import io.temporal.workflow.WorkflowMethod;
import java.io.IOException;
import java.lang.reflect.Method;
import java.lang.reflect.RecordComponent;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Names that are stored, signed or used by scripts. New ones may be added, but none may be renamed
 * or removed. {@code -Dbackstay.write=true} adds new names to {@code stable-names.txt}.
 */
class StableNamesTest {
  @Test
  void persistentNamesNeverChange() throws IOException {
    Map<String, Set<String>> now = new TreeMap<>();
    for (Class<?> sealed :
        List.of(Message.class, Reply.class, Command.class, Work.class, WorkResult.class))
      now.put(sealed.getSimpleName(), cases(sealed));
    RunType.ALL.forEach(type -> now.putAll(workflow(type)));
    for (Scenario scenario : Scenario.ALL)
      now.put("input " + scenario, Set.of(scenario.input().inputHash()));
    now.put("operations", externalNames(OperationKind.values()));
    now.put("errors", externalNames(ErrorCode.values()));
    now.put("findings", externalNames(Problem.Kind.values()));
    Path file =
        Path.of(System.getProperty("backstay.root", ".."))
            .resolve("workflows/src/test/resources/stable-names.txt");
    for (String line : Files.readAllLines(file)) {
      String[] names = line.split(": ");
      assertThat(now.get(names[0])).as(names[0]).contains(names[1].split(" "));
    }
    if (Boolean.getBoolean("backstay.write"))
      Files.write(
          file,
          now.entrySet().stream()
              .map(names -> names.getKey() + ": " + String.join(" ", names.getValue()))
              .toList());
  }

  /** {@code -Dbackstay.write=true} adds the rows of new workflows, with all their fields. */
  @Test
  void theDocumentListsEachWorkflowWithItsFields() throws IOException {
    Path document =
        Path.of(System.getProperty("backstay.root", "..")).resolve("docs/reference/workflows.md");
    for (RunType type : RunType.ALL) {
      String takes = fields(type.input()).collect(Collectors.joining(" "));
      String returns = fields(method(type).getReturnType()).collect(Collectors.joining(" "));
      String text = Files.readString(document);
      String begin = "\n| `%s` |".formatted(type.name());
      if (Boolean.getBoolean("backstay.write") && !text.contains(begin)) {
        int end = text.indexOf("\n\n", text.indexOf("\n|---"));
        String row = "%s `%s` | `%s` |".formatted(begin, takes, returns);
        text = text.substring(0, end) + row + text.substring(end);
        Files.writeString(document, text);
      }
      String rows = text.lines().filter(line -> line.startsWith(begin.strip())).toList().toString();
      assertThat(rows.split("\\W+")).contains((takes + " " + returns).split(" "));
    }
  }

  /** The names of a sealed type's cases in JSON and CBOR. */
  private static Set<String> cases(Class<?> sealed) {
    SerializationConfig config = Cbor.jsonMapper().getSerializationConfig();
    return sorted(
        Cbor.jsonMapper()
            .getSubtypeResolver()
            .collectAndResolveSubtypesByClass(
                config, config.introspectClassAnnotations(sealed).getClassInfo())
            .stream()
            .filter(NamedType::hasName)
            .map(NamedType::getName));
  }

  /** For example "Heal takes: archive from volume", "Heal returns: healed". */
  private static Map<String, Set<String>> workflow(RunType type) {
    Method method = method(type);
    String name = method.getAnnotation(WorkflowMethod.class).name();
    return Map.of(
        name + " takes",
        sorted(fields(type.input())),
        name + " returns",
        sorted(fields(method.getReturnType())));
  }

  private static Method method(RunType type) {
    return Arrays.stream(type.input().getEnclosingClass().getDeclaredMethods())
        .filter(method -> method.isAnnotationPresent(WorkflowMethod.class))
        .findFirst()
        .orElseThrow();
  }

  private static Stream<String> fields(Class<?> type) {
    return Arrays.stream(type.getRecordComponents()).map(RecordComponent::getName);
  }

  private static Set<String> externalNames(Enum<?>... values) {
    return sorted(
        Arrays.stream(values).map(constant -> Cbor.jsonMapper().valueToTree(constant).asText()));
  }

  private static Set<String> sorted(Stream<String> names) {
    return names.collect(Collectors.toCollection(TreeSet::new));
  }
}
