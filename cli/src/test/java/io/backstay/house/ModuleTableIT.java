package io.backstay.house;

import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.Dependency;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.library.dependencies.SlicesRuleDefinition;
import io.backstay.cli.command.CommandRunner;
import io.backstay.wire.Servers;
import io.backstay.worker.Runs;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks the dependencies of modules against the table in docs/contributing/architecture.md. */
class ModuleTableIT {
  private static final Map<String, List<String>> OWN =
      Map.of(
          "wire-protocol",
          List.of(),
          "native",
          List.of("wire-protocol"),
          "role-servers",
          List.of("native", "wire-protocol"),
          "activities",
          List.of("wire-protocol"),
          "workflows",
          List.of("activities", "wire-protocol"),
          "client",
          List.of("workflows", "activities", "native", "wire-protocol"),
          "gateway",
          List.of("client", "workflows", "wire-protocol"),
          "host",
          List.of("client", "workflows", "activities", "role-servers", "native", "wire-protocol"),
          "cli",
          List.of(
              "gateway",
              "host",
              "client",
              "workflows",
              "activities",
              "role-servers",
              "native",
              "wire-protocol"));

  private static final List<String> TEMPORAL =
      List.of("io.temporal.", "io.grpc.", "com.google.protobuf.", "com.uber.m3.");

  /** Packages of other projects, apart from java.*, that a module may use. */
  private static final Map<String, List<String>> FOREIGN =
      Map.of(
          "wire-protocol",
          List.of("com.fasterxml.jackson.", "org.slf4j."),
          "native",
          List.of("com.sun.jna.", "com.sun.nio.file.", "com.fasterxml.jackson."),
          "role-servers",
          List.of(
              "io.netty.",
              "org.apache.ratis.",
              "org.bouncycastle.",
              "net.openhft.hashing.",
              "org.xerial.snappy.",
              "com.github.luben.zstd.",
              "net.jpountz.lz4.",
              "org.tukaani.xz.",
              "software.amazon.awssdk.",
              "com.google.crypto.tink.",
              "javax.crypto.",
              "io.micrometer.",
              "org.slf4j.",
              "com.fasterxml.jackson.",
              "com.sun.net.httpserver.",
              "javax.net.ssl.",
              "javax.security."),
          "activities",
          with(TEMPORAL, "org.slf4j.", "com.fasterxml.jackson.", "io.micrometer."),
          "workflows",
          with(
              TEMPORAL,
              "org.slf4j.",
              "com.fasterxml.jackson.",
              "io.micrometer.",
              "org.jspecify.",
              "javax.crypto.",
              "javax.net.ssl."),
          "client",
          List.of("org.slf4j.", "com.fasterxml.jackson."),
          "gateway",
          List.of(
              "org.eclipse.jetty.",
              "io.micrometer.",
              "org.slf4j.",
              "com.fasterxml.jackson.",
              "javax.net.ssl."),
          "host",
          with(
              TEMPORAL,
              "org.bouncycastle.",
              "org.slf4j.",
              "com.fasterxml.jackson.",
              "javax.crypto.",
              "javax.net.ssl.",
              "javax.security.",
              "javax.xml.",
              "org.w3c.dom.",
              "io.micrometer.",
              "org.xml.sax."),
          "cli",
          with(
              TEMPORAL,
              "picocli.",
              "com.google.zxing.",
              "io.micrometer.",
              "org.slf4j.",
              "ch.qos.logback.",
              "org.jspecify.",
              "com.fasterxml.jackson."));

  @Test
  void everyModuleNamesOnlyWhatTheTableAllows() {
    TreeSet<String> violations =
        House.classes().stream()
            .flatMap(type -> type.getDirectDependenciesFromSelf().stream())
            .flatMap(dependency -> violation(dependency).stream())
            .collect(Collectors.toCollection(TreeSet::new));
    assertThat(violations).isEmpty();
  }

  @Test
  void everyModuleInTheTableIsFound() {
    assertThat(House.MODULES).containsAll(OWN.keySet());
    assertThat(House.classes().stream().map(House::moduleOf)).contains("wire-protocol", "cli");
  }

  @Test
  void packagesUseEachOtherInOneDirectionOnly() {
    SlicesRuleDefinition.slices()
        .matching("io.backstay.(*)..")
        .should()
        .beFreeOfCycles()
        .check(House.classes());
    for (String module : List.of("workflow", "client", "gateway", "host", "cli"))
      SlicesRuleDefinition.slices()
          .matching("io.backstay.%s.(*)..".formatted(module))
          .should()
          .beFreeOfCycles()
          .check(House.classes());
  }

  /** Commands go through the client. Only those that start or move a group bypass it. */
  @Test
  void commandsDoNotTalkToServersOrTemporalThemselves() {
    assertThat(
            usersOf(Servers.class, Runs.class)
                .filter(
                    name -> !name.matches("io.backstay.cli.(Backstay|(process|training)[.].*)")))
        .containsOnly(
            "io.backstay.cli.temporal.MoveTemporalCommand", "io.backstay.cli.host.JoinCommand");
  }

  @Test
  void onlyTheDemoDrillsAndTrainingRunCommandLines() {
    assertThat(usersOf(CommandRunner.class))
        .isNotEmpty()
        .allMatch(
            name -> name.matches("io.backstay.cli.(Backstay|(demo|drill|harness|training)[.].*)"));
  }

  /** The source files of the module cli that use one of these types. */
  private static Stream<String> usersOf(Class<?>... types) {
    return Stream.of(types)
        .flatMap(type -> House.classes().get(type).getDirectDependenciesToSelf().stream())
        .map(Dependency::getOriginClass)
        .filter(user -> House.moduleOf(user).equals("cli"))
        .map(House::fileOf);
  }

  private static Optional<String> violation(Dependency dependency) {
    JavaClass origin = dependency.getOriginClass();
    JavaClass target = dependency.getTargetClass().getBaseComponentType();
    String module = House.moduleOf(origin);
    if (target.isPrimitive() || allowed(module, target)) {
      return Optional.empty();
    }
    return Optional.of(module + ": " + House.fileOf(origin) + " uses " + target.getName());
  }

  private static boolean allowed(String module, JavaClass target) {
    if (target.getName().startsWith("io.backstay.")) {
      String other = House.moduleOf(target);
      return other.equals(module) || OWN.get(module).contains(other);
    }
    return target.getName().startsWith("java.")
        || FOREIGN.get(module).stream().anyMatch(target.getName()::startsWith);
  }

  private static List<String> with(List<String> some, String... more) {
    return Stream.concat(some.stream(), List.of(more).stream()).toList();
  }
}
