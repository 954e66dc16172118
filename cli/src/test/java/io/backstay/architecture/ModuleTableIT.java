package io.backstay.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.Dependency;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.library.dependencies.SlicesRuleDefinition;
import io.backstay.cli.command.CommandRunner;
import io.backstay.wire.ServerRpc;
import io.backstay.worker.TemporalRunClient;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks the dependencies of modules against the table in docs/contributing/architecture.md. */
class ModuleTableIT {
  private static final String TEMPORAL = "io.temporal io.grpc com.google.protobuf com.uber.m3 ";

  /** What a module may use: other modules, and the packages of libraries. */
  private record AllowedDependencies(List<String> modules, List<String> packages) {}

  private static final Map<String, AllowedDependencies> TABLE =
      Map.ofEntries(
          row("wire-protocol", "", ""),
          Map.entry("dqlite", new AllowedDependencies(List.of("wire-protocol"), List.of("java"))),
          row("native", "", "com.sun.jna com.sun.nio.file"),
          row(
              "core",
              "native",
              "io.micrometer io.netty org.bouncycastle net.openhft.hashing javax.net.ssl javax.security"),
          row("diff", "", "org.xerial.snappy com.github.luben.zstd net.jpountz.lz4 org.tukaani.xz"),
          row("nbd", "native core", "io.micrometer io.netty javax.net.ssl"),
          row("pool", "core", ""),
          row(
              "bucket",
              "native core",
              "software.amazon.awssdk com.google.crypto.tink com.github.luben.zstd javax.crypto javax.net.ssl"),
          row("catalog", "native core", "io.micrometer org.apache.ratis"),
          row("storage", "native dqlite core diff nbd", "io.micrometer"),
          row("proxy", "core diff", "io.micrometer"),
          row(
              "archive",
              "native core diff nbd pool bucket",
              "io.micrometer com.github.luben.zstd com.google.crypto.tink"),
          row("vm", "native core nbd storage", "io.micrometer javax.xml org.w3c.dom org.xml.sax"),
          row("activities", "dqlite", TEMPORAL + "io.micrometer"),
          row(
              "workflows",
              "dqlite activities",
              TEMPORAL + "io.micrometer org.jspecify javax.crypto javax.net.ssl"),
          row("client", "native activities workflows", ""),
          row("gateway", "workflows client", "io.micrometer org.eclipse.jetty javax.net.ssl"),
          row(
              "host",
              "native core nbd pool bucket catalog storage vm activities workflows client",
              TEMPORAL
                  + "io.micrometer org.bouncycastle javax.crypto javax.net.ssl javax.security jakarta.mail org.yaml.snakeyaml.error"),
          row(
              "cli",
              "native dqlite core diff nbd bucket catalog storage proxy archive vm activities workflows client gateway host",
              TEMPORAL + "io.micrometer picocli com.google.zxing ch.qos.logback org.jspecify"));

  /** Adds what nearly every module may use. The lists are separated by spaces. */
  private static Map.Entry<String, AllowedDependencies> row(
      String module, String modules, String packages) {
    return Map.entry(
        module,
        new AllowedDependencies(
            List.of(("wire-protocol " + modules).split(" ")),
            List.of(("java org.slf4j com.fasterxml.jackson " + packages).split(" "))));
  }

  @Test
  void everyModuleNamesOnlyWhatTheTableAllows() {
    TreeSet<String> violations =
        Codebase.classes().stream()
            .flatMap(type -> type.getDirectDependenciesFromSelf().stream())
            .flatMap(dependency -> violation(dependency).stream())
            .collect(Collectors.toCollection(TreeSet::new));
    assertThat(violations).isEmpty();
  }

  @Test
  void everyModuleInTheTableIsFound() {
    assertThat(Codebase.classes().stream().map(Codebase::moduleOf).distinct())
        .containsExactlyInAnyOrderElementsOf(TABLE.keySet());
  }

  @Test
  void packagesUseEachOtherInOneDirectionOnly() {
    SlicesRuleDefinition.slices()
        .matching("io.backstay.(*)..")
        .should()
        .beFreeOfCycles()
        .check(Codebase.classes());
    for (String module : List.of("workflow", "client", "gateway", "host", "cli"))
      SlicesRuleDefinition.slices()
          .matching("io.backstay.%s.(*)..".formatted(module))
          .should()
          .beFreeOfCycles()
          .check(Codebase.classes());
  }

  /** Commands go through the client. Only those that start or move a group bypass it. */
  @Test
  void commandsDoNotTalkToServersOrTemporalThemselves() {
    assertThat(
            usersOf(ServerRpc.class, TemporalRunClient.class)
                .filter(name -> !name.matches("io.backstay.cli.(Backstay|(process|aot)[.].*)")))
        .containsOnly(
            "io.backstay.cli.temporal.MoveTemporalCommand", "io.backstay.cli.host.JoinCommand");
  }

  @Test
  void onlyTheDemoDrillsAndTrainingRunCommandLines() {
    assertThat(usersOf(CommandRunner.class))
        .isNotEmpty()
        .allMatch(name -> name.matches("io.backstay.cli.(Backstay|(demo|drill|harness|aot)[.].*)"));
  }

  /** The source files of the module cli that use one of these types. */
  private static Stream<String> usersOf(Class<?>... types) {
    return Stream.of(types)
        .flatMap(type -> Codebase.classes().get(type).getDirectDependenciesToSelf().stream())
        .map(Dependency::getOriginClass)
        .filter(user -> Codebase.moduleOf(user).equals("cli"))
        .map(Codebase::fileOf);
  }

  private static Optional<String> violation(Dependency dependency) {
    JavaClass origin = dependency.getOriginClass();
    JavaClass target = dependency.getTargetClass().getBaseComponentType();
    String module = Codebase.moduleOf(origin);
    if (target.isPrimitive() || allowed(module, target)) {
      return Optional.empty();
    }
    return Optional.of(module + ": " + Codebase.fileOf(origin) + " uses " + target.getName());
  }

  private static boolean allowed(String module, JavaClass target) {
    if (target.getName().startsWith("io.backstay.")) {
      String other = Codebase.moduleOf(target);
      return other.equals(module) || TABLE.get(module).modules().contains(other);
    }
    return TABLE.get(module).packages().stream()
        .anyMatch(prefix -> target.getName().startsWith(prefix + "."));
  }
}
