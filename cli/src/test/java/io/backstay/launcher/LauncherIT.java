package io.backstay.launcher;

import static io.backstay.launcher.ScriptRunner.executable;
import static java.nio.file.StandardOpenOption.APPEND;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.launcher.ScriptRunner.Outcome;
import io.backstay.launcher.ScriptRunner.RunningScript;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the launcher in an otherwise empty tree, with a JDK and a Maven that only record their
 * arguments.
 */
class LauncherIT {
  private static final Path ROOT =
      Path.of(System.getProperty("backstay.root", "..")).toAbsolutePath();
  private static final FileTime LATER = FileTime.from(Instant.parse("2100-01-01T00:00:00Z"));

  @TempDir Path temp;
  private Path tree;
  private Path path;

  @BeforeEach
  void makeTree() throws IOException {
    tree = temp.resolve("a tree");
    path = temp.resolve("path");
    for (String module :
        new String[] {
          "wire-protocol", "native", "role-servers/core", "activities", "workflows", "cli"
        }) {
      Files.createDirectories(tree.resolve(module).resolve("src/main"));
      Files.createFile(tree.resolve(module).resolve("pom.xml"));
    }
    Files.createFile(tree.resolve("pom.xml"));
    Files.createDirectories(tree.resolve(".mvn"));
    Files.createDirectories(tree.resolve("scripts"));
    for (String script : List.of("scripts/build.sh", "scripts/train.sh"))
      Files.copy(ROOT.resolve(script), tree.resolve(script));
    executable(temp.resolve(".m2/wrapper/dists/maven/1/bin/mvn"));
    Files.createDirectories(path);
    Files.copy(
        ROOT.resolve("backstay"), tree.resolve("backstay"), StandardCopyOption.COPY_ATTRIBUTES);
    executable(
        tree.resolve("mvnw"),
        "#!/bin/bash",
        "cd \"${0%/*}\"",
        "echo \"$*\" >> maven-runs",
        "mkdir -p cli/target/app",
        "echo jar > cli/target/app/backstay.jar");
  }

  @Test
  void aFreshTreeIsBuiltOnceAndThenRun() throws IOException {
    Path jdk = jdk("jdk-25", "25.0.1");
    Outcome first = launcher(jdk).run("status");
    Outcome second = launcher(jdk).run("status");

    assertThat(first.code()).isZero();
    assertThat(first.err()).contains("building").contains("built in");
    assertThat(first.out()).contains("backstay.jar status").contains("-XX:TieredStopAtLevel=1");
    assertThat(second.err()).isEmpty();
    assertThat(second.out()).isEqualTo(first.out());
    assertThat(mavenRuns()).isEqualTo(1);
  }

  @Test
  void theFirstDemoAnnouncesTheBuildAndDoesNotBuildTheTemporalServer() throws IOException {
    executable(
        tree.resolve("deployment/temporal/install.sh"), "#!/bin/bash", "touch \"$HOME/temporal\"");

    Outcome first = launcher(jdk("jdk-25", "25")).run("demo");

    assertThat(first.err()).containsSubsequence("the first run", "minutes", "built in");
    assertThat(temp.resolve("temporal")).doesNotExist();
    assertThat(first.out()).contains("backstay.jar demo");
  }

  @Test
  void aDownloadWithTheWrongChecksumLeavesNothingBehind() throws IOException {
    executable(
        path.resolve("curl"),
        "#!/bin/bash",
        "until [[ $1 == -o ]]; do shift; done",
        "echo forged > \"$2\"");
    executable(
        temp.resolve("download"),
        "#!/bin/bash",
        "say() { :; }; die() { echo \"$2\" >&2; exit \"$1\"; }",
        "source \"$1\" && fetch \"$jdk_url\" \"$jdk_sha256\" unpack_jdk \"$tools/jdk\"");
    Outcome outcome =
        new ScriptRunner(temp.resolve("download"), path)
            .with("tools", temp.resolve("tools"))
            .run(ROOT.resolve("scripts/toolchain.sh").toString());

    assertThat(outcome.code()).isEqualTo(1);
    assertThat(outcome.err()).contains("has the SHA-256", "is pinned");
    assertThat(temp.resolve("tools")).isEmptyDirectory();
  }

  @Test
  void theCommandLearnsItsLauncherAndItsJdk() throws IOException {
    Path jdk = jdk("jdk-25", "25.0.1");
    assertThat(launcher(jdk).run("status").out())
        .contains("-Dbackstay.launcher=" + tree.resolve("backstay"))
        .contains("-Dbackstay.home=" + jdk);
  }

  /** This lets a group show which of its servers still run the old build. */
  @Test
  void eachBuildIdIsDerivedFromItsContent() throws IOException {
    Path jdk = jdk("jdk-25", "25");
    String first = buildId(launcher(jdk).run("status").out());
    Files.setLastModifiedTime(tree.resolve("cli/pom.xml"), LATER);
    assertThat(buildId(launcher(jdk).run("status").out())).as("the same jar").isEqualTo(first);
    Files.writeString(tree.resolve("mvnw"), "\necho other > cli/target/app/backstay.jar", APPEND);
    assertThat(buildId(launcher(jdk).run("status").out())).isNotEqualTo(first);
  }

  private static String buildId(String command) {
    Matcher id = Pattern.compile("-Dbackstay.build=(\\w{8}) ").matcher(command);
    assertThat(id.find()).as(command).isTrue();
    return id.group(1);
  }

  @Test
  void theTestCommandPassesItsOptionsToMavenAndReturnsItsExitCode() throws IOException {
    ScriptRunner launcher = launcher(jdk("jdk-25", "25"));
    assertThat(launcher.run("test").code()).isZero();
    assertThat(tree.resolve("maven-runs")).content().endsWith(" verify\n");

    Files.writeString(tree.resolve("mvnw"), "exit 7", APPEND);

    assertThat(launcher.run("test", "-Psystem").code()).isEqualTo(7);
    assertThat(tree.resolve("maven-runs")).content().endsWith(" verify -Psystem\n");
  }

  @Test
  void aSelectionThatMatchesNoTestFails() throws IOException {
    Outcome outcome = launcher(jdk("jdk-25", "25")).run("test", "-Dit.test=Typo");

    assertThat(outcome.code()).isEqualTo(1);
    assertThat(outcome.err()).contains("no test matches");
  }

  @Test
  void aFailedDownloadIsExplainedAndTheNextTryWorks() throws IOException {
    Outcome outcome = failOnce("touch -d 2100-01-01 ~/.m2/library.jar.lastUpdated; exit 1");

    assertThat(outcome.code()).isEqualTo(1);
    assertThat(outcome.err()).contains("Check the network");
  }

  @Test
  void theOutputOfAnInterruptedBuildIsDiscarded() throws IOException {
    Outcome outcome = failOnce("touch cli/target/truncated.jar; kill -TERM $PPID; exit 143");

    assertThat(outcome.code()).isEqualTo(130);
    assertThat(outcome.err()).contains("interrupted. Run the command again");
    assertThat(tree.resolve("cli/target/truncated.jar")).doesNotExist();
  }

  @Test
  void theOutputOfABuildThatFilledTheDiskIsDiscarded() throws IOException {
    executable(path.resolve("df"), "#!/bin/bash", "rm ~/full 2>/dev/null && echo 0 || echo 9999");

    Outcome outcome = failOnce("touch cli/target/truncated.jar ~/full; exit 1");

    assertThat(outcome.code()).isEqualTo(1);
    assertThat(outcome.err()).contains("not enough disk space", "0 MiB free");
    assertThat(tree.resolve("cli/target/truncated.jar")).doesNotExist();
  }

  /** Builds with a Maven that ends with these commands, then checks that a second try works. */
  private Outcome failOnce(String commands) throws IOException {
    ScriptRunner launcher = launcher(jdk("jdk-25", "25"));
    String healthy = Files.readString(tree.resolve("mvnw"));
    Files.writeString(tree.resolve("mvnw"), healthy + commands);
    Outcome failed = launcher.run("status");
    Files.writeString(tree.resolve("mvnw"), healthy);
    assertThat(launcher.run("status").out()).contains("backstay.jar status");
    return failed;
  }

  @Test
  void failureSimulationCommandsArePassedToTheProgram() throws IOException {
    assertThat(launcher(jdk("jdk-25", "25")).run("drill", "fail-server", "a0").out())
        .contains("backstay.jar drill fail-server a0");
  }

  @Test
  void newerSourcesAreRebuiltWithoutTouchingTheRunningBuild() throws IOException {
    Path jdk = jdk("jdk-25", "25");
    launcher(jdk).run("status");
    Path before = tree.resolve(".app/current").toRealPath();
    Files.writeString(tree.resolve("mvnw"), "echo other > cli/target/app/backstay.jar", APPEND);
    Files.setLastModifiedTime(tree.resolve("cli/pom.xml"), LATER);
    launcher(jdk).run("status");

    assertThat(mavenRuns()).isEqualTo(2);
    assertThat(tree.resolve(".app/current").toRealPath()).isNotEqualTo(before);
  }

  @Test
  void aServerRunsTheExistingBuildEvenIfSourcesAreNewer() throws IOException {
    Path jdk = jdk("jdk-25", "25");
    launcher(jdk).run("status");
    Files.setLastModifiedTime(tree.resolve("cli/pom.xml"), LATER);
    Outcome server =
        launcher(jdk).with("BACKSTAY_HEAP", "128m").run("server", "run", "--config", "x");

    assertThat(mavenRuns()).isEqualTo(1);
    assertThat(server.out())
        .contains("-Xmx128m")
        .contains("-XX:MaxDirectMemorySize=216m")
        .doesNotContain("TieredStopAtLevel")
        .contains("backstay.jar server run --config x");
  }

  /** Rule G5. A real JVM works out the limit from the launcher's options. */
  @Test
  void theHeapLimitOfAServerFollowsTheMemoryOfItsHost() throws Exception {
    String line = launcher(jdk("jdk-25", "25")).run("server", "run", "--config", "x").out();
    List<String> options =
        Stream.of(line.split(" ")).filter(word -> word.matches("-X(m|X:).*")).toList();

    assertThat(heapMebibytes(options, "512m")).isGreaterThan(96);
    assertThat(heapMebibytes(options, "8g")).isEqualTo(1024);
    assertThat(heapMebibytes(options, "1t")).isEqualTo(16 * 1024);
  }

  private static long heapMebibytes(List<String> options, String memory) throws IOException {
    List<String> command = new ArrayList<>(options);
    command.addFirst(System.getProperty("java.home") + "/bin/java");
    command.addAll(List.of("-XX:MaxRAM=" + memory, "-XX:+PrintFlagsFinal", "-version"));
    Process java = new ProcessBuilder(command).redirectErrorStream(true).start();
    String flags = new String(java.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    Matcher limit = Pattern.compile(" MaxHeapSize += (\\d+)").matcher(flags);
    assertThat(limit.find()).as(flags).isTrue();
    return Long.parseLong(limit.group(1)) >> 20;
  }

  @Test
  void twoConcurrentLaunchersBuildOnce() throws IOException {
    Path jdk = jdk("jdk-25", "25");
    RunningScript one = launcher(jdk).start("status");
    RunningScript other = launcher(jdk).start("status");

    assertThat(ScriptRunner.finish(one).code()).isZero();
    assertThat(ScriptRunner.finish(other).code()).isZero();
    assertThat(mavenRuns()).isEqualTo(1);
  }

  @Test
  void aFailedBuildShowsTheLogAndLeavesNoBuild() throws IOException {
    executable(tree.resolve("mvnw"), "#!/bin/bash", "echo '[ERROR] X.java: broken'", "exit 1");
    Outcome outcome = launcher(jdk("jdk-25", "25")).run("status");

    assertThat(outcome.code()).isEqualTo(1);
    assertThat(outcome.err()).contains("X.java: broken").contains("the build failed");
    assertThat(tree.resolve(".app/current")).doesNotExist();
  }

  @Test
  void anOlderJdkIsRefusedByNameAndVersion() throws IOException {
    Path jdk = jdk("jdk-17", "17.0.15");
    Outcome outcome = launcher(jdk).run("status");

    assertThat(outcome.code()).isEqualTo(2);
    assertThat(outcome.err()).contains(jdk + " is Java 17; needed is 25");
  }

  @Test
  void theWantedVersionIsPreferredToANewerOne() throws IOException {
    Path newer = jdk("jdk-26", "26");
    Path wanted = jdk("jdk-25", "25");
    Files.createSymbolicLink(path.resolve("java"), wanted.resolve("bin/java"));
    ScriptRunner script =
        new ScriptRunner(tree.resolve("backstay"), path)
            .with("JAVA_HOME", newer)
            .with("HOME", temp);

    assertThat(script.run("status").out()).contains("-Dbackstay.home=" + wanted);
  }

  private ScriptRunner launcher(Path jdk) {
    return new ScriptRunner(tree.resolve("backstay"), path)
        .with("BACKSTAY_JAVA_HOME", jdk)
        .with("HOME", temp);
  }

  private Path jdk(String name, String version) throws IOException {
    Path home = temp.resolve(name);
    executable(home.resolve("bin/javac"), "#!/bin/bash");
    executable(home.resolve("bin/java"), "#!/bin/bash", "echo \"$@\"");
    Files.writeString(
        home.resolve("release"), "IMPLEMENTOR=\"T\"\nJAVA_VERSION=\"" + version + "\"\n");
    return home;
  }

  private long mavenRuns() throws IOException {
    try (Stream<String> runs = Files.lines(tree.resolve("maven-runs"))) {
      return runs.count();
    }
  }
}
